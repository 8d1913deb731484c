/**
 * The digest of a comparison, for every write command. The oracle is what a snapshot stores: a call
 * that changes those bytes must change the digest, and no store may differ from its own log.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { latin1 } from "../../base/bytes.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { dataDigest, eachKey } from "../../keyspace/dataset-digest.ts";
import { saveKey } from "../../keyspace/snapshot/save-key.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { LoggedStore, replay } from "../replay/test-logged-store.ts";
import { parseCall, WriteCalls } from "../replay/test-write-calls.ts";

const SEED = testSeed(4);
const CALLS = 2000;

type Seen = { readonly saved: string; readonly digest: string };

/** The keys of the first database, by name. Without `names`, all of them. */
function keysOf(
  { store }: TestStore,
  nowMs: number,
  names: readonly string[] = [],
): Map<string, Seen> {
  const db = store.databases[0]!;
  const found = new Map<string, Seen>();
  eachKey(db, (p) => {
    const name = latin1(db.bytesOf(p), db.keyAt(p), db.keyAt(p) + db.keyLength(p));
    if (names.length > 0 && !names.includes(name)) return;
    const digest = dataDigest(db, p, { nowMs, isFromRedis: false });
    const to = new RdbWriter();
    saveKey(db, p, to);
    // The order of a set's members is no data.
    if (db.typeOf(p).name === "set") to.bytes.subarray(0, to.length).sort();
    if (digest !== null)
      found.set(name, { saved: latin1(to.bytes, 0, to.length), digest: digest.text });
  });
  return found;
}

test(`every write that changes a key changes its digest (${seedText(SEED)})`, () => {
  const calls = new WriteCalls(new Random(SEED));
  const source = new LoggedStore();
  const noticed = new Set<string>();
  const idle = (): string[] => calls.names.filter((name) => !noticed.has(name));
  // Some seeds need more calls before every command has changed something.
  for (let n = 0; n < 50 * CALLS && (n < CALLS || idle().length > 0); n++) {
    const words = calls.next(source.clock.unixMs);
    const names = parseCall(words)?.keys.map((at) => words[at]!);
    if (names === undefined) continue;
    if (n > CALLS && noticed.has(calls.nameOf(words))) {
      source.call(...words);
      continue;
    }
    const [before, { changes }] = [keysOf(source, 0, names), source.store];
    source.call(...words);
    if (source.store.changes === changes) continue;
    const after = keysOf(source, 0, names);
    for (const name of new Set([...before.keys(), ...after.keys()])) {
      const [old, now] = [before.get(name), after.get(name)];
      if (old?.digest !== now?.digest) noticed.add(calls.nameOf(words));
      else assert.equal(old?.saved, now?.saved, `the digest misses ${words.join(" ")}`);
    }
  }
  assert.deepEqual(idle(), [], "commands that never changed a digest");
});

test("beside a snapshot of Redis, the configured limits of idempotent IDs are no data", () => {
  const digests = (seconds: number, tokens: number): (string | undefined)[] => {
    const t = new TestStore({ commands: COMMANDS, shards: 4 });
    Object.assign(t.store.thresholds, { streamTokenSeconds: seconds, streamTokens: tokens });
    t.call("XADD", "plain", "1-1", "f", "v");
    for (const token of ["a", "b"]) t.call("XADD", "once", "IDMP", "p", token, "*", "f", "v");
    const db = t.store.databases[0]!;
    const found: (string | undefined)[] = [];
    eachKey(db, (p) => found.push(dataDigest(db, p, { nowMs: 0, isFromRedis: true })?.text));
    return found.sort();
  };
  assert.deepEqual(digests(500, 100), digests(100, 1));
});

test(`a store has the digests of its replayed log (${seedText(SEED)})`, () => {
  const random = new Random(SEED);
  const calls = new WriteCalls(random);
  const source = new LoggedStore();
  const replayed = new TestStore({ commands: COMMANDS, shards: 4 });
  const digests = (t: TestStore): string[] =>
    [...keysOf(t, t.clock.unixMs)].map(([name, { digest }]) => `${name} ${digest}`).sort();
  let offset = 0;
  for (let n = 1; n <= CALLS; n++) {
    source.call(...calls.next(source.clock.unixMs));
    if (random.chance(0.02)) source.advance(random.between(1, 30_000));
    if (n % 100 !== 0) continue;
    const log = source.takeLog(offset);
    offset = source.log.end;
    // A replay happens later than its commands did.
    source.advance(1000);
    replayed.clock.unixMs = source.clock.unixMs;
    replay(log, replayed);
    assert.deepEqual(digests(replayed), digests(source));
  }
});
