/**
 * Stands in for a client of another thread during one call. It has the client's ID, row, user and
 * settings, so the dispatcher checks, tracks and shows the call as the client's own. It writes
 * nothing to the row, which stays with the client's thread.
 */
import type { Args } from "../../../base/args.ts";
import { assert } from "../../../base/assert.ts";
import { latin1Bytes } from "../../../base/bytes.ts";
import { APPLICATION } from "../../../commands/connection/client-names.ts";
import { Subscriptions } from "../../../commands/core/hosts/pubsub.ts";
import type { SessionUser } from "../../../commands/core/hosts/server.ts";
import type { Session } from "../../../commands/core/session.ts";
import { Transaction } from "../../../commands/core/transaction.ts";
import { endTransaction } from "../../../commands/transactions/watch.ts";
import type { ClientTotals } from "../../../observe/client-table.ts";
import type { Reply } from "../../../protocol/reply.ts";
import { EVENT_CALL_RUNS } from "../../../pubsub/client-events.ts";
import type { ThreadContext } from "../../context.ts";
import { AGAIN, DONE, type Outcome, PARKED, POSTPONED } from "../../dispatch/outcome.ts";
import { type BufferLimits, LIMITS } from "../memory-pressure.ts";
import type { Pause } from "../pause.ts";
import type { Phase } from "../phase.ts";
import type { SessionHost } from "../session-host.ts";
import { type AnswerHead, type CallHead, settingsOf, unpackCall } from "./call-messages.ts";
import { type CollectingOwner, ForwardedOutput } from "./forwarded-output.ts";

const NO_BYTES = new Uint8Array(0);
const TIED = "a forwarded call changes its connection";

export type ForwardedHost = Pick<
  SessionHost<never>,
  "context" | "dispatcher" | "events" | "hasDue" | "held" | "isInTurn" | "sendDue"
> & {
  readonly pause: Pause;
  retryLater(session: { resume(): void }): void;
};

type Call = {
  readonly head: CallHead;
  readonly body: Uint8Array;
  /** The client's thread. */
  readonly thread: number;
  answer(head: AnswerHead, reply: readonly Uint8Array[]): void;
};

export class ForwardedSession implements CollectingOwner, Session {
  // The call brings these.
  declare readonly id: number;
  declare readonly row: number;
  declare readonly ownerPort: number;
  declare readonly node: number;
  declare readonly createdMs: number;
  declare readonly remote: string;
  declare readonly local: string;
  declare readonly isUnix: boolean;
  declare readonly isLocal: boolean;
  declare readonly isPausable: boolean;
  declare readonly tracking: Session["tracking"];
  declare readonly kind: number;
  declare readonly isMuted: boolean;
  declare db: number;
  declare proto: number;
  declare name: string;
  declare libName: string;
  declare libVersion: string;
  declare readonlyMode: boolean;
  declare isAsking: boolean;
  declare noTouch: boolean;
  declare noEvict: boolean;
  declare caching: boolean | null;

  readonly server: ThreadContext;
  user: SessionUser = APPLICATION;
  readonly isAuthenticated: boolean = true;
  readonly isMonitoring: boolean = false;
  readonly isApplying: boolean = false;
  readonly mayBlock: boolean = false;
  readonly isBlocked: boolean = false;
  replica: Session["replica"] = null;
  readonly transaction: Transaction = new Transaction();
  readonly subscriptions: Subscriptions = new Subscriptions();
  isNested = false;
  progress: unknown = null;
  readonly failedLogins: string[] = [];
  /** "closed" once the answer has left. */
  phase: Phase = "open";
  readonly totals: ClientTotals = [0, 0, 0];
  readonly bufferLimits: BufferLimits = LIMITS.none;
  readonly shown = { describe: (): string => `id=${this.id} addr=${this.remote}` };
  private readonly host: ForwardedHost;
  private readonly call: Call;
  private readonly args: Args;
  private readonly output: ForwardedOutput;
  private end: AnswerHead["end"] = "replied";
  private loggedInAs: string | null = null;
  private isRunning = false;
  /** Of the last attempt. */
  private outcome: Outcome = AGAIN;
  /** A command of the transaction has put its reply off. */
  private isReplyLate = false;

  constructor(host: ForwardedHost, call: Call) {
    const { facts, listener, settings } = call.head;
    Object.assign(this, facts, settings, listener);
    this.server = host.context;
    this.host = host;
    this.call = call;
    this.args = unpackCall(call.head, call.body, this.transaction);
    this.output = new ForwardedOutput(this, host.held);
  }

  /** Runs the call, or tries again. */
  resume(): void {
    const { host, server } = this;
    const { dispatcher } = host;
    if (this.end === "not run") return;
    if (server.controlLog.isBehind()) server.controlLog.take();
    const { user: name } = this.call.head;
    const user = name === null ? APPLICATION : server.services.users.find(name);
    this.enter();
    if (user === null || server.clients.isKilled(this.row, this.id)) {
      endTransaction(this);
      this.destroy();
      return;
    }
    this.user = user;
    this.isRunning = host.isInTurn = true;
    dispatcher.readClock();
    dispatcher.setSlowPath(true);
    do this.outcome = dispatcher.execute(this, this.args, server.reply);
    while (this.outcome === AGAIN);
    const { outcome } = this;
    dispatcher.setSlowPath(false);
    this.isRunning = host.isInTurn = false;
    this.totals[2] += dispatcher.count();
    if (outcome === DONE && !this.isReplyLate) this.finish();
    else this.output.flush();
    if (outcome === PARKED) host.retryLater(this);
    if (outcome === POSTPONED) host.pause.add({ waits: { endPostponed: () => this.resume() } });
    host.events.take();
    if (host.hasDue) host.sendDue();
  }

  /** The server is shutting down, so a call that waits for the end of a pause will never run. */
  giveUpIfPostponed(): void {
    if (this.outcome !== POSTPONED) return;
    this.end = "not run";
    this.collected([]);
  }

  private enter(): void {
    const { reply, store } = this.server;
    // Only a shard owner's own thread may count in its rows.
    this.server.countFor(-1);
    store.isInCluster ||= this.ownerPort >= 0;
    store.touches = !this.noTouch;
    store.needsCommit = false;
    reply.proto = this.proto;
    this.output.limitReply();
  }

  private finish(): void {
    this.output.flush();
    this.output.end();
  }

  hold(): (write: (reply: Reply) => void) => void {
    const { reply } = this.server;
    if (this.isNested) return this.transaction.hold(reply);
    this.isReplyLate = true;
    return (write) => {
      this.isReplyLate = false;
      if (!this.isRunning) this.enter();
      write(reply);
      if (!this.isRunning) this.finish();
    };
  }

  /** Marks the call's place among the events: the caller's thread holds later ones back. */
  writeEvents(): void {
    const { head, thread } = this.call;
    if (head.listener.isListening) this.host.events.add(thread, EVENT_CALL_RUNS, this.id, NO_BYTES);
  }

  answerEarly(_mark: number, error: string): boolean {
    this.closeAfterReply();
    this.collected([latin1Bytes(`-${error}\r\n`)]);
    return true;
  }

  collected(reply: readonly Uint8Array[]): void {
    if (this.phase === "closed") return;
    this.phase = "closed";
    const { call, end, failedLogins, id, loggedInAs: login, totals } = this;
    const { ticket } = call.head;
    const settings = settingsOf(this);
    call.answer({ id, ticket, end, settings, login, failedLogins, calls: totals[2] }, reply);
  }

  unconfirmed(): void {
    this.end = "unconfirmed";
  }

  destroy(): void {
    if (this.end !== "unconfirmed") this.end = "closed";
    this.collected([]);
  }

  closeAfterReply(): void {
    this.end = "replied last";
  }

  login(user: SessionUser): void {
    this.user = user;
    this.loggedInAs = user.name;
  }

  // A transaction with a command that would call one of these is not forwarded.
  readonly block = (): never => tied();
  readonly closeSilently = (): never => tied();
  readonly monitor = (): never => tied();
  readonly reset = (): never => tied();
  readonly setReply = (): never => tied();
  readonly subscriptionsChanged = (): never => tied();
  readonly track = (): never => tied();

  // These are the business of the client's own session.
  closeForLoss(): void {}
  onDrain(): void {}
  publish(): void {}
  queuePush(): void {}
  sent(): void {}
  updateSlowPath(): void {}
}

function tied(): never {
  assert(false, TIED);
}
