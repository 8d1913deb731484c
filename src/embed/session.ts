/**
 * The session of one view of a handle, which handlers see in place of a connection. It always uses
 * RESP3, has no address, and cannot be postponed, because a call must return its reply.
 */

import { assert } from "../base/assert.ts";
import { APPLICATION } from "../commands/connection/client-names.ts";
import { Subscriptions } from "../commands/core/hosts/pubsub.ts";
import type { ReplicaOptions } from "../commands/core/hosts/replication.ts";
import type { SessionUser } from "../commands/core/hosts/server.ts";
import type { Block, Session } from "../commands/core/session.ts";
import { Transaction } from "../commands/core/transaction.ts";
import { CLASS_NORMAL } from "../observe/client-table.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ThreadContext } from "../server/context.ts";
import { VERSION } from "../version.ts";

type Held = { isLate: boolean; write: ((reply: Reply) => void) | null };

function unanswered(reply: Reply): void {
  reply.error("PENDING The command has begun, but only callAsync() can wait for its end");
}

export class StoreSession implements Session {
  readonly id: number;
  readonly server: ThreadContext;
  readonly row: number;
  readonly ownerPort: number = -1;
  readonly node: number = -1;
  readonly createdMs: number;
  readonly remote: string;
  readonly local: string = "";
  readonly isUnix: boolean = false;
  readonly isLocal: boolean = true;
  db: number;
  proto = 3;
  name = "";
  libName = "zerohop";
  libVersion: string = VERSION;
  readonlyMode = false;
  isAsking = false;
  noTouch = false;
  noEvict = false;
  readonly isMonitoring: boolean = false;
  readonly isApplying: boolean = false;
  /**
   * CLIENT PAUSE applies only to connections: a paused call would block its thread from ending it.
   */
  readonly isPausable: boolean = false;
  replica: ReplicaOptions | null = null;
  readonly user: SessionUser = APPLICATION;
  readonly isAuthenticated: boolean = true;
  readonly tracking: null = null;
  caching: boolean | null = null;
  readonly transaction: Transaction = new Transaction();
  readonly subscriptions: Subscriptions = new Subscriptions();
  isNested = false;
  readonly mayBlock: boolean = false;
  readonly isBlocked: boolean = false;
  progress: unknown = null;
  private held: Held | null = null;

  constructor(server: ThreadContext, about: { id: number; row: number; db: number }) {
    this.server = server;
    this.id = about.id;
    this.row = about.row;
    this.db = about.db;
    this.remote = `handle:${server.thread}`;
    this.createdMs = server.store.clock.unixMs;
  }

  hold(): (write: (reply: Reply) => void) => void {
    const held: Held = { isLate: false, write: null };
    this.held = held;
    return (write) => {
      held.write = write;
      if (!held.isLate) write(this.server.reply);
    };
  }

  /** Other work is about to use the thread's reply, so an answer must wait for `awaitHeld`. */
  deferHeld(): void {
    if (this.held?.write === null) this.held.isLate = true;
  }

  /** The call throws, and the next one must not get its answer. */
  dropHeld(): void {
    this.held = null;
  }

  /** Writes a command's deferred reply, if `hurry` can make it arrive. */
  awaitHeld(hurry: (isDone: () => boolean) => void): void {
    this.deferHeld();
    const { held } = this;
    this.held = null;
    if (held === null || !held.isLate) return;
    hurry(() => held.write !== null);
    const { reply } = this.server;
    reply.proto = 3;
    (held.write ?? unanswered)(reply);
  }

  block(_block: Block): void {
    assert(false, "a call was blocked");
  }

  /** A handle is closed by its owner alone. */
  closeAfterReply(): void {}

  closeSilently(): void {}

  setReply(): void {}

  /** MONITOR is refused before it gets here. */
  monitor(): boolean {
    return false;
  }

  reset(): void {}

  login(): void {}

  track(): void {}

  updateSlowPath(): void {}

  subscriptionsChanged(): void {}

  queuePush(): void {}

  closeForLoss(): void {}

  publish(): void {
    const { row, db, proto, name, libName, libVersion } = this;
    const text = { name, libName, libVersion, user: this.user.name };
    this.server.clients.setState({ row, db, flags: 0, kind: CLASS_NORMAL, proto, ...text });
  }

  /** Publishes the handle's row in the client table. */
  publishAll(): void {
    const { row, id, createdMs, db, proto, remote, local, name, libName, libVersion } = this;
    const { thread } = this.server;
    const text = { remote, local, name, libName, libVersion, user: this.user.name };
    const idle = {
      command: -1,
      queryBytes: 0,
      queryFreeBytes: 0,
      outputBytes: 0,
      argumentBytes: 0,
    };
    const none = { owner: -1, flags: 0, kind: CLASS_NORMAL, descriptor: -1 };
    const times = { createdMs, lastMs: createdMs };
    const client = { row, thread, id, db, proto, ...none, ...times, ...idle, ...text };
    this.server.clients.fill(client);
  }
}
