/** The replies of XREAD and XREADGROUP, blocking or not. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { deliver, type ReadOptions } from "./deliver.ts";
import { StreamEntries } from "./entries.ts";
import type { Names } from "./group-effects.ts";
import { findGroup, noGroupOrKey } from "./groups.ts";
import { idOrReply, isCharacter } from "./id-argument.ts";
import type { ReadRequest } from "./read-request.ts";
import { isStreamOrReply, readId, V_LAST_ID } from "./value.ts";

const ONLY_IN_GROUP =
  "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> " +
  "<consumer> option.";
const DOLLAR_IN_GROUP = meaningless("$");
const PLUS_IN_GROUP = meaningless("+");

const DOLLAR = 36;
const PLUS = 43;
const GREATER = 62;

function meaningless(symbol: string): string {
  return (
    `ERR The ${symbol} ID is meaningless in the context of XREADGROUP: you want to read the ` +
    "history of this consumer by specifying a proper ID, or use the > ID to get new messages. " +
    `The ${symbol} ID would just return an empty result set.`
  );
}

/** A requested stream. */
type Source = {
  /** 0 if the key is missing. */
  head: number;
  /** 0 for XREAD. */
  group: number;
  /** Read entries not yet delivered to the group. */
  isNew: boolean;
  /** Otherwise, read entries after this ID. */
  readonly after: StreamId;
};

const sources: Source[] = [];
const options: ReadOptions = { count: 0, noAck: false, claimMs: -1, after: null };
const names: Names = { key: 0, group: 0, consumer: 0 };
const entries = new StreamEntries();
const from = new StreamId();
const last = new StreamId();
last.toLast();

function sourceAt(k: number): Source {
  while (sources.length <= k)
    sources.push({ head: 0, group: 0, isNew: false, after: new StreamId() });
  return sources[k]!;
}

/** The start ID that the last `readOrReply` used for key `k`, with $ resolved. */
export function lookedAfter(k: number): StreamId {
  return sourceAt(k).after;
}

/**
 * Replies with the entries after the given IDs, for `keys` keys starting at argument `firstKey`.
 * Returns false, without a reply, if there are none.
 */
export function readOrReply(
  db: Database,
  args: Args,
  request: ReadRequest,
  firstKey: number,
  keys: number,
  reply: Reply,
): boolean {
  for (let k = 0; k < keys; k++) {
    if (!sourceOrReply(db, args, request, firstKey + k, sourceAt(k), reply)) return true;
  }
  const mark = reply.beginArray();
  let served = 0;
  for (let k = 0; k < keys; k++) {
    const start = reply.beginArray();
    const source = sources[k]!;
    const outcome =
      source.group === 0
        ? readAfter(db, source, args, firstKey + k, request.count, reply)
        : readForGroup(db, source, args, firstKey + k, request, reply);
    if (outcome === "served") served++;
    if (outcome !== "full") continue;
    reply.truncate(start);
    // Entries from earlier streams already count as delivered, so return them.
    if (served > 0) break;
    reply.error(OOM);
    return true;
  }
  if (served === 0) return false;
  if (reply.proto === 3) reply.endMap(mark, served);
  else reply.endArray(mark, served);
  return true;
}

type Outcome = "nothing" | "served" | "full";

function readAfter(
  db: Database,
  { after, head }: Source,
  args: Args,
  i: number,
  count: number,
  reply: Reply,
): Outcome {
  from.copy(after);
  if (head === 0 || !from.increment()) return "nothing";
  entries.begin(db, head, from, last);
  if (!entries.next()) return "nothing";
  if (reply.proto !== 3) reply.array(2);
  reply.bulk(args.source(i), args.start[i]!, args.end[i]!);
  replyEntries(entries, count, reply);
  return "served";
}

function readForGroup(
  db: Database,
  { after, group, head, isNew }: Source,
  args: Args,
  i: number,
  { claimMs, count, group: name, noAck }: ReadRequest,
  reply: Reply,
): Outcome {
  options.count = count;
  options.claimMs = claimMs;
  options.noAck = noAck;
  options.after = isNew ? null : after;
  names.key = i;
  names.group = name;
  names.consumer = name + 1;
  return deliver(db, args, names, head, group, options, reply);
}

/** Resolves the request for one key; false after an error reply. */
function sourceOrReply(
  db: Database,
  args: Args,
  { group, keys }: ReadRequest,
  key: number,
  source: Source,
  reply: Reply,
): boolean {
  const p = db.findRead(args, key);
  if (!isStreamOrReply(db, p, reply)) return false;
  source.head = p === 0 ? 0 : db.blockOf(p);
  source.group = group === 0 || p === 0 ? 0 : findGroup(db, source.head, args, group);
  const i = key + keys;
  if (group === 0) return afterOrReply(db, source, args, i, reply);
  if (source.group === 0) {
    reply.error(`${noGroupOrKey(args, key, group)} in XREADGROUP with GROUP option`);
    return false;
  }
  source.isNew = isCharacter(args, i, GREATER);
  if (source.isNew) return true;
  const isDollar = isCharacter(args, i, DOLLAR);
  if (!isDollar && !isCharacter(args, i, PLUS)) return idOrReply(args, i, reply, source.after);
  reply.error(isDollar ? DOLLAR_IN_GROUP : PLUS_IN_GROUP);
  return false;
}

/** Parses the start ID in argument `i`; false after an error reply. */
function afterOrReply(db: Database, source: Source, args: Args, i: number, reply: Reply): boolean {
  const { after, head } = source;
  if (isCharacter(args, i, PLUS)) {
    beforeLastEntry(db, head, after);
    return true;
  }
  if (isCharacter(args, i, DOLLAR)) {
    if (head === 0) after.toFirst();
    else readId(db.store.heap, head, V_LAST_ID, after);
    return true;
  }
  if (!isCharacter(args, i, GREATER)) return idOrReply(args, i, reply, after);
  reply.error(ONLY_IN_GROUP);
  return false;
}

/** The ID just before the last entry that still exists; 0-0 if there is none. */
function beforeLastEntry(db: Database, head: number, id: StreamId): void {
  id.toFirst();
  if (head === 0) return;
  entries.begin(db, head, id, last, true);
  if (!entries.next()) return;
  id.copy(entries.id);
  if (!id.decrement()) id.toFirst();
}

/** Replies with up to `count` entries (0: all), starting at the iterator's current one. */
export function replyEntries(walk: StreamEntries, count: number, reply: Reply): void {
  const mark = reply.beginArray();
  let replied = 0;
  do {
    walk.reply(reply);
    replied++;
  } while (replied !== count && walk.next());
  reply.endArray(mark, replied);
}
