/**
 * One thread's connections: admits them, tracks those waiting for a lock, and closes those that are
 * killed, idle or using too much memory. It is also a session's interface to its thread.
 */

import type { Users } from "../../acl/users.ts";
import { clear } from "../../base/arrays.ts";
import { assert } from "../../base/assert.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { APPLICATION } from "../../commands/connection/client-names.ts";
import type { ClientPlace, ClientsHost, Popped } from "../../commands/core/hosts/connection.ts";
import type { Link } from "../../env/env.ts";
import { MAIL_KILL, MAIL_SERVED, MAIL_UNBLOCK } from "../../memory/mail-kinds.ts";
import type { Mailboxes } from "../../memory/mailbox.ts";
import { CLASS_NORMAL } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import { threadRows } from "../../observe/rows.ts";
import { MAX_CLIENTS } from "../../protocol/errors.ts";
import { LATER, type ParserLimits } from "../../protocol/parser.ts";
import { type ClientEvents, EVENT_SERVED, EVENT_SERVED_HERE } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import { yieldingBarrier } from "../dispatch/barrier.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { BUFFERS_SHORT } from "../dispatch/gate.ts";
import { fencedRefusal } from "../dispatch/group-check.ts";
import { logRefusal, refusalFor } from "../dispatch/permissions.ts";
import type { MemoryGuard } from "../dispatch/slow-path.ts";
import { BlockedSessions } from "./blocked.ts";
import { BusyResponder } from "./busy-responder.ts";
import { ClientMemory } from "./client-memory.ts";
import { ClientSession } from "./client-session.ts";
import { LibraryCalls } from "./forwarding/library-calls.ts";
import { HeldReplies } from "./held-replies.ts";
import { closeKilled } from "./lifecycle.ts";
import { hasLostAccess } from "./lost-access.ts";
import { MemoryPressure } from "./memory-pressure.ts";
import type { Monitors } from "./monitors.ts";
import { SessionMoves, type SessionPipe } from "./moves.ts";
import { OwnCalls } from "./own-calls.ts";
import type { Pause } from "./pause.ts";
import { acceptsPeer, PROTECTED_MODE_ERROR } from "./protected-mode.ts";
import { forgetJoined } from "./pushes.ts";
import { ReplyGuard } from "./reply-guard.ts";
import { RequestRunner } from "./requests.ts";
import { NO_ROOM_FOR_CLIENT, ReservedConnections } from "./reserved-connections.ts";
import { SerialLoad } from "./serial-load.ts";
import { packServed, unpackServed } from "./served-replies.ts";
import type { SessionHost, SessionStart } from "./session-host.ts";
import { Shedding } from "./shedding.ts";
import { Unclaimed } from "./unclaimed.ts";

const RECEIVED = statIndex("connections_received");
const ARRIVED = statIndex("connections_arrived");
const REJECTED = statIndex("connections_rejected");
const CURRENT = statIndex("connections_current");
const PARKED = statIndex("parked_sessions");
const ID_BYTES = 8;
/** After this many failed logins, each further failure delays the connection's next command. */
const FREE_LOGINS = 10;
const LOGIN_DELAY_MS = 100;

const HTTP_WARNING =
  "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to " +
  "Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to " +
  "compromise your Redis instance. A client of Upstash's REST protocol needs http-port.";
const HTTP_WARNING_EVERY_MS = 60_000;

export type RegistryHost = {
  /** Calls `run` on this thread after `ms`. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void;
  /** Runs something on this thread once the current turn is over. */
  soon(run: () => void): void;
  /** Like `soon`, but right after the requests of this turn where the I/O path allows that. */
  readonly atEndOfTurn?: (run: () => void) => void;
  /** Makes another thread check the control log. */
  wake(thread: number): void;
  /** If this is missing, sessions stay on their threads. */
  readonly sessionPipe?: SessionPipe;
  /** In an embedded store: the error for a call that needs the first thread, once that is gone. */
  firstThreadAbsence?(): string | null;
};

export type RegistryParts = {
  readonly context: ThreadContext;
  readonly dispatcher: Dispatcher;
  readonly events: ClientEvents;
  readonly mailboxes: Mailboxes;
  readonly monitors: Monitors;
  readonly pause: Pause;
  readonly clientMemory: SharedArrayBuffer;
  readonly host: RegistryHost;
  /** The reasons of the gate have changed. */
  updateSlowPath(): void;
};

/** False for subscribers, Sentinel clients, replicas and the embedding program. */
function isOrdinary(session: ClientSession): boolean {
  return session.kind === CLASS_NORMAL && !session.isSentinel && session.user !== APPLICATION;
}

export class SessionRegistry implements SessionHost<ClientSession>, ClientsHost {
  readonly context: ThreadContext;
  readonly dispatcher: Dispatcher;
  readonly events: ClientEvents;
  readonly requests: RequestRunner;
  readonly parserLimits: ParserLimits;
  readonly clientMemory: ClientMemory;
  readonly pressure: MemoryPressure;
  readonly reserved: ReservedConnections;
  readonly monitors: Monitors;
  readonly blocked: BlockedSessions;
  readonly held: HeldReplies;
  readonly pause: Pause;
  readonly moves: SessionMoves;
  readonly shedding: Shedding;
  readonly serialLoad: SerialLoad;
  readonly libraryCalls: LibraryCalls;
  private readonly host: RegistryHost;
  private readonly atEndOfTurn: (run: () => void) => void;
  /** The sessions by ID, except those that are offered to another thread. */
  readonly sessions: Map<number, ClientSession> = new Map();
  isInTurn = false;
  hasTurnHooks = false;
  private readonly parkedSessions: { resume(): void }[] = [];
  /** Sessions with output to send. */
  private readonly dueSessions: ClientSession[] = [];
  private readonly pushedSessions: ClientSession[] = [];
  readonly ownCalls: OwnCalls;
  private readonly unclaimed: Unclaimed;
  private responder: BusyResponder | null = null;
  private isSending = false;
  private turnListener: (() => void) | null = null;
  private readonly mailboxes: Mailboxes;
  isEnding = false;
  /** V8 discards the code that knows a class once a collection finds no object of it. */
  lastClosed: ClientSession | null = null;
  private warnedOfHttpMs = 0;

  constructor(parts: RegistryParts) {
    const { context, dispatcher, host } = parts;
    const { clients, thread, threads } = context;
    this.context = context;
    this.host = host;
    this.pause = parts.pause;
    this.events = parts.events;
    this.dispatcher = dispatcher;
    this.parserLimits = {
      bulkMax: 0,
      queryMax: 0,
      unauthenticated: false,
      admitLong: (bytes) =>
        this.requests.holdsBlock(bytes) ? LATER : dispatcher.memory.admitArgument(bytes),
    };
    this.requests = new RequestRunner(dispatcher, context, this.parserLimits);
    this.clientMemory = new ClientMemory(parts.clientMemory, {
      thread,
      threads: threadRows(threads),
      clients,
      log: context.log,
      closeKilled: (client) => {
        if (client.thread === thread) this.closeOwn(client.id);
        else this.closeKilled(client);
      },
      changed: (session, bytes) => this.pressure.count(session as ClientSession, bytes),
    });
    this.pressure = this.openPressure(parts);
    this.reserved = new ReservedConnections(context);
    dispatcher.guard = new ReplyGuard(context, this.pressure, this.reserved) as MemoryGuard;
    const soon = (run: () => void): void => host.soon(run);
    const { locks } = dispatcher;
    this.atEndOfTurn = host.atEndOfTurn ?? soon;
    this.held = new HeldReplies(context, {
      soon,
      atEndOfTurn: this.atEndOfTurn,
      ...yieldingBarrier(context.store, locks, soon),
    });
    this.monitors = parts.monitors;
    this.mailboxes = parts.mailboxes;
    this.blocked = new BlockedSessions(context, {
      sessions: this.sessions,
      after: (ms, run) => host.after(ms, run),
      readClock: () => dispatcher.readClock(),
      readmit: (id, request) => fencedRefusal(context, this.sessions.get(id)!, request),
    });
    this.ownCalls = new OwnCalls(context, {
      soon: (run) => host.soon(run),
      connect: (link) => this.connect(link, -1, false, true),
    });
    this.unclaimed = new Unclaimed(context, {
      after: (ms, run) => host.after(ms, run),
      soon: (run) => host.soon(run),
      calls: this.ownCalls,
    });
    this.moves = this.openMoves();
    const meterHost = {
      clock: context.store.clock,
      counters: dispatcher.counters,
      activityChanged: () => this.updateTurnHooks(),
    };
    this.serialLoad = new SerialLoad(meterHost, context.shards + 1);
    this.shedding = this.openShedding();
    this.libraryCalls = dispatcher.libraryThread = this.openLibraryCalls();
    this.receiveMail();
  }

  private openLibraryCalls(): LibraryCalls {
    const { host, mailboxes } = this;
    return new LibraryCalls(this, {
      mailboxes,
      soon: (run) => host.soon(run),
      after: (ms, run) => host.after(ms, run),
      absence: () => host.firstThreadAbsence?.() ?? null,
    });
  }

  private openPressure({ updateSlowPath }: RegistryParts): MemoryPressure {
    const { gate } = this.context;
    const levelChanged = (): void => {
      const isShort = this.pressure.level !== "none";
      if (isShort === ((gate.reasons & BUFFERS_SHORT) !== 0)) return;
      this.updateTurnHooks();
      gate.hold(BUFFERS_SHORT, isShort);
      updateSlowPath();
    };
    return new MemoryPressure(this.context, this.clientMemory, {
      sessions: this.sessions,
      levelChanged,
      soon: (run) => this.host.soon(run),
    });
  }

  private openMoves(): SessionMoves {
    const { host } = this;
    return new SessionMoves(this.context, {
      sessions: this.sessions,
      isEnding: () => this.isEnding,
      open: (link, start) => this.open(link, start),
      forget: (session) => this.forget(session),
      after: (ms, run) => host.after(ms, run),
      soon: (run) => host.soon(run),
      wake: (thread) => host.wake(thread),
    });
  }

  private openShedding(): Shedding {
    const { host, moves } = this;
    return new Shedding({
      clock: this.context.store.clock,
      sessions: () => this.sessions.values(),
      isSerial: (session) => this.serialLoad.includes(session),
      activityChanged: () => this.updateTurnHooks(),
      hasRoom: () => host.sessionPipe!.hasRoom,
      offer: (session, to) => moves.offer(session, to, host.sessionPipe!),
      soon: (run) => host.soon(run),
      after: (ms, run) => host.after(ms, run),
    });
  }

  updateTurnHooks(): void {
    this.hasTurnHooks =
      this.clientMemory.isLimited ||
      this.pressure.level !== "none" ||
      this.shedding.isTiming ||
      this.serialLoad.isTiming ||
      this.turnListener !== null;
  }

  /** Sets or clears a function to call before each turn. */
  onTurn(run: (() => void) | null): void {
    this.turnListener = run;
    this.updateTurnHooks();
  }

  /** True if a session waits for an event that a tick may have to notice. */
  get hasWaiting(): boolean {
    if (this.pressure.level !== "none") return true;
    return this.parkedSessions.length > 0 || this.pause.isOn || this.pause.hasWaiting;
  }

  /**
   * Finds a session of this thread. If it is missing, it may be moving to another thread, so this
   * cancels all pending moves and looks again.
   */
  find(id: number): ClientSession | undefined {
    if (!this.sessions.has(id)) this.moves.callOffAll();
    return this.sessions.get(id);
  }

  private open(link: Link, start: SessionStart): ClientSession {
    const session = new ClientSession(this, link, start);
    this.sessions.set(session.id, session);
    this.context.stats.add(CURRENT, 1);
    return session;
  }

  /** Stops counting a session. */
  private forget(session: ClientSession): void {
    const { context } = this;
    this.clientMemory.forget(session);
    this.pressure.forget(session);
    this.reserved.remove(session);
    context.keepingRows(() => {
      context.countFor(session.ownerPort);
      context.stats.add(CURRENT, -1);
    });
  }

  /** Accepts a new connection. Returns its session, or null if it was refused. */
  connect(
    link: Link,
    ownerPort: number,
    isUnix: boolean,
    isOutgoing = false,
  ): ClientSession | null {
    // Close a connection that arrives after `end` has run, since nothing else would.
    if (this.isEnding) {
      link.destroy();
      return null;
    }
    const { context } = this;
    const { clients, config, controlLog, store } = context;
    context.countFor(ownerPort);
    context.stats.add(RECEIVED, 1);
    if (controlLog.isBehind()) controlLog.take();
    if (!isOutgoing && !acceptsPeer(context, link, isUnix)) {
      this.refuse(link, PROTECTED_MODE_ERROR);
      return null;
    }
    // Replicas and operators do not use HTTP, so HTTP gets none of the reserved connections.
    if (link.isHttp && !this.pressure.hasRoomForConnection()) {
      this.pressure.report.reached("refusing");
      this.refuse(link, latin1Bytes(`-${NO_ROOM_FOR_CLIENT}\r\n`));
      return null;
    }
    if (!clients.enter(config.maxclients)) {
      this.refuse(link);
      return null;
    }
    const row = clients.claim(context.thread);
    if (row < 0) {
      clients.leave();
      this.refuse(link);
      return null;
    }
    store.clock.refresh();
    const session = this.open(link, { id: clients.nextId(), row, ownerPort, isUnix });
    // Count the arrival right after `open`. Until then the acceptor counts this connection twice:
    // as open, and as in transit.
    context.stats.add(ARRIVED, 1);
    if (context.isTalkative) context.log("verbose", acceptedLine(link, isUnix));
    if (!isOutgoing) this.admit(session);
    return session;
  }

  /** If memory is short, a new connection becomes a reserved one. */
  private admit(session: ClientSession): void {
    const { pressure } = this;
    pressure.sockets.limitLink(session);
    if (session.isHttp || pressure.hasRoomForConnection()) return;
    pressure.report.reached("refusing");
    this.reserved.add(session);
  }

  refuse(link: Link, line: Uint8Array = latin1Bytes(`-${MAX_CLIENTS}\r\n`)): void {
    const { stats } = this.context;
    stats.add(ARRIVED, 1);
    stats.add(REJECTED, 1);
    link.write(line, 0, line.length);
    link.end();
  }

  /** Records a connection lost on its way here, so the acceptor stops counting it as in transit. */
  lost(ownerPort: number): void {
    this.context.countFor(ownerPort);
    this.context.stats.add(ARRIVED, 1);
  }

  closed(session: ClientSession): void {
    this.lastClosed = session;
    const { context } = this;
    context.countFor(session.ownerPort);
    this.sessions.delete(session.id);
    this.pause.forget(session);
    this.libraryCalls.closed(session);
    context.clients.free(session.row);
    this.forget(session);
  }

  stopToMove(session: ClientSession): boolean {
    return this.shedding.stopToMove(session);
  }

  parked(session: ClientSession): void {
    this.context.stats.add(PARKED, 1);
    if (!this.pressure.isWaiting(session)) this.retryLater(session);
  }

  retryLater(session: { resume(): void }): void {
    this.parkedSessions.push(session);
  }

  runLater(session: ClientSession): void {
    this.host.soon(() => session.resume());
  }

  runAfterReads(session: ClientSession): void {
    this.host.soon(() => this.runLater(session));
  }

  resumeParked(): void {
    for (const session of this.parkedSessions.splice(0)) session.resume();
  }

  postponed(session: ClientSession): void {
    this.pause.add(session);
  }

  pauseClients(ms: number, isAll: boolean): void {
    const { controlLog, store } = this.context;
    const nowMs = store.clock.monotonicMs();
    const endMs = ms === 0 ? 0 : nowMs + ms;
    controlLog.publish({ kind: "pause", nowMs, endMs, isAll });
  }

  unpauseClients(): void {
    const { controlLog, thread, threads } = this.context;
    controlLog.publish({ kind: "unpause" });
    for (let t = 0; t < threads; t++) if (t !== thread) this.host.wake(t);
  }

  closeKilled({ id, row }: { readonly id: number; readonly row: number }): void {
    // Look up the client's thread only after the kill. If it moves later, its new thread closes it.
    const thread = this.context.clients.threadOf(row);
    if (thread >= 0) this.mailboxes.post(thread, MAIL_KILL, bytesOf(id), ID_BYTES);
  }

  private closeOwn(id: number): void {
    const session = this.find(id);
    if (session !== undefined) closeKilled(session);
  }

  endBlock({ thread, id }: ClientPlace): void {
    this.mailboxes.post(thread, MAIL_UNBLOCK, bytesOf(id), ID_BYTES);
  }

  /** Sends a finished reply to a blocked client on any thread. The bytes must stay as they are. */
  serve({ thread, id }: ClientPlace, reply: Uint8Array, popped?: Popped, position?: number): void {
    if (thread === this.context.thread) {
      // `popped` need not be put back: the caller has just seen that the client is still connected.
      this.events.add(thread, EVENT_SERVED_HERE, id, reply, position);
      this.events.take();
      return;
    }
    const bytes = packServed([id], reply, popped);
    this.events.add(thread, EVENT_SERVED, id, bytes, position);
  }

  serveAll(thread: number, ids: readonly number[], reply: Uint8Array): void {
    this.events.add(thread, EVENT_SERVED, 0, packServed(ids, reply));
  }

  private receiveServed(bytes: Uint8Array): void {
    const { ids, popped, reply } = unpackServed(bytes);
    for (const id of ids) {
      const session = this.sessions.get(id);
      if (popped === undefined) {
        session?.waits.serve(reply);
      } else if (session === undefined || session.waits.hasLeft() || !session.waits.serve(reply)) {
        this.host.soon(() => session?.destroy());
        this.unclaimed.add(popped, reply);
      }
    }
  }

  hasLeft(id: number): boolean {
    return this.sessions.get(id)?.waits.hasLeft() ?? false;
  }

  expectsRoom(bytes: number): boolean {
    return this.pressure.expectsRoom(bytes);
  }

  private receiveMail(): void {
    const { mailboxes, sessions } = this;
    mailboxes.register(MAIL_KILL, {
      message: (_, bytes) => this.closeOwn(idIn(bytes)),
    });
    mailboxes.register(MAIL_UNBLOCK, {
      message: (_, bytes) => {
        const session = sessions.get(idIn(bytes));
        if (session !== undefined) this.blocked.poll(session);
      },
    });
    mailboxes.register(MAIL_SERVED, { message: (_, bytes) => this.receiveServed(bytes) });
    this.events.register(EVENT_SERVED_HERE, {
      receive: (reply, id) => sessions.get(id)?.waits.serve(reply),
      lost: () => assert(false, "an event has left its thread"),
    });
    this.events.register(EVENT_SERVED, {
      receive: (bytes) => this.receiveServed(bytes),
      sendOtherwise: ({ thread, bytes }) =>
        mailboxes.post(thread, MAIL_SERVED, bytes, bytes.length),
    });
  }

  loginFailed(id: number, user: string): void {
    const session = this.sessions.get(id);
    if (session === undefined) {
      this.libraryCalls.loginFailed(id, user);
      return;
    }
    logRefusal(this.context, session, "auth", "AUTH", user);
    if (++session.state.failedLogins <= FREE_LOGINS) return;
    // Close a session that cannot be delayed, as in a transaction. Otherwise its client could guess
    // passwords at full speed.
    if (session.isNested || session.waitsFor !== "nothing") {
      session.destroy();
      return;
    }
    const goOn = session.hold();
    this.host.after(LOGIN_DELAY_MS, () => goOn(() => {}));
  }

  clientBytes(): number {
    return this.clientMemory.total();
  }

  due(session: ClientSession): void {
    if (this.dueSessions.length === 0 && !this.isInTurn) this.host.soon(() => this.sendDue());
    this.dueSessions.push(session);
  }

  pushed(session: ClientSession): void {
    if (this.pushedSessions.push(session) === 1) this.atEndOfTurn(() => this.sendPushed());
  }

  private sendPushed(): void {
    for (const session of this.pushedSessions) this.dueSessions.push(session);
    clear(this.pushedSessions);
    if (this.hasDue) this.sendDue();
  }

  get hasDue(): boolean {
    return this.dueSessions.length > 0 && !this.isSending;
  }

  /**
   * Sends the output of all due sessions. An unblocked session resumes and may unblock others,
   * which the same call handles too.
   */
  sendDue(): void {
    const { dueSessions } = this;
    this.isSending = true;
    for (let n = 0; n < dueSessions.length; n++) {
      dueSessions[n]!.sendDue();
      if (this.pressure.level !== "none") this.pressure.relieve();
    }
    forgetJoined();
    clear(dueSessions);
    this.isSending = false;
  }

  deliverMail(): void {
    if (this.isInTurn) return;
    const { controlLog } = this.context;
    if (controlLog.isBehind()) controlLog.take();
    this.events.take();
    this.mailboxes.take();
    this.sendPushed();
  }

  /** Called while this thread's script is overdue. */
  serveWhileBusy(busy: string): void {
    this.moves.callOffAll();
    if (this.responder === null) {
      this.responder = new BusyResponder();
      this.host.soon(() => {
        this.responder = null;
        for (const session of this.sessions.values()) session.resume();
      });
    }
    for (const session of this.sessions.values()) this.responder.serve(session, busy);
  }

  beforeTurn(session: ClientSession): void {
    this.turnListener?.();
    this.clientMemory.evict();
    this.context.countFor(session.ownerPort);
    if (this.shedding.isTiming) this.shedding.turnBegins(session);
    if (this.serialLoad.isTiming) this.serialLoad.turnBegins(session);
  }

  afterTurn(session?: ClientSession): void {
    if (this.shedding.isTiming) this.shedding.turnEnded();
    if (this.serialLoad.isTiming) this.serialLoad.turnEnded();
    if (this.pressure.level !== "none") {
      session?.input.trim(session.bufferLimits.inputBytes);
      this.pressure.relieve();
    }
    this.clientMemory.evict();
  }

  /**
   * Checks every client for CLIENT KILL and CLIENT UNBLOCK, on each tick. This is only a fallback,
   * since both also notify the client's thread by mail.
   */
  pollAll(): void {
    const { clients } = this.context;
    for (const session of this.sessions.values()) {
      if (clients.isKilled(session.row, session.id)) closeKilled(session);
    }
    this.blocked.pollAll();
    this.libraryCalls.poll();
  }

  /**
   * A user was added, removed or changed. Closes the sessions that have lost their access by that.
   */
  userChanged(name: string): void {
    const users = this.context.services.users as Users;
    for (const session of this.sessions.values()) {
      if (hasLostAccess(session, name, users.find(name))) session.closeForUser();
      else if (session.user.name === name) session.updateSlowPath();
    }
    // Deferred: the turn that ran ACL SETUSER may still be in progress.
    this.host.soon(() => this.recheckBlocked(name));
  }

  private recheckBlocked(name: string): void {
    for (const session of this.sessions.values()) {
      if (session.user.name !== name || session.user.isFree) continue;
      this.blocked.recheck(session, (request) => {
        const command = this.context.commands.resolve(request, 0);
        return command === null ? null : refusalFor(session, command, request);
      });
    }
  }

  /**
   * Checks idle timeouts and output limits. Returns how many clients were active in the last
   * second.
   */
  everySecond(): number {
    const { config, store } = this.context;
    let active = 0;
    this.pressure.everySecond();
    for (const session of this.sessions.values()) {
      this.context.countFor(session.ownerPort);
      session.everySecond(store.clock.unixMs, config.timeout);
      if (store.clock.unixMs - session.state.lastUseMs <= 1000) active++;
    }
    return active;
  }

  /** Answers the requests already received and closes all sessions. */
  end(): void {
    this.isEnding = true;
    this.pressure.report.end();
    this.moves.callOffAll();
    // The mail may hold the only copy of an element that was popped for a client.
    this.deliverMail();
    for (const session of this.sessions.values()) session.end();
    this.libraryCalls.end();
    if (!this.isInTurn) this.held.commit();
  }

  /** Like `end`, but only for ordinary clients. */
  closeOrdinary(): void {
    for (const session of this.sessions.values()) if (isOrdinary(session)) session.end();
  }

  /** Warns at most once a minute, to avoid flooding the log. */
  warnOfHttp(remote: string): void {
    const now = this.context.store.clock.unixMs;
    if (now - this.warnedOfHttpMs < HTTP_WARNING_EVERY_MS) return;
    this.warnedOfHttpMs = now;
    this.context.log("warning", `${HTTP_WARNING} Connection from ${remote} aborted.`);
  }
}

const idBytes = new Float64Array(1);

/** Mail about a client begins with its ID. The bytes are valid until the next call. */
function bytesOf(id: number): Uint8Array {
  idBytes[0] = id;
  return new Uint8Array(idBytes.buffer);
}

function idIn(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0, true);
}

function acceptedLine(link: Link, isUnix: boolean): string {
  // A unix socket's address is its path and the port 0.
  return isUnix
    ? `Accepted connection to ${link.local.replace(/:0$/, "")}`
    : `Accepted ${link.remote}`;
}
