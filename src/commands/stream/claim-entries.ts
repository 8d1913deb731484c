/** Code shared by XCLAIM and XAUTOCLAIM: transferring pending entries between consumers. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { H_BACKDATED } from "../../memory/layout.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import { replyId, StreamEntries } from "./entries.ts";
import { IdList, type Names, propagateClaim } from "./group-effects.ts";
import { findGroup, noGroupOrKey, setActive } from "./groups.ts";
import {
  addPending,
  deliveriesOf,
  findPending,
  givePending,
  isIdle,
  removePending,
  setDelivery,
} from "./pending-entries.ts";
import { isStreamOrReply } from "./value.ts";

/** Argument indexes, the same for both commands. */
export const NAMES: Names = { key: 1, group: 2, consumer: 3 };
const one = new StreamId();
const entries = new StreamEntries();
/** Entries that the consumer got, and those that were found to be deleted. */
export const claimed: IdList = new IdList();
export const deleted: IdList = new IdList();

/** The group of the call; 0 after an error reply. */
export function groupOrReply(db: Database, args: Args, p: number, reply: Reply): number {
  if (!isStreamOrReply(db, p, reply)) return 0;
  const group = p === 0 ? 0 : findGroup(db, db.blockOf(p), args, NAMES.group);
  if (group === 0) reply.error(noGroupOrKey(args, NAMES.key, NAMES.group));
  return group;
}

/** The options of a claim. */
export type Terms = {
  /** The minimum idle time. */
  idleMs: number;
  /** The new delivery time, in Unix ms. */
  unixMs: number;
  /** The new delivery count; -1 increments it. */
  deliveries: number;
  /** JUSTID: reply with IDs only, and do not count a delivery. */
  isQuiet: boolean;
  /** FORCE: also claim entries that are not pending. */
  isForced: boolean;
};

export function readIdle(args: Args, command: string, reply: Reply): number {
  const problem = `ERR Invalid min-idle-time argument for ${command}`;
  if (!int64OrReply(args, 4, reply, problem)) return Number.NaN;
  return Math.max(int64ToNumber(int64.hi, int64.lo), 0);
}

/** The outcome of claiming an entry. */
type Claim = "claimed" | "deleted" | "left" | "full";

/**
 * Claims an entry for a consumer. An entry deleted from the stream is removed from the pending list
 * instead.
 */
export function claim(
  db: Database,
  shard: number,
  head: number,
  group: number,
  consumer: number,
  id: StreamId,
  terms: Terms,
): Claim {
  const { heap, stampMs: now } = db.store;
  let pending = findPending(db, group, id);
  entries.begin(db, head, id, id);
  if (!entries.next()) {
    if (pending === 0) return "left";
    removePending(db, shard, head, group, pending);
    deleted.add(id);
    return "deleted";
  }
  if (pending !== 0) {
    if (!isIdle(heap, pending, now, terms.idleMs)) return "left";
    if (!givePending(db, shard, head, group, pending, consumer)) return "full";
  } else {
    if (!terms.isForced) return "left";
    pending = addPending(db, shard, head, group, consumer, id);
    if (pending === 0) return "full";
    setDelivery(db, shard, head, group, pending, now, 1);
  }
  const before = deliveriesOf(heap, pending);
  const times = terms.deliveries >= 0 ? terms.deliveries : before + (terms.isQuiet ? 0 : 1);
  setDelivery(db, shard, head, group, pending, terms.unixMs, times);
  if (terms.unixMs < now) Atomics.add(db.store.control, H_BACKDATED, 1);
  setActive(db, consumer, now);
  claimed.add(id);
  return "claimed";
}

export function replyIds(ids: IdList, reply: Reply): void {
  reply.array(ids.count);
  for (let i = 0; i < ids.count; i++) {
    ids.read(i, one);
    replyId(one, reply);
  }
}

/** Replies with what was claimed: IDs, or whole entries. */
export function replyClaimed(db: Database, head: number, isQuiet: boolean, reply: Reply): void {
  if (isQuiet) {
    replyIds(claimed, reply);
    return;
  }
  reply.array(claimed.count);
  for (let i = 0; i < claimed.count; i++) {
    claimed.read(i, one);
    entries.begin(db, head, one, one);
    entries.next();
    entries.reply(reply);
  }
}

/** Propagates the claimed and deleted entries. `more` counts additional changes. */
export function propagateAll(db: Database, args: Args, terms: Terms, more: number): void {
  const { deliveries, isQuiet, unixMs } = terms;
  propagateClaim(db, args, NAMES, claimed, unixMs, deliveries, !isQuiet);
  propagateClaim(db, args, NAMES, deleted, unixMs, deliveries, !isQuiet);
  const changes = Math.max(claimed.count + deleted.count, more);
  if (changes > 0) db.changes.streamGroups("", args, NAMES.key, changes);
}
