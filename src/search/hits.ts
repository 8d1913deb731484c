/**
 * Picks a page of a query's matches. Only the hits of the page have their content read, in a second
 * visit. If one has changed by then, the query runs again and reads each hit as it finds it, so
 * that the content in a reply always matches the query.
 */
import { BestItems } from "./best-items.ts";
import type { Document } from "./document.ts";
import { Allowance, type Row, sortOrder, type Value } from "./row-values.ts";
import { PAUSE, type Steps, type Traversal, UNLOCKED } from "./traversal.ts";

export type Hit = {
  readonly key: string;
  readonly shard: number;
  readonly stamp: number;
  readonly score: number;
  readonly distance: number;
  readonly sortKey: Value;
  row: Row | null;
};

export type Selection = {
  readonly offset: number;
  readonly count: number;
  readonly isScored: boolean;
  readonly keys: ReadonlySet<string> | null;
  readonly sort: { readonly direction: number; keyOf(document: Document): Value } | null;
  readonly load: ((document: Document, score: number) => Row) | null;
};

export type Page = { readonly total: number; readonly hits: readonly Hit[] };

export function* findPage(traversal: Traversal, selection: Selection): Steps<Page> {
  const { load } = selection;
  const allowance = new Allowance();
  const page = yield* collect(traversal, selection, allowance, false);
  if (load !== null) traversal.indexes.warmRecords(page.hits);
  for (const hit of page.hits) {
    if (load === null || hit.row !== null) continue;
    if (traversal.spend(4)) yield PAUSE;
    yield hit.shard;
    const document = traversal.revisit(hit.shard, hit.key);
    if (document?.stamp !== hit.stamp)
      return yield* collect(traversal, selection, new Allowance(), true);
    hit.row = load(document, hit.score);
    allowance.take(hit.row);
  }
  return page;
}

const byKey = (a: Hit, b: Hit): number => (a.key < b.key ? -1 : 1);
const byDistance = (a: Hit, b: Hit): number => a.distance - b.distance || byKey(a, b);
const byScore = (a: Hit, b: Hit): number => b.score - a.score || byKey(a, b);

function* collect(
  traversal: Traversal,
  selection: Selection,
  allowance: Allowance,
  loadsAtOnce: boolean,
): Steps<Page> {
  const { count, isScored, keys, load, offset, sort } = selection;
  const { nearest } = traversal.query;
  const bySortKey =
    sort &&
    ((a: Hit, b: Hit): number => sortOrder(a.sortKey, b.sortKey, sort.direction) || byKey(a, b));
  const best =
    nearest === null
      ? new BestItems(offset + count, bySortKey ?? byScore)
      : new BestItems(nearest.count, byDistance);
  const reach = (): number => best.threshold?.distance ?? Infinity;
  let total = 0;
  const visit = (document: Document, score: number): void => {
    if (keys !== null && !keys.has(document.key)) return;
    total++;
    if (nearest === null && count === 0) return;
    const distance = nearest === null ? 0 : document.distance(nearest.probe);
    if (!(distance <= reach())) return;
    const { key, stamp } = document;
    const sortKey = sort === null ? null : sort.keyOf(document);
    const hit: Hit = { key, shard: traversal.shard, stamp, score, distance, sortKey, row: null };
    const dropped = best.add(hit);
    if (dropped === hit) return;
    if (load !== null && (loadsAtOnce || stamp === 0)) hit.row = load(document, score);
    allowance.take(sortKey);
    allowance.take(hit.row);
    if (dropped === undefined) return;
    allowance.release(dropped.sortKey);
    allowance.release(dropped.row);
  };
  yield* traversal.run({ visit, reach }, isScored);
  yield UNLOCKED;
  const hits = yield* inOrder(traversal, best);
  if (nearest !== null && bySortKey !== null) hits.sort(bySortKey);
  return {
    total: nearest === null ? total : hits.length,
    hits: hits.slice(offset, offset + count),
  };
}

export function* inOrder<T>(traversal: Traversal, best: BestItems<T>): Steps<T[]> {
  const items: T[] = [];
  for (let item = best.takeLast(); item !== undefined; item = best.takeLast()) {
    items.push(item);
    if (traversal.spend(8)) yield PAUSE;
  }
  return items.reverse();
}
