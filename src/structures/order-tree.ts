/**
 * The counted tree: a B+-tree that finds an item by its order and by its position. There are two
 * sorts of it:
 *
 *   with an order      An item has a key, a double other than NaN; items with equal keys are told
 *                      apart by the `order` of the tree. Each counts as 1. Members of sorted sets
 *                      by score, blocks and pending entries of streams by ID.
 *   without an order   Items stay where they are put, and each has a weight. Blocks of lists, which
 *                      weigh as much as they have elements.
 *
 * Items are pointers. The tree reads them only through `order`, and never frees them.
 *
 * A tree is one word, its root, which the caller keeps: 0 is an empty tree, and mutators return the
 * new root. An OrderTree is a per-thread cursor over any number of trees of one sort. Searches and
 * steps position it on or between entries, and mutators act there. Every change except `replace`
 * and `weigh` invalidates the cursor.
 *
 * How nodes look, split and join is in order-tree-shape.ts.
 */
import { assert } from "../base/assert.ts";
import type { BlockMover } from "../memory/block-mover.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { TreeNodes, TreePath } from "./order-tree-shape.ts";

/** Sentinel items for searches. None is a valid block: a chunk's first unit is never allocated. */
export const PROBE = 0;
/** In front of all items that have the key. */
export const BEFORE: number = 1 << CHUNK_SHIFT;
/** After all items that have the key. */
export const AFTER: number = 2 << CHUNK_SHIFT;

/**
 * Comparator for items with equal keys. If `item` is PROBE, the caller has stored the value to
 * compare elsewhere.
 */
export type ItemOrder = (item: number, other: number) => number;

export class OrderTree {
  readonly nodes: TreeNodes;
  /** The result of `warm`, without which the compiler would drop its loads. */
  seen = 0;
  private readonly path: TreePath = new TreePath();
  private readonly order: ItemOrder | null;

  /** Without an `order`: a tree of weights. */
  constructor(heap: Heap, order: ItemOrder | null) {
    this.nodes = new TreeNodes(heap, order !== null);
    this.order = order;
  }

  /**
   * Moves to the last item at or before (`key`, `item`) and returns it. If there is none, returns 0
   * with the cursor before the first item. A NaN `key` equals every key, for trees ordered by their
   * items alone.
   */
  find(root: number, key: number, item: number): number {
    const { nodes, path } = this;
    path.leaf = 0;
    if (root === 0) return 0;
    let node = root;
    let depth = 0;
    for (; !nodes.isLeaf(node); depth++) {
      const index = Math.max(this.indexOf(node, key, item), 0);
      path.nodes[depth] = node;
      path.indices[depth] = index;
      node = nodes.child(node, index);
    }
    path.depth = depth;
    path.leaf = node;
    path.index = this.indexOf(node, key, item);
    return path.index < 0 ? 0 : nodes.item(node, path.index);
  }

  /** Index of a node's last entry at or before (`key`, `item`), or -1. */
  private indexOf(node: number, key: number, item: number): number {
    const { nodes } = this;
    const view = nodes.view[node >>> CHUNK_SHIFT]!;
    const keys = ((node & UNIT_MASK) + 1) << 3;
    let low = 0;
    let high = nodes.count(node);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const there = view.getFloat64(keys + (middle << 3), true);
      if (there < key || (!(there > key) && this.isReached(item, nodes.item(node, middle)))) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  /** True if `item` is `other` or after it; both have the same key. */
  private isReached(item: number, other: number): boolean {
    if (item === other || item === AFTER) return true;
    return item !== BEFORE && this.order!(item, other) >= 0;
  }

  /**
   * Moves to the item at `position`, which must be below the tree's total. Returns the offset
   * within the item's weight, always 0 in an ordered tree.
   */
  seek(root: number, position: number): number {
    const { nodes, path } = this;
    let node = root;
    let rest = position;
    let depth = 0;
    for (; !nodes.isLeaf(node); depth++) {
      const index = nodes.indexAt(node, rest);
      rest -= nodes.sum(node, index);
      path.nodes[depth] = node;
      path.indices[depth] = index;
      node = nodes.child(node, index);
    }
    const index = nodes.indexAt(node, rest);
    path.depth = depth;
    path.leaf = node;
    path.index = index;
    return rest - nodes.sum(node, index);
  }

  /** The cursor's rank: the total of all earlier entries. -1 if it is before the first. */
  rank(): number {
    const { nodes, path } = this;
    if (path.leaf === 0 || path.index < 0) return -1;
    let rank = nodes.sum(path.leaf, path.index);
    for (let u = 0; u < path.depth; u++) rank += nodes.sum(path.nodes[u]!, path.indices[u]!);
    return rank;
  }

  /** Total of all entries. */
  total(root: number): number {
    return root === 0 ? 0 : this.nodes.sum(root, this.nodes.count(root));
  }

  /** Goes to the first item and returns it, 0 if there is none. */
  first(root: number): number {
    this.front(root);
    return this.next();
  }

  /** Goes to the last item and returns it, 0 if there is none. */
  last(root: number): number {
    this.path.leaf = 0;
    return root === 0 ? 0 : this.descend(root, 0, true);
  }

  /** Moves the cursor before the first entry. */
  front(root: number): void {
    this.path.leaf = 0;
    if (root === 0) return;
    this.descend(root, 0, false);
    this.path.index = -1;
  }

  /** Goes to the first or last entry below a node at a depth, and returns its item. */
  private descend(top: number, from: number, isLast: boolean): number {
    const { nodes, path } = this;
    let node = top;
    let depth = from;
    for (; !nodes.isLeaf(node); depth++) {
      const index = isLast ? nodes.count(node) - 1 : 0;
      path.nodes[depth] = node;
      path.indices[depth] = index;
      node = nodes.child(node, index);
    }
    path.depth = depth;
    path.leaf = node;
    path.index = isLast ? nodes.count(node) - 1 : 0;
    return nodes.item(node, path.index);
  }

  /** Goes to the next item and returns it; 0 if there is none, and the cursor stays. */
  next(): number {
    const { nodes, path } = this;
    const { leaf } = path;
    if (leaf === 0) return 0;
    const index = path.index + 1;
    if (index === nodes.count(leaf)) return this.stepOver(1);
    path.index = index;
    return nodes.item(leaf, index);
  }

  /** Goes to the item before and returns it; 0 if there is none, and the cursor stays. */
  previous(): number {
    const { nodes, path } = this;
    if (path.leaf === 0) return 0;
    if (path.index <= 0) return this.stepOver(-1);
    return nodes.item(path.leaf, --path.index);
  }

  /** Moves to the next leaf's first item or, if the step is -1, the previous leaf's last item. */
  private stepOver(step: number): number {
    const { nodes, path } = this;
    for (let u = path.depth - 1; u >= 0; u--) {
      const node = path.nodes[u]!;
      const index = path.indices[u]! + step;
      if (index < 0 || index === nodes.count(node)) continue;
      path.indices[u] = index;
      return this.descend(nodes.child(node, index), u + 1, step < 0);
    }
    return 0;
  }

  /**
   * Reads the first word of up to `count` items of the leaf from the cursor on, up or down, so that
   * their cache misses overlap. Returns how many.
   */
  warm(count: number, isDown: boolean): number {
    const { nodes } = this;
    const { index, leaf } = this.path;
    const most = Math.min(count, isDown ? index + 1 : nodes.count(leaf) - index);
    const first = isDown ? index + 1 - most : index;
    let seen = 0;
    for (let i = first; i < first + most; i++) {
      const item = nodes.item(leaf, i);
      seen ^= nodes.i32[item >>> CHUNK_SHIFT]![(item & UNIT_MASK) << 1]!;
    }
    this.seen = seen;
    return most;
  }

  /** Key of the item at the cursor. */
  key(): number {
    const { nodes, path } = this;
    return nodes.key(path.leaf, path.index);
  }

  /** Item at the cursor. */
  item(): number {
    const { nodes, path } = this;
    return nodes.item(path.leaf, path.index);
  }

  /**
   * Inserts a (key, item) pair, which must be absent. Returns the root; 0 if out of memory, and
   * nothing has changed.
   */
  insert(shard: number, root: number, key: number, item: number): number {
    assert(this.order !== null, "insert: the tree has no order");
    const found = this.find(root, key, item);
    assert(found !== item || this.key() !== key, "insert: it is there already");
    return this.insertHere(shard, key, item, 1);
  }

  /** Like `insert`, but without a search if the pair comes after all others. */
  append(shard: number, root: number, key: number, item: number): number {
    const last = this.last(root);
    const isLast =
      last === 0 || this.key() < key || (this.key() === key && this.order!(item, last) > 0);
    return isLast ? this.insertHere(shard, key, item, 1) : this.insert(shard, root, key, item);
  }

  /**
   * Puts an item into a tree without an order, after the cursor. Returns the root; 0 if out of
   * memory, and nothing has changed.
   */
  insertAfter(shard: number, root: number, item: number, weight: number): number {
    assert(this.order === null, "insertAfter: the tree has an order");
    if (root === 0) this.path.leaf = 0;
    else this.assertIn(root);
    return this.insertHere(shard, 0, item, weight);
  }

  private insertHere(shard: number, key: number, item: number, weight: number): number {
    const root = this.nodes.insert(shard, this.path, key, item, weight);
    this.path.leaf = 0;
    return root;
  }

  /** Removes the item at the cursor. Returns the root. Never allocates. */
  remove(shard: number, root: number): number {
    this.assertIn(root);
    this.assertOnItem();
    const rest = this.nodes.remove(shard, this.path);
    this.path.leaf = 0;
    return rest;
  }

  /**
   * Changes an existing item's key from `from` to `to`, moving it if necessary. Returns the root; 0
   * if out of memory, and nothing has changed.
   */
  move(shard: number, root: number, from: number, to: number, item: number): number {
    const { nodes, path } = this;
    let keepsPlace = this.find(root, to, item) === item;
    if (!keepsPlace && path.index + 1 < nodes.count(path.leaf)) {
      keepsPlace = nodes.item(path.leaf, path.index + 1) === item;
      if (keepsPlace) path.index++;
    }
    if (keepsPlace) {
      this.replace(to, item);
      return root;
    }
    // Insert before removing, since only the insertion can run out of memory.
    const larger = this.insertHere(shard, to, item, 1);
    if (larger === 0) return 0;
    this.find(larger, from, item);
    return this.remove(shard, larger);
  }

  /** Replaces the key and item at the cursor. The order must not change. */
  replace(key: number, item: number): void {
    this.assertOnItem();
    this.nodes.replace(this.path, key, item);
  }

  get place(): { readonly leaf: number; readonly index: number } {
    return this.path;
  }

  /** Offers the nodes from the root down to the cursor to compaction. Returns the root. */
  movePath(mover: BlockMover): number {
    const { path } = this;
    const { depth, indices, nodes } = path;
    path.complete();
    nodes[0] = mover.move(nodes[0]!);
    for (let u = 0; u < depth; u++)
      nodes[u + 1] = mover.moveAt(nodes[u]!, this.nodes.children + indices[u]!);
    path.leaf = nodes[depth]!;
    return nodes[0];
  }

  /** Adds to the weight of the item at the cursor, in a tree without an order. */
  weigh(change: number): void {
    this.assertOnItem();
    this.nodes.weigh(this.path, change);
  }

  private assertIn(root: number): void {
    const { depth, leaf, nodes } = this.path;
    assert(leaf !== 0 && root === (depth === 0 ? leaf : nodes[0]), "the place is not in this tree");
  }

  private assertOnItem(): void {
    assert(this.path.leaf !== 0 && this.path.index >= 0, "no item at the place");
  }

  /**
   * Removes up to `limit` items from a discarded tree, calling `release` on each. Returns the
   * remaining root, valid only for `free` and `eachNode`.
   */
  free(shard: number, root: number, limit: number, release: (item: number) => void): number {
    if (root === 0) return 0;
    this.nodes.drop(shard, root, limit, release);
    if (this.nodes.count(root) > 0) return root;
    this.nodes.free(shard, root);
    return 0;
  }

  /** Calls `visit` with every node: the blocks that the tree itself has. */
  eachNode(root: number, visit: (node: number) => void): void {
    const { nodes } = this;
    if (root === 0) return;
    visit(root);
    if (nodes.isLeaf(root)) return;
    for (let i = 0; i < nodes.count(root); i++) this.eachNode(nodes.child(root, i), visit);
  }
}
