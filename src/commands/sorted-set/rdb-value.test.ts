/**
 * Sorted sets in DUMP payloads: what Redis writes, what comes back, in steps, and what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  assertRefused,
  assertRoundTrip,
  assertSavedInSteps,
  dump,
  restore,
  store,
} from "../../../test/support/rdb-values.ts";
import { parseReply, textsOf } from "../../../test/support/resp-parser.ts";
import { toHex } from "../../base/bytes.ts";
import { ziplist } from "../../rdb/test-old-encodings.ts";
import { bulk, OK, type TestStore } from "../test-store.ts";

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

function membersOf(t: TestStore, key: string): string[] {
  return textsOf(parseReply(Buffer.from(t.callBytes("ZRANGE", key, "0", "-1", "WITHSCORES"))));
}

describe("a sorted set in a payload", () => {
  test("of any Redis is read", () => {
    for (const [hex, members, encoding] of PAYLOADS) {
      const t = store();
      assert.equal(restore(t, "z", hex), OK, hex);
      assert.deepEqual(membersOf(t, "z"), members.split(" "));
      assert.equal(t.call("OBJECT", "ENCODING", "z"), bulk(encoding));
      t.check();
    }
  });

  test("keeps a score of -0", () => {
    const t = store();
    t.calls(`ZADD z -0 ${LONG}`);
    assert.equal(t.call("RESTORE", "copy", "0", dump(t, "z")), OK);
    assert.deepEqual(membersOf(t, "copy"), [LONG, "-0"]);
  });

  test("is written as Redis 7.4.1 does it", () => {
    const long = `05020161000000000000f03f4046${"78".repeat(70)}9a9999999999b93f`;
    for (const [members, hex] of [
      ["1 a 2.5 b inf 3", PAYLOADS[0]![0]],
      [`1 a 0.1 ${LONG}`, long],
    ]) {
      const t = store();
      t.store.rdbFormat.isCompressing = false;
      t.calls(`ZADD z ${members}`);
      assert.equal(dump(t, "z").toString("hex").slice(0, -20), hex);
    }
  });

  test("is refused when it is unsound", () => {
    for (const zsetEntries of [0, 128]) {
      const t = store();
      t.store.thresholds.zsetEntries = zsetEntries;
      assertRefused(t, UNSOUND);
    }
  });

  test("comes back in every encoding, and leaves nothing behind without memory", () => {
    const t = store();
    for (const members of [
      ["1", "1", "0.1", "2", "-inf", "-70000", "1e300", "9223372036854775807"],
      Array.from({ length: 40 }, (_, i) => [String(i % 7), `m${i}`]).flat(),
      ["1", "x".repeat(300), "1", "y".repeat(70_000), "0.5", "5"],
    ]) {
      t.call("DEL", "from", "to");
      t.call("ZADD", "from", ...members);
      for (const zsetEntries of [0, 128]) {
        t.store.thresholds.zsetEntries = zsetEntries;
        assertRoundTrip(t);
        assert.deepEqual(membersOf(t, "to"), membersOf(t, "from"));
        t.check();
      }
    }
  });
});

test("a large sorted set is saved and loaded in steps", () => {
  const t = store();
  t.call("ZADD", "z", ...Array.from({ length: 5000 }, (_, i) => [`${i % 999}`, `m${i}`]).flat());
  assertSavedInSteps(t, "z", 5, 5000);
});
