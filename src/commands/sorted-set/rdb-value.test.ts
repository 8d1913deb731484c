/**
 * Sorted sets in DUMP payloads: what Redis writes, what comes back, in steps, and what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sealPayload } from "../../../test/support/payload.ts";
import { parseReply, textOf, textsOf } from "../../../test/support/resp-parser.ts";
import { latin1Bytes, toHex } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { V_COUNT, valueWord } from "../../keyspace/large-value.ts";
import { LOAD_MORE, LOADED, LoadedValue } from "../../keyspace/loaded-value.ts";
import { SAVED } from "../../keyspace/value-type.ts";
import { OOM } from "../../protocol/errors.ts";
import { ziplist } from "../../rdb/old-encodings-test-support.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { COMMANDS } from "../all.ts";
import { bulk, error, OK, TestStore } from "../test-store.ts";
import { loadSortedSet, saveSortedSet } from "./rdb-value.ts";

const BAD_FORMAT = error("ERR Bad data format");
const LONG = "x".repeat(70);

/** Type 12 with these elements, in hex. */
function old(...elements: string[]): string {
  const list = ziplist(elements);
  return `0c${toHex(Uint8Array.of(list.length), 0, 1)}${toHex(list, 0, list.length)}`;
}

/** Type and value, in hex, as 7.4.1 and older versions write them; members and scores; encoding. */
const PAYLOADS: readonly (readonly [string, string, string])[] = [
  ["111b1b0000000600816102010181620283322e3504030183696e6604ff", "a 1 b 2.5 3 inf", "listpack"],
  [
    "05020161000000000000f03fc3094046017878e039000178789a9999999999b93f",
    `${LONG} 0.1 a 1`,
    "skiplist",
  ],
  // From the last one to the first, as a large one is written.
  ["05020161000000000000f03f01629a9999999999b93f", "b 0.1 a 1", "listpack"],
  ["03040161fe016203312e35c00101300163ff", "c -inf 1 0 b 1.5 a inf", "listpack"],
  [old("5", "0.10000000000000001", "x", "7", "y", "7"), "5 0.1 x 7 y 7", "listpack"],
];

/** Without members, with one that is there twice, with one alone, with scores that are none. */
const UNSOUND: readonly string[] = [
  "0500",
  "110707000000000000ff",
  "1107070000000000ff",
  "05020161000000000000f03f01619a9999999999b93f",
  "110a0a0000000100816102ff",
  "110d0d0000000200816102817802ff",
  "05010161000000000000f87f",
  "03010161fd",
  old("a"),
  old("a", "b"),
  old("a", "1", "a", "2"),
];

function store(): TestStore {
  return new TestStore({ commands: COMMANDS });
}

function restore(t: TestStore, hex: string): string {
  return t.call("RESTORE", "z", "0", sealPayload(Buffer.from(hex, "hex"), 12), "REPLACE");
}

function membersOf(t: TestStore, key: string): string[] {
  return textsOf(parseReply(Buffer.from(t.callBytes("ZRANGE", key, "0", "-1", "WITHSCORES"))));
}

describe("a sorted set in a payload", () => {
  test("of any Redis is read", () => {
    for (const [hex, members, encoding] of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, hex), OK, hex);
      assert.deepEqual(membersOf(t, "z"), members.split(" "));
      assert.equal(t.call("OBJECT", "ENCODING", "z"), bulk(encoding));
      t.check();
    }
  });

  test("keeps a score of -0", () => {
    const t = store();
    t.calls(`ZADD z -0 ${LONG}`);
    const payload = textOf(parseReply(Buffer.from(t.callBytes("DUMP", "z"))));
    assert.equal(t.call("RESTORE", "copy", "0", Buffer.from(payload, "latin1")), OK);
    assert.deepEqual(membersOf(t, "copy"), [LONG, "-0"]);
  });

  test("is written as Redis 7.4.1 does it", () => {
    const long = `05020161000000000000f03f4046${"78".repeat(70)}9a9999999999b93f`;
    for (const [members, hex] of [
      ["1 a 2.5 b inf 3", PAYLOADS[0]![0]],
      [`1 a 0.1 ${LONG}`, long],
    ]) {
      const t = store();
      t.store.rdbCompression = false;
      t.calls(`ZADD z ${members}`);
      const payload = textOf(parseReply(Buffer.from(t.callBytes("DUMP", "z"))));
      assert.equal(Buffer.from(payload, "latin1").toString("hex").slice(0, -20), hex);
    }
  });

  test("is refused when it is unsound", () => {
    for (const zsetEntries of [0, 128]) {
      const t = store();
      t.store.thresholds.zsetEntries = zsetEntries;
      for (const hex of UNSOUND) {
        assert.equal(restore(t, hex), BAD_FORMAT, hex);
        t.check();
      }
    }
  });

  test("comes back in every encoding, and leaves nothing behind without memory", () => {
    const t = store();
    for (const members of [
      ["1", "1", "0.1", "2", "-inf", "-70000", "1e300", "9223372036854775807"],
      Array.from({ length: 40 }, (_, i) => [String(i % 7), `m${i}`]).flat(),
      ["1", "x".repeat(300), "1", "y".repeat(70_000), "0.5", "5"],
    ]) {
      t.heap.refuseEvery = 0;
      t.call("DEL", "from", "to");
      t.call("ZADD", "from", ...members);
      const reply = parseReply(Buffer.from(t.callBytes("DUMP", "from")));
      const payload = Buffer.from(textOf(reply), "latin1");
      for (const zsetEntries of [0, 128]) {
        t.store.thresholds.zsetEntries = zsetEntries;
        let refusals = 0;
        for (let every = 1; every < 60; every++) {
          t.call("DEL", "to");
          t.heap.refuseEvery = every;
          t.heap.allocations = 0;
          const answer = t.call("RESTORE", "to", "0", payload, "REPLACE");
          if (answer === error(OOM)) refusals++;
          else assert.equal(answer, OK);
        }
        assert.ok(refusals > 0);
        t.heap.refuseEvery = 0;
        assert.deepEqual(membersOf(t, "to"), membersOf(t, "from"));
        t.check();
      }
    }
  });
});

test("a large sorted set is saved and loaded in steps", () => {
  const t = store();
  const { db, heap, store: context } = t;
  t.call("ZADD", "z", ...Array.from({ length: 5000 }, (_, i) => [`${i % 999}`, `m${i}`]).flat());
  let p = 0;
  const slot = keySlot(latin1Bytes("z"), 0, 1);
  eachRecord(context.table, db.tables.rootOf(slot), (record) => {
    p = record;
  });
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  for (let at = 0; at !== SAVED; ) {
    at = saveSortedSet(db, p, writer, at);
    pieces.push(Buffer.from(writer.bytes.subarray(0, writer.length)));
    writer.drain();
  }
  assert.ok(pieces.length > 5, `${pieces.length} steps`);
  const object = Buffer.concat(pieces);
  const view = new DataView(object.buffer, object.byteOffset, object.length);
  const reader = new RdbReader();
  const value = new LoadedValue();
  let outcome = LOAD_MORE;
  let steps = 0;
  for (; outcome === LOAD_MORE; steps++) {
    reader.open(object, view, value.next, Math.min(value.next + 5000, object.length));
    outcome = loadSortedSet(db, 0, 5, reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 5, `${steps} steps`);
  assert.equal(valueWord(heap, value.block, V_COUNT), 5000);
});
