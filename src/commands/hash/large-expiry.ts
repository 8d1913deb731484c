/**
 * Field expiry in large hashes. The header tracks it in seconds, as segments do:
 *
 *   V_OWN    lower bound on all expiry times; NO_EXPIRY if no field has a TTL
 *   V_TREE   that bound for the segments that the current walk has visited
 *   V_OWN_2  hash at which the walk resumes
 *
 * A walk that finds expired fields may take several calls. `V_OWN` is refreshed only after a full
 * pass.
 */

import type { StoreContext } from "../../keyspace/context.ts";
import { expirySeconds, secondAfter } from "../../keyspace/expiry/schedule.ts";
import {
  makeValue,
  setValueWord,
  V_OWN,
  V_OWN_2,
  V_TABLE,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { HASH } from "../../structures/record.ts";
import { earlier, NO_EXPIRY } from "../../structures/segment.ts";
import { type DueWalk, dueRecords, HASH_END } from "../../structures/table-walks.ts";

const VISITS_MAX = 4096;
const due: DueWalk = { hash: 0, visits: 0, earliest: NO_EXPIRY, timedKinds: 0 };

/** Header of an empty large hash, 0 if out of memory. */
export function makeHead(store: StoreContext, shard: number): number {
  const { heap } = store;
  const head = makeValue(heap, shard, HASH);
  if (head === 0) return 0;
  setValueWord(heap, head, V_OWN, NO_EXPIRY);
  setValueWord(heap, head, V_TREE, NO_EXPIRY);
  return head;
}

/** Records that a field expires at `ms`; 0 means no TTL. */
export function noteTime(store: StoreContext, head: number, ms: number): void {
  if (ms !== 0) noteSeconds(store, head, expirySeconds(ms));
}

function noteSeconds(store: StoreContext, head: number, seconds: number): void {
  const { heap } = store;
  for (const word of [V_OWN, V_TREE]) {
    setValueWord(heap, head, word, earlier(valueWord(heap, head, word), seconds));
  }
}

/** A lower bound on the fields' expiry in Unix ms; 0 if none has a TTL. */
export function earliestTime(store: StoreContext, head: number): number {
  const seconds = valueWord(store.heap, head, V_OWN);
  // Expiry times are tracked in whole seconds, so round down to get a lower bound.
  return seconds === NO_EXPIRY ? 0 : Math.max(1, secondAfter(seconds) - 1000);
}

/**
 * Collects as many expired fields as fit in `found`, and returns the count. Remove them before the
 * next call.
 */
export function findDue(store: StoreContext, head: number, found: Int32Array): number {
  const { elements, heap } = store;
  const root = valueWord(heap, head, V_TABLE);
  due.hash = valueWord(heap, head, V_OWN_2) >>> 0;
  due.visits = VISITS_MAX;
  due.earliest = NO_EXPIRY;
  const nowSeconds = expirySeconds(store.now) >>> 0;
  const secondsOf = (field: number): number => {
    const ms = elements.expiryOf(field);
    return ms === 0 ? NO_EXPIRY : expirySeconds(ms);
  };
  const n = dueRecords(elements.table, root, due, nowSeconds, secondsOf, found);
  setValueWord(heap, head, V_TREE, earlier(valueWord(heap, head, V_TREE), due.earliest));
  let past = 0;
  for (let k = 0; k < n; k++) {
    const field = found[k]!;
    const ms = elements.expiryOf(field);
    if (store.hasPassed(ms)) found[past++] = field;
    else noteTime(store, head, ms);
  }
  const isRound = due.hash >= HASH_END;
  setValueWord(heap, head, V_OWN_2, isRound ? 0 : due.hash | 0);
  if (isRound) {
    setValueWord(heap, head, V_OWN, valueWord(heap, head, V_TREE));
    setValueWord(heap, head, V_TREE, NO_EXPIRY);
  }
  return past;
}
