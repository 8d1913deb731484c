/**
 * Sets in DUMP payloads: what Redis 7.4.1 writes, what comes back, in steps, and what is refused.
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
import { bulk, OK } from "../test-store.ts";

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

describe("a set in a payload", () => {
  test("of Redis 7.4.1 is read", () => {
    for (const [hex, members, encoding] of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, "s", hex), OK, hex);
      t.call("SADD", "expected", ...members.split(" "));
      assert.equal(t.call("OBJECT", "ENCODING", "s"), bulk(encoding));
      assertSameValue(t, "s", "expected", hex);
    }
  });

  test("is refused when it is empty or has a member twice", () => {
    const t = store();
    assertRefused(t, UNSOUND);
    t.store.thresholds.setEntries = 0;
    assertRefused(t, ["0203016101620161"]);
  });

  test("comes back in every encoding, and leaves nothing behind without memory", () => {
    const t = store();
    for (const members of [
      ["1", "2", "-70000", "9223372036854775807"],
      ["a", "1", "", "x".repeat(64)],
      Array.from({ length: 40 }, (_, i) => `m${i}`),
      ["x".repeat(300), "y".repeat(70_000), "5"],
    ]) {
      t.call("DEL", "from", "to");
      t.call("SADD", "from", ...members);
      for (const setEntries of [0, 128]) {
        t.store.thresholds.setEntries = setEntries;
        assertRoundTrip(t);
        t.check();
      }
    }
  });
});

test("a large set is saved and loaded in steps", () => {
  const t = store();
  t.call("SADD", "s", ...Array.from({ length: 5000 }, (_, i) => `member:${i}`));
  assertSavedInSteps(t, "s", 2, 5000);
});
