/**
 * Gathers the blocked clients that get the same long reply, such as the readers of one stream, so
 * that each thread holds one copy of it for all of them.
 */
import { equalBytes } from "../../base/bytes.ts";
import type { ClientPlace } from "../../commands/core/hosts/connection.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ClientEvents } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";

/** A shorter reply is not worth sharing: it takes less memory than its connection. */
const LONG_BYTES = 4096;
/**
 * How many recent distinct replies to search for a match. Readers of one stream can get different
 * replies, depending on their RESP version and COUNT.
 */
const COMPARED = 8;

type Group = { readonly bytes: Uint8Array; readonly idsByThread: Map<number, number[]> };

export class EqualReplies {
  private readonly context: ThreadContext;
  private readonly events: ClientEvents;
  private readonly groups: Group[] = [];

  constructor(context: ThreadContext, events: ClientEvents) {
    this.context = context;
    this.events = events;
  }

  /** Keeps a client's reply until `send`. False if it is not worth sharing. */
  add({ id, thread }: ClientPlace, reply: Reply): boolean {
    if (reply.length + reply.sharedBytes < LONG_BYTES || reply.isOverflown) return false;
    let group = this.groups.slice(-COMPARED).find(({ bytes }) => hasBytes(reply, bytes));
    if (group === undefined) {
      group = { bytes: reply.copy(), idsByThread: new Map() };
      this.groups.push(group);
    }
    reply.discard();
    if (!group.idsByThread.has(thread)) group.idsByThread.set(thread, []);
    group.idsByThread.get(thread)!.push(id);
    return true;
  }

  /**
   * Inserts the collected replies into the pending client events at index `position`. Returns the
   * index after the last reply.
   */
  send(position: number): number {
    if (this.groups.length === 0) return position;
    const { pending } = this.events;
    // Set the later events aside: a long reply may trigger a commit, which would send them ahead of
    // the remaining replies.
    const later = pending.splice(position);
    for (const { bytes, idsByThread } of this.groups.splice(0)) {
      for (const [thread, ids] of idsByThread)
        this.context.services.clients.serveAll(thread, ids, bytes);
    }
    const after = pending.length;
    for (const { bytes, client, kind, thread } of later)
      this.events.add(thread, kind, client, bytes);
    return after;
  }
}

function hasBytes({ buffer, length, shared, sharedBytes }: Reply, bytes: Uint8Array): boolean {
  if (length + sharedBytes !== bytes.length) return false;
  let at = 0;
  const comesNext = (source: Uint8Array, start: number, end: number): boolean => {
    at += end - start;
    return equalBytes(source, start, end, bytes, at - (end - start), at);
  };
  let from = 0;
  for (const { before, end, source, start } of shared) {
    if (!comesNext(buffer, from, before) || !comesNext(source, start, end)) return false;
    from = before;
  }
  return comesNext(buffer, from, length);
}
