/**
 * Lists in DUMP payloads: what Redis 7.4.1 and older versions write, what comes back, in steps, and
 * what is refused.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  assertRefused,
  assertRoundTrip,
  assertSavedInSteps,
  restore,
  store,
} from "../../../test/support/rdb-values.ts";
import { ziplist } from "../../rdb/test-old-encodings.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { bulk, OK } from "../test-store.ts";
import { RDB_LISTPACKS } from "./rdb-value.ts";
import { array } from "./test-model.ts";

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

describe("a list in a payload", () => {
  test("of Redis is read", () => {
    for (const { hex, elements, encoding, listSize = -2 } of PAYLOADS) {
      const t = store();
      t.store.thresholds.listSize = listSize;
      assert.equal(restore(t, "l", hex), OK, hex);
      assert.equal(t.call("LRANGE", "l", "0", "-1"), array(elements.map(bulk)));
      assert.equal(t.call("OBJECT", "ENCODING", "l"), bulk(encoding));
      t.check();
    }
  });

  test("is refused when it is none", () => {
    const t = store();
    assertRefused(t, UNSOUND);
  });

  test("comes back whatever it has, and leaves nothing behind without memory", () => {
    const t = store();
    for (const elements of [
      ["1", "", "9223372036854775807"],
      Array.from({ length: 300 }, (_, i) => `element ${i}`),
      ["x".repeat(300), "y".repeat(70_000), "5", "z".repeat(65_537)],
    ]) {
      t.call("DEL", "from");
      t.call("RPUSH", "from", ...elements);
      assertRoundTrip(t);
      t.call("DEL", "to");
      freeGarbage(t.store);
      t.check();
    }
  });
});

test("a long list is saved and loaded in steps", () => {
  const t = store();
  t.call("RPUSH", "l", ...Array.from({ length: 5000 }, (_, i) => `element:${i}`));
  assertSavedInSteps(t, "l", RDB_LISTPACKS, 5000);
});
