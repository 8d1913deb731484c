/**
 * For tests of trees and of what is built on them: `checkTree` throws unless a tree is sound, and
 * returns the units of its nodes.
 */
import { assert } from "../base/assert.ts";
import type { Heap } from "../memory/heap.ts";
import type { OrderTree } from "./order-tree.ts";
import { NODE_ENTRIES } from "./order-tree-shape.ts";

export function checkTree(heap: Heap, tree: OrderTree, root: number): number {
  const { nodes } = tree;
  let units = 0;
  const levels = new Set<number>();
  const check = (node: number, depth: number): void => {
    const count = nodes.count(node);
    assert(count > 0 && count <= NODE_ENTRIES, `a node of ${count} entries`);
    units += heap.blockUnits(node);
    if (nodes.isLeaf(node)) {
      levels.add(depth);
      return;
    }
    assert(node !== root || count > 1, "a root with one child");
    for (let i = 0; i < count; i++) {
      const child = nodes.child(node, i);
      check(child, depth + 1);
      assert(nodes.item(node, i) === nodes.item(child, 0), "not the item that a child begins with");
      assert(nodes.key(node, i) === nodes.key(child, 0), "not the key that a child begins with");
      assert(nodes.total(node, i) === nodes.sum(child, nodes.count(child)), "not a child's total");
    }
  };
  if (root !== 0) check(root, 0);
  assert(levels.size <= 1, "leaves of different depth");
  return units;
}
