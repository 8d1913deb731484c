/**
 * Commands that block until a key has data for them. Each has a timeout, and a handler that takes
 * the available data (`take`). A thread that changes one of the keys runs `take` again, on all
 * keys, for the longest waiting client. That is one step, so no other client sees the data first.
 */

import type { Args } from "../../base/args.ts";
import { parseDouble } from "../../base/double.ts";
import type { Database } from "../../keyspace/database.ts";
import { isKeyHeld } from "../../keyspace/watch/migrating-keys.ts";
import type { WaitingClient } from "../../keyspace/watch/waiters.ts";
import { I_FIRST } from "../../keyspace/watch/watched-keys.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { ROUTE_ASKING, ROUTE_WRITES } from "../../topology/route-bits.ts";
import type { PutBack } from "./hosts/connection.ts";
import type { Server, Session } from "./session.ts";
import type { CommandMeta, DataCommand } from "./spec.ts";
import { soonUnderShard } from "./under-shard.ts";

/** The keys and timeout of a blocking call. */
export type Wait = {
  readonly firstKey: number;
  readonly keys: number;
  /** 0 waits forever, and -1 not at all. */
  readonly forMs: number;
  /** The arguments to wait with, if the request's own would mean something else later. */
  readonly args?: Args;
  /**
   * For a wait that time alone can end: the earliest Unix time at which the record, 0 for none, may
   * have data for the client. A change that brings it forward must raise `H_BACKDATED`.
   */
  readonly dueMs?: ((db: Database, p: number) => number) | undefined;
};

export type WaitingSpec = {
  /** Parses the arguments. If they are invalid, replies with the error and returns null. */
  read(db: Database, args: Args, reply: Reply): Wait | null;
  /**
   * Takes the available data of the `keys` keys from argument `firstKey`, and replies. False,
   * without a reply, if there is none.
   */
  take(db: Database, args: Args, firstKey: number, keys: number, reply: Reply): boolean;
  /** True if the record, 0 for none, may have data for a blocked client. */
  isReady(db: Database, p: number): boolean;
  /** False if `take` is sure to find nothing for this request. It defaults to `isReady`. */
  mayTake?(db: Database, p: number, args: Args, reply: Reply): boolean;
  /** Where it cannot block, as in a transaction, the reply is nil instead of a nil array. */
  readonly isNilThere?: true;
  /** The keys are followed by one stream ID each. */
  readonly hasIds?: true;
  /** Another key that `take` changes: the destination of BLMOVE. */
  readonly destination?: number;
  /** For a pop, whose reply is the key and then the only copy of the elements. */
  putBack?(args: Args, reply: Reply): PutBack;
};

/** All blocking commands. A waiter stores its command's index. */
export const WAITING: (WaitingSpec & { readonly isWrite: boolean })[] = [];

export type WaitingCommand = DataCommand & { readonly waiting: WaitingSpec };

export function waitingCommand(meta: CommandMeta, waiting: WaitingSpec): WaitingCommand {
  const place = WAITING.push({ ...waiting, isWrite: meta.flags.includes("write") }) - 1;
  return {
    ...meta,
    locks: "keys",
    waiting,
    run(db, args, reply, session) {
      const wait = waiting.read(db, args, reply);
      if (wait === null) return;
      const { firstKey, forMs, keys } = wait;
      const mark = reply.length;
      if (waiting.take(db, args, firstKey, keys, reply)) return;
      reply.truncate(mark);
      if (forMs >= 0 && session.mayBlock) join(db, wait.args ?? args, wait, place, reply, session);
      else if (waiting.isNilThere) reply.nil();
      else reply.nilArray();
    },
  };
}

/** Puts the session into the queues of all its keys, whose shards are locked. */
function join(
  db: Database,
  args: Args,
  wait: Wait,
  place: number,
  reply: Reply,
  session: Session,
): void {
  const { server } = session;
  const { store } = server;
  const { interest, waiters } = store;
  const { isReady, isWrite } = WAITING[place]!;
  const client = {
    id: session.id,
    row: session.row,
    thread: server.thread,
    proto: session.proto,
    ticket: server.clients.nextTicket(session.row),
    tracks: !isWrite && session.tracking !== null && server.services.tracking.wants(session),
  };
  const firstShard = store.shardOf(args.slot[wait.firstKey]!);
  const request = waiters.storeRequest(firstShard, args, wait.firstKey, wait.keys);
  const names: Args[] = [];
  let hasRoom = request !== 0;
  for (let i = wait.firstKey; i < wait.firstKey + wait.keys && hasRoom; i++) {
    const key = waiters.keys.of(args, i);
    const shard = store.shardOf(args.slot[i]!);
    const row = interest.need(shard, db.index, key.range(1));
    // A key that is named twice needs one waiter.
    if (row !== 0 && waiters.endsWith(row, request)) continue;
    hasRoom = row !== 0 && waiters.add(shard, row, client, place, request);
    if (hasRoom) names.push(key);
    else if (row !== 0) interest.dropIfUnused(shard, row);
  }
  if (request !== 0) waiters.releaseRequest(firstShard, request);
  if (!hasRoom) {
    leave(server, db.index, names, client);
    reply.error(OOM);
    return;
  }
  const needsKeys = isReady(db, 0);
  const { dueMs } = wait;
  const routing = (session.isAsking ? ROUTE_ASKING : 0) | (isWrite ? ROUTE_WRITES : 0);
  const words: string[] = [];
  for (let i = 0; i < args.count; i++) words.push(args.text(i));
  session.block({
    words,
    failure: () => {
      if (!server.cluster) return isWrite ? movedScope(server, names) : null;
      const redirect = redirectOf(server.cluster, session, names[0]!.slot[1]!, routing);
      return redirect ?? (needsKeys ? migratedKeys(session, db, names) : null);
    },
    forMs: wait.forMs,
    poll: dueMs && (() => wakeIfDue(server, db, names, dueMs)),
    timedOut: (to) => to.nilArray(),
    ended: () => leave(server, db.index, names, client),
  });
}

/** Returns when to look again. That is now if a key was due, or could not be looked at. */
function wakeIfDue(
  server: Server,
  db: Database,
  keys: readonly Args[],
  dueMs: NonNullable<Wait["dueMs"]>,
): number {
  const { store } = server;
  let nextMs = Infinity;
  for (const key of keys) {
    let ownMs = 0;
    server.services.shards.serveSlot(key.slot[1]!, () => {
      if (store.hasStaleSettings || isKeyHeld(db, key, 1)) return;
      ownMs = dueMs(db, db.find(key, 1));
      if (ownMs <= store.stampMs) db.changes.wake(key, 1);
    });
    nextMs = Math.min(nextMs, ownMs);
  }
  return nextMs;
}

/** The redirection for keys that MIGRATE has taken from under a waiting client, or null. */
function migratedKeys(session: Session, db: Database, keys: readonly Args[]): string | null {
  const { cluster, services, store } = session.server;
  const slot = keys[0]!.slot[1]!;
  if (!cluster!.isOpen(slot) || !cluster!.isOfShard(slot)) return null;
  let redirect: string | null = null;
  services.shards.withShard(store.shardOf(slot), () => {
    const here = keys.filter((key) => db.peek(key, 1) !== 0).length;
    if (cluster!.isOpen(slot))
      redirect = cluster!.decideOpen(session, slot, 0, here, keys.length - here);
  });
  return redirect;
}

/** The redirection for a key whose scope another member owns by now, or null. */
function movedScope({ groups }: Server, keys: readonly Args[]): string | null {
  if (groups === null) return null;
  for (const { buffer } of keys) {
    const group = groups.groupOf(buffer, 0, buffer.length);
    const { target, owner, writer } = groups.view.rows[group]!;
    const isSettled = writer !== "" && owner !== "" && target === "";
    if (isSettled && owner !== groups.roster.self.id) return groups.refusal(group);
  }
  return null;
}

/** Takes a client out of the queues of its keys. */
function leave(
  server: Server,
  database: number,
  keys: readonly Args[],
  client: WaitingClient,
): void {
  const { store } = server;
  const { interest, waiters } = store;
  for (const key of keys) {
    const shard = store.shardOf(key.slot[1]!);
    soonUnderShard(server, shard, () => {
      const row = interest.find(shard, database, key.range(1));
      if (row === 0) return;
      if (interest.word(row, I_FIRST) !== 0) waiters.removeOf(shard, row, client);
      interest.dropIfUnused(shard, row);
    });
  }
}

const NOT_A_FLOAT = "ERR timeout is not a float or out of range";
const NEGATIVE = "ERR timeout is negative";
const OUT_OF_RANGE = "ERR timeout is out of range";

/** Parses seconds as whole milliseconds, 0 for no limit. After an error reply, returns NaN. */
export function secondsOrReply(args: Args, i: number, reply: Reply): number {
  const seconds = parseDouble(args.source(i), args.start[i]!, args.end[i]!);
  if (seconds === undefined || Number.isNaN(seconds)) reply.error(NOT_A_FLOAT);
  else if (seconds * 1000 > 2 ** 63) reply.error(OUT_OF_RANGE);
  else if (seconds < 0) reply.error(NEGATIVE);
  else return Math.ceil(seconds * 1000);
  return Number.NaN;
}
