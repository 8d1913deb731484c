/**
 * In a container, admits a large write only if its copies fit too: see `base/memory-budget.ts`. One
 * copy is the journal entry, which moves into the log in parts. All short arguments of a command
 * make up one part, which exists twice while the log keeps it for a replica.
 */

import type { Args } from "../../base/args.ts";
import { LARGE_BYTES } from "../../base/memory-budget.ts";
import { type Command, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { FLAG_DENYOOM, FLAG_MAY_REPLICATE, FLAG_WRITE } from "../../commands/core/flags.ts";
import type { Transaction } from "../../commands/core/transaction.ts";
import { BIG_ARGUMENT_BYTES, SPAN_BYTES } from "../../limits.ts";
import type { ThreadContext } from "../context.ts";

/** These commands store a long argument in the block in which it arrived. */
const ADOPTING = /^(p?setex|m?set(nx)?|getset|[lr]pushx?|hm?set|hsetnx)$/;

/** Sums the bytes that one request, transaction or script is about to write. */
export class WriteSize {
  private readonly context: ThreadContext;
  /** The bytes since `begin`. */
  private total = 0;
  /** Bytes added since the last check in `admits`: to log, to store, and to pass to scripts. */
  private logged = 0;
  private stored = 0;
  private scripted = 0;
  /** The largest total size of the short arguments of one command. */
  private longestPart = 0;

  constructor(context: ThreadContext) {
    this.context = context;
  }

  begin(): void {
    this.total = this.longestPart = this.logged = this.stored = this.scripted = 0;
  }

  add({ flagBits, locks, name }: Command, args: Args): void {
    if (locks !== LOCKS_SCRIPT && (flagBits & (FLAG_WRITE | FLAG_MAY_REPLICATE)) === 0) return;
    let bytes = 0;
    let short = 0;
    for (let i = 0; i < args.count; i++) {
      bytes += args.length(i);
      if (args.length(i) <= BIG_ARGUMENT_BYTES) short += args.length(i);
    }
    this.longestPart = Math.max(this.longestPart, short);
    this.total += bytes;
    // A script's arguments are copied into strings. Its writes are counted call by call.
    if (locks === LOCKS_SCRIPT) this.scripted += bytes;
    else this.logged += bytes;
    if ((flagBits & FLAG_DENYOOM) === 0) return;
    this.stored += args.bigs !== null && ADOPTING.test(name) ? args.plainBytes() : bytes;
  }

  /** Whether there is room for the bytes added since the last check. */
  admits(): boolean {
    if (this.total < LARGE_BYTES) return true;
    const { replication, store } = this.context;
    const isLogged = store.effects !== null;
    const { logged, scripted, stored } = this;
    this.logged = this.stored = this.scripted = 0;
    const { pool } = store.heap;
    // The value can reuse idle spans. If they can be discarded, the budget already counts them.
    const freed = pool.canDiscard ? 0 : pool.idleSpans() * SPAN_BYTES;
    const now = Math.max(0, stored - freed) + scripted + (isLogged ? logged : 0);
    const later = isLogged && replication.replicas.length > 0 ? this.longestPart : 0;
    return store.budget.reserveBuffer(now, later);
  }
}

/** Whether the container has room for the copies of a request that the parser holds. */
export function admitsRequest(context: ThreadContext, args: Args): boolean {
  if (!context.store.budget.isLimited) return true;
  if (args.bigs === null && args.plainBytes() < LARGE_BYTES) return true;
  const command = context.commands.resolve(args, 0);
  if (command === null) return true;
  const size = new WriteSize(context);
  size.add(command, args);
  return size.admits();
}

export function admitsTransaction(context: ThreadContext, transaction: Transaction): boolean {
  if (!context.store.budget.isLimited || transaction.queuedBytes < LARGE_BYTES) return true;
  const size = new WriteSize(context);
  for (let index = 0; index < transaction.count; index++)
    size.add(context.commands.list[transaction.commands[index]!]!, transaction.request(index));
  return size.admits();
}
