/**
 * Lists in DUMP payloads: what Redis 7.4.1 and older versions write, what comes back, in steps, and
 * what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sealPayload } from "../../../test/support/payload.ts";
import { latin1Bytes } from "../../base/bytes.ts";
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
import { freeGarbage } from "../generic/test-keys.ts";
import { bulk, error, OK, TestStore } from "../test-store.ts";
import { loadList, RDB_LISTPACKS, saveList } from "./rdb-value.ts";
import { array } from "./test-model.ts";

const BAD_FORMAT = error("ERR Bad data format");
const LONG = "y".repeat(9000);

/** `plain` in hex: 9,000 times "y", compressed. */
const LONG_TEXT = `c3406f6328017979${"e0ff00".repeat(34)}e00b00017979`;

type Payload = { hex: string; elements: readonly string[]; encoding: string; listSize?: number };

/** A string of less than 64 bytes, or a ziplist of such, as RDB files have it. */
function text(bytes: Buffer | string): Buffer {
  const all = Buffer.from(bytes as string);
  assert.ok(all.length < 64);
  return Buffer.concat([Buffer.from([all.length]), all]);
}

function old(type: number, ...pieces: Buffer[]): string {
  return Buffer.concat([Buffer.from([type]), ...pieces]).toString("hex");
}

const PAYLOADS: readonly Payload[] = [
  {
    hex: "120102c31e405e165e0000000500816102010182626203f290eefe04e04678e03c000148ff",
    elements: ["a", "1", "bb", "-70000", "x".repeat(70)],
    encoding: "listpack",
  },
  {
    hex: "1203020b0b000000020001010201ff020b0b000000020003010401ff" + "02090900000001000501ff",
    elements: ["1", "2", "3", "4", "5"],
    encoding: "quicklist",
    listSize: 2,
  },
  {
    hex: `1203020a0a0000000100816102ff01${LONG_TEXT}02090900000001000701ff`,
    elements: ["a", LONG, "7"],
    encoding: "quicklist",
  },
  { hex: old(1, Buffer.of(2), text(""), text("b")), elements: ["", "b"], encoding: "listpack" },
  { hex: old(10, text(ziplist(["a", "300"]))), elements: ["a", "300"], encoding: "listpack" },
  {
    hex: old(14, Buffer.of(3), text(ziplist(["a"])), text(ziplist([])), text(ziplist(["2", "c"]))),
    elements: ["a", "2", "c"],
    encoding: "listpack",
  },
];

/** Without elements, with a broken listpack or ziplist, or with what is neither. */
const UNSOUND: readonly string[] = [
  "0100",
  "1200",
  old(10, text(ziplist([]))),
  old(10, text("not a ziplist")),
  "1201020707000000" + "0000ff",
  "1201020a0a0000000100816103ff",
  "1201020a0a0000000200816102ff",
  "1201030161",
  "12010100",
];

function store(): TestStore {
  return new TestStore({ commands: COMMANDS });
}

function restore(t: TestStore, hex: string): string {
  return t.call("RESTORE", "l", "0", sealPayload(Buffer.from(hex, "hex"), 11), "REPLACE");
}

describe("a list in a payload", () => {
  test("of Redis is read", () => {
    for (const { hex, elements, encoding, listSize = -2 } of PAYLOADS) {
      const t = store();
      t.store.thresholds.listSize = listSize;
      assert.equal(restore(t, hex), OK, hex);
      assert.equal(t.call("LRANGE", "l", "0", "-1"), array(elements.map(bulk)));
      assert.equal(t.call("OBJECT", "ENCODING", "l"), bulk(encoding));
      t.check();
    }
  });

  test("is refused when it is none", () => {
    const t = store();
    for (const hex of UNSOUND) {
      assert.equal(restore(t, hex), BAD_FORMAT, hex);
      t.check();
    }
  });

  test("comes back whatever it has, and leaves nothing behind without memory", () => {
    const t = store();
    for (const elements of [
      ["1", "", "9223372036854775807"],
      Array.from({ length: 300 }, (_, i) => `element ${i}`),
      ["x".repeat(300), "y".repeat(70_000), "5", "z".repeat(65_537)],
    ]) {
      t.heap.refuseEvery = 0;
      t.call("DEL", "from");
      t.call("RPUSH", "from", ...elements);
      const reply = t.call("DUMP", "from");
      const payload = reply.slice(reply.indexOf("\n") + 1, -2);
      let refusals = 0;
      for (let every = 1; every < 40; every++) {
        t.call("DEL", "to");
        t.heap.refuseEvery = every;
        t.heap.allocations = 0;
        if (t.call("RESTORE", "to", "0", payload) === error(OOM)) refusals++;
      }
      assert.ok(refusals > 0);
      t.heap.refuseEvery = 0;
      const digests = ["from", "to"].map((key) => t.call("DEBUG", "DIGEST-VALUE", key));
      assert.equal(digests[0], digests[1]);
      t.call("DEL", "to");
      freeGarbage(t.store);
      t.check();
    }
  });
});

test("a long list is saved and loaded in steps", () => {
  const t = store();
  const { db, heap } = t;
  t.call("RPUSH", "l", ...Array.from({ length: 5000 }, (_, i) => `element:${i}`));
  let p = 0;
  eachRecord(t.store.table, db.tables.rootOf(keySlot(latin1Bytes("l"), 0, 1)), (record) => {
    p = record;
  });
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  for (let at = 0; at !== SAVED; ) {
    at = saveList(db, p, writer, at);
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
    outcome = loadList(db, 0, RDB_LISTPACKS, reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 5, `${steps} steps`);
  assert.equal(valueWord(heap, value.block, V_COUNT), 5000);
});
