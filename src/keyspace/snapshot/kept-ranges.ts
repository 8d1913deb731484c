/**
 * Records which positions of an ordered structure a snapshot still has to write, while writers
 * insert, change and remove. A position is the index of a list's element, a sorted set's member, a
 * stream's block or a pending entry, in the structure as it is now.
 *
 * A position is *old* if it is unchanged and unwritten. The snapshot skips all others. The state is
 * a section (deltas.ts), followed by a tree of ranges that are weighed by their positions:
 *
 *   section   kept bytes, skipped positions
 *   range     old positions (at least one), kept bytes, skipped positions
 *
 * Writing those in order gives the structure as it was. Positions after the last range are skipped
 * without being counted, so appending costs nothing.
 */
import { assert } from "../../base/assert.ts";
import type { Heap } from "../../memory/heap.ts";
import { OrderTree } from "../../structures/order-tree.ts";
import { setValueWord, valueWord } from "../values/large-value.ts";
import { appendKeptBlocks, eachKeptBlock, LIST_FIRST, LIST_LAST } from "./kept-blocks.ts";

/** Words of sections and ranges, after those of their kept bytes. */
export const SKIPPED = 2;
/** In a section. */
export const ROOT = 3;
/** In a range. */
const OLD = 3;
const RANGE_UNITS = 2;

export class KeptRanges {
  private readonly heap: Heap;
  private readonly tree: OrderTree;

  constructor(heap: Heap) {
    this.heap = heap;
    this.tree = new OrderTree(heap, null);
  }

  /** Gives a new section the old positions from `first` up to `end`. False if out of memory. */
  begin(shard: number, section: number, first: number, end: number): boolean {
    setValueWord(this.heap, section, SKIPPED, first);
    return this.addRange(shard, section, end - first, 0) !== 0;
  }

  /** How many old positions follow one another from `position` on. */
  oldFrom(section: number, position: number): number {
    const offset = this.seek(section, position);
    return offset < 0 ? 0 : Math.max(this.word(this.tree.item(), OLD) - offset, 0);
  }

  /** The first old position from `position` on; Infinity if there is none. */
  nextOld(section: number, position: number): number {
    const at = Math.max(position, this.word(section, SKIPPED));
    const offset = this.seek(section, at);
    if (offset < 0) return Number.POSITIVE_INFINITY;
    const range = this.tree.item();
    const old = this.word(range, OLD);
    const next = offset < old ? at : at - offset + old + this.word(range, SKIPPED);
    return next < this.end(section) ? next : Number.POSITIVE_INFINITY;
  }

  /**
   * Turns `count` old positions into skipped ones, and calls `keep` with the block to whose list
   * their bytes belong. False if out of memory, which cannot happen at the first old position.
   */
  skip(
    shard: number,
    section: number,
    position: number,
    count: number,
    keep: ((holder: number) => void) | null,
  ): boolean {
    const { heap, tree } = this;
    if (!this.split(shard, section, position)) return false;
    this.seek(section, position);
    const range = tree.item();
    const old = this.word(range, OLD) - count;
    assert(old >= 0, "a block is only partly old");
    setValueWord(heap, range, OLD, old);
    if (old > 0) tree.weigh(-count);
    else setValueWord(heap, section, ROOT, tree.remove(shard, this.word(section, ROOT)));
    const skipped = old > 0 ? count : count + this.word(range, SKIPPED);
    const holder = this.addSkipped(section, position, skipped);
    keep?.(holder);
    if (old > 0) return true;
    appendKeptBlocks(heap, holder, this.word(range, LIST_FIRST), this.word(range, LIST_LAST));
    heap.free(shard, range);
    return true;
  }

  /** A position was inserted. False if out of memory. */
  inserted(shard: number, section: number, position: number): boolean {
    if (position >= this.end(section)) return true;
    if (!this.split(shard, section, position)) return false;
    this.addSkipped(section, position, 1);
    return true;
  }

  /** Adjacent positions were removed, none of which was old. */
  removed(section: number, position: number, count: number): void {
    const counted = Math.min(count, this.end(section) - position);
    if (counted <= 0) return;
    assert(this.oldFrom(section, position) === 0, "an element was removed and not kept before");
    this.addSkipped(section, position + 1, -counted);
  }

  /** For checks. */
  eachBlock(section: number, visit: (block: number) => void): void {
    const { nodes } = this.tree;
    this.tree.eachNode(this.word(section, ROOT), (node) => {
      visit(node);
      for (let i = 0; nodes.isLeaf(node) && i < nodes.count(node); i++) {
        visit(nodes.item(node, i));
        eachKeptBlock(this.heap, this.word(nodes.item(node, i), LIST_FIRST), visit);
      }
    });
  }

  private word(block: number, word: number): number {
    return valueWord(this.heap, block, word);
  }

  private end(section: number): number {
    return this.word(section, SKIPPED) + this.tree.total(this.word(section, ROOT));
  }

  /** Moves the cursor to the range with this position, and returns the offset in it; else -1. */
  private seek(section: number, position: number): number {
    const first = this.word(section, SKIPPED);
    if (position < first || position >= this.end(section)) return -1;
    return this.tree.seek(this.word(section, ROOT), position - first);
  }

  /** Changes the count of the skipped positions that reach up to `position`. Returns its block. */
  private addSkipped(section: number, position: number, change: number): number {
    const isInRange = this.seek(section, position - 1) >= 0;
    const holder = isInRange ? this.tree.item() : section;
    if (isInRange) this.tree.weigh(change);
    setValueWord(this.heap, holder, SKIPPED, this.word(holder, SKIPPED) + change);
    return holder;
  }

  /** Makes an old position the first of its range. False if out of memory, with nothing changed. */
  private split(shard: number, section: number, position: number): boolean {
    const { heap, tree } = this;
    const offset = this.seek(section, position);
    if (offset <= 0) return true;
    const left = tree.item();
    const old = this.word(left, OLD) - offset;
    if (old <= 0) return true;
    const skipped = this.word(left, SKIPPED);
    const right = this.addRange(shard, section, old, skipped);
    if (right === 0) return false;
    appendKeptBlocks(heap, right, this.word(left, LIST_FIRST), this.word(left, LIST_LAST));
    this.setRange(left, offset, 0);
    this.seek(section, position - 1);
    tree.weigh(-old - skipped);
    return true;
  }

  /** Puts a range after the cursor. Returns it, or 0 if out of memory. */
  private addRange(shard: number, section: number, old: number, skipped: number): number {
    const { heap, tree } = this;
    const range = heap.alloc(shard, RANGE_UNITS);
    if (range === 0) return 0;
    const root = tree.insertAfter(shard, this.word(section, ROOT), range, old + skipped);
    if (root === 0) {
      heap.free(shard, range);
      return 0;
    }
    setValueWord(heap, section, ROOT, root);
    this.setRange(range, old, skipped);
    return range;
  }

  private setRange(range: number, old: number, skipped: number): void {
    setValueWord(this.heap, range, LIST_FIRST, 0);
    setValueWord(this.heap, range, OLD, old);
    setValueWord(this.heap, range, SKIPPED, skipped);
  }
}
