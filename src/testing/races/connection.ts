/** A connection within one run: the requests that wait on it, their senders, and its polling. */
import type { Queue, RanBatch } from "../faults/client-tap.ts";
import { nameOf } from "../faults/selector.ts";
import type { Runner } from "../runner.ts";
import type { Actor } from "./actor.ts";

/** A client that repeats a request this often is polling. The others must run, or it never ends. */
const IN_VAIN_MAX = 2;
const TIMES_MAX = 25;

/** Null for a client that works on its own timers. */
export type Sender = Actor | null;

export class Connection {
  /** Its place among the run's connections, from 1. */
  readonly number: number;
  readonly runner: Runner;
  readonly client: number;
  /** The same in every run. */
  readonly id: string;
  queue: Queue | null = null;
  /** One for each request of the queue. */
  senders: Sender[] = [];
  /** The number of steps before its held request appeared, and before its last step. */
  heldAt = 0;
  ranAt = -1;
  /** The race's time of waiting when its held request appeared. */
  heldSinceMs = 0;
  /** False once several actors could have sent one of its requests. */
  hasKnownSenders = true;
  /** The requests that its last step has left, if that step has parted them from others. */
  parted = 0;
  #last: { readonly batch: RanBatch; readonly senders: readonly Sender[] } | null = null;
  /** How often each request has begun a step: in the run, and since the data last changed. */
  readonly #sent = new Map<string, { times: number; inVain: number; changes: number }>();

  constructor(number: number, runner: Runner, client: number) {
    this.number = number;
    this.runner = runner;
    this.client = client;
    this.id = `${runner.port} ${client}`;
  }

  get isHeld(): boolean {
    return Boolean(this.queue?.held);
  }

  /** The senders of all requests that have no reply yet. */
  get waiting(): Sender[] {
    const last = this.#last;
    const isBlocked = last !== null && (this.queue?.blockedMs ?? 0) > 0;
    return isBlocked
      ? [last.senders[last.batch.commands.length - 1]!, ...this.senders]
      : this.senders;
  }

  /** How a report names the sender of one of its requests. */
  nameOf(sender: Sender): string {
    if (sender === null || !this.hasKnownSenders) return `connection ${this.number}`;
    return sender.connections.size > 1 ? `${sender.name}, connection ${this.number}` : sender.name;
  }

  /** Returns the number of new requests. */
  follow(queue: Queue | null, steps: number, waitedMs: number): number {
    if (!this.isHeld) this.heldAt = steps;
    if (this.senders.length === 0) this.heldSinceMs = waitedMs;
    this.queue = queue;
    const requests = queue?.requests ?? [];
    this.senders.length = Math.min(this.senders.length, requests.length);
    return requests.length - this.senders.length;
  }

  #signature(): string {
    const { first } = this.queue!.held!;
    return JSON.stringify([nameOf(first), first.keys]);
  }

  isPolling(changes: number): boolean {
    const count = this.#sent.get(this.#signature());
    if (count === undefined) return false;
    return count.times >= TIMES_MAX || (count.changes === changes && count.inVain >= IN_VAIN_MAX);
  }

  /** The numbers of requests after which the queue can be parted: not within a transaction. */
  cuts(): number[] {
    let isInTransaction = false;
    return this.queue!.requests.slice(0, -1).flatMap((request, at) => {
      if (/^(?:MULTI|EXEC|DISCARD)$/.test(request)) isInTransaction = request === "MULTI";
      return isInTransaction ? [] : [at + 1];
    });
  }

  /** Runs the first `count` requests, and sends their replies together. */
  release(count: number, changes: number, step: number): { batch: RanBatch; senders: Sender[] } {
    const signature = this.#signature();
    const sent = this.#sent.get(signature);
    const inVain = sent?.changes === changes ? sent.inVain + 1 : 1;
    this.#sent.set(signature, { times: (sent?.times ?? 0) + 1, inVain, changes });
    const ran = { batch: this.queue!.held!.release(count), senders: this.senders.splice(0, count) };
    this.#last = ran;
    this.ranAt = step;
    this.parted = this.senders.length;
    return ran;
  }
}
