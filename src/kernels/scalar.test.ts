import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded } from "../../test/support/random.ts";
import { makeWasmMemory } from "../env/webassembly.ts";
import { wasmKernels } from "./instance.ts";
import type { KernelSet } from "./kernel-set.ts";
import { scalarKernels } from "./scalar.ts";

const REGION = 4096;

/** Prepares three unaligned regions of random bytes, and returns the arguments of a call. */
type Call = (random: Random, bytes: Buffer, a: number, b: number, c: number) => number[];

const ofBytes: Call = (random, _, a, b, c) => {
  const length = 1 + random.below(400);
  return [a, b, length, c, random.below(8), length + random.below(9)];
};
const ofFloats: Call = (random, bytes, a, b, c) => {
  for (const at of [b, c])
    for (let i = 0; i < 1000; i++) bytes.writeFloatLE(random.below(2e6) / 7e4 - 14, at + 4 * i);
  const length = 4 + 4 * random.below(100);
  return [a, b, length, c, random.below(8), length + 4 * random.below(3)];
};
const registersAt = (bytes: Buffer, at: number): number => {
  for (let i = 0; i < 2000; i++) bytes[at + i]! &= 63;
  return at;
};

const CALLS: Record<Exclude<keyof KernelSet, "prefetchTables">, Call> = {
  clear: (random, _, a) => [a, random.below(300)],
  countBits: (random, _, a) => [a, random.below(1000)],
  countLeading: (random, bytes, a) => {
    const byte = 255 * random.below(2);
    bytes.fill(byte, a, a + random.below(200));
    return [a, random.below(200), byte];
  },
  combineBits: (random, _, a, b) => [a, b, 16 * random.below(20), random.below(16)],
  mergeRegisters: (random, bytes, a, b) => [registersAt(bytes, a), b, 16 * random.below(99)],
  packRegisters: (random, bytes, a, b) => [a, registersAt(bytes, b), 16 + 16 * random.below(99)],
  raisePacked: (random, _, a, b) => [a, random.below(8) === 0 ? a : b, 32 + 16 * random.below(99)],
  mixPairs: (random, _, a, b, c) => [a, b, c, random.below(9)],
  hashStripes: (random, _, a, b, c) => [a, b, c, random.below(50)],
  siftSketches: (random, bytes, a, b, c) => {
    ofFloats(random, bytes, a, b, c);
    return [
      a,
      b,
      16 + 16 * random.below(4),
      c,
      random.below(40),
      random.below(3),
      random.float(),
      random.float(),
    ];
  },
  dotFloats: ofFloats,
  squaredDistances: ofFloats,
  dotBytes: ofBytes,
  hammingDistances: ofBytes,
};

const memory = makeWasmMemory(3 * REGION)!;
const wasm = wasmKernels(memory)!;

test("every kernel has a twin", () => {
  // table-prefetch.test.ts compares that one.
  assert.deepEqual(Object.keys(wasm).sort(), [...Object.keys(CALLS), "prefetchTables"].sort());
});

for (const name of Object.keys(CALLS) as (keyof typeof CALLS)[]) {
  test(`${name} and its twin return and write the same`, () => {
    seeded(1, (random) => {
      const shared = Buffer.from(memory.buffer, 0, 3 * REGION);
      const plain = Buffer.from(new ArrayBuffer(3 * REGION));
      const twins = scalarKernels(plain.buffer);
      const region = (n: number): number => n * REGION + random.below(32);
      for (let round = 0; round < 200; round++) {
        for (let i = 0; i < plain.length; i++) plain[i] = random.below(256);
        const words = CALLS[name](random, plain, region(0), region(1), region(2));
        shared.set(plain);
        const result = Reflect.apply(wasm[name], null, words);
        assert.equal(result, Reflect.apply(twins[name], null, words), words.join());
        assert.ok(shared.equals(plain), words.join());
      }
    });
  });
}
