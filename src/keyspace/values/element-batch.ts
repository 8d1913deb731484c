/** Looks up the many elements that one command names, in batches whose cache misses overlap. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../database.ts";
import { PREFETCHED_MAX } from "../tables/prefetch.ts";
import { V_TABLE, valueWord } from "./large-value.ts";

/** Fewer elements are looked up one by one. */
export const BATCHED_MIN = 4;

export class ElementBatch {
  private readonly roots: Int32Array = new Int32Array(PREFETCHED_MAX);
  private readonly hashes: Int32Array = new Int32Array(PREFETCHED_MAX);
  private readonly places: Int32Array = new Int32Array(PREFETCHED_MAX);
  private at = 0;
  private step = 0;
  private taken = 0;

  /** Starts a batch whose element names are the arguments `first`, `first + step`, and so on. */
  begin(first: number, step: number): void {
    this.at = first;
    this.step = step;
    this.taken = PREFETCHED_MAX;
  }

  /** Like `Elements.find`, for the next name in the large value of record `p`. */
  findNext(db: Database, p: number, args: Args): number {
    const { elements, heap } = db.store;
    const root = valueWord(heap, db.blockOf(p), V_TABLE);
    if (this.taken === PREFETCHED_MAX) this.prefetch(db, root, args);
    const i = this.at;
    const hash = this.hashes[this.taken]!;
    const view = args.viewOf(i);
    this.at += this.step;
    elements.seekHashed(args.source(i), view, args.start[i]!, args.end[i]!, hash);
    elements.table.hint = this.places[this.taken++]!;
    return elements.table.find(root, hash, view, args.start[i]!, args.end[i]!);
  }

  private prefetch(db: Database, root: number, args: Args): void {
    const { table } = db.store.elements;
    let count = 0;
    for (let i = this.at; i < args.count && count < PREFETCHED_MAX; i += this.step) {
      this.roots[count] = root;
      this.hashes[count++] = table.hash(args.viewOf(i), args.start[i]!, args.end[i]!);
    }
    table.warm(this.roots, this.hashes, this.places, count);
    this.taken = 0;
  }
}
