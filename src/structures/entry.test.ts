/**
 * Entries against a list of strings, and against bytes that redis-server 7.0.15 has in its
 * payloads.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../test/support/random.ts";
import { latin1, toHex } from "../base/bytes.ts";
import { int64 } from "../base/int64.ts";
import {
  ENTRY_EXTRA_BYTES,
  Entry,
  EntryText,
  entryBefore,
  entryBytes,
  entryEnd,
  entryInteger,
  isIntegerEntry,
  isReference,
  referenceLength,
  referencePointer,
  textLength,
  textStart,
} from "./entry.ts";

const text = new EntryText();

/** Encodes a string that lies somewhere in other bytes. */
function encode(entry: Entry, value: string): void {
  const bytes = Buffer.from(`9${value}9`, "latin1");
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  entry.encode(bytes, view, 1, bytes.length - 1);
  assert.equal(entryBytes(bytes, 1, bytes.length - 1), entry.length);
  assert.ok(entry.length <= value.length + ENTRY_EXTRA_BYTES);
}

test("integers have the bytes that Redis gives them", () => {
  const entry = new Entry();
  const cases: Record<string, string> = {
    "0": "0001",
    "127": "7f01",
    "128": "c08002",
    "4095": "cfff02",
    "4096": "f1001003",
    "-1": "dfff02",
    "-4096": "d00002",
    "-4097": "f1ffef03",
    "32767": "f1ff7f03",
    "32768": "f200800004",
    "-32769": "f2ff7fff04",
    "8388607": "f2ffff7f04",
    "8388608": "f30000800005",
    "-8388608": "f200008004",
    "-8388609": "f3ffff7fff05",
    "2147483647": "f3ffffff7f05",
    "2147483648": "f4000000800000000009",
    "-2147483649": "f4ffffff7fffffffff09",
    "9223372036854775807": "f4ffffffffffffff7f09",
    "-9223372036854775808": "f4000000000000008009",
    "9223372036854775808": "933932323333373230333638353437373538303814",
    "007": "8330303704",
    "-0": "822d3003",
    "+1": "822b3103",
    "": "8001",
  };
  for (const [value, bytes] of Object.entries(cases)) {
    encode(entry, value);
    assert.equal(toHex(entry.bytes, 0, entry.length), bytes, value);
  }
});

test("texts have the lengths and sizes around them that Redis gives them", () => {
  const entry = new Entry();
  const cases: [number, string, string][] = [
    [63, "bf", "40"],
    [64, "e040", "42"],
    [125, "e07d", "7f"],
    [126, "e07e", "0180"],
    [4095, "efff", "2081"],
    [4096, "f000100000", "2085"],
    [16377, "f0f93f0000", "7ffe"],
    [16378, "f0fa3f0000", "00ffff"],
    [16379, "f0fb3f0000", "018080"],
    [20000, "f0204e0000", "019ca5"],
    [65536, "f000000100", "048085"],
  ];
  for (const [length, head, tail] of cases) {
    encode(entry, "x".repeat(length));
    const { bytes } = entry;
    const start = textStart(bytes, 0);
    assert.equal(toHex(bytes, 0, start), head);
    assert.equal(textLength(bytes, 0), length);
    assert.equal(toHex(bytes, start + length, entry.length), tail);
  }
  assert.throws(() => encode(entry, "x".repeat(65_537)), /block of its own/);
});

const LENGTHS = [0, 1, 19, 20, 21, 63, 64, 126, 255, 256, 257, 4095, 4096, 16378];

function randomValue(random: Random): string {
  if (random.chance(0.4)) {
    const bits = BigInt(random.below(65));
    const low = (BigInt(random.u32()) << 32n) | BigInt(random.u32());
    return String(BigInt.asIntN(64, low & ((1n << bits) - 1n)) * (random.chance(0.5) ? 1n : -1n));
  }
  const length = random.chance(0.1) ? random.pick(LENGTHS) : random.below(12);
  // Few letters, so that texts begin and end alike, and some are equal.
  return Array.from({ length }, () => random.pick(["a", "b", "1", "\xff"])).join("");
}

/** A row of entries somewhere in shared memory, and where each one starts. */
function writeRow(values: readonly string[]): { u8: Uint8Array; view: DataView; starts: number[] } {
  const entry = new Entry();
  const sizes = values.map((value) => value.length + ENTRY_EXTRA_BYTES);
  const bytes = 5 + sizes.reduce((sum, size) => sum + size, 0);
  const u8 = new Uint8Array(new SharedArrayBuffer(bytes));
  const view = new DataView(u8.buffer);
  const starts = [5];
  for (const value of values) {
    encode(entry, value);
    starts.push(entry.write(u8, view, starts.at(-1)!));
  }
  return { u8, view, starts };
}

test("a row of entries is walked both ways, read and searched", () => {
  seeded(32, (random) => {
    const entry = new Entry();
    for (let round = 0; round < 300; round++) {
      const values = Array.from({ length: 1 + random.below(40) }, () => randomValue(random));
      const { u8, view, starts } = writeRow(values);
      const end = starts.at(-1)!;
      for (const [i, value] of values.entries()) {
        const at = starts[i]!;
        assert.equal(entryEnd(u8, at), starts[i + 1]);
        assert.equal(entryBefore(u8, starts[i + 1]!), at);
        text.read(u8, view, at);
        assert.equal(latin1(text.source, text.start, text.end), value);
        assert.equal(text.view.buffer, text.source.buffer);
        assert.equal(isIntegerEntry(u8, at), isInt64(value));
        entry.copy(u8, view, at);
        assert.equal(entry.length, starts[i + 1]! - at);
        assert.equal(entry.find(u8, view, 5, end, 1), starts[values.indexOf(value)]);
      }
      for (const stride of [1, 2, 3]) {
        const whole = values.length - (values.length % stride);
        const wanted = random.chance(0.5) ? random.pick(values) : randomValue(random);
        const index = values.findIndex((v, i) => i < whole && i % stride === 0 && v === wanted);
        encode(entry, wanted);
        assert.equal(entry.find(u8, view, 5, starts[whole]!, stride), starts[index] ?? -1);
      }
    }
  });
});

function isInt64(value: string): boolean {
  if (!/^(?:0|-?[1-9][0-9]{0,18})$/.test(value)) return false;
  return BigInt.asIntN(64, BigInt(value)) === BigInt(value);
}

test("an integer is read as it was encoded", () => {
  const entry = new Entry();
  for (const value of [0n, 127n, -1n, 4095n, -4096n, 1n << 40n, -(1n << 63n), (1n << 63n) - 1n]) {
    entry.encodeInteger(Number(value >> 32n), Number(value & 0xffffffffn));
    entryInteger(entry.bytes, 0);
    assert.equal((BigInt(int64.hi) << 32n) | BigInt(int64.lo), value);
  }
});

test("a reference is stepped over in both directions and gives back what it refers to", () => {
  const entry = new Entry();
  entry.encodeReference(0xf0000001 | 0, 500_000_000);
  const { bytes } = entry;
  assert.equal(entryEnd(bytes, 0), entry.length);
  assert.equal(entryBefore(bytes, entry.length), 0);
  assert.ok(isReference(bytes, 0) && !isIntegerEntry(bytes, 0));
  assert.equal(referencePointer(bytes, 0), 0xf0000001 | 0);
  assert.equal(referenceLength(bytes, 0), 500_000_000);
  assert.throws(() => text.read(bytes, entry.view, 0), /block of its own/);
});

test("a search reads nothing after its buffer", () => {
  const entry = new Entry();
  encode(entry, "a".repeat(300));
  const wanted = new Entry();
  encode(wanted, `${"a".repeat(400)}`);
  const u8 = entry.bytes.slice(0, entry.length);
  assert.equal(wanted.find(u8, new DataView(u8.buffer), 0, u8.length, 1), -1);
});
