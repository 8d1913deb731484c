/**
 * A connection of a handle to its own thread, without a socket. Calls that wait and subscriptions
 * use one, so the server's sessions do all the waiting, in the same order as for any client.
 */

import { StoreError } from "../../api/errors.ts";
import type { Word } from "../../api/words.ts";
import { fixedWord } from "../../api/words.ts";
import { APPLICATION } from "../../commands/connection/client-names.ts";
import type { Link } from "../../env/env.ts";
import { holdProcess } from "../../env/system.ts";
import { MAX_CLIENTS } from "../../protocol/errors.ts";
import { Reply } from "../../protocol/reply.ts";
import { requestBytes } from "../../protocol/request.ts";
import { LOG_FAILS } from "../../server/dispatch/gate.ts";
import type { ClientSession } from "../../server/session/client-session.ts";
import type { CallHost, Ending } from "../call-host.ts";
import { CallReader } from "../reader.ts";
import { LAPSED, NOT_LOGGED, NOT_TAKEN } from "../unconfirmed.ts";

/** Called outside of the store's own work, so that they may use the store. */
export type LocalEvents = {
  /** Strings are Buffers, an error is a StoreError. */
  reply(value: unknown): void;
  closed(): void;
};

const scratch = new Reply();
const reader = new CallReader(scratch, (run) => run());

/** Throws a TypeError for an invalid argument. */
export function requestOf(words: readonly Word[]): Uint8Array {
  return requestBytes(
    words.map(fixedWord).map((word) => (typeof word === "object" ? word : Buffer.from(`${word}`))),
  );
}

export class LocalConnection implements Link, Ending {
  readonly remote: string;
  readonly local: string = "";
  readonly descriptor: number = -1;
  wasInterrupted = false;
  /** The error with which a call rejects if the store closes the connection. */
  closeError = "KILLED The wait was ended by CLIENT KILL";
  private readonly thread: CallHost;
  private readonly events: LocalEvents;
  private readonly session: ClientSession;
  private readonly received: Uint8Array[] = [];
  /** Callbacks to run on close; null once it has closed. */
  private onClose: (() => void)[] | null = null;

  /** Keeps the process alive until it is closed. */
  constructor(thread: CallHost, db: number, events: LocalEvents) {
    this.thread = thread;
    this.events = events;
    this.remote = `handle:${thread.row}`;
    const session = thread.work(() => thread.server.registry.connect(this, -1, false));
    if (session === null) throw new StoreError(MAX_CLIENTS);
    this.session = session;
    this.onClose = [holdProcess(), events.closed];
    session.db = db;
    session.proto = 3;
    session.noEvict = true;
    session.isPausable = false;
    session.login(APPLICATION);
    thread.endings.add(this);
    thread.hearBell();
  }

  /** When this returns, the command has either run or blocked. */
  send(request: Uint8Array): void {
    const { session, thread } = this;
    thread.work(() => {
      session.onData(request, request.length);
      while (session.waitsFor === "lock") thread.server.registry.resumeParked();
    });
  }

  /** Ends the wait as if its time were up. A reply that is on its way still comes instead. */
  interrupt(): void {
    const { session, thread } = this;
    this.wasInterrupted = true;
    thread.guarded(() => thread.server.registry.blocked.interrupt(session));
  }

  /** Lets a blocked call get its reply first, since it may have popped an element. */
  async close(): Promise<void> {
    const { onClose } = this;
    if (onClose === null) return;
    if (this.session.isBlocked) this.interrupt();
    // With `appendfsync always` the reply may still wait for the disk.
    else if (!this.thread.guarded(() => this.session.end())) this.halt();
    await new Promise<void>((resolve) => onClose.push(resolve));
  }

  halt(): void {
    this.destroy();
    this.thread.guarded(() => this.session.destroy());
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    if (this.onClose === null) return true;
    // A session writes whole replies before it returns, so none is cut when the microtask runs.
    if (this.received.push(source.slice(start, end)) === 1) later(() => this.deliver());
    return true;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  private deliver(): void {
    for (const bytes of this.received.splice(0)) scratch.raw(bytes);
    for (const value of reader.all()) this.events.reply(value);
  }

  unconfirmed(): void {
    const { commitPoint, gate } = this.thread.server.context;
    if ((gate.reasons & LOG_FAILS) !== 0) this.closeError = NOT_LOGGED;
    else this.closeError = commitPoint?.hasAbandoned ? LAPSED : NOT_TAKEN;
  }

  destroy(): void {
    this.thread.endings.delete(this);
    const { onClose } = this;
    this.onClose = null;
    later(() => {
      for (const run of onClose ?? []) run();
    });
  }

  end(): void {
    if (this.onClose !== null) later(() => this.halt());
  }

  pending(): number {
    return 0;
  }

  unsent(): number {
    return 0;
  }

  pause(): void {}

  resume(): void {}
}

/** Queues a microtask by a promise, because fake timers replace `queueMicrotask`. */
export function later(run: () => void): void {
  void Promise.resolve().then(run);
}
