/**
 * The counted tree against sorted arrays: with an order, where many keys are equal, and with
 * weights. Every few allocations one is refused, and then nothing may have changed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../test/support/environment.ts";
import { type Random, seeded } from "../../test/support/random.ts";
import type { PoolHost } from "../memory/pool.ts";
import { MIB, newControl, poolHosts, RefusingHeap, unitsUsed } from "../memory/test-heap.ts";
import { AFTER, BEFORE, OrderTree, PROBE } from "./order-tree.ts";
import { checkTree } from "./test-order-tree-model.ts";

function newHeap(): RefusingHeap {
  const [host] = poolHosts(1) as [PoolHost];
  return new RefusingHeap(newControl(1, 16 * MIB), host, true);
}

type Pair = { key: number; item: number };

/** Items are numbers that no block has; their order is that of their bits turned around. */
const mirrored = (item: number): number => Math.imul(item, 0x9e3779b1) >>> 0;

class OrderedModel {
  readonly heap = newHeap();
  readonly tree: OrderTree;
  readonly pairs: Pair[] = [];
  root = 0;
  probe = 0;

  constructor() {
    this.tree = new OrderTree(this.heap, (item, other) => {
      assert.notEqual(item, BEFORE);
      assert.notEqual(item, AFTER);
      return mirrored(item === PROBE ? this.probe : item) - mirrored(other);
    });
  }

  /** How many pairs are not behind this one. */
  rankOf(key: number, item: number): number {
    let low = 0;
    let high = this.pairs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const there = this.pairs[middle]!;
      const isReached =
        there.key < key ||
        (there.key === key && item !== BEFORE && (item === AFTER || isUpTo(there.item, item)));
      if (isReached) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insert(pair: Pair): void {
    const { tree, heap } = this;
    const root = tree.insert(0, this.root, pair.key, pair.item);
    if (root === 0) {
      assert.ok(heap.refusals > 0);
      heap.refusals = 0;
      return;
    }
    this.root = root;
    this.pairs.splice(this.rankOf(pair.key, pair.item), 0, pair);
  }

  remove(index: number): void {
    const { key, item } = this.pairs[index]!;
    assert.equal(this.tree.find(this.root, key, item), item);
    const { allocations } = this.heap;
    this.root = this.tree.remove(0, this.root);
    assert.equal(this.heap.allocations, allocations);
    this.pairs.splice(index, 1);
  }

  move(index: number, key: number): void {
    const { key: from, item } = this.pairs[index]!;
    const { heap } = this;
    const root = this.tree.move(0, this.root, from, key, item);
    if (root === 0) {
      assert.ok(heap.refusals > 0);
      heap.refusals = 0;
      return;
    }
    this.root = root;
    this.pairs.splice(index, 1);
    this.pairs.splice(this.rankOf(key, item), 0, { key, item });
  }

  check(): void {
    const { tree, heap, pairs, root } = this;
    assert.equal(checkTree(heap, tree, root), unitsUsed(heap));
    assert.equal(tree.total(root), pairs.length);
    tree.front(root);
    for (const { key, item } of pairs) {
      assert.equal(tree.next(), item);
      assert.equal(tree.key(), key);
    }
    assert.equal(tree.next(), 0);
    if (root === 0) return;
    assert.equal(tree.item(), pairs.at(-1)!.item);
    for (let i = pairs.length - 2; i >= 0; i--) assert.equal(tree.previous(), pairs[i]!.item);
    assert.equal(tree.previous(), 0);
  }

  /** Looks for a pair that may be there, and steps on from its place. */
  search(random: Random, key: number, wanted: number): void {
    const { tree, pairs, root } = this;
    this.probe = wanted;
    const item = random.pick([wanted, PROBE, BEFORE, AFTER]);
    const rank = this.rankOf(key, item === PROBE ? wanted : item) - 1;
    assert.equal(tree.find(root, key, item), pairs[rank]?.item ?? 0);
    assert.equal(tree.rank(), rank);
    if (random.chance(0.5)) assert.equal(tree.next(), pairs[rank + 1]?.item ?? 0);
    else assert.equal(tree.previous(), rank < 1 ? 0 : pairs[rank - 1]!.item);
    if (pairs.length === 0) return;
    const position = random.below(pairs.length);
    assert.equal(tree.seek(root, position), 0);
    assert.equal(tree.item(), pairs[position]!.item);
    assert.equal(tree.rank(), position);
  }
}

const isUpTo = (item: number, other: number): boolean => mirrored(item) <= mirrored(other);

/** Keys for a run: all different, few different ones, or all equal. */
const KEYS: readonly ((random: Random) => number)[] = [
  (random) => (random.float() - 0.5) * 1e9,
  (random) => random.pick([-0, 0, 1, -1, 1e300, Number.POSITIVE_INFINITY, -Infinity]),
  () => 7,
];

for (const [name, keyOf] of KEYS.entries()) {
  test(`a tree with an order does what a sorted array does: keys ${name}`, () => {
    seeded(41, (random) => {
      const model = new OrderedModel();
      const { tree, pairs } = model;
      let last = 0;
      for (const size of [
        1,
        0,
        70,
        64,
        65,
        10,
        5000,
        2500,
        4000,
        100,
        0,
        isLong ? 100_000 : 3000,
      ]) {
        while (pairs.length !== size) {
          model.heap.refuseEvery = random.chance(0.5) ? 0 : 1 + random.below(5);
          const isGrowing = pairs.length < size === random.chance(0.9);
          if (isGrowing || pairs.length === 0) {
            model.insert({ key: keyOf(random), item: ++last });
          } else {
            model.remove(random.below(pairs.length));
          }
          if (pairs.length > 0 && random.chance(0.3)) {
            const index = random.below(pairs.length);
            const near = pairs[Math.max(index - 1 + random.below(3), 0)] ?? pairs[index]!;
            model.move(index, random.chance(0.5) ? near.key : keyOf(random));
          }
          if (pairs.length > 0 && random.chance(0.1)) {
            const pair = random.pick(pairs);
            model.search(random, pair.key, pair.item);
            model.search(random, keyOf(random), random.below(last + 1) + 1);
          }
        }
        model.check();
      }
      // The items move, which changes nothing about their order.
      for (const pair of pairs) {
        tree.find(model.root, pair.key, pair.item);
        tree.replace(pair.key, pair.item);
      }
      model.check();
    });
  });
}

test("another item takes the place of one, also where inner nodes name it", () => {
  seeded(42, (random) => {
    const heap = newHeap();
    // The order of an item is that of what it stands for, wherever it is now.
    const valueOf = new Map<number, number>();
    const tree = new OrderTree(heap, (item, other) => valueOf.get(item)! - valueOf.get(other)!);
    const items: number[] = [];
    let root = 0;
    for (let value = 0; value < 5000; value++) {
      valueOf.set(value + 1, value);
      items.push(value + 1);
      root = tree.insert(0, root, 0, value + 1);
    }
    for (const value of random.shuffled([...items.keys()])) {
      const item = items[value]! + 100_000;
      valueOf.set(item, value);
      assert.equal(tree.find(root, 0, items[value]!), items[value]);
      tree.replace(0, item);
      valueOf.delete(items[value]!);
      items[value] = item;
    }
    checkTree(heap, tree, root);
    tree.front(root);
    for (const item of items) assert.equal(tree.next(), item);
  });
});

type Weighed = { item: number; weight: number };

/** The item at a position of a list, and how far into it that is. */
function itemAt(list: readonly Weighed[], position: number): [number, number] {
  let index = 0;
  let rest = position;
  while (rest >= list[index]!.weight) rest -= list[index++]!.weight;
  return [index, rest];
}

test("a tree without an order does what an array of weights does", () => {
  seeded(43, (random) => {
    const heap = newHeap();
    const tree = new OrderTree(heap, null);
    const list: Weighed[] = [];
    let root = 0;
    let last = 0;
    const go = (): number => {
      if (list.length === 0 || random.chance(0.2)) {
        tree.front(root);
        return -1;
      }
      if (random.chance(0.2)) {
        assert.equal(tree.last(root), list.at(-1)!.item);
        return list.length - 1;
      }
      const total = list.reduce((sum, { weight }) => sum + weight, 0);
      assert.equal(tree.total(root), total);
      const position = random.below(total);
      const [index, rest] = itemAt(list, position);
      assert.equal(tree.seek(root, position), rest);
      assert.equal(tree.item(), list[index]!.item);
      assert.equal(tree.rank(), position - rest);
      return index;
    };
    for (const size of [3, 100, 0, 6000, 50, 1]) {
      while (list.length !== size) {
        heap.refuseEvery = random.chance(0.5) ? 0 : 1 + random.below(5);
        const index = go();
        if (index < 0 || list.length < size === random.chance(0.9)) {
          const added = { item: ++last, weight: 1 + random.below(100) };
          const after = tree.insertAfter(0, root, added.item, added.weight);
          if (after === 0) continue;
          root = after;
          list.splice(index + 1, 0, added);
        } else if (random.chance(0.3)) {
          const change = random.below(10);
          tree.weigh(change);
          list[index]!.weight += change;
        } else {
          root = tree.remove(0, root);
          list.splice(index, 1);
        }
      }
      assert.equal(checkTree(heap, tree, root), unitsUsed(heap));
      tree.front(root);
      for (const { item } of list) assert.equal(tree.next(), item);
    }
  });
});

test("a tree is taken apart in steps", () => {
  seeded(44, (random) => {
    const heap = newHeap();
    const tree = new OrderTree(heap, (item, other) => item - other);
    let root = 0;
    for (let item = 1; item <= 9000; item++) root = tree.insert(0, root, 0, item);
    let next = 9000;
    while (root !== 0) {
      const most = 1 + random.below(600);
      const before = next;
      root = tree.free(0, root, most, (item) => assert.equal(item, next--));
      assert.ok(before - next === most || (next === 0 && root === 0));
      let units = 0;
      tree.eachNode(root, (node) => {
        units += heap.blockUnits(node);
      });
      assert.equal(units, unitsUsed(heap));
    }
    assert.equal(next, 0);
  });
});

test("a tree of any depth is freed whole when there is no limit", () => {
  for (const items of [1, 40, 100, 9000]) {
    const heap = newHeap();
    const tree = new OrderTree(heap, (item, other) => item - other);
    let root = 0;
    for (let item = 1; item <= items; item++) root = tree.insert(0, root, 0, item);
    let released = 0;
    root = tree.free(0, root, Number.POSITIVE_INFINITY, () => released++);
    assert.deepEqual([root, released, unitsUsed(heap)], [0, items, 0]);
  }
});

/** Bytes of the tree for each of so many items that come in the order of `keyOf`. */
function bytesPerItem(count: number, keyOf: (i: number) => number): number {
  const heap = newHeap();
  const tree = new OrderTree(heap, (item, other) => item - other);
  let root = 0;
  for (let i = 0; i < count; i++) root = tree.insert(0, root, keyOf(i), i + 1);
  return (checkTree(heap, tree, root) * 8) / count;
}

test("nodes are full where keys rise or fall, and two thirds full where they are random", () => {
  seeded(45, (random) => {
    const count = 50_000;
    assert.ok(bytesPerItem(count, (i) => i) < 13);
    assert.ok(bytesPerItem(count, (i) => -i) < 13);
    assert.ok(bytesPerItem(count, () => random.float()) < 19);
  });
});

test("a search by item alone", () => {
  const heap = newHeap();
  const tree = new OrderTree(heap, (item, other) => item - other);
  let root = 0;
  for (let item = 1; item < 1000; item++) root = tree.insert(0, root, item >> 3, 2 * item);
  for (let item = 1; item < 1000; item++) {
    assert.equal(tree.find(root, Number.NaN, 2 * item), 2 * item);
    assert.equal(tree.find(root, Number.NaN, 2 * item + 1), 2 * item);
  }
  assert.equal(tree.find(root, Number.NaN, 1), 0);
});

test("a place in another tree or without an item is refused", () => {
  const heap = newHeap();
  const tree = new OrderTree(heap, (item, other) => item - other);
  const root = tree.insert(0, 0, 1, 1);
  const other = tree.insert(0, 0, 1, 2);
  assert.throws(() => tree.remove(0, root), /not in this tree/);
  tree.first(other);
  assert.throws(() => tree.remove(0, root), /not in this tree/);
  tree.front(root);
  assert.throws(() => tree.remove(0, root), /no item at the place/);
  assert.throws(() => tree.insert(0, root, 1, 1), /there already/);
  assert.throws(() => tree.seek(root, 1), /no such position/);
  assert.throws(() => tree.seek(root, -1), /no such position/);
});
