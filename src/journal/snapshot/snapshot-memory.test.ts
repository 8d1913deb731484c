/** Snapshots and loads in a heap that has no room for a second copy of a value. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { HELD_LOCKS } from "../../keyspace/flush.ts";
import { keptUnits } from "../../keyspace/snapshot/kept-limit.ts";
import { isKeyHeld } from "../../keyspace/watch/migrating-keys.ts";
import { SPAN_BYTES } from "../../limits.ts";
import { H_LARGE_UNITS, H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { writeFileEnd, writeFileHead } from "../../rdb/file.ts";
import { VALKEY_VERSION } from "../../rdb/reader.ts";
import { RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { RdbLoader } from "../load/rdb-loader.ts";
import { saveAll } from "./rdb-saver.ts";
import { Snapshot } from "./snapshot.ts";

const MIB = 1 << 20;

const newStore = () => new TestStore({ commands: COMMANDS, shards: 4, chunkBytes: 64 * MIB });
const digestOf = (t: TestStore) => t.call("DEBUG", "DIGEST");

function spansWith({ heap }: TestStore, spareBytes: number): number {
  return heap.control[H_SPANS_USED]! + spareBytes / SPAN_BYTES;
}

function fileOf(t: TestStore, write: (to: RdbWriter) => void): Uint8Array {
  const writer = new RdbWriter();
  writeFileHead(writer, Math.max(14, t.store.rdbFormat.version));
  write(writer);
  writeFileEnd(writer);
  assert.equal(writer.isFull, false);
  return writer.bytes.subarray(0, writer.length);
}

/** Calls `between` before each step. */
function snapshotOf(t: TestStore, between: (to: RdbWriter) => void): Uint8Array {
  const snapshot = Object.assign(new Snapshot(t.store, HELD_LOCKS), { isShortOfMemory: true });
  return fileOf(t, (to) => {
    for (snapshot.begin(Infinity); !snapshot.isDone; assert.equal(snapshot.problem, "")) {
      between(to);
      const { length } = to;
      snapshot.step(to);
      assert.ok(to.length - length < 2 * STEP_BYTES, `a step of ${to.length - length} bytes`);
    }
    assert.equal(keptUnits(t.heap.control), 0);
    t.check();
  });
}

/** The last bytes come one by one. A file that is cut short is abandoned. */
function load(file: Uint8Array, spans: number, piece: () => number): TestStore {
  const t = newStore();
  t.heap.control[H_SPANS_LIMIT] = spans;
  const ignored = { auxField: () => {}, library: () => null, indexes: () => null };
  const loader = new RdbLoader(t.store, { ...ignored, databases: t.store.databases });
  for (let at = 0, end = 0; end < file.length; assert.equal(loader.problem, "")) {
    end = Math.max(end + 1, Math.min(end + piece(), file.length - 80));
    at = loader.take(file, new DataView(file.buffer), at, end);
    assert.ok(end - at < STEP_BYTES, `${end - at} bytes wait in the input`);
  }
  loader.release();
  t.check();
  return t;
}

/** `$` is a long text. The last command changes it while it is being saved. */
const VALUES: Record<string, string[]> = {
  "a hash value": ["HSET k a 1 f $ b 2", "HSET k f x"],
  "a hash field with a TTL": ["HSETEX k EX 999 FIELDS 1 $ $", "HPERSIST k FIELDS 1 $"],
  "a list element": ["RPUSH k a $ $ b", "LTRIM k 0 0"],
  "a member": ["SADD k a $", "SREM k $"],
  "a scored member": ["ZADD k 1 $ 2 a", "ZINCRBY k 5 $"],
  "an array element": ["ARSET k 7 a $", "ARSET k 8 x"],
  "a stream entry": ["XADD k 1 a b", "XADD k 2 a 1 f $ g 2", "DEL k"],
  "a vector's name and attributes": ['VADD k VALUES 2 1 2 $ SETATTR {"a":"$"}', "DEL k"],
  "a JSON document": ['JSON.SET k . {"a":[1],"b":"$"}', "JSON.ARRAPPEND k .a 22", "JSON.DEL k .b"],
};

function longText(random: Random, length: number): string {
  const letters = Array.from({ length: 9000 }, () => random.pick([..."abcd"])).join("");
  return "".padEnd(length, letters);
}

/** Servers disagree about the listpack entry of a text of this length. */
const DISPUTED_LENGTH = 2_097_146;

for (const [title, lines] of Object.entries(VALUES)) {
  const seed = testSeed(title.length);
  test(`${title} is saved and loaded without a copy (${seedText(seed)})`, () => {
    const random = new Random(seed);
    for (const length of [DISPUTED_LENGTH, 2 * MIB + random.below(SPAN_BYTES)]) {
      const [t, text] = [newStore(), longText(random, length)];
      if (random.chance(0.5)) t.store.rdbFormat.version = VALKEY_VERSION;
      const run = (line: string): void => {
        const words = line.split(" ").map((word) => word.replace("$", text));
        assert.doesNotMatch(t.call(...words), /^-/);
      };
      lines.slice(0, -1).forEach(run);
      const [digest, spans] = [digestOf(t), spansWith(t, MIB)];
      const compressed = fileOf(t, (to) => saveAll(t.store, to, () => {}));
      const changes = lines.slice(-1);
      const plain = snapshotOf(t, (to) => to.length > STEP_BYTES && changes.splice(0).forEach(run));
      assert.equal(changes.length, 0);
      const piece = () => random.pick([3, 50_000, 200_000]);
      for (const file of [compressed, plain])
        assert.equal(digestOf(load(file, spans, piece)), digest);
      assert.equal(load(plain.subarray(0, MIB), spans, piece).heap.control[H_LARGE_UNITS], 0);
    }
  });
}

test("a stream entry with several texts of disputed lengths is loaded without a copy", () => {
  const t = newStore();
  const texts = [16_378, DISPUTED_LENGTH, 16_378, 100].map((length) => "".padEnd(length, "abc"));
  t.call("XADD", "k", "1", ...texts.flatMap((text, i) => [`f${i}`, text]));
  const file = snapshotOf(t, () => {});
  assert.equal(digestOf(load(file, spansWith(t, MIB), () => 100_000)), digestOf(t));
});

test("a stream entry of many long values needs room for one more of them", () => {
  const t = newStore();
  t.call("XADD", "k", "1", ...[..."abcdefgh"].flatMap((name) => [name, name.repeat(400_000)]));
  const file = snapshotOf(t, () => {});
  assert.equal(digestOf(load(file, spansWith(t, MIB), () => 100_000)), digestOf(t));
});

function mustWait(t: TestStore, key: string, isWhole: boolean): boolean {
  const args = new Args();
  args.reserve(2);
  args.buffer = latin1Bytes(key);
  args.view = new DataView(args.buffer.buffer);
  args.end[1] = key.length;
  args.slot[1] = keySlot(args.buffer, 0, key.length);
  args.hash[1] = t.store.table.hash(args.view, 0, key.length);
  return isKeyHeld(t.db, args, 1, { replacesKeys: isWhole, copiedShare: () => 0 });
}

const HASHES = [..."abcdefghijklmnop"];

for (const [title, keys, line] of [
  ["a bitmap", ["bits"], "SETBIT bits 1 1"],
  ["a Bloom filter", ["bloom"], "BF.ADD bloom a"],
  ["keys that fit only one by one", HASHES, `DEL ${HASHES.join(" ")}`],
] as const) {
  test(`a write to ${title} waits until it needs no large copy`, () => {
    const t = newStore();
    t.calls(`SETBIT bits ${24 * MIB} 1`, "BF.RESERVE bloom 0.001 2000000");
    for (const key of HASHES) t.call("HSET", key, "f", "v".repeat(200_000));
    const digest = digestOf(t);
    t.heap.control[H_SPANS_LIMIT] = spansWith(t, 2 * MIB);
    const isWhole = line.startsWith("DEL");
    let reply = "";
    const file = snapshotOf(t, () => {
      if (reply === "" && !keys.some((key) => mustWait(t, key, isWhole))) reply = t.calls(line)[0]!;
      assert.ok(keptUnits(t.heap.control) * 8 < MIB);
    });
    assert.match(reply, /^:/);
    assert.equal(digestOf(load(file, 0, () => 50_000)), digest);
  });
}

test("an expired value that is too large to copy is hidden until it is saved", () => {
  const t = newStore();
  for (const key of ["key", "field"]) t.call("HSET", key, "f", "v".repeat(3 * MIB), "g", "1");
  t.calls("EXPIRE key 1", "HEXPIRE field 1 FIELDS 1 f");
  t.heap.control[H_SPANS_LIMIT] = spansWith(t, 2 * MIB);
  const digest = digestOf(t);
  t.advance(2000);
  const file = snapshotOf(t, (to) => {
    assert.deepEqual(t.calls("EXISTS key", "HEXISTS field f"), [":0\r\n", ":0\r\n"]);
    if (to.length < 20) assert.equal(keptUnits(t.heap.control), 0);
  });
  assert.deepEqual(t.calls("DBSIZE", "HLEN field"), [":1\r\n", ":1\r\n"]);
  assert.equal(digestOf(load(file, 1000, () => 50_000)), digest);
});
