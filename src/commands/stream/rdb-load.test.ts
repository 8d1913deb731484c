/**
 * Streams in DUMP payloads: what Redis writes, what comes back, in steps, and payloads that were
 * damaged.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { resealPayload, sealPayload } from "../../../test/support/payload.ts";
import { type Random, seeded } from "../../../test/support/random.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { checkHeap } from "../../keyspace/check/heap-check.ts";
import { SAVED } from "../../keyspace/database.ts";
import { linkLoaded } from "../../keyspace/values/link-loaded.ts";
import { LOAD_MORE, LOADED, LoadedValue } from "../../keyspace/values/loaded-value.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { error, OK, TestStore } from "../test-store.ts";

const BAD_FORMAT = error("ERR Bad data format");

/** Blocks of s = [1-1 a 1, 2-0 b 1 a 2], from which 1-2 was deleted. */
const BLOCKS =
  "0110000000000000000100000000000000013c3c0000001800020101010101816102000102010001000101010401" +
  "030100010101817802040100010101dfff020201816202010181610202010801ff";
/** Length 2, last 2-0; first 1-1, greatest deleted 1-2, 3 were added. */
const LENGTH = "020200";
const COUNTERS = "0101010203";
/** Of group g, whose last ID is 1-1: 1-1 is pending for consumer c, who also was active then. */
const GROUP = "0167" + "0101";
const UNKNOWN_READ = "81ffffffffffffffff";
const TIME = "8995578aa2010000";
const PENDING = `0100000000000000010000000000000001${TIME}01`;
const CONSUMER = `010163${TIME}`;
const OWNED = "0100000000000000010000000000000001";

/** As Redis 5, 7.0.15 and 7.4.1 write it. */
const PAYLOADS: readonly (readonly [number, string])[] = [
  [15, `0f${BLOCKS}${LENGTH}01${GROUP}${PENDING}${CONSUMER}${OWNED}`],
  [19, `13${BLOCKS}${LENGTH}${COUNTERS}01${GROUP}${UNKNOWN_READ}${PENDING}${CONSUMER}${OWNED}`],
  [
    21,
    `15${BLOCKS}${LENGTH}${COUNTERS}01${GROUP}${UNKNOWN_READ}${PENDING}${CONSUMER}${TIME}${OWNED}`,
  ],
];

function store(): TestStore {
  const t = new TestStore({ commands: COMMANDS });
  t.store.rdbFormat.isCompressing = false;
  return t;
}

function dump(t: TestStore, key: string): Buffer {
  const reply = t.callBytes("DUMP", key);
  return Buffer.from(reply.slice(reply.indexOf(10) + 1, -2));
}

function restore(t: TestStore, hex: string): string {
  return t.call("RESTORE", "s", "0", sealPayload(Buffer.from(hex, "hex"), 11), "REPLACE");
}

describe("a stream in a payload", () => {
  test("of Redis is read, and written in the same way", () => {
    for (const [type, hex] of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, hex), OK, hex);
      assert.equal(t.call("XRANGE", "s", "2", "+"), t.call("XREVRANGE", "s", "+", "(1-1"));
      assert.match(t.call("XINFO", "GROUPS", "s"), /name\r\n\$1\r\ng\r\n.*consumers\r\n:1\r\n/s);
      assert.match(t.call("XPENDING", "s", "g", "-", "+", "9"), /^\*1\r\n\*4\r\n\$3\r\n1-1\r\n/);
      assert.match(t.call("XINFO", "STREAM", "s"), /max-deleted-entry-id\r\n\$3\r\n(1-2|0-0)/);
      t.store.rdbFormat.keepsActiveTimes = type === 21;
      const written = dump(t, "s").toString("hex");
      if (type > 15) assert.equal(written.slice(0, hex.length), hex);
      t.check();
    }
  });

  test("has texts of any length", () => {
    const t = store();
    const [long, longer] = ["x".repeat(65_537), "y".repeat(3_000_000)];
    t.call("XADD", "s", "1-1", long, longer, "f", "v");
    t.call("XADD", "s", "1-2", "f", "v");
    assert.equal(t.call("RESTORE", "copy", "0", dump(t, "s")), OK);
    assert.equal(t.call("XRANGE", "copy", "-", "+"), t.call("XRANGE", "s", "-", "+"));
    assert.deepEqual(dump(t, "copy"), dump(t, "s"));
    t.check();
  });

  test("that makes no sense is refused", () => {
    const good = PAYLOADS[1]![1];
    const wrong: readonly (readonly [string, string])[] = [
      [LENGTH, "020100"], // the last ID is below an entry's
      [OWNED, "0100000000000000010000000000000002"], // this one is not pending
      [OWNED, "00"], // the pending entry has no consumer
      ["0102010001000101", "0102010001000201"], // not as many elements as an entry has
    ];
    for (const [from, to] of wrong) {
      const t = store();
      assert.ok(good.includes(from));
      const at = good.lastIndexOf(from);
      const hex = good.slice(0, at) + to + good.slice(at + from.length);
      assert.equal(restore(t, hex), BAD_FORMAT, `${from} ${to}`);
      t.check();
    }
  });
});

/** A stream with groups; `entries` of them in blocks. */
function fill(t: TestStore, entries: number): void {
  for (let n = 1; n <= entries; n++) t.call("XADD", "s", `${n}-0`, "field", `value ${n}`);
  for (const group of ["g", "h"]) {
    t.call("XGROUP", "CREATE", "s", group, "0");
    for (const consumer of ["c", "d"]) {
      const count = String(Math.ceil(entries / 3));
      t.call("XREADGROUP", "GROUP", group, consumer, "COUNT", count, "STREAMS", "s", ">");
    }
  }
  t.call("XDEL", "s", "2-0");
}

test("a large stream is saved and loaded in steps", () => {
  const t = store();
  const { db, store: context } = t;
  fill(t, 6000);
  const slot = keySlot(latin1Bytes("s"), 0, 1);
  let p = 0;
  eachRecord(context.table, db.tables.rootOf(slot), (record) => {
    p = record;
  });
  const writer = new RdbWriter();
  const pieces: Buffer[] = [];
  const type = db.typeOf(p);
  for (let at = 0; at !== SAVED;) {
    at = type.save!(db, p, writer, at);
    pieces.push(Buffer.from(writer.bytes.subarray(0, writer.length)));
    writer.drain();
    assert.ok(pieces.at(-1)!.length < 70_000);
  }
  assert.ok(pieces.length > 30, `${pieces.length} steps`);
  const object = Buffer.concat(pieces);
  const view = new DataView(object.buffer, object.byteOffset, object.length);
  const reader = new RdbReader();
  const value = new LoadedValue();
  let outcome = LOAD_MORE;
  let steps = 0;
  for (; outcome === LOAD_MORE; steps++) {
    reader.open(object, view, value.next, Math.min(value.next + 9000, object.length));
    outcome = type.load!(db, 0, type.rdbType!(db, p), reader, value);
  }
  assert.equal(outcome, LOADED);
  assert.ok(steps > 30, `${steps} steps`);
  const before = t.call("XINFO", "STREAM", "s", "FULL", "COUNT", "0");
  const { args } = t;
  args.buffer = latin1Bytes("s");
  args.view = new DataView(args.buffer.buffer);
  args.start[1] = 0;
  args.end[1] = 1;
  args.slot[1] = slot;
  args.hash[1] = context.table.hash(args.view, 0, 1);
  assert.notEqual(linkLoaded(db, args, 1, db.find(args, 1), value, 0), 0);
  assert.equal(t.call("XINFO", "STREAM", "s", "FULL", "COUNT", "0"), before);
  freeGarbage(context);
  t.check();
});

function damage(payload: Buffer, random: Random): void {
  for (let n = 1 + random.below(3); n > 0; n--) {
    const at = 1 + random.below(payload.length - 11);
    const byte = payload[at]!;
    payload[at] = random.pick([0, 1, 0x7f, 0x80, 0x81, 0xf5, 0xff, byte + 1, byte - 1]);
  }
  resealPayload(payload);
}

test("whatever is taken of damaged payloads is a stream that works", () => {
  seeded(83, (random) => {
    const t = store();
    t.store.thresholds.streamEntries = 5;
    fill(t, 30);
    const sound = dump(t, "s");
    let taken = 0;
    for (let round = 0; round < 3000; round++) {
      const payload = Buffer.from(sound);
      damage(payload, random);
      const reply = t.call("RESTORE", "s", "0", payload, "REPLACE");
      assert.ok(reply === OK || reply === BAD_FORMAT, reply);
      if (reply === BAD_FORMAT) continue;
      taken++;
      t.call("XRANGE", "s", "-", "+");
      t.call("XADD", "s", "MAXLEN", String(random.below(30)), "*", "f", "v");
      t.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">");
      t.call("XAUTOCLAIM", "s", "g", "d", "0", "-");
      t.call("XGROUP", "DELCONSUMER", "s", "g", "d");
      if (taken % 50 === 0) assert.deepEqual(checkHeap(t.store.databases), []);
    }
    assert.ok(taken > 300, `${taken} were taken`);
    freeGarbage(t.store);
    t.check();
  });
});
