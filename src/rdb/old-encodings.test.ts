/**
 * Ziplists and zipmaps, whole and damaged. The first
 * examples are those of Redis's own descriptions.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../test/support/random.ts";
import { latin1 } from "../base/bytes.ts";
import { OldElements } from "./old-encodings.ts";
import { ziplist, zipmap } from "./test-old-encodings.ts";

const old = new OldElements();

function elements(format: "ziplist" | "zipmap", bytes: Uint8Array): string[] | null {
  // Bytes around it, which must not count.
  const source = Buffer.concat([Buffer.from([1, 2, 3]), bytes, Buffer.from([4, 255])]);
  const view = new DataView(source.buffer, source.byteOffset, source.length);
  if (!old.open(format, { source, view, start: 3, end: source.length - 2 })) return null;
  const found: string[] = [];
  while (old.next()) found.push(latin1(old.source, old.start, old.end));
  assert.equal(found.length, old.count);
  return found;
}

const hex = (text: string): Uint8Array => Buffer.from(text.replaceAll(" ", ""), "hex");

test("examples of Redis's descriptions", () => {
  assert.deepEqual(elements("ziplist", hex("0f000000 0c000000 0200 00f3 02f6 ff")), ["2", "5"]);
  const map = hex("02 03 666f6f 03 00 626172 05 68656c6c6f 05 00 776f726c64 ff");
  assert.deepEqual(elements("zipmap", map), ["foo", "bar", "hello", "world"]);
  assert.deepEqual(elements("ziplist", ziplist([])), []);
  assert.deepEqual(elements("zipmap", hex("00ff")), []);
});

function randomValue(random: Random): string {
  if (random.chance(0.5)) {
    const bits = (BigInt(random.u32()) << 32n) | BigInt(random.u32());
    return String(BigInt.asIntN(64, bits) >> BigInt(random.below(64)));
  }
  const length = random.chance(0.1)
    ? random.pick([63, 64, 253, 254, 16383, 16384])
    : random.below(9);
  return "v".repeat(length);
}

test("elements of ziplists and zipmaps come back", () => {
  seeded(91, (random) => {
    for (let round = 0; round < 300; round++) {
      const values = Array.from({ length: random.below(50) }, () => randomValue(random));
      assert.deepEqual(elements("ziplist", ziplist(values)), values);
      const pairs = values.map((value, i) => [`k${i}`, value] as const);
      assert.deepEqual(
        elements(
          "zipmap",
          zipmap(pairs, () => random.below(5)),
        ),
        pairs.flat(),
      );
    }
    const many = Array.from({ length: 300 }, (_, i) => [`${i}`, `${i}`] as const);
    assert.deepEqual(elements("zipmap", zipmap(many)), many.flat());
  });
});

test("what a ziplist says of itself must be true", () => {
  const good = ziplist(["2", "abc"]);
  for (const at of [0, 4, 8, 10, 12, good.length - 1]) {
    const damaged = Buffer.from(good);
    damaged[at]!++;
    assert.equal(elements("ziplist", damaged), null, `byte ${at}`);
  }
  assert.equal(elements("ziplist", good.subarray(0, 9)), null);
  assert.equal(elements("zipmap", hex("01 03666f6f ff")), null);
  assert.equal(elements("zipmap", hex("02 0161 010062 ff")), null);
  assert.equal(elements("zipmap", hex("ff")), null);
});

test("damaged bytes are refused or read within their bounds", () => {
  seeded(92, (random) => {
    const list = ziplist(["1", "-500", "abc", "x".repeat(70), "99999999999", "7".repeat(30)]);
    const map = zipmap(
      [
        ["a", "b"],
        ["key", "value"],
        ["long", "x".repeat(300)],
      ],
      () => random.below(5),
    );
    let sound = 0;
    for (let i = 0; i < 40_000; i++) {
      const format = random.pick(["ziplist", "zipmap"] as const);
      const bytes = Buffer.from(format === "ziplist" ? list : map);
      for (let n = 1 + random.below(3); n > 0; n--) {
        bytes[random.below(bytes.length)] = random.below(256);
      }
      if (elements(format, bytes) !== null) sound++;
    }
    assert.ok(sound > 1000);
  });
});
