/**
 * A query looks its terms up in every shard, and each lookup misses the cache. This makes the
 * misses overlap. It takes no lock, and goes by the tables that earlier queries saw.
 */
import type { Table } from "../structures/table.ts";
import type { Definition } from "./definition.ts";

export class TermPrefetch {
  /** By shard. */
  readonly roots: Int32Array;
  private readonly near: Int32Array;
  private readonly hashes: Int32Array;
  private readonly places: Int32Array;

  constructor(shards: number) {
    this.roots = new Int32Array(shards);
    this.near = new Int32Array(shards);
    this.hashes = new Int32Array(shards);
    this.places = new Int32Array(shards);
  }

  warm(table: Table, hash: number): void {
    const { hashes, near, places, roots } = this;
    near.set(roots);
    table.warm(near, hashes.fill(hash), places, roots.length);
  }
}

const prefetches = new WeakMap<Definition, TermPrefetch>();

export function prefetchOf(definition: Definition, shards: number): TermPrefetch {
  if (!prefetches.has(definition)) prefetches.set(definition, new TermPrefetch(shards));
  return prefetches.get(definition)!;
}
