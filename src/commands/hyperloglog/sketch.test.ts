import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { makeWasmMemory } from "../../env/webassembly.ts";
import { attachChunk, CHUNK_SCRATCH_BYTES } from "../../kernels/instance.ts";
import { REGISTERS } from "./hash.ts";
import { DENSE_BYTES, denseRegister, mergeDense, setDenseRegister } from "./sketch.ts";

const BYTES = 32768;

function newChunk(): Uint8Array {
  const memory = makeWasmMemory(BYTES + CHUNK_SCRATCH_BYTES)!;
  const view = new Uint8Array(memory.buffer, 0, BYTES);
  attachChunk(view, memory, 0);
  return view;
}

test("a dense merge raises the registers and nothing else, wherever the sketches lie", () => {
  const places = [newChunk(), newChunk(), new Uint8Array(BYTES)];
  seeded(1, (random) => {
    for (const target of places) {
      for (const source of places) {
        for (const bytes of [target, source]) bytes.set(bytes.map(() => random.below(256)));
        const at = random.below(32);
        const start = BYTES - DENSE_BYTES;
        const expected = target.slice();
        for (let i = 0; i < REGISTERS; i++) {
          const larger = Math.max(denseRegister(target, at, i), denseRegister(source, start, i));
          setDenseRegister(expected, at, i, larger);
        }
        mergeDense(target, at, { source, start, end: BYTES });
        assert.equal(Buffer.compare(target, expected), 0);
      }
    }
  });
});
