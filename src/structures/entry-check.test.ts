/** Rows of entries that are whole, damaged, or encoded in other ways than ours. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { latin1Bytes } from "../base/bytes.ts";
import { Entry, entryEnd } from "./entry.ts";
import { areCanonical, countEntries, hasDuplicate } from "./entry-check.ts";

const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "hex"));

test("rows that we write are whole and canonical, and no part of one is", () => {
  const entry = new Entry();
  const row: number[] = [];
  const starts = new Set([0]);
  for (const value of ["", "a", "12", "-5000", "9".repeat(19), "x".repeat(70), "y".repeat(5000)]) {
    const bytes = latin1Bytes(value);
    entry.encode(bytes, new DataView(bytes.buffer), 0, bytes.length);
    row.push(...entry.bytes.subarray(0, entry.length));
    starts.add(row.length);
  }
  const u8 = Uint8Array.from(row);
  assert.equal(countEntries(u8, 0, u8.length), 7);
  assert.ok(areCanonical(u8, 0, u8.length));
  for (let end = 0; end < u8.length; end++) {
    const count = countEntries(u8, 0, end);
    assert.equal(count >= 0, starts.has(end));
  }
});

test("damaged rows are refused or still rows: a walk never leaves them", () => {
  seeded(71, (random) => {
    const good = hex("8161020501c0800283616263040f01f1e80303f4000000008000000009e0026262048001");
    for (let i = 0; i < 50_000; i++) {
      const u8 = good.slice();
      for (let n = 1 + random.below(3); n > 0; n--) u8[random.below(u8.length)] = random.below(256);
      const count = countEntries(u8, 0, u8.length);
      let at = 0;
      for (let n = 0; n < count; n++) at = entryEnd(u8, at);
      if (count >= 0) assert.equal(at, u8.length);
    }
  });
});

test("entries that Redis takes and would not write are not canonical", () => {
  const cases: Record<string, string> = {
    "an integer of 13 bits that fits 7": "c00502",
    "an integer of 16 bits that fits 13": "f1050003",
    "an integer of 64 bits that fits 32": "f4050000000000000009",
    "text that spells an integer": "82313203",
    "a short text with a long length": "e0016103",
    "a short text with the longest length": "f0010000006106",
  };
  for (const [name, bytes] of Object.entries(cases)) {
    const u8 = hex(bytes);
    assert.equal(countEntries(u8, 0, u8.length), 1, name);
    assert.equal(areCanonical(u8, 0, u8.length), false, name);
  }
  // A size after the entry that steps back to it, but has a byte too many; our references.
  for (const bytes of ["830061000084", "f5010000000a00000009", "ff"]) {
    const u8 = hex(bytes);
    assert.equal(countEntries(u8, 0, u8.length), -1, bytes);
  }
});

test("a duplicate is found among every stride-th entry, and only there", () => {
  seeded(72, (random) => {
    const entry = new Entry();
    const u8 = new Uint8Array(1 << 19);
    const view = new DataView(u8.buffer);
    const outcomes = new Set<boolean>();
    for (let round = 0; round < 300; round++) {
      const [count, stride] = [random.pick([1, 2, 3, 16, 100, 1024]), 1 + random.below(3)];
      const draw = (): string => {
        const n = random.below(1 + count * count);
        return n % 3 === 0 ? String(n) : `${"x".repeat(n % 130)}${n}`;
      };
      const texts = Array.from({ length: count * stride }, draw);
      const start = random.below(9);
      let at = start;
      for (const bytes of texts.map((text) => Uint8Array.from(latin1Bytes(text)))) {
        entry.encode(bytes, new DataView(bytes.buffer), 0, bytes.length);
        at = entry.write(u8, view, at);
      }
      const isExpected = new Set(texts.filter((_, n) => n % stride === 0)).size < count;
      assert.equal(hasDuplicate(u8, start, count, stride), isExpected, `round ${round}`);
      outcomes.add(isExpected);
    }
    assert.equal(outcomes.size, 2);
  });
});
