/**
 * Nodes of the counted tree (see order-tree.ts), and how they split and join. A node has up to 64
 * entries in columns:
 *
 *   u16 count, u16 level            level 0: a leaf
 *   u32 unused
 *   f64 key[64]                     only in trees with an order
 *   u32 item[64]
 *   u32 total[64]                   inner nodes, and leaves of trees without an order
 *   u32 child[64]                   inner nodes
 *
 * An entry of an inner node stands for a child: it has the key and the item of the child's first
 * entry and the sum of the child's totals. An entry of a leaf without totals counts as 1.
 *
 * Only `insert` allocates, and it makes all nodes that it needs before it changes anything.
 */
import { assert } from "../base/assert.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";

/** Maximum entries of a node. */
export const NODE_ENTRIES = 64;
/** Neighbours join when they have this many entries together, or fewer. */
const JOINED_MAX = 48;
/** An unreachable depth: nodes would have to be nearly empty. */
const LEVELS_MAX = 16;

const COUNT_MASK = 0xffff;
const LEVEL_SHIFT = 16;
const HEADER_WORDS = 2;

/** The path from the root to the cursor: a node and an index for each level. */
export class TreePath {
  /** The cursor's leaf; 0 if there is no path. */
  leaf = 0;
  /** Index in the leaf; -1 if the cursor is before the tree's first entry. */
  index = 0;
  /** How many nodes are above the leaf. */
  depth = 0;
  /**
   * Indexed by depth. Only `complete` fills in the leaf level, which keeps steps in a leaf fast.
   */
  readonly nodes: Int32Array = new Int32Array(LEVELS_MAX);
  readonly indices: Int32Array = new Int32Array(LEVELS_MAX);

  complete(): void {
    this.nodes[this.depth] = this.leaf;
    this.indices[this.depth] = this.index;
  }
}

export class TreeNodes {
  readonly i32: Int32Array[];
  readonly view: DataView[];
  /** Words from the start of a node to the column of items. */
  readonly items: number;
  private readonly totals: number;
  readonly children: number;
  private readonly hasOrder: boolean;
  private readonly heap: Heap;
  private readonly spares: Int32Array = new Int32Array(LEVELS_MAX);

  constructor(heap: Heap, hasOrder: boolean) {
    this.heap = heap;
    this.i32 = heap.i32;
    this.view = heap.view;
    this.hasOrder = hasOrder;
    this.items = HEADER_WORDS + (hasOrder ? 2 * NODE_ENTRIES : 0);
    this.totals = this.items + NODE_ENTRIES;
    this.children = this.totals + NODE_ENTRIES;
  }

  count(node: number): number {
    return this.word(node, 0) & COUNT_MASK;
  }

  isLeaf(node: number): boolean {
    return this.word(node, 0) >>> LEVEL_SHIFT === 0;
  }

  key(node: number, index: number): number {
    if (!this.hasOrder) return 0;
    return this.view[node >>> CHUNK_SHIFT]!.getFloat64(((node & UNIT_MASK) + 1 + index) << 3, true);
  }

  item(node: number, index: number): number {
    return this.word(node, this.items + index);
  }

  child(node: number, index: number): number {
    return this.word(node, this.children + index);
  }

  total(node: number, index: number): number {
    return this.hasTotals(node) ? this.word(node, this.totals + index) : 1;
  }

  /** Sum of the totals of the first `count` entries. */
  sum(node: number, count: number): number {
    if (!this.hasTotals(node)) return count;
    const m = this.i32[node >>> CHUNK_SHIFT]!;
    const at = ((node & UNIT_MASK) << 1) + this.totals;
    let sum = 0;
    for (let i = 0; i < count; i++) sum += m[at + i]!;
    return sum;
  }

  /** Index of the entry that contains this position within the node. */
  indexAt(node: number, position: number): number {
    let index = position;
    if (this.hasTotals(node)) {
      const m = this.i32[node >>> CHUNK_SHIFT]!;
      const at = ((node & UNIT_MASK) << 1) + this.totals;
      index = 0;
      for (let rest = position; rest >= m[at + index]!; index++) rest -= m[at + index]!;
    }
    assert(position >= 0 && index < this.count(node), "a tree has no such position");
    return index;
  }

  private hasTotals(node: number): boolean {
    return !this.hasOrder || !this.isLeaf(node);
  }

  private word(node: number, offset: number): number {
    return this.i32[node >>> CHUNK_SHIFT]![((node & UNIT_MASK) << 1) + offset]!;
  }

  private add(node: number, offset: number, change: number): void {
    const m = this.i32[node >>> CHUNK_SHIFT]!;
    const at = ((node & UNIT_MASK) << 1) + offset;
    m[at] = m[at]! + change;
  }

  /**
   * Adjusts the totals along the cursor's path, including the leaf entry's weight if it has one.
   */
  weigh(path: TreePath, change: number): void {
    const { depth, nodes, indices } = path;
    for (let u = 0; u < depth; u++) this.add(nodes[u]!, this.totals + indices[u]!, change);
    if (!this.hasOrder) this.add(path.leaf, this.totals + path.index, change);
  }

  private set(node: number, index: number, key: number, item: number): void {
    const chunk = node >>> CHUNK_SHIFT;
    const at = node & UNIT_MASK;
    this.i32[chunk]![(at << 1) + this.items + index] = item;
    if (this.hasOrder) this.view[chunk]!.setFloat64((at + 1 + index) << 3, key, true);
  }

  /** Propagates the first key and item of the node at `depth` to the ancestors that copy them. */
  private setFirst(path: TreePath, depth: number, key: number, item: number): void {
    for (let u = depth - 1; u >= 0; u--) {
      this.set(path.nodes[u]!, path.indices[u]!, key, item);
      if (path.indices[u] !== 0) return;
    }
  }

  /** Replaces an entry's key and item. Its order must not change. */
  replace(path: TreePath, key: number, item: number): void {
    this.set(path.leaf, path.index, key, item);
    if (path.index === 0) this.setFirst(path, path.depth, key, item);
  }

  /** Copies entries within a node, or to another node of the same level. */
  private move(from: number, index: number, to: number, target: number, count: number): void {
    const m = this.i32[from >>> CHUNK_SHIFT]!;
    const n = this.i32[to >>> CHUNK_SHIFT]!;
    const a = (from & UNIT_MASK) << 1;
    const b = (to & UNIT_MASK) << 1;
    if (this.hasOrder) {
      const source = this.view[from >>> CHUNK_SHIFT]!;
      const sink = this.view[to >>> CHUNK_SHIFT]!;
      const keys = HEADER_WORDS << 2;
      moveKeys(source, (a << 2) + keys + 8 * index, sink, (b << 2) + keys + 8 * target, count);
    }
    moveWords(m, a + this.items + index, n, b + this.items + target, count);
    if (!this.hasTotals(from)) return;
    moveWords(m, a + this.totals + index, n, b + this.totals + target, count);
    if (this.isLeaf(from)) return;
    moveWords(m, a + this.children + index, n, b + this.children + target, count);
  }

  /** Puts an entry at an index of a node that has room. */
  private open(
    node: number,
    index: number,
    key: number,
    item: number,
    total: number,
    child: number,
  ): void {
    this.move(node, index, node, index + 1, this.count(node) - index);
    this.add(node, 0, 1);
    this.set(node, index, key, item);
    if (!this.hasTotals(node)) return;
    const m = this.i32[node >>> CHUNK_SHIFT]!;
    const at = ((node & UNIT_MASK) << 1) + index;
    m[at + this.totals] = total;
    if (!this.isLeaf(node)) m[at + this.children] = child;
  }

  private close(node: number, index: number): void {
    this.move(node, index + 1, node, index, this.count(node) - index - 1);
    this.add(node, 0, -1);
  }

  private make(shard: number, level: number): number {
    const isShort = level === 0 && this.hasOrder;
    const words = level > 0 ? this.children + NODE_ENTRIES : isShort ? this.totals : this.children;
    const node = this.heap.alloc(shard, words >>> 1);
    if (node !== 0) this.i32[node >>> CHUNK_SHIFT]![(node & UNIT_MASK) << 1] = level << LEVEL_SHIFT;
    return node;
  }

  /**
   * Preallocates a node for each full one from the leaf up, plus a new root if the root is full.
   */
  private makeSpares(shard: number, path: TreePath): boolean {
    const { depth, nodes } = path;
    let full = 0;
    while (full <= depth && this.count(nodes[depth - full]!) === NODE_ENTRIES) full++;
    const wanted = full > depth ? full + 1 : full;
    assert(wanted <= LEVELS_MAX, "a tree has too many levels");
    for (let level = 0; level < wanted; level++) {
      const node = this.make(shard, level);
      if (node === 0) {
        while (level > 0) this.heap.free(shard, this.spares[--level]!);
        return false;
      }
      this.spares[level] = node;
    }
    return true;
  }

  /** Puts an entry after the cursor. Returns the root, 0 if out of memory. */
  insert(shard: number, path: TreePath, key: number, item: number, total: number): number {
    if (path.leaf === 0) {
      const root = this.make(shard, 0);
      if (root !== 0) this.open(root, 0, key, item, total, 0);
      return root;
    }
    path.complete();
    if (!this.makeSpares(shard, path)) return 0;
    const { depth, nodes, indices } = path;
    for (let u = 0; u < depth; u++) this.add(nodes[u]!, this.totals + indices[u]!, total);
    if (path.index < 0) this.setFirst(path, depth, key, item);
    let child = 0;
    for (let u = depth; u >= 0; u--) {
      const node = nodes[u]!;
      const index = indices[u]! + 1;
      if (this.count(node) < NODE_ENTRIES) {
        this.open(node, index, key, item, total, child);
        return nodes[0]!;
      }
      // The new node follows this one in the parent.
      const right = this.spares[depth - u]!;
      this.split(node, right, this.splitIndex(path, u, index), index, key, item, total, child);
      key = this.key(right, 0);
      item = this.item(right, 0);
      total = this.sum(right, this.count(right));
      child = right;
      if (u > 0) this.add(nodes[u - 1]!, this.totals + indices[u - 1]!, -total);
    }
    const left = nodes[0]!;
    const root = this.spares[depth + 1]!;
    const leftTotal = this.sum(left, this.count(left));
    this.open(root, 0, this.key(left, 0), this.item(left, 0), leftTotal, left);
    this.open(root, 1, key, item, total, child);
    return root;
  }

  /**
   * A full node splits in the middle, unless the new entry is the tree's first or last. That keeps
   * nodes full when keys arrive in order.
   */
  private splitIndex(path: TreePath, depth: number, index: number): number {
    if (index !== 0 && index !== NODE_ENTRIES) return NODE_ENTRIES >> 1;
    for (let u = 0; u < depth; u++) {
      const edge = index === 0 ? 0 : this.count(path.nodes[u]!) - 1;
      if (path.indices[u] !== edge) return NODE_ENTRIES >> 1;
    }
    return index;
  }

  /** Splits a node at `from` into an empty one, and inserts an entry at its pre-split `index`. */
  private split(
    left: number,
    right: number,
    from: number,
    index: number,
    key: number,
    item: number,
    total: number,
    child: number,
  ): void {
    const moved = NODE_ENTRIES - from;
    this.move(left, from, right, 0, moved);
    this.add(left, 0, -moved);
    this.add(right, 0, moved);
    const isRight = index > from || from === NODE_ENTRIES;
    this.open(isRight ? right : left, isRight ? index - from : index, key, item, total, child);
  }

  /** Removes the entry at the cursor. Returns the root, 0 if the tree is empty. */
  remove(shard: number, path: TreePath): number {
    path.complete();
    const { depth, nodes, indices } = path;
    const total = this.total(path.leaf, path.index);
    for (let u = 0; u < depth; u++) this.add(nodes[u]!, this.totals + indices[u]!, -total);
    this.close(path.leaf, path.index);
    let isFirstNew = path.index === 0;
    for (let u = depth; u > 0; u--) {
      const node = nodes[u]!;
      const above = nodes[u - 1]!;
      const index = indices[u - 1]!;
      if (this.count(node) === 0) {
        this.close(above, index);
        this.heap.free(shard, node);
        isFirstNew = index === 0;
        continue;
      }
      if (isFirstNew) {
        this.setFirst(path, u, this.key(node, 0), this.item(node, 0));
        isFirstNew = false;
      }
      if (!this.joinNeighbour(shard, above, index)) break;
    }
    return this.lower(shard, nodes[0]!);
  }

  /** Joins the child at an index with the one after or before it, if they have room. */
  private joinNeighbour(shard: number, node: number, index: number): boolean {
    if (this.count(this.child(node, index)) > JOINED_MAX >> 1) return false;
    return this.join(shard, node, index) || this.join(shard, node, index - 1);
  }

  /**
   * Merges the child at an index with the next one; false if either is missing or they do not fit.
   */
  private join(shard: number, node: number, index: number): boolean {
    if (index < 0 || index + 1 >= this.count(node)) return false;
    const left = this.child(node, index);
    const right = this.child(node, index + 1);
    const count = this.count(left);
    const moved = this.count(right);
    if (count + moved > JOINED_MAX) return false;
    this.move(right, 0, left, count, moved);
    this.add(left, 0, moved);
    this.add(node, this.totals + index, this.total(node, index + 1));
    this.close(node, index + 1);
    this.heap.free(shard, right);
    return true;
  }

  /** Frees the root while it has at most one child. Returns the new root, or 0. */
  private lower(shard: number, root: number): number {
    let node = root;
    while (!this.isLeaf(node) && this.count(node) === 1) {
      const child = this.child(node, 0);
      this.heap.free(shard, node);
      node = child;
    }
    if (this.count(node) > 0) return node;
    this.heap.free(shard, node);
    return 0;
  }

  /**
   * Removes up to `limit` leaf entries from the end of a subtree and frees emptied nodes. Leaves the
   * totals stale. Returns the number removed. `limit` may be Infinity.
   */
  drop(shard: number, node: number, limit: number, release: (item: number) => void): number {
    let done = 0;
    const isLeaf = this.isLeaf(node);
    for (let last = this.count(node) - 1; last >= 0 && done < limit; last--) {
      if (isLeaf) {
        release(this.item(node, last));
        done++;
      } else {
        const child = this.child(node, last);
        done += this.drop(shard, child, limit - done, release);
        if (this.count(child) > 0) break;
        this.heap.free(shard, child);
      }
      this.add(node, 0, -1);
    }
    return done;
  }

  free(shard: number, node: number): void {
    this.heap.free(shard, node);
  }
}

/** The ranges may overlap. */
function moveWords(m: Int32Array, from: number, n: Int32Array, to: number, count: number): void {
  if (from < to) for (let i = count - 1; i >= 0; i--) n[to + i] = m[from + i]!;
  else for (let i = 0; i < count; i++) n[to + i] = m[from + i]!;
}

/** Like `moveWords`, but for doubles at byte offsets. */
function moveKeys(m: DataView, from: number, n: DataView, to: number, count: number): void {
  const bytes = count << 3;
  if (from < to) {
    for (let i = bytes - 8; i >= 0; i -= 8)
      n.setFloat64(to + i, m.getFloat64(from + i, true), true);
  } else {
    for (let i = 0; i < bytes; i += 8) n.setFloat64(to + i, m.getFloat64(from + i, true), true);
  }
}
