/**
 * Finds the series that match a query, and copies what its reply needs. All shards are locked. In
 * each, it reads the series of the matcher that has the fewest there, and tests the other filters.
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import { claim, claimObjects, MAP_ENTRY_BYTES } from "../../base/working-memory.ts";
import { LabelIndex, type Term, termOf } from "../../keyspace/indexes/label-index.ts";
import { LINKED } from "../../keyspace/indexes/linked-keys.ts";
import { TEXT_BYTES_MAX } from "../../limits.ts";
import { TIME_SERIES } from "../../structures/record.ts";
import type { SessionUser } from "../core/hosts/server.ts";
import { refuseAbove } from "./arguments.ts";
import type { Call } from "./call.ts";
import { isMatcher, type LabelQuery, matches } from "./label-query.ts";
import { type Labels, labelsOf } from "./labels.ts";
import { collectAscending, collectLast, collectRange } from "./range.ts";
import { checkQuerySize, rows } from "./rows.ts";
import { NO_NUMBERS } from "./samples.ts";

const NOT_READABLE =
  "NOPERM TSDB: current user doesn't have read permission to one or more keys that match the " +
  "specified filter";
/** Between nodes, the keys and labels must fit in one string with the numbers. */
const NAMES_BYTES_MAX: number = TEXT_BYTES_MAX >> 3;

export type Match = { readonly key: string; readonly labels: Labels; readonly rows: Float64Array };

type Candidate = { readonly head: number; readonly key: string };

const NO_LABELS: Labels = [];
/** The working memory for a candidate, a match or a label, beside its text. */
const OBJECT_BYTES = 128;

export function byKey(a: Pick<Match, "key">, b: Pick<Match, "key">): number {
  return a.key < b.key ? -1 : Number(a.key > b.key);
}

/** They may be in another database, or wait to be freed. */
function candidatesOf({ db: { store } }: Call, { filters }: LabelQuery): Candidate[] {
  const index = new LabelIndex(store);
  const matchers: Term[][] = filters
    .filter(isMatcher)
    .map(({ name, values }) => [...values!].map((value) => termOf(name, value)));
  const lengthOf = (list: number[]): number => list.reduce((n, row) => n + index.lengthOf(row), 0);
  const listings = new Set<number>();
  for (let shard = 0; shard < store.shards; shard++) {
    if (index.isEmpty(shard)) continue;
    const shortest = matchers
      .map((terms) => terms.map((term) => index.find(shard, term)))
      .reduce((best, list) => (lengthOf(list) < lengthOf(best) ? list : best));
    claimObjects(MAP_ENTRY_BYTES * lengthOf(shortest));
    for (const row of shortest) if (row !== 0) index.eachListing(row, (one) => listings.add(one));
  }
  const candidates: Candidate[] = [];
  for (const listing of listings) {
    const head = index.headOf(listing);
    const labels = labelsOf(store.heap, head);
    if (!filters.every((filter) => matches(labels, filter))) continue;
    const key = index.keyOf(listing);
    claimObjects(OBJECT_BYTES + key.length);
    candidates.push({ head, key: latin1(key, 0, key.length) });
  }
  return candidates;
}

/**
 * Yields the matches in the order of their keys. The rows of each are valid until the next. `slots`
 * has a 1 for each slot that counts; null stands for all.
 */
export function* eachMatch(
  call: Call,
  query: LabelQuery,
  user: SessionUser,
  slots: Uint8Array | null,
): Generator<Match, void, void> {
  const { db, keys } = call;
  const { grouping, samples, shown } = query;
  const needsLabels = grouping !== null || shown === "all" || shown.length > 0;
  let bytes = 0;
  for (const { head, key } of candidatesOf(call, query).sort(byKey)) {
    keys.clear();
    const args = keys.add(latin1Bytes(key), 0, key.length);
    const slot = args.slot[LINKED]!;
    const p = slots?.[slot] === 0 || db.store.hiddenSlots.has(slot) ? 0 : db.find(args, LINKED);
    if (p === 0 || db.kindOf(p) !== TIME_SERIES || db.blockOf(p) !== head) continue;
    const labels = needsLabels ? labelsOf(db.store.heap, head) : NO_LABELS;
    const own = labels.reduce((sum, [name, value]) => sum + name.length + value.length, key.length);
    bytes += own;
    if (bytes > NAMES_BYTES_MAX) refuseAbove(`${NAMES_BYTES_MAX} bytes of keys and labels`);
    claimObjects(own + OBJECT_BYTES * (2 + labels.length));
    rows.length = 0;
    if (samples !== "none") {
      if (!user.isFree && !user.mayReadKey?.(query.command, args, LINKED)) refuse(NOT_READABLE);
      db.noteRead(p);
      call.open(args, LINKED, p);
      if (typeof samples === "string") collectLast(call, samples === "latest");
      else (grouping === null ? collectRange : collectAscending)(call, samples);
    }
    yield {
      key,
      labels,
      rows: rows.length === 0 ? NO_NUMBERS : rows.numbers.subarray(0, rows.length),
    };
  }
  rows.clear();
}

/** Collects what `copy` makes of each match, which takes about as much memory as its rows. */
export function copyAll<T>(found: Iterable<Match>, copy: (match: Match) => T): T[] {
  let numbers = 0;
  return Array.from(found, (match) => {
    checkQuerySize((numbers += match.rows.length));
    claim(match.rows.byteLength);
    return copy(match);
  });
}
