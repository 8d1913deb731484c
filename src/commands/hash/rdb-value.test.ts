/**
 * Hashes in DUMP payloads: what Redis 7.4.1 and older versions write, what comes back, in steps,
 * and what is refused.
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
import { ziplist, zipmap } from "../../rdb/old-encodings-test-support.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { COMMANDS } from "../all.ts";
import { bulk, error, OK, TestStore } from "../test-store.ts";
import { loadHash, saveHash } from "./rdb-value.ts";

const BAD_FORMAT = error("ERR Bad data format");
/** Unix milliseconds of the fields that have a time in the payloads below. */
const TIME = "4000000000000";
const LONG = "x".repeat(70);

type Payload = { hex: string; fields: string; timed?: string; encoding: string };

function short(bytes: Buffer): string {
  return Buffer.concat([Buffer.from([bytes.length]), bytes]).toString("hex");
}

/** Type and value, in hex. All but the ones of old formats and previews are from 7.4.1. */
const PAYLOADS: readonly Payload[] = [
  {
    hex: "101414000000040081660201018167028374776f04ff",
    fields: "f 1 g two",
    encoding: "listpack",
  },
  {
    hex: "1900409452a3030000202000000006008167028374776f04f400409452a30300000981660201010001ff",
    fields: "f 1 g two",
    timed: "g",
    encoding: "listpackex",
  },
  { hex: "04010166c3094046017878e03900017878", fields: `f ${LONG}`, encoding: "hashtable" },
  {
    hex: "1800409452a303000002000168c001010166c3094046017878e03900017878",
    fields: `h 1 f ${LONG}`,
    timed: "f",
    encoding: "hashtable",
  },
  {
    hex: "1900409452a30300000e0e000000030081660201010001ff",
    fields: "f 1",
    encoding: "listpackex",
  },
  {
    hex: "17202000000006008167028374776f04f400409452a30300000981660201010001ff",
    fields: "f 1 g two",
    timed: "g",
    encoding: "listpackex",
  },
  {
    hex: "1602000166c00181000003a3529440000167c002",
    fields: "f 1 g 2",
    timed: "g",
    encoding: "listpackex",
  },
  { hex: "0402c001c0030161c002", fields: "1 3 a 2", encoding: "listpack" },
  { hex: `0d${short(ziplist(["f", "1", "g", "two"]))}`, fields: "f 1 g two", encoding: "listpack" },
  {
    hex: `09${short(
      zipmap([
        ["f", "1"],
        ["g", "two"],
      ]),
    )}`,
    fields: "f 1 g two",
    encoding: "listpack",
  },
];

/** A string that is a listpack of these entries, in hex. */
function listpack(count: number, entries: string): string {
  const head = Buffer.alloc(6);
  head.writeUInt32LE(7 + entries.length / 2);
  head.writeUInt16LE(count, 4);
  return short(Buffer.concat([head, Buffer.from(`${entries}ff`, "hex")]));
}

const NO_TIME = "0000000000000000";

/** Without fields, with half of one, with one that is there twice, with a time that is a text. */
const UNSOUND: readonly string[] = [
  "0400",
  `10${listpack(0, "")}`,
  `10${listpack(1, "816602")}`,
  "04020166c0010166c002",
  `10${listpack(4, "81660201018166020201")}`,
  `19${NO_TIME}${listpack(2, "8166020101")}`,
  `19${NO_TIME}${listpack(3, "8166020101816602")}`,
];

function store(): TestStore {
  return new TestStore({ commands: COMMANDS });
}

function restore(t: TestStore, hex: string): string {
  return t.call("RESTORE", "h", "0", sealPayload(Buffer.from(hex, "hex"), 12), "REPLACE");
}

function digests(t: TestStore, ...keys: string[]): string[] {
  return keys.map((key) => t.call("DEBUG", "DIGEST-VALUE", key));
}

describe("a hash in a payload", () => {
  test("of Redis 7.4.1 and before is read", () => {
    for (const { hex, fields, timed, encoding } of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, hex), OK, hex);
      t.call("HSET", "expected", ...fields.split(" "));
      if (timed !== undefined) t.call("HPEXPIREAT", "expected", TIME, "FIELDS", "1", timed);
      assert.equal(t.call("OBJECT", "ENCODING", "h"), bulk(encoding), hex);
      const [h, expected] = digests(t, "h", "expected");
      assert.equal(h, expected, hex);
      if (timed === undefined) continue;
      const time = t.call("HPEXPIRETIME", "h", "FIELDS", "1", timed);
      assert.equal(time, `*1\r\n:${TIME}\r\n`, hex);
    }
  });

  test("is refused when it is empty or unsound", () => {
    const t = store();
    for (const hex of UNSOUND) {
      assert.equal(restore(t, hex), BAD_FORMAT, hex);
      t.check();
    }
    t.store.thresholds.hashEntries = 0;
    assert.equal(restore(t, "04020166c0010166c002"), BAD_FORMAT);
    t.check();
  });

  test("comes back in every encoding, and leaves nothing behind without memory", () => {
    const t = store();
    for (const fields of [
      ["a", "1", "b", "-70000", "c", "9223372036854775807"],
      ["a", "1", "", "x".repeat(64), "b", ""],
      Array.from({ length: 80 }, (_, i) => `f${i}`),
      ["x".repeat(300), "y".repeat(70_000), "z".repeat(70_000), "5"],
    ]) {
      for (const isTimed of [false, true]) {
        t.heap.refuseEvery = 0;
        t.call("DEL", "from", "to");
        t.call("HSET", "from", ...fields);
        if (isTimed) t.call("HPEXPIREAT", "from", TIME, "FIELDS", "2", fields[0]!, fields[2]!);
        roundTrip(t);
      }
    }
  });
});

/** DUMP and RESTORE with other thresholds, and with each of the first allocations refused. */
function roundTrip(t: TestStore): void {
  const dumped = textOf(parseReply(Buffer.from(t.callBytes("DUMP", "from"))));
  const payload = Buffer.from(dumped, "latin1");
  for (const hashEntries of [0, 512]) {
    t.store.thresholds.hashEntries = hashEntries;
    let refusals = 0;
    for (let every = 1; every < 40; every++) {
      t.call("DEL", "to");
      t.heap.refuseEvery = every;
      t.heap.allocations = 0;
      const reply = t.call("RESTORE", "to", "0", payload, "REPLACE");
      if (reply === error(OOM)) refusals++;
      else assert.equal(reply, OK);
    }
    assert.ok(refusals > 0);
    t.heap.refuseEvery = 0;
    assert.equal(t.call("RESTORE", "to", "0", payload, "REPLACE"), OK);
    const [from, to] = digests(t, "from", "to");
    assert.equal(from, to);
    t.check();
  }
}

test("a large hash is saved and loaded in steps", () => {
  const t = store();
  const { db, heap, store: context } = t;
  t.call("HSET", "h", ...Array.from({ length: 10_000 }, (_, i) => `word:${i}`));
  t.call("HPEXPIREAT", "h", TIME, "FIELDS", "2", "word:0", "word:9998");
  let p = 0;
  eachRecord(context.table, db.tables.rootOf(keySlot(latin1Bytes("h"), 0, 1)), (record) => {
    p = record;
  });
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  for (let at = 0; at !== SAVED; ) {
    at = saveHash(db, p, writer, at);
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
    outcome = loadHash(db, 0, 24, reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 5, `${steps} steps`);
  assert.equal(valueWord(heap, value.block, V_COUNT), 5000);
});
