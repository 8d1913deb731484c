/** The labels of a series: one packed text, and a listing in the shard's index. */
import type { Args } from "../../base/args.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { LabelIndex, termOf } from "../../keyspace/indexes/label-index.ts";
import { setValueWord, valueWord } from "../../keyspace/values/large-value.ts";
import { SERIES_LABEL_BYTES_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { pack, unpack } from "../../protocol/packed.ts";
import { bytesOf } from "./blocks.ts";
import { LABELS, LISTING, type Series } from "./series.ts";

export const LABELS_LIMIT: string = `${SERIES_LABEL_BYTES_MAX >> 20} MiB for the labels of a series`;

/** Binary strings. As in Redis, a name may occur twice. */
export type Labels = readonly (readonly [name: string, value: string])[];

export function labelsOf(heap: Heap, head: number): Labels {
  const text = valueWord(heap, head, LABELS);
  if (text === 0) return [];
  const bytes = bytesOf(heap, text);
  return unpack(latin1(bytes, 0, bytes.length)) as Labels;
}

/** A series with a key must then be listed again. */
export function setLabels(series: Series, labels: Labels): void {
  series.setText(series.head, LABELS, labels.length === 0 ? null : latin1Bytes(pack(labels)));
}

export function unlist(store: StoreContext, head: number): void {
  const listing = valueWord(store.heap, head, LISTING);
  if (listing !== 0) new LabelIndex(store).remove(listing);
  setValueWord(store.heap, head, LISTING, 0);
}

/**
 * Lists a series under key `i`, provided that `write` returns a record. Returns that; or 0 when
 * memory runs out, and the old listing stays.
 */
export function list(
  store: StoreContext,
  args: Args,
  i: number,
  head: number,
  write: () => number,
): number {
  const terms = labelsOf(store.heap, head).map(([name, value]) => termOf(name, value));
  const listing = terms.length === 0 ? 0 : new LabelIndex(store).add(args, i, head, terms);
  if (listing === 0 && terms.length > 0) return 0;
  const p = write();
  if (p !== 0) {
    unlist(store, head);
    setValueWord(store.heap, head, LISTING, listing);
  } else if (listing !== 0) {
    new LabelIndex(store).remove(listing);
  }
  return p;
}
