/** A thousand seeds of whole servers with faults, and faults of our own that they must find. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AppendFile } from "../../src/journal/append-file.ts";
import { LogFiles } from "../../src/journal/log-files.ts";
import { StreamApplier } from "../../src/replication/stream-applier.ts";
import { ClusterMap } from "../../src/topology/cluster-map.ts";
import { isLong } from "../../test/support/environment.ts";
import { runWorld } from "./all.ts";

/** `least`: how often things must happen in a seed, on average, or the runs show nothing. */
const PLANS = [
  {
    name: "journal",
    seeds: 900,
    least: { writes: 15, "power cut": 0.5, "full disk": 0.1, repairs: 0.01 },
  },
  { name: "replication", seeds: 50, least: { writes: 40, "partial resyncs": 0.5 } },
  { name: "cluster", seeds: 30, least: { writes: 80, "new writers": 0.3 } },
  { name: "quorum", seeds: 12, least: { writes: 20, "new writers": 0.2 } },
  { name: "scopes", seeds: 8, least: { writes: 60, "new writers": 0.3 } },
];

for (const { name, seeds, least } of PLANS) {
  const last = isLong ? 25 * seeds : seeds;

  test(`${name}: ${last} seeds break no invariant`, () => {
    const sums = new Map<string, number>();
    for (let seed = 1; seed <= last; seed++) {
      const { counts, events, failure } = runWorld(name, seed);
      if (failure !== null) {
        assert.fail(
          `npm run sim -- --world ${name} --seed ${seed}\n${events.slice(-50).join("\n")}\n${failure.stack}`,
        );
      }
      for (const [what, count] of counts) sums.set(what, (sums.get(what) ?? 0) + count);
    }
    for (const [what, share] of Object.entries(least)) {
      assert.ok((sums.get(what) ?? 0) >= share * last, `only ${sums.get(what)} ${what}`);
    }
  });

  test(`${name}: a seed runs the same way twice`, () => {
    assert.deepEqual(runWorld(name, 3), runWorld(name, 3));
  });
}

function firstFailure(name: string): string {
  for (let seed = 1; seed <= 200; seed++) {
    const { failure } = runWorld(name, seed);
    if (failure !== null) return failure.message;
  }
  return "no seed has found it";
}

test("planted: a reply that does not wait for the disk", (t) => {
  t.mock.method(AppendFile.prototype, "whenSynced", (done: (error: null) => void) => done(null));
  assert.match(firstFailure("journal"), /is lost|has changed the data/);
});

test("planted: a rewrite whose new part is not in the manifest", (t) => {
  t.mock.method(LogFiles.prototype, "addPart", (_part: unknown, done: (error: null) => void) =>
    done(null),
  );
  assert.match(firstFailure("journal"), /is lost/);
});

test("planted: a replica that resumes in database 0", (t) => {
  t.mock.getter(StreamApplier.prototype, "database", () => 0);
  assert.match(firstFailure("replication"), /differ/);
});

test("planted: a primary that writes without a lease", (t) => {
  const { prototype } = ClusterMap;
  const isUp = Object.getOwnPropertyDescriptor(prototype, "isUp")!;
  // A mock would keep a record of every command.
  Object.defineProperty(prototype, "isUp", { get: () => true });
  t.after(() => Object.defineProperty(prototype, "isUp", isUp));
  assert.match(firstFailure("cluster"), /two writers/);
});
