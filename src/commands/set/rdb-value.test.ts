/**
 * Sets in DUMP payloads: what Redis 7.4.1 writes, what comes back, in steps, and what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sealPayload } from "../../../test/support/payload.ts";
import { parseReply, textOf } from "../../../test/support/resp-parser.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { V_COUNT, valueWord } from "../../keyspace/large-value.ts";
import { LOAD_MORE, LOADED, LoadedValue } from "../../keyspace/loaded-value.ts";
import { SAVED } from "../../keyspace/value-type.ts";
import { OOM } from "../../protocol/errors.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { COMMANDS } from "../all.ts";
import { bulk, error, OK, TestStore } from "../test-store.ts";
import { loadSet, saveSet } from "./rdb-value.ts";

const BAD_FORMAT = error("ERR Bad data format");

/** Type and value, in hex, as 7.4.1 and older versions write them; members; encoding. */
const PAYLOADS: readonly (readonly [string, string, string])[] = [
  ["0b140400000003000000010000000200000070110100", "1 2 70000", "intset"],
  ["1410100000000300816102010182626203ff", "a 1 bb", "listpack"],
  ["0202c001c3094046017878e03900017878", `1 ${"x".repeat(70)}`, "hashtable"],
  ["0203c0020161c001", "2 a 1", "listpack"],
  ["0202c002c001", "1 2", "intset"],
];

/** Without members, or with one that is there twice. */
const UNSOUND: readonly string[] = [
  "0200",
  "0b080200000000000000",
  "1407070000000000ff",
  "0202c001c001",
  "0203016101620161",
  "0b0c020000000200000005000500",
  "140d0d0000000200816102816102ff",
];

function store(): TestStore {
  return new TestStore({ commands: COMMANDS });
}

function restore(t: TestStore, hex: string): string {
  return t.call("RESTORE", "s", "0", sealPayload(Buffer.from(hex, "hex"), 12), "REPLACE");
}

describe("a set in a payload", () => {
  test("of Redis 7.4.1 is read", () => {
    for (const [hex, members, encoding] of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, hex), OK, hex);
      t.call("SADD", "expected", ...members.split(" "));
      assert.equal(t.call("OBJECT", "ENCODING", "s"), bulk(encoding));
      const [s, expected] = ["s", "expected"].map((key) => t.call("DEBUG", "DIGEST-VALUE", key));
      assert.equal(s, expected, hex);
    }
  });

  test("is refused when it is empty or has a member twice", () => {
    const t = store();
    for (const hex of UNSOUND) {
      assert.equal(restore(t, hex), BAD_FORMAT, hex);
      t.check();
    }
    t.store.thresholds.setEntries = 0;
    assert.equal(restore(t, "0203016101620161"), BAD_FORMAT);
    t.check();
  });

  test("comes back in every encoding, and leaves nothing behind without memory", () => {
    const t = store();
    for (const members of [
      ["1", "2", "-70000", "9223372036854775807"],
      ["a", "1", "", "x".repeat(64)],
      Array.from({ length: 40 }, (_, i) => `m${i}`),
      ["x".repeat(300), "y".repeat(70_000), "5"],
    ]) {
      t.heap.refuseEvery = 0;
      t.call("DEL", "from", "to");
      t.call("SADD", "from", ...members);
      const payload = Buffer.from(
        textOf(parseReply(Buffer.from(t.callBytes("DUMP", "from")))),
        "latin1",
      );
      for (const setEntries of [0, 128]) {
        t.store.thresholds.setEntries = setEntries;
        let refusals = 0;
        for (let every = 1; every < 60; every++) {
          t.call("DEL", "to");
          t.heap.refuseEvery = every;
          t.heap.allocations = 0;
          const reply = t.call("RESTORE", "to", "0", payload, "REPLACE");
          if (reply === error(OOM)) refusals++;
          else assert.equal(reply, OK);
        }
        assert.ok(refusals > 0);
        t.heap.refuseEvery = 0;
        const digests = ["from", "to"].map((key) => t.call("DEBUG", "DIGEST-VALUE", key));
        assert.equal(digests[0], digests[1]);
        t.check();
      }
    }
  });
});

test("a large set is saved and loaded in steps", () => {
  const t = store();
  const { db, heap, store: context } = t;
  t.call("SADD", "s", ...Array.from({ length: 5000 }, (_, i) => `member:${i}`));
  let p = 0;
  const slot = keySlot(latin1Bytes("s"), 0, 1);
  eachRecord(context.table, db.tables.rootOf(slot), (record) => {
    p = record;
  });
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  for (let at = 0; at !== SAVED; ) {
    at = saveSet(db, p, writer, at);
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
    outcome = loadSet(db, 0, 2, reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 5, `${steps} steps`);
  assert.equal(valueWord(heap, value.block, V_COUNT), 5000);
});
