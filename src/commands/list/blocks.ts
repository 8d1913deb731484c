/**
 * The blocks of a large list (see structures/end-block.ts), in order. The header holds the first
 * and the last one, which are the same while there is only one; those between are in a tree that
 * knows how many elements each has. So both ends take O(1), and an index is found in O(log n).
 *
 * One block is open at a time: `run` describes it, and for an interior block the tree's cursor
 * points at it. Changing the open block needs that cursor; adding or removing blocks invalidates
 * it.
 */
import { keepScratch, type ViewedRange } from "../../base/byte-range.ts";
import { moveLeaf } from "../../keyspace/compaction/value-moves.ts";
import type { Database } from "../../keyspace/database.ts";
import {
  hasDelta,
  headAt,
  setValueWord,
  V_COUNT,
  V_OWN,
  V_TABLE,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import type { BlockMover } from "../../memory/block-mover.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { FULL } from "../../structures/end-block.ts";
import { entryBefore, entryEnd } from "../../structures/entry.ts";
import type { OrderTree } from "../../structures/order-tree.ts";

const FIRST = V_TABLE;
const TREE = V_TREE;
const LAST = V_OWN;

/** Contiguous entries: one block, or a whole small list. */
class Run implements ViewedRange {
  source: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(new ArrayBuffer(0));
  start = 0;
  end = 0;
  /** Header of the list, and the block; 0 if the list is small. */
  head = 0;
  block = 0;
  /** Index of the first element. */
  first = 0;
  count = 0;
}

export const run: Run = new Run();
keepScratch(run);

function openBlock(db: Database, head: number, block: number, first: number): void {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  run.head = head;
  run.block = block;
  run.first = first;
  run.count = endBlocks.count(block);
  run.source = heap.u8[block >>> CHUNK_SHIFT]!;
  run.view = heap.view[block >>> CHUNK_SHIFT]!;
  run.start = endBlocks.start(block);
  run.end = endBlocks.end(block);
}

/** Opens the block that holds element `index`, which must exist. */
export function openAt(db: Database, head: number, index: number): void {
  const { heap } = db.store;
  const { blockTree, endBlocks } = db.store.ordered;
  const m = heap.i32[head >>> CHUNK_SHIFT]!;
  const at = headAt(head);
  const front = endBlocks.count(m[at + FIRST]!);
  if (index < front) {
    openBlock(db, head, m[at + FIRST]!, 0);
    return;
  }
  const after = m[at + V_COUNT]! - endBlocks.count(m[at + LAST]!);
  if (index >= after) {
    openBlock(db, head, m[at + LAST]!, after);
    return;
  }
  const within = blockTree.seek(m[at + TREE]!, index - front);
  openBlock(db, head, blockTree.item(), index - within);
}

/** The block whose first element is `index`. Leaves the open one alone, and moves `cursor`. */
export function blockFrom(db: Database, cursor: OrderTree, head: number, index: number): number {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const [first, last] = [valueWord(heap, head, FIRST), valueWord(heap, head, LAST)];
  if (index === 0) return first;
  if (index === valueWord(heap, head, V_COUNT) - endBlocks.count(last)) return last;
  cursor.seek(valueWord(heap, head, TREE), index - endBlocks.count(first));
  return cursor.item();
}

/** Keeps the open block for the snapshot. Call before any change of it. */
export function keepOpen(db: Database): void {
  const { count, first, head } = run;
  if (head !== 0 && hasDelta(db.store.heap, head))
    db.store.kept.deltas.keepRange(head, head, first, count);
}

/** Opens the block before or after the open one, which must not have changed. It must exist. */
export function openNeighbor(db: Database, isBefore: boolean): void {
  const { blockTree, endBlocks } = db.store.ordered;
  const { count, first, head } = run;
  let block = 0;
  if (isBetween(db.store.heap, head, run.block))
    block = isBefore ? blockTree.previous() : blockTree.next();
  if (block === 0) openAt(db, head, isBefore ? first - 1 : first + count);
  else openBlock(db, head, block, isBefore ? first - endBlocks.count(block) : first + count);
}

function isBetween(heap: Heap, head: number, block: number): boolean {
  return block !== valueWord(heap, head, FIRST) && block !== valueWord(heap, head, LAST);
}

function replaceOpen(db: Database, head: number, block: number): void {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  const old = run.block;
  if (block === old) return;
  if (isBetween(heap, head, old)) blockTree.replace(0, block);
  if (old === valueWord(heap, head, FIRST)) setValueWord(heap, head, FIRST, block);
  if (old === valueWord(heap, head, LAST)) setValueWord(heap, head, LAST, block);
  run.block = block;
}

/**
 * Applies `EndBlocks.splice` to the open block and adds `change` to the list's length. Afterwards,
 * `block` is the only valid field of `run`.
 */
export function spliceOpen(
  db: Database,
  shard: number,
  head: number,
  at: number,
  removed: number,
  inserted: number,
  change: number,
): number {
  const { heap } = db.store;
  const { blockTree, endBlocks } = db.store.ordered;
  const block = endBlocks.splice(shard, run.block, at, removed, inserted, change);
  if (block === 0 || block === FULL) return block;
  replaceOpen(db, head, block);
  if (change === 0) return block;
  if (isBetween(heap, head, block)) blockTree.weigh(change);
  setValueWord(heap, head, V_COUNT, valueWord(heap, head, V_COUNT) + change);
  return block;
}

/** Shrinks the open block, or frees it if it is empty. */
export function tidyOpen(db: Database, shard: number, head: number): void {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  if (endBlocks.count(run.block) > 0) {
    replaceOpen(db, head, endBlocks.shrink(shard, run.block));
  } else if (valueWord(heap, head, V_COUNT) > 0) {
    dropOpen(db, shard, head);
  }
}

/** Frees the open block, which must not be the only one. */
function dropOpen(db: Database, shard: number, head: number): void {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  const { block } = run;
  const root = valueWord(heap, head, TREE);
  const first = valueWord(heap, head, FIRST);
  const last = valueWord(heap, head, LAST);
  const isFirst = block === first;
  const isLast = block === last;
  // A removed end block is replaced by its neighbour: an interior block, or the other end.
  const next = isFirst ? blockTree.first(root) : isLast ? blockTree.last(root) : block;
  if (next !== 0) setValueWord(heap, head, TREE, blockTree.remove(shard, root));
  if (isFirst) setValueWord(heap, head, FIRST, next === 0 ? last : next);
  if (isLast) setValueWord(heap, head, LAST, next === 0 ? first : next);
  heap.free(shard, block);
}

/** Puts a block after the open one. False if out of memory, with nothing changed. */
function linkAfter(db: Database, shard: number, head: number, added: number): boolean {
  const { heap } = db.store;
  const { blockTree, endBlocks } = db.store.ordered;
  const { block } = run;
  const root = valueWord(heap, head, TREE);
  const isFirst = block === valueWord(heap, head, FIRST);
  const isLast = block === valueWord(heap, head, LAST);
  if (!isLast || !isFirst) {
    // When appending, the old last block enters the tree. Otherwise the new block does.
    if (isLast) blockTree.last(root);
    else if (isFirst) blockTree.front(root);
    const between = isLast ? block : added;
    const tree = blockTree.insertAfter(shard, root, between, endBlocks.count(between));
    if (tree === 0) return false;
    setValueWord(heap, head, TREE, tree);
  }
  if (isLast) setValueWord(heap, head, LAST, added);
  return true;
}

/** Puts a block before all others. False if out of memory, with nothing changed. */
function linkFirst(db: Database, shard: number, head: number, added: number): boolean {
  const { heap } = db.store;
  const { blockTree, endBlocks } = db.store.ordered;
  const first = valueWord(heap, head, FIRST);
  if (first !== valueWord(heap, head, LAST)) {
    const root = valueWord(heap, head, TREE);
    blockTree.front(root);
    const tree = blockTree.insertAfter(shard, root, first, endBlocks.count(first));
    if (tree === 0) return false;
    setValueWord(heap, head, TREE, tree);
  }
  setValueWord(heap, head, FIRST, added);
  return true;
}

/**
 * Splits the open block at `at`. It keeps `kept` elements; the rest move to a new block after it.
 */
function splitOpen(db: Database, shard: number, head: number, at: number, kept: number): boolean {
  const { heap } = db.store;
  const { blockTree, endBlocks } = db.store.ordered;
  const { block, count, end, first } = run;
  const hasWeight = isBetween(heap, head, block);
  const right = endBlocks.split(shard, block, at, kept);
  if (right === 0) return false;
  if (!linkAfter(db, shard, head, right)) {
    endBlocks.cut(block, end, count);
    heap.free(shard, right);
    return false;
  }
  openAt(db, head, first);
  if (hasWeight) blockTree.weigh(kept - count);
  replaceOpen(db, head, endBlocks.fit(shard, block));
  return true;
}

/**
 * Puts a block with entries before all others if `index` is 0, else after the open one. False if
 * out of memory, with nothing changed.
 */
export function linkBlock(
  db: Database,
  shard: number,
  head: number,
  index: number,
  block: number,
): boolean {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const length = valueWord(heap, head, V_COUNT);
  if (length === 0) {
    setValueWord(heap, head, FIRST, block);
    setValueWord(heap, head, LAST, block);
  } else if (!(index === 0 ? linkFirst : linkAfter)(db, shard, head, block)) {
    return false;
  }
  setValueWord(heap, head, V_COUNT, length + endBlocks.count(block));
  return true;
}

/**
 * Like `linkBlock`, but allocates a block with a gap of `bytes` for `count` entries. Returns it, or
 * 0. With `isClosed`, it accepts no other entries.
 */
export function addBlock(
  db: Database,
  shard: number,
  head: number,
  index: number,
  bytes: number,
  count: number,
  isClosed: boolean,
): number {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const growsLeft = !isClosed && index === 0 && valueWord(heap, head, V_COUNT) > 0;
  const block = endBlocks.make(shard, bytes, growsLeft);
  if (block === 0) return 0;
  endBlocks.splice(shard, block, endBlocks.start(block), 0, bytes, count);
  if (isClosed) endBlocks.close(block);
  if (linkBlock(db, shard, head, index, block)) return block;
  heap.free(shard, block);
  return 0;
}

/**
 * Makes a gap for an entry of size `bytes` before element `index`, or at the end. Returns the block
 * that has it, at `endBlocks.gap`; 0 if out of memory, with no element changed. With `isAlone`,
 * the entry gets a closed block of its own.
 */
export function openGap(
  db: Database,
  shard: number,
  head: number,
  index: number,
  bytes: number,
  isAlone: boolean,
): number {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const length = valueWord(heap, head, V_COUNT);
  if (!isAlone && length > 0 && (index === 0 || index === length)) {
    const block = valueWord(heap, head, index === 0 ? FIRST : LAST);
    if (endBlocks.extend(block, bytes, index === 0)) {
      setValueWord(heap, head, V_COUNT, length + 1);
      return block;
    }
  }
  if (index > 0) {
    openAt(db, head, index - 1);
    const inRun = index - run.first;
    const at = positionInRun(inRun);
    const block = isAlone ? FULL : spliceOpen(db, shard, head, at, 0, bytes, 1);
    if (block !== FULL) return block;
    if (inRun < run.count) {
      // Once the block is split there, the gap lies between two blocks.
      if (!splitOpen(db, shard, head, at, inRun)) return 0;
      return openGap(db, shard, head, index, bytes, isAlone);
    }
  }
  if (index < length && !isAlone) {
    openAt(db, head, index);
    const block = spliceOpen(db, shard, head, run.start, 0, bytes, 1);
    if (block !== FULL) return block;
    if (index > 0) openAt(db, head, index - 1);
  }
  return addBlock(db, shard, head, index, bytes, 1, isAlone);
}

/**
 * Position of an element of the run, counted from its first one; after the last it is `run.end`.
 */
export function positionInRun(index: number): number {
  const { count, source } = run;
  let at = run.start;
  if (index <= count >> 1) {
    for (let n = index; n > 0; n--) at = entryEnd(source, at);
  } else {
    at = run.end;
    for (let n = count - index; n > 0; n--) at = entryBefore(source, at);
  }
  return at;
}

export function countBlocks(db: Database, head: number): number {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  const { nodes } = blockTree;
  let count = valueWord(heap, head, FIRST) === valueWord(heap, head, LAST) ? 1 : 2;
  blockTree.eachNode(valueWord(heap, head, TREE), (node) => {
    if (nodes.isLeaf(node)) count += nodes.count(node);
  });
  return count;
}

/** Calls `visit` with every block of entries, and `visitNode` with every tree node. */
export function eachListBlock(
  db: Database,
  head: number,
  visit: (block: number) => void,
  visitNode: (node: number) => void,
): void {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  const first = valueWord(heap, head, FIRST);
  const last = valueWord(heap, head, LAST);
  if (first !== 0) visit(first);
  if (last !== 0 && last !== first) visit(last);
  const { nodes } = blockTree;
  blockTree.eachNode(valueWord(heap, head, TREE), (node) => {
    visitNode(node);
    if (nodes.isLeaf(node)) {
      for (let i = 0; i < nodes.count(node); i++) visit(nodes.item(node, i));
    }
  });
}

/**
 * Takes up to `limit` blocks out of a deleted list, and calls `release` with each. Returns how many;
 * fewer when all are gone.
 */
export function takeApart(
  db: Database,
  shard: number,
  head: number,
  limit: number,
  release: (block: number) => void,
): number {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  let done = 0;
  const releaseNext = (block: number): void => {
    done++;
    release(block);
  };
  const root = blockTree.free(shard, valueWord(heap, head, TREE), limit, releaseNext);
  setValueWord(heap, head, TREE, root);
  for (const word of [LAST, FIRST]) {
    const block = valueWord(heap, head, word);
    if (block === 0 || done >= limit) continue;
    setValueWord(heap, head, word, 0);
    // A sole block is both FIRST and LAST.
    if (block !== valueWord(heap, head, FIRST)) releaseNext(block);
  }
  return done;
}

/** See `MoveWalk`. */
export function moveListBlocks(
  db: Database,
  mover: BlockMover,
  head: number,
  from: number,
): number {
  const { heap } = db.store;
  const { blockTree } = db.store.ordered;
  const isSingle = valueWord(heap, head, FIRST) === valueWord(heap, head, LAST);
  const first = mover.moveAt(head, FIRST);
  if (isSingle) setValueWord(heap, head, LAST, first);
  else mover.moveAt(head, LAST);
  return moveLeaf(blockTree, mover, head, from);
}
