/**
 * A library that may keep state has one copy of its variables, on the first thread. A client of
 * another thread stays where it is: its FCALL, or its whole transaction, goes there by mail, and
 * the reply comes back. `forwarded-session.ts` is the other end.
 *
 *   1. The call has a ticket in the client's row. One compare-and-swap ends the ticket: the first
 *      thread takes the call, or this one withdraws it. So a refused call never runs.
 *   2. The watches of a transaction belong to the thread that ends the ticket.
 *   3. The client runs nothing else until it has the answer. Pushes that follow the call wait too.
 */
import type { Args } from "../../../base/args.ts";
import { latin1 } from "../../../base/bytes.ts";
import { type Command, LOCKS_QUEUED } from "../../../commands/core/command.ts";
import type { Session } from "../../../commands/core/session.ts";
import type { Watch } from "../../../commands/core/transaction.ts";
import { endTransaction, unwatch } from "../../../commands/transactions/watch.ts";
import { MAIL_CALL, MAIL_CALL_ANSWER } from "../../../memory/mail-kinds.ts";
import type { Mailboxes } from "../../../memory/mailbox.ts";
import { CLASS_NORMAL } from "../../../observe/client-table.ts";
import { OOM } from "../../../protocol/errors.ts";
import type { Reply } from "../../../protocol/reply.ts";
import { EVENT_CALL_RUNS } from "../../../pubsub/client-events.ts";
import { ABORTED } from "../../dispatch/admission.ts";
import { DONE, FORWARDED, type Outcome } from "../../dispatch/outcome.ts";
import type { LibraryThread } from "../../dispatch/slow-path.ts";
import type { ClientSession } from "../client-session.ts";
import {
  type AnswerHead,
  type CallHead,
  packCall,
  packMessage,
  unpackMessage,
} from "./call-messages.ts";
import { type ForwardedHost, ForwardedSession } from "./forwarded-session.ts";

const LIBRARY_THREAD = 0;
const MINUS = 45;
/** A request is copied into the mail, out of it, and into a transaction. */
const COPIES = 3;
/** At a shutdown, the first thread may exit without an answer. */
const ENDING_MS = 1000;
const NOT_RUN = "MISCONF The function has not run, since its thread is ending";
const UNCONFIRMED = "MISCONF The function may have run, and its writes may be lost";

export type LibraryCallsHost = ForwardedHost & {
  readonly sessions: ReadonlyMap<number, ClientSession>;
  readonly isEnding: boolean;
  loginFailed(id: number, user: string): void;
};

export type LibraryCallsParts = {
  readonly mailboxes: Mailboxes;
  soon(run: () => void): void;
  after(ms: number, run: () => void): void;
  /** Why the first thread takes no calls any more, or null. */
  absence(): string | null;
};

type SentCall = {
  readonly session: Session;
  readonly command: Command;
  readonly ticket: number;
  readonly watches: Watch[];
  readonly answer: (write: (reply: Reply) => void) => void;
};

export class LibraryCalls implements LibraryThread {
  private readonly host: LibraryCallsHost;
  private readonly parts: LibraryCallsParts;
  /** By the client's ID. */
  private readonly sent: Map<number, SentCall> = new Map();
  private readonly taken: Map<number, ForwardedSession> = new Map();

  constructor(host: LibraryCallsHost, parts: LibraryCallsParts) {
    this.host = host;
    this.parts = parts;
    // Both wait for the event loop, or a steady flow of calls would keep a thread at its mail.
    parts.mailboxes.register(MAIL_CALL, {
      message: (thread, bytes) => parts.soon(() => this.take(thread, bytes)),
    });
    parts.mailboxes.register(MAIL_CALL_ANSWER, {
      message: (_, bytes) => parts.soon(() => this.answered(bytes)),
    });
    host.events.register(EVENT_CALL_RUNS, {
      receive: (_, id) => this.holdPushes(id),
      lost: () => this.sent.keys().forEach((id) => this.holdPushes(id)),
    });
  }

  get isWaiting(): boolean {
    return this.sent.size > 0;
  }

  forward(session: Session, command: Command, args: Args, reply: Reply): Outcome | null {
    const { context, dispatcher } = this.host;
    if (session.isApplying) return null;
    if (context.thread === LIBRARY_THREAD && this.parts.absence() === null) {
      // Elsewhere its next calls would be slower.
      if (session.isConnection) context.clients.moves.pin(session.row);
      return null;
    }
    const isExec = command.locks === LOCKS_QUEUED;
    const refusal = this.refusal() ?? this.refusalOfRequest(session, args, isExec);
    if (refusal === null) {
      this.send(session, command, args, isExec);
      return FORWARDED;
    }
    if (isExec) endTransaction(session);
    dispatcher.counts.refuse(command, reply, isExec ? ABORTED + refusal : refusal);
    return DONE;
  }

  /** Why no call can run now, or null. */
  private refusal(): string | null {
    return this.parts.absence() ?? this.host.context.services.running.refusal();
  }

  private refusalOfRequest({ transaction }: Session, args: Args, isExec: boolean): string | null {
    const { commands, store } = this.host.context;
    let bytes = isExec ? transaction.queuedBytes : 0;
    for (let i = 0; i < args.count; i++) bytes += args.length(i);
    for (let index = 0; isExec && index < transaction.count; index++) {
      const { changesSubscriptions, name, traits } = commands.list[transaction.commands[index]!]!;
      if (changesSubscriptions || traits.tiesToThread)
        return `ERR '${name}' cannot share a transaction with a function whose library may keep state`;
    }
    return store.budget.mayFill(0, 0, COPIES * bytes) ? null : OOM;
  }

  private send(session: Session, command: Command, args: Args, isExec: boolean): void {
    const { context, events, sessions } = this.host;
    const { transaction } = session;
    const client = sessions.get(session.id);
    const { isListening = false, isMuted = false, kind = CLASS_NORMAL } = client ?? {};
    const ticket = context.clients.offerCall(session.row);
    const listener = { isListening, isMuted, kind };
    const bytes = packCall(session, args, { isExec, listener, ticket });
    const watches = isExec ? transaction.watches.splice(0) : [];
    if (isExec) endTransaction(session);
    this.sent.set(session.id, { session, command, ticket, watches, answer: session.hold() });
    // The client's earlier messages precede those of the function.
    context.services.tracking.flush();
    events.commit();
    this.parts.mailboxes.post(LIBRARY_THREAD, MAIL_CALL, bytes, bytes.length);
    if (this.host.isEnding) this.end();
  }

  /** On the first thread. */
  private take(thread: number, bytes: Uint8Array): void {
    const { host, parts, taken } = this;
    const { body, head } = unpackMessage<CallHead>(bytes);
    const { id, row } = head.facts;
    if (host.isEnding || parts.absence() !== null) return;
    if (!host.context.clients.endCallOffer(row, head.ticket)) return;
    const answer = (answerHead: AnswerHead, reply: readonly Uint8Array[]): void => {
      const message = packMessage(answerHead, reply);
      taken.delete(id);
      parts.mailboxes.post(thread, MAIL_CALL_ANSWER, message, message.length);
    };
    const session = new ForwardedSession(host, { head, body, thread, answer });
    taken.set(id, session);
    session.resume();
  }

  /** On the first thread: the client's own thread counts the failure, and closes a guesser. */
  loginFailed(id: number, user: string): void {
    this.taken.get(id)?.failedLogins.push(user);
  }

  private holdPushes(id: number): void {
    if (this.sent.has(id)) this.host.sessions.get(id)?.pushes.holdLater();
  }

  private answered(bytes: Uint8Array): void {
    const { context, sessions } = this.host;
    const { body, head } = unpackMessage<AnswerHead>(bytes);
    const call = this.sent.get(head.id);
    if (call?.ticket !== head.ticket) return;
    if (head.end === "not run") {
      this.dismiss(call);
      return;
    }
    if (head.end === "closed" || head.end === "unconfirmed") {
      this.lose(call, head.end === "unconfirmed");
      return;
    }
    if (context.controlLog.isBehind()) context.controlLog.take();
    for (const user of head.failedLogins) this.host.loginFailed(head.id, user);
    const client = sessions.get(head.id);
    if (client !== undefined) this.takeOver(client, head);
    this.finish(call, (reply) => {
      if (body[0] === MINUS) reply.error(latin1(body, 1, body.length - 2));
      else reply.raw(body);
    });
  }

  /** Applies what the call has done to the connection. */
  private takeOver(client: ClientSession, { calls, end, login, settings }: AnswerHead): void {
    const user = login === null ? client.user : this.host.context.services.users.find(login);
    Object.assign(client, settings);
    client.totals[2] += calls;
    if (user !== null && login !== null) client.login(user);
    client.updateSlowPath();
    client.publish();
    if (user === null || end === "replied last") client.closeAfterReply();
  }

  private finish({ answer, session }: SentCall, write: (reply: Reply) => void): void {
    const client = this.host.sessions.get(session.id);
    this.host.events.take();
    client?.sendDue();
    this.sent.delete(session.id);
    if (session.isConnection && !this.host.sessions.has(session.id)) return;
    answer((reply) => {
      write(reply);
      for (const message of client?.pushes.takeLater() ?? []) client!.queuePush(message);
    });
  }

  /** Ends a call without its reply. A connection is closed, as after any such write. */
  private lose(call: SentCall, isUnconfirmed: boolean): void {
    const client = this.host.sessions.get(call.session.id);
    if (isUnconfirmed) client?.output.abandon();
    else client?.destroy();
    this.finish(call, (reply) => reply.error(UNCONFIRMED));
  }

  /** False if the first thread has taken the call. */
  private withdraw({ session, ticket, watches }: SentCall): boolean {
    if (!this.host.context.clients.endCallOffer(session.row, ticket)) return false;
    if (watches.length === 0) return true;
    session.transaction.watches = watches;
    unwatch(session);
    return true;
  }

  /** Answers a client's call with this error, unless the first thread has taken it. */
  refuse(id: number, error: string): void {
    const call = this.sent.get(id);
    if (call === undefined || !this.withdraw(call)) return;
    const { command } = call;
    const text = command.locks === LOCKS_QUEUED ? ABORTED + error : error;
    this.finish(call, (reply) => this.host.dispatcher.counts.refuseNested(command, reply, text));
  }

  /** Ends the calls that a runaway script, or the end of the first thread, would keep waiting. */
  poll(): void {
    const refusal = this.isWaiting ? this.refusal() : null;
    if (refusal === null) return;
    for (const id of [...this.sent.keys()]) this.refuse(id, refusal);
    if (this.parts.absence() !== null) this.loseAllAfter(0);
  }

  /** Call it while the client still has its row. */
  closed({ id }: Session): void {
    const call = this.sent.get(id);
    if (call !== undefined && this.withdraw(call)) this.sent.delete(id);
  }

  /** Ends a call that will never run, and with it the client's connection. */
  private dismiss(call: SentCall): void {
    const client = this.host.sessions.get(call.session.id);
    if (client === undefined) this.finish(call, (reply) => reply.error(NOT_RUN));
    else {
      this.sent.delete(client.id);
      client.endUnrun();
    }
  }

  end(): void {
    for (const session of [...this.taken.values()]) session.giveUpIfPostponed();
    // The caller may be in the middle of the request that it has just sent.
    this.parts.soon(() => {
      for (const call of [...this.sent.values()]) if (this.withdraw(call)) this.dismiss(call);
    });
    if (this.isWaiting) this.loseAllAfter(ENDING_MS);
  }

  private loseAllAfter(ms: number): void {
    const { mailboxes, soon } = this.parts;
    this.parts.after(ms, () => {
      // An answer that has arrived goes first.
      mailboxes.take();
      soon(() => {
        for (const call of [...this.sent.values()]) this.lose(call, true);
      });
    });
  }
}
