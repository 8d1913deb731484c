/**
 * Hashes in DUMP payloads: what Redis 7.4.1 and older versions write, what comes back, in steps,
 * and what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  assertRefused,
  assertRoundTrip,
  assertSameValue,
  assertSavedInSteps,
  restore,
  store,
} from "../../../test/support/rdb-values.ts";
import { ziplist, zipmap } from "../../rdb/test-old-encodings.ts";
import { bulk, OK } from "../test-store.ts";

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

describe("a hash in a payload", () => {
  test("of Redis 7.4.1 and before is read", () => {
    for (const { hex, fields, timed, encoding } of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, "h", hex), OK, hex);
      t.call("HSET", "expected", ...fields.split(" "));
      if (timed !== undefined) t.call("HPEXPIREAT", "expected", TIME, "FIELDS", "1", timed);
      assert.equal(t.call("OBJECT", "ENCODING", "h"), bulk(encoding), hex);
      assertSameValue(t, "h", "expected", hex);
      if (timed === undefined) continue;
      const time = t.call("HPEXPIRETIME", "h", "FIELDS", "1", timed);
      assert.equal(time, `*1\r\n:${TIME}\r\n`, hex);
    }
  });

  test("is encoded anew if a number is stored as text", () => {
    const t = store();
    assert.equal(restore(t, "h", `10${listpack(2, "813102816602")}`), OK);
    assert.equal(t.call("HGET", "h", "1"), bulk("f"));
    assertRefused(t, [`10${listpack(4, "8131028166020101816702")}`]);
  });

  test("stays a listpack up to the limits on fields and on their length", () => {
    // f 100 g two
    const hex = `10${listpack(4, "81660264018167028374776f04")}`;
    const limits = [
      [2, 3, "listpack"],
      [1, 3, "hashtable"],
      [2, 2, "hashtable"],
    ] as const;
    for (const [hashEntries, hashValue, encoding] of limits) {
      const t = store();
      Object.assign(t.store.thresholds, { hashEntries, hashValue });
      assert.equal(restore(t, "h", hex), OK);
      assert.equal(t.call("OBJECT", "ENCODING", "h"), bulk(encoding));
      assert.equal(t.call("HGET", "h", "f"), bulk("100"));
    }
  });

  test("is refused when it is empty or unsound", () => {
    const t = store();
    assertRefused(t, UNSOUND);
    t.store.thresholds.hashEntries = 0;
    assertRefused(t, ["04020166c0010166c002"]);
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
        t.call("DEL", "from", "to");
        t.call("HSET", "from", ...fields);
        if (isTimed) t.call("HPEXPIREAT", "from", TIME, "FIELDS", "2", fields[0]!, fields[2]!);
        for (const hashEntries of [0, 512]) {
          t.store.thresholds.hashEntries = hashEntries;
          assertRoundTrip(t);
          t.check();
        }
      }
    }
  });
});

test("a large hash is saved and loaded in steps", () => {
  const t = store();
  t.call("HSET", "h", ...Array.from({ length: 10_000 }, (_, i) => `word:${i}`));
  t.call("HPEXPIREAT", "h", TIME, "FIELDS", "2", "word:0", "word:9998");
  assertSavedInSteps(t, "h", 24, 5000);
});
