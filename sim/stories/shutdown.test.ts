/** A server that shuts down while its replica lags. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";

/** Together more than a socket holds. */
const WRITES = 20;
const VALUE = "x".repeat(50_000);

for (const [index, name] of ["a primary", "the middle of a chain"].entries()) {
  test(`SHUTDOWN of ${name} waits for the replica behind it`, () => {
    const stage = new Stage("shutdown");
    const chain = [new SimServer(stage, 1, {})];
    for (const n of [2, 3])
      chain.push(new SimServer(stage, n, { replicaof: `${chain.at(-1)!.host} ${PORT}` }));
    const [leaving, behind] = [chain[index]!, chain[index + 1]!];
    stage.until(() => unlinked(chain));
    stage.time.run(1000);
    const repair = stage.cut((from, to) => from === leaving && to === behind);
    for (let n = 0; n < WRITES; n++) chain[0]!.ask("APPEND", "key", VALUE);
    stage.time.run(100);
    leaving.open(0).send([["SHUTDOWN"]]);
    stage.time.run(500);
    assert.equal(leaving.phase, "running");
    const [offset, first] = [leaving, chain[0]!].map((one) =>
      one.replication("master_repl_offset"),
    );
    assert.ok(Number(offset) <= Number(first), "a replica has added to its primary's stream");
    repair();
    stage.until(() => (leaving.phase === "running" ? "it still runs" : null));
    assert.equal(behind.ask("STRLEN", "key"), String(WRITES * VALUE.length));
  });
}

test("a connection that reaches a thread after its end does not keep it alive", () => {
  const stage = new Stage("late connection");
  const primary = new SimServer(stage, 1, {}, 1);
  stage.time.run(100);
  const thread = primary.node!.servers[0]!;
  thread.end();
  const replica = new SimServer(stage, 2, { replicaof: `${primary.host} ${PORT}` });
  stage.time.run(500);
  assert.equal(thread.registry.sessions.size, 0);
  assert.equal(replica.replication("master_link_status"), "down");
});
