/** For tests: compaction that moves blocks however dense their spans are. */
import { CHUNKS_MAX, SPAN_BYTES } from "../../limits.ts";
import { BlockMover, ownerOfSpan } from "../../memory/block-mover.ts";
import { CHUNK_SHIFT, SPAN_UNIT_SHIFT } from "../../memory/layout.ts";
import type { Store } from "../store.ts";
import { ShardCompaction } from "./compaction.ts";

/** A walk for each shard, which vacates the spans that `isChosen` picks. */
export function compactionsOf(store: Store, isChosen: () => boolean): ShardCompaction[] {
  const { heap } = store;
  const spans = new Set<number>();
  for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) {
    for (let n = 0; n < heap.u8[chunk]!.length / SPAN_BYTES; n++) {
      const span = (chunk << (CHUNK_SHIFT - SPAN_UNIT_SHIFT)) | n;
      if (ownerOfSpan(heap, span) >= 0 && isChosen()) spans.add(span);
    }
  }
  return Array.from(
    { length: store.shards },
    (_, shard) => new ShardCompaction(store, new BlockMover(heap, shard, spans, 16)),
  );
}

export function compactAll(store: Store): void {
  for (const [shard, walk] of compactionsOf(store, () => true).entries()) {
    while (!walk.isDone) walk.step();
    store.heap.trim(shard);
  }
}
