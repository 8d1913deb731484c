/** Blocks against arrays of texts, with every few allocations refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../test/support/environment.ts";
import { type Random, seeded } from "../../test/support/random.ts";
import { latin1, latin1Bytes } from "../base/bytes.ts";
import { CHUNK_SHIFT } from "../memory/layout.ts";
import type { PoolHost } from "../memory/pool.ts";
import { MIB, newControl, poolHosts, RefusingHeap, unitsUsed } from "../memory/test-heap.ts";
import { EndBlocks, FULL } from "./end-block.ts";
import { Entry, EntryText, entryEnd } from "./entry.ts";

const text = new EntryText();

function newHeap(): RefusingHeap {
  const [host] = poolHosts(1) as [PoolHost];
  return new RefusingHeap(newControl(1, 16 * MIB), host, true);
}

/** One block and what it should have. */
class Model {
  readonly heap = newHeap();
  readonly blocks = new EndBlocks(this.heap);
  readonly entry = new Entry();
  texts: string[] = [];
  block = 0;

  begin(growsLeft: boolean): void {
    this.heap.refuseEvery = 0;
    if (this.block !== 0) this.heap.free(0, this.block);
    this.block = this.blocks.make(0, 10, growsLeft);
    this.texts = [];
  }

  textsOf(block: number): string[] {
    const { blocks, heap } = this;
    const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
    const end = blocks.end(block);
    const found: string[] = [];
    for (let at = blocks.start(block); at < end; at = entryEnd(u8, at)) {
      text.read(u8, heap.view[block >>> CHUNK_SHIFT]!, at);
      found.push(latin1(text.source, text.start, text.end));
    }
    assert.equal(found.length, blocks.count(block));
    return found;
  }

  positionOf(index: number): number {
    const u8 = this.heap.u8[this.block >>> CHUNK_SHIFT]!;
    let at = this.blocks.start(this.block);
    for (let i = 0; i < index; i++) at = entryEnd(u8, at);
    return at;
  }

  /** Puts a text, if there is one, in place of `removed` others. Returns what `splice` did. */
  splice(index: number, removed: number, value: string | null): number {
    const { blocks, entry, heap } = this;
    const bytes = latin1Bytes(value ?? "");
    if (value === null) entry.length = 0;
    else entry.encode(bytes, new DataView(bytes.buffer), 0, bytes.length);
    const at = this.positionOf(index);
    const gone = this.positionOf(index + removed) - at;
    const added = value === null ? [] : [value];
    const to = blocks.splice(0, this.block, at, gone, entry.length, added.length - removed);
    if (to === 0 || to === FULL) return to;
    this.block = to;
    this.texts.splice(index, removed, ...added);
    if (value !== null) {
      entry.write(heap.u8[to >>> CHUNK_SHIFT]!, heap.view[to >>> CHUNK_SHIFT]!, blocks.gap);
    }
    return to;
  }

  check(): void {
    assert.deepEqual(this.textsOf(this.block), this.texts);
    assert.equal(unitsUsed(this.heap), this.heap.blockUnits(this.block));
  }
}

const TEXTS: Record<string, (random: Random) => string> = {
  short: (random) => "x".repeat(random.below(30)),
  "of all lengths": (random) => "y".repeat(random.pick([0, 5, 200, 511, 600, 2000, 60_000])),
};

for (const [name, textOf] of Object.entries(TEXTS)) {
  test(`a block does what an array does: texts ${name}`, () => {
    seeded(51, (random) => {
      const model = new Model();
      const { heap } = model;
      for (let n = 0; n < (isLong ? 1_000_000 : 20_000); n++) {
        if (n % 500 === 0) model.begin(random.chance(0.5));
        if (n % 50 === 0) heap.refuseEvery = random.chance(0.7) ? 0 : 1 + random.below(3);
        const { length } = model.texts;
        const index = random.pick([0, length, random.below(length + 1)]);
        const isAdding = random.chance(n % 500 < 300 ? 0.8 : 0.3);
        const removed = isAdding ? 0 : random.below(Math.min(length - index, 3) + 1);
        const { refusals } = heap;
        const done = model.splice(index, removed, isAdding ? textOf(random) : null);
        if (done === 0) assert.ok(isAdding && heap.refusals > refusals);
        if (done === FULL) assert.ok(isAdding && length > 0);
        if (!isAdding) model.block = model.blocks.shrink(0, model.block);
        model.check();
      }
    });
  });
}

test("a block that only grows at one end is filled, and moves little", () => {
  for (const growsLeft of [false, true]) {
    const model = new Model();
    model.begin(growsLeft);
    while (model.splice(growsLeft ? 0 : model.texts.length, 0, "fourteen bytes") !== FULL) {}
    const { blocks, block, heap } = model;
    assert.equal(heap.blockUnits(block) * 8, 2048);
    assert.equal(blocks.end(block) - blocks.start(block), 16 * 127);
    assert.equal(heap.work.bytesCopied, 16 * (31 + 63));
  }
});

test("pushes at both ends in turn move a bounded number of bytes each", () => {
  const model = new Model();
  model.begin(false);
  for (let n = 0; n < 10_000; n++) {
    const isFront = n % 2 === 0;
    assert.notEqual(model.splice(isFront ? 0 : model.texts.length, 0, "fourteen bytes"), FULL);
    if (model.texts.length > 60) model.splice(isFront ? model.texts.length - 1 : 0, 1, null);
  }
  assert.ok(model.heap.work.bytesCopied < 10_000 * 16 * 4, `${model.heap.work.bytesCopied}`);
});

test("a block is split and its back half given back when the list has no place for it", () => {
  const model = new Model();
  model.begin(false);
  for (let n = 0; n < 50; n++) model.splice(n, 0, `text ${n}`);
  const { blocks, block, texts } = model;
  const [end, middle] = [blocks.end(block), model.positionOf(20)];
  const right = blocks.split(0, block, middle, 20);
  assert.deepEqual(model.textsOf(block), texts.slice(0, 20));
  assert.deepEqual(model.textsOf(right), texts.slice(20));
  blocks.cut(block, end, 50);
  model.heap.free(0, right);
  model.check();
  model.heap.refuseEvery = 1;
  assert.equal(blocks.split(0, block, middle, 20), 0);
  assert.equal(blocks.duplicate(0, block), 0);
  model.check();
  model.heap.refuseEvery = 0;
  assert.deepEqual(model.textsOf(blocks.duplicate(0, block)), texts);
});

test("a closed block takes no second entry", () => {
  const model = new Model();
  model.begin(false);
  model.splice(0, 0, "alone");
  model.blocks.close(model.block);
  assert.equal(model.splice(0, 0, "x"), FULL);
  assert.equal(model.splice(1, 0, "x"), FULL);
  assert.deepEqual(model.textsOf(model.block), ["alone"]);
  model.splice(0, 1, null);
  assert.equal(model.blocks.count(model.block), 0);
});
