/**
 * A run of logged writes in shared memory: see parallel-replay.ts. The requests of a range of
 * shards form a group, which is a list in the order of the log.
 *
 *   header | first request of each group | next request of each | offset of each | failures | bytes
 *
 * Each group has a ticket. Ticket numbers continue across batches, so a thread that is late for one
 * batch cannot take a ticket twice. The leader fills the batch only while all issued tickets are
 * returned; another thread uses the batch only while it holds a ticket.
 */
import { assert } from "../../base/assert.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { Waiting } from "../../memory/lock.ts";

export const REQUESTS_MAX = 2048;
export const REQUEST_BYTES_MAX: number = 1 << 18;
export const GROUPS_MAX = 64;
/** No request, or no group. */
export const NONE = -1;

const ISSUED = 0;
const CLAIMED = 1;
const RETURNED = 2;
const DATABASE = 3;
const FAILURES = 4;
const CHANGES = 5;
const MAY_DIFFER = 6;
const FIRST_AT = 32;
const NEXT_AT = FIRST_AT + GROUPS_MAX;
const OFFSETS_AT = NEXT_AT + REQUESTS_MAX;
const FAILURES_AT = OFFSETS_AT + REQUESTS_MAX + 1;
/** A failure is the request's number, the length of its error, and that text. */
const ERROR_BYTES_MAX = 248;
const FAILURE_WORDS = 2 + ERROR_BYTES_MAX / 4;
const WORDS = FAILURES_AT + REQUESTS_MAX * FAILURE_WORDS;

export const BATCH_BYTES: number = WORDS * 4 + REQUEST_BYTES_MAX;

/**
 * How many times the leader spins before it sleeps. The last groups usually finish sooner than a
 * sleeping thread would wake up.
 */
const SPINS = 2000;
const WAIT_MS = 1000;

/** For `mayDiffer`, see `stopsReplay`. */
export type BatchOptions = { readonly database: number; readonly mayDiffer: boolean };

export type Failure = { readonly request: number; readonly error: string };

export class ReplayBatch {
  /** The requests as they are in the log. */
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The batch's numbers of requests and groups. Valid only on the leader. */
  requests = 0;
  groups = 0;
  private readonly words: Int32Array;
  /** The last request of each range of shards. */
  private readonly tails: Int32Array = new Int32Array(GROUPS_MAX).fill(NONE);

  constructor(buffer: SharedArrayBuffer) {
    this.words = new Int32Array(buffer, 0, WORDS);
    this.bytes = new Uint8Array(buffer, WORDS * 4, REQUEST_BYTES_MAX);
    this.view = new DataView(buffer, WORDS * 4, REQUEST_BYTES_MAX);
  }

  clear(): void {
    const { words } = this;
    assert(words[RETURNED] === words[ISSUED], "a batch is refilled while it runs");
    this.requests = 0;
    this.groups = 0;
    this.tails.fill(NONE);
  }

  /** Appends a request that ends at this offset of `bytes`. */
  add(range: number, end: number): void {
    const { tails, words } = this;
    const request = this.requests++;
    const tail = tails[range]!;
    words[tail === NONE ? FIRST_AT + this.groups++ : NEXT_AT + tail] = request;
    words[NEXT_AT + request] = NONE;
    words[OFFSETS_AT + request + 1] = end;
    tails[range] = request;
  }

  /** Lets any thread claim the groups. */
  open({ database, mayDiffer }: BatchOptions): void {
    const { words } = this;
    words[DATABASE] = database;
    words[MAY_DIFFER] = Number(mayDiffer);
    words[FAILURES] = 0;
    words[CHANGES] = 0;
    Atomics.add(words, ISSUED, this.groups);
  }

  get hasUnclaimed(): boolean {
    return Atomics.load(this.words, CLAIMED) !== Atomics.load(this.words, ISSUED);
  }

  /**
   * Claims a group and returns its first request, or NONE. If `settings` is given, the thread
   * claims nothing until it has applied all settings that were published before the batch was
   * opened.
   */
  claim(settings: { isBehind(): boolean } | null): number {
    const { words } = this;
    for (;;) {
      const ticket = Atomics.load(words, CLAIMED);
      const left = (Atomics.load(words, ISSUED) - ticket) | 0;
      if (left === 0 || settings?.isBehind()) return NONE;
      if (Atomics.compareExchange(words, CLAIMED, ticket, ticket + 1) === ticket)
        return words[FIRST_AT + left - 1]!;
    }
  }

  get database(): number {
    return this.words[DATABASE]!;
  }

  get mayDiffer(): boolean {
    return this.words[MAY_DIFFER] !== 0;
  }

  nextOf(request: number): number {
    return this.words[NEXT_AT + request]!;
  }

  /** Where a request starts in `bytes`, and the one before it ends. */
  offsetOf(request: number): number {
    return this.words[OFFSETS_AT + request]!;
  }

  /** Records an error. Call at most once for each request. */
  fail(request: number, error: string): void {
    const { words } = this;
    const at = FAILURES_AT + Atomics.add(words, FAILURES, 1) * FAILURE_WORDS;
    const text = latin1Bytes(error.slice(0, ERROR_BYTES_MAX));
    words[at] = request;
    words[at + 1] = text.length;
    new Uint8Array(words.buffer).set(text, (at + 2) * 4);
  }

  /** Returns the tickets of `groups` finished groups, which added `changes` to `dirty`. */
  finish(groups: number, changes: number): void {
    const { words } = this;
    const issued = words[ISSUED]!;
    Atomics.add(words, CHANGES, changes);
    if (((Atomics.add(words, RETURNED, groups) + groups) | 0) === issued)
      Atomics.notify(words, RETURNED);
  }

  /** Waits for the groups that other threads are running. */
  join(waiting: Waiting): void {
    const { words } = this;
    assert(!this.hasUnclaimed, "the leader waits for a group that no thread runs");
    for (let spins = 0; ; spins++) {
      const returned = Atomics.load(words, RETURNED);
      if (returned === words[ISSUED]) return;
      if (spins >= SPINS) waiting.wait(words, RETURNED, returned, WAIT_MS);
    }
  }

  get changes(): number {
    return this.words[CHANGES]!;
  }

  /** Returns the batch's failed requests, in the order of the log. */
  failures(): Failure[] {
    const { words } = this;
    const failures: Failure[] = [];
    for (let n = 0; n < words[FAILURES]!; n++) {
      const at = FAILURES_AT + n * FAILURE_WORDS;
      const text = new Uint8Array(words.buffer, (at + 2) * 4, words[at + 1]);
      failures.push({ request: words[at]!, error: latin1(text, 0, text.length) });
    }
    return failures.sort((a, b) => a.request - b.request);
  }
}
