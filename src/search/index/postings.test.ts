/** Postings and signatures against maps, with refused allocations. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { MIB, newControl, poolHosts, RefusingHeap, unitsUsed } from "../../memory/test-heap.ts";
import { MEMBER } from "../../structures/record.ts";
import { Table } from "../../structures/table.ts";
import { firstWord, IndexMemory, T_COUNT, TERM_BYTES, treeWord, X_TERMS } from "./index-memory.ts";
import {
  ANY_POSITION,
  eachPostingBlock,
  listNumbers,
  PostingCursor,
  PostingWriter,
  postingCount,
} from "./postings.ts";
import { addSignature, removeSignature, signatureOf, termsWithBits } from "./term-signatures.ts";

const RANGE = 65_536;

function newIndex() {
  const heap = new RefusingHeap(newControl(1, 16 * MIB), poolHosts(1)[0]!, true);
  const memory = new IndexMemory({ heap, table: new Table(heap) } as unknown as StoreContext);
  const head = heap.alloc(0, treeWord(0) / 2);
  const [cells, root] = [memory.cells(head), firstWord(head) + X_TERMS];
  cells.fill(0, firstWord(head), firstWord(head) + treeWord(0));
  const addTerm = (name: string): number => {
    memory.find(cells[root]!, name);
    const term = memory.rows.add(0, cells, root, MEMBER, TERM_BYTES);
    memory.setTermWord(term, T_COUNT, 0);
    return term;
  };
  const removeTerm = (name: string): void =>
    memory.rows.remove(0, cells, root, memory.find(cells[root]!, name));
  return { addTerm, head, heap, memory, removeTerm };
}

function numbersOf(memory: IndexMemory, term: number): number[] {
  const numbers = new Int32Array(postingCount(memory, term) + 1);
  assert.equal(listNumbers(memory, term, numbers, 1), numbers.length);
  return [...numbers.subarray(1)];
}

test("postings are a sorted map: alone, in a block, and across ranges of numbers", () => {
  seeded(1, (random) => {
    const { addTerm, heap, memory } = newIndex();
    const term = addTerm("term");
    const empty = unitsUsed(heap);
    const writer = new PostingWriter(memory, 0);
    const model = new Map<number, [posting: number, positions: number]>();
    const compare = (pick: () => number): void => {
      const sorted = [...model.keys()].sort((a, b) => a - b);
      assert.deepEqual(numbersOf(memory, term), sorted);
      const cursor = new PostingCursor(memory).open(term);
      const some = sorted.filter(() => random.chance(0.3));
      for (const number of [...some, pick(), pick(), pick(), ...some.slice(0, 3)]) {
        const [posting, positions] = model.get(number) ?? [0, 0];
        assert.equal(cursor.find(number), posting);
        if (posting !== 0 && cursor.positions !== ANY_POSITION)
          assert.equal(cursor.positions, positions);
      }
      assert.ok(unitsUsed(heap) - empty <= (model.size === 1 ? 0 : 3 * model.size + 40));
    };
    let refused = 0;
    for (let round = 0; round < 60; round++) {
      const most = random.pick([2, 3, 8, 300]);
      const centers = random.pick([[200], [RANGE], [200, RANGE / 2, 2 * RANGE, 5 * RANGE]]);
      const pick = (): number => random.pick(centers) + random.below(400) - 200;
      heap.refuseEvery = random.chance(0.3) ? 1 + random.below(9) : 0;
      let isWhole = true;
      while (isWhole && model.size < most) {
        const number = pick();
        if (model.has(number)) continue;
        model.set(number, [(random.below(2 ** 31) * 2 + 1) | 0, 1 + random.below(0xffff)]);
        isWhole = writer.add(term, number, ...model.get(number)!);
        if (isWhole && (most < 9 || random.chance(0.05))) compare(pick);
      }
      if (!isWhole) {
        refused++;
        eachPostingBlock(memory, term, (block) => heap.free(0, block));
        model.clear();
      }
      // Removals need no memory, though they use it to shrink.
      const isRefusing = random.chance(0.3);
      heap.refuseEvery = Number(isRefusing);
      while (model.size > 0) {
        const number = random.pick([...model.keys()]);
        model.delete(number);
        assert.equal(writer.remove(term, number), model.size === 0);
        if (model.size > 0 && !isRefusing && (most < 9 || random.chance(0.05))) compare(pick);
      }
      memory.setTermWord(term, T_COUNT, 0);
      assert.equal(unitsUsed(heap), empty);
    }
    assert.ok(refused > 0);
  });
});

test("a block holds every number of its range", () => {
  const { addTerm, memory } = newIndex();
  const term = addTerm("term");
  const writer = new PostingWriter(memory, 0);
  const all = Array.from({ length: RANGE + 2 }, (_, n) => n);
  for (const n of all) assert.ok(writer.add(term, n, n + 1, 1));
  assert.deepEqual(numbersOf(memory, term), all);
  writer.remove(term, 40_000);
  const cursor = new PostingCursor(memory).open(term);
  const found = [0, 40_000, 40_001, RANGE - 1, RANGE, RANGE + 2].map((n) => cursor.find(n));
  assert.deepEqual(found, [1, 0, 40_002, RANGE, RANGE + 1, 0]);
});

test("signatures find exactly the terms with their bits, as terms come and go", () => {
  seeded(2, (random) => {
    const { addTerm, head, heap, memory, removeTerm } = newIndex();
    const empty = unitsUsed(heap);
    const text = (length: number): string =>
      Array.from({ length }, () => random.pick([..."abcde\xff"])).join("");
    const model = new Map<string, number>();
    for (const size of [1, 0, 31, 32, 33, 32, 31, 65, 400, 64, 1, 0]) {
      while (model.size < size) {
        const name = `\0\0${text(random.below(7))}`;
        if (model.has(name)) continue;
        model.set(name, addTerm(name));
        assert.ok(addSignature(memory, 0, head, model.get(name)!, name));
      }
      heap.refuseEvery = 2;
      while (model.size > size) {
        const [name, term] = random.pick([...model]);
        removeSignature(memory, 0, head, term, name);
        removeTerm(name);
        model.delete(name);
      }
      heap.refuseEvery = 0;
      for (let n = 0; n < 20; n++) {
        const literal = text(2 + random.below(3));
        const bits = signatureOf(literal, 0);
        const found = new Set(termsWithBits(memory, head, bits));
        const wanted = [...model].filter(([name]) => (signatureOf(name, 2) & bits) === bits);
        assert.deepEqual(found, new Set(wanted.map(([, term]) => term)));
        for (const [name, term] of model) assert.ok(found.has(term) || !name.includes(literal));
      }
    }
    assert.equal(unitsUsed(heap), empty);
  });
});
