/**
 * One connection: takes bytes from its link, runs the requests in them in order, and writes all
 * replies of a turn at once.
 *
 * `phase` holds its lifecycle state, and `waits` the reason it is not running requests. The session
 * also stops while it has too much pending output. It keeps reading meanwhile, up to
 * client-query-buffer-limit, both to notice a disconnect and because a client may send a whole
 * pipeline before reading. It stops reading early only while it waits for the server, or memory is
 * short: see `memory-pressure.ts`.
 */

import { assert } from "../../base/assert.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { clientLine } from "../../commands/connection/client-line.ts";
import type { TrackingOptions } from "../../commands/core/hosts/connection.ts";
import { listeningBytes, Subscriptions } from "../../commands/core/hosts/pubsub.ts";
import type { ReplicaOptions } from "../../commands/core/hosts/replication.ts";
import type { SessionUser } from "../../commands/core/hosts/server.ts";
import type { Block, ReplySetting, Session } from "../../commands/core/session.ts";
import { Transaction } from "../../commands/core/transaction.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { quote } from "../../config/quoting.ts";
import type { Link, LinkHandler } from "../../env/env.ts";
import type { AcceptedHandle } from "../../env/sockets/libuv/socket-link.ts";
import {
  CLASS_NORMAL,
  CLASS_PUBSUB,
  CLASS_REPLICA,
  type ClientTotals,
} from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";
import { mustLogIn } from "../dispatch/permissions.ts";
import type { MemoryClient } from "./client-memory.ts";
import { SessionRow, type ShownSession } from "./client-row.ts";
import { type ConnectionState, newState, stateAfterReset } from "./connection-state.ts";
import { SessionInput } from "./input.ts";
import type { BufferLimits, PressedClient } from "./memory-pressure.ts";
import { type OutputOwner, SessionOutput } from "./output.ts";
import { comesAfter, type Phase, type WaitsFor } from "./phase.ts";
import { Pushes } from "./pushes.ts";
import { advanceReplyMode, discardsReplies, setReplyMode } from "./reply-mode.ts";
import type { RequestSession } from "./requests.ts";
import type { MoveOrder, SessionHost, SessionStart } from "./session-host.ts";
import type { StreamClient, StreamEvents } from "./stream-client.ts";
import { SessionWaits } from "./waits.ts";

const DENIED_CERTIFICATES = statIndex("acl_denied_certificate");
const REPLICA_OUTPUT = statIndex("net_repl_output_bytes");
const NET_INPUT = statIndex("net_input_bytes");
const READS = statIndex("reads_processed");
const QUERY_LIMIT = statIndex("query_limit_disconnections");
const PROTOCOL_ERRORS = statIndex("protocol_errors");
const EVICTED = statIndex("evicted_clients");
/** How long an idle client keeps its request buffer, as in Redis. */
const KEEP_BUFFER_MS = 2000;
/** How many bytes of an oversized request are logged. */
const SHOWN_BYTES = 64;

export class ClientSession
  implements
    LinkHandler,
    MemoryClient,
    OutputOwner,
    PressedClient,
    RequestSession,
    Session,
    ShownSession,
    StreamClient
{
  readonly id: number;
  readonly server: ThreadContext;
  readonly row: number;
  readonly ownerPort: number;
  readonly node: number;
  readonly createdMs: number;
  readonly remote: string;
  readonly local: string;
  readonly isUnix: boolean;
  readonly isLocal: boolean;
  readonly isSecure: boolean;
  readonly isHttp: boolean;
  readonly isSentinel: boolean;
  private mayHaveCertificate: boolean;
  /** The state that moves with the client to another thread. The other fields stay on this one. */
  state: ConnectionState;
  /** Set while the session should move at its next opportunity. */
  moveOrder: MoveOrder | null = null;
  readonly totals: ClientTotals;
  /** One of the CLASS constants. */
  kind: number = CLASS_NORMAL;
  isMonitoring = false;
  readonly isApplying: boolean = false;
  isPausable = true;
  replica: ReplicaOptions | null = null;
  tracking: TrackingOptions | null = null;
  caching: boolean | null = null;
  readonly transaction: Transaction = new Transaction();
  readonly subscriptions: Subscriptions = new Subscriptions();
  isNested = false;
  progress: unknown = null;
  phase: Phase = "open";
  readonly waits: SessionWaits = new SessionWaits(this);
  /** Reading has stopped because too much input is waiting to run. */
  isReadingPaused = false;
  /** The session is waiting, muted or listening, or should move. */
  hasAfterRequestWork = false;
  /** The session subscribes, tracks or monitors, so pushes are interleaved with its replies. */
  isListening = false;
  readonly input: SessionInput;
  /** The session's commands need the slow path. */
  private isSpecial = false;
  /** The session's turn is under way. */
  isRunning = false;
  /** The listener for a replication stream's events. */
  private streamEvents: StreamEvents | null = null;
  readonly link: Link;
  /** The session lasts only until the first thread has taken its connection. */
  isGivenAway = false;
  memoryBytes = 0;
  requestBytes = 0;
  awaitedBytes = 0;
  isReserved = false;
  readonly pushes: Pushes = new Pushes();
  readonly host: SessionHost<ClientSession>;
  readonly output: SessionOutput;
  readonly shown: SessionRow;

  constructor(host: SessionHost<ClientSession>, link: Link, start: SessionStart) {
    const { clientMemory, context } = host;
    this.server = context;
    this.id = start.id;
    this.row = start.row;
    this.totals = context.clients.totals(start.row);
    this.ownerPort = start.ownerPort;
    this.node = context.cluster === null ? start.ownerPort : 0;
    this.isSecure = link.isSecure === true;
    this.isHttp = link.isHttp === true;
    const sentinelPort = context.groups === null ? 0 : context.config.number("sentinel-port");
    this.isSentinel = sentinelPort !== 0 && link.local.endsWith(`:${sentinelPort}`);
    this.mayHaveCertificate = this.isSecure;
    const { isUnix, moved } = start;
    const { local, remote } = link;
    const origin = moved?.origin ?? {
      createdMs: context.store.clock.unixMs,
      remote,
      local,
      isUnix,
    };
    this.state = moved ?? newState(origin, context.services.users.initial);
    this.createdMs = origin.createdMs;
    this.remote = origin.remote;
    this.local = origin.local;
    this.isUnix = isUnix;
    this.isLocal = isUnix || isLoopback(this.remote);
    this.link = link;
    this.input = new SessionInput(context.store.heap);
    this.host = host;
    this.output = new SessionOutput(this, link, host.held);
    this.shown = new SessionRow(this, clientMemory, link);
    if (moved === undefined) this.shown.publishAll();
    else context.clients.setDescriptor(this.row, link.descriptor);
    this.updateSlowPath();
    this.shown.publishUse();
  }

  // The view of `state` that handlers have: see `Session`.
  get db(): number {
    return this.state.db;
  }
  set db(value: number) {
    this.state.db = value;
  }
  get proto(): number {
    return this.state.proto;
  }
  set proto(value: number) {
    this.state.proto = value;
  }
  get name(): string {
    return this.state.name;
  }
  set name(value: string) {
    this.state.name = value;
  }
  get libName(): string {
    return this.state.libName;
  }
  set libName(value: string) {
    this.state.libName = value;
  }
  get libVersion(): string {
    return this.state.libVersion;
  }
  set libVersion(value: string) {
    this.state.libVersion = value;
  }
  get readonlyMode(): boolean {
    return this.state.readonlyMode;
  }
  set readonlyMode(value: boolean) {
    this.state.readonlyMode = value;
  }
  get isAsking(): boolean {
    return this.state.isAsking;
  }
  set isAsking(value: boolean) {
    this.state.isAsking = value;
  }
  get noTouch(): boolean {
    return this.state.noTouch;
  }
  set noTouch(value: boolean) {
    this.state.noTouch = value;
  }
  get noEvict(): boolean {
    return this.state.noEvict;
  }
  set noEvict(value: boolean) {
    this.state.noEvict = value;
  }
  get takesRedirects(): boolean {
    return this.state.takesRedirects;
  }
  set takesRedirects(value: boolean) {
    this.state.takesRedirects = value;
  }
  get user(): SessionUser {
    return this.state.user;
  }
  get isAuthenticated(): boolean {
    return this.state.isAuthenticated;
  }

  /** False if the client is tied to this thread, possibly for long. */
  get mayMove(): boolean {
    return (
      this.phase === "open" &&
      this.link.detach !== undefined &&
      !this.isListening &&
      !this.isStream &&
      this.replica === null &&
      !this.isReserved &&
      !this.server.clients.moves.isPinned(this.row)
    );
  }

  /**
   * True if the session is between two requests and its client is reading. Replies may still wait
   * for the journal.
   */
  get mayStopToMove(): boolean {
    const { input, transaction, waitsFor } = this;
    return (
      this.mayMove &&
      (waitsFor === "nothing" || waitsFor === "move") &&
      this.progress === null &&
      input.parser.idle &&
      !input.hasRequest &&
      !transaction.isOpen &&
      transaction.watches.length === 0 &&
      this.pushes.isEmpty &&
      !this.output.isPaused &&
      this.link.pending() === 0
    );
  }

  setMoveOrder(order: MoveOrder | null): void {
    this.moveOrder = order;
    this.findAfterRequestWork();
  }

  /** Queues input that did not come through `onData`. It runs at the next `resume`. */
  addInput(bytes: Uint8Array, length: number): void {
    this.server.stats.add(NET_INPUT, length);
    this.totals[0] += length;
    this.input.backlog.keep(bytes, 0, length);
  }

  /**
   * Ends the wait for a move that has failed. The caller must `resume` the session between turns.
   */
  stay(): void {
    if (this.waitsFor !== "move") return;
    this.waits.set("nothing");
    if (!this.isReadingPaused) this.link.resume();
  }

  /** Called once another thread has taken the client and its row. */
  movedAway(): void {
    this.advance("closed");
    this.input.release();
    this.link.destroy();
  }

  track(options: TrackingOptions | null): void {
    const { tracking } = this.server.services;
    for (const prefix of this.tracking?.prefixes ?? [])
      this.subscriptions.bytes -= listeningBytes(prefix);
    for (const prefix of options?.prefixes ?? [])
      this.subscriptions.bytes += listeningBytes(prefix);
    this.caching = null;
    this.tracking = options;
    if (options === null) tracking.end(this);
    else tracking.begin(this);
    this.updateSlowPath();
  }

  onData(chunk: Uint8Array, length: number): void {
    const { host, server } = this;
    // Delivers mail first: a change acknowledged elsewhere must be announced before the next reply.
    if (this.isSpecial) host.deliverMail();
    server.countFor(this.ownerPort);
    server.stats.add(NET_INPUT, length);
    server.stats.add(READS, 1);
    this.totals[0] += length;
    if (this.mayHaveCertificate) this.loginByCertificate();
    host.dispatcher.readClock();
    this.state.lastUseMs = server.store.clock.unixMs;
    if (this.phase !== "open") return;
    assert(server.clients.isOn(server.thread, this), "a thread reads for a client of another");
    if (server.clients.isKilled(this.row, this.id)) {
      // Another thread has killed the session, and its wake-up may arrive only later.
      this.closeKilled();
    } else if (this.isStopped || this.isRunning || this.input.backlog.length > 0) {
      this.keep(chunk, 0, length);
    } else {
      this.turn(chunk, 0, length, false);
    }
  }

  /** Runs as much of `start..end` as possible and writes the replies. */
  private turn(chunk: Uint8Array, start: number, end: number, isBacklog: boolean): void {
    const { host, server } = this;
    const { dispatcher } = host;
    const { reply } = server;
    if (host.hasTurnHooks) host.beforeTurn(this);
    if (this.phase === "closed") return;
    this.isRunning = true;
    host.isInTurn = true;
    if (this.isSpecial) {
      dispatcher.setSlowPath(true);
      host.parserLimits.unauthenticated = mustLogIn(this);
    }
    this.output.limitReply();
    reply.proto = this.proto;
    server.store.touches = !this.noTouch;
    server.store.needsCommit = false;
    dispatcher.lastCommand = this.state.lastCommand;
    this.writePushes(reply);
    const at = host.requests.run(this, chunk, start, end, reply);
    if (this.isSpecial) dispatcher.setSlowPath(false);
    if (this.isSpecial || this.transaction.isOpen) this.shown.publishCounts();
    host.parserLimits.unauthenticated = false;
    this.state.lastCommand = dispatcher.lastCommand;
    this.totals[2] += dispatcher.count();
    if (at < end && !this.isClosing) {
      if (isBacklog) this.input.backlog.putBack(chunk, at, end);
      else this.keep(chunk, at, end);
    }
    // Publish first: a client that has the reply may ask another thread about this session.
    this.shown.publishUse();
    this.output.flush();
    this.isRunning = false;
    host.isInTurn = false;
    this.turnDone();
    if (host.hasTurnHooks) host.afterTurn(this);
    host.events.take();
    if (host.hasDue) host.sendDue();
  }

  /** Ends the session if this was its last turn. */
  turnDone(): void {
    if (this.phase === "linkGone") {
      if (this.isBlocked || !this.hasWork) this.finish();
      return;
    }
    if (this.phase === "peerEnded" || this.phase === "leaving") {
      if (this.isBlocked) this.giveUp();
      else if (!this.hasWork) this.advance("closing");
    }
    if (this.phase === "closing") this.output.end();
    else if (this.phase !== "closed" && this.output.countedBytes > 0) this.shown.publishUse();
  }

  requestDone(reply: Reply, mark: number): boolean {
    if (this.isStream && reply.length > mark) {
      // The replica would mistake the reply for part of the stream.
      this.server.log("warning", `Closing a replica that asked for a reply: ${this.describe()}`);
      this.destroy();
      return false;
    }
    this.streamEvents?.heard?.();
    if (this.waitsFor !== "nothing") return false;
    if (this.isMuted && !this.hasPushed && !this.state.replies.isTrimmed) reply.truncate(mark);
    if (this.isListening) this.writePushes(reply);
    advanceReplyMode(this.state.replies);
    this.output.limitReply();
    this.findAfterRequestWork();
    return this.moveOrder === null || !this.host.stopToMove(this);
  }

  trimMuted(reply: Reply, mark: number): void {
    if (!this.isMuted) return;
    reply.truncate(mark);
    this.state.replies.isTrimmed = true;
  }

  writeEvents(reply: Reply): void {
    // The reply to a muted request is dropped, with all that it contains.
    if (this.isListening && (!this.isMuted || this.hasPushed)) this.writePushes(reply);
  }

  private writePushes(reply: Reply): void {
    this.host.events.take();
    if (!this.isClosing && !this.isStream) this.pushes.writeTo(reply, this);
  }

  /** Closes a session whose user has lost access. The current reply is still sent. */
  closeForUser(): void {
    if (this.isRunning) this.closeAfterReply();
    else this.destroy();
  }

  flush(): boolean {
    return this.output.flush();
  }

  get waitsFor(): WaitsFor {
    return this.waits.reason;
  }

  hold(): (write: (reply: Reply) => void) => void {
    return this.waits.hold();
  }

  block(block: Block): void {
    this.waits.block(block);
  }

  /** Queues a push message. Queued messages are sent together, before the next turn. */
  queuePush(bytes: Uint8Array): void {
    if (this.isClosing || this.phase === "linkGone") return;
    if (this.pushes.messages.push(bytes) > 1) return;
    if (this.isRunning || this.isMonitoring) this.host.due(this);
    else this.host.pushed(this);
  }

  closeForLoss(): void {
    this.pushes.isLost = true;
    this.host.due(this);
  }

  carriesMessages(): void {
    this.output.carriesMessages();
  }

  /** Sends the output queued since the last turn. */
  sendDue(): void {
    this.pushes.sendTo(this);
  }

  /** Abandons the requests that have not run yet. */
  giveUp(): void {
    if (this.phase === "leaving") {
      this.advance("closing");
    } else if (this.phase === "peerEnded" && this.output.isHolding) {
      // The client may still read, and the replies to its earlier writes wait for the journal.
      this.server.countFor(this.ownerPort);
      this.waits.leavePostponed();
      this.waits.leaveBlock();
      this.advance("closing");
    } else {
      this.destroy();
    }
  }

  protocolError(reply: Reply): void {
    const mark = reply.length;
    const { error } = this.input.parser;
    this.server.stats.add(PROTOCOL_ERRORS, 1);
    reply.error(`ERR Protocol error: ${error}`);
    this.tell((client) => `Protocol error (${error}) from client: ${client}`);
    if (this.isMuted) reply.truncate(mark);
    this.close();
  }

  /**
   * Buffers input for later. While the session waits for a lock or a reply, it stops reading once
   * the buffer is large, which slows the client down.
   */
  private keep(chunk: Uint8Array, start: number, end: number): void {
    const { backlog } = this.input;
    if (!this.server.store.budget.mayFill(backlog.length, backlog.capacity, end - start)) {
      this.overBudget();
      return;
    }
    backlog.keep(chunk, start, end);
    const { length } = backlog;
    if (this.waitsForOthers && length > this.host.parserLimits.queryMax) {
      this.overQueryLimit(backlog.bytes, backlog.start, backlog.end);
      return;
    }
    if (length <= this.bufferLimits.inputBytes) {
      if (this.server.store.budget.isLimited) this.shown.publishUse();
      return;
    }
    if (!this.buffersInput && this.phase !== "linkGone") {
      this.isReadingPaused = true;
      this.link.pause();
      this.shown.publishFlags();
    }
    this.shown.publishUse();
  }

  /** The session waits for an event or for its own client, rather than for the server. */
  private get waitsForOthers(): boolean {
    return this.isHeldUp || this.output.isPaused;
  }

  private get buffersInput(): boolean {
    return this.waitsForOthers && this.host.pressure.keepsReading(this);
  }

  readOn(): boolean {
    if (!this.buffersInput || this.isClosing || this.phase === "linkGone") return false;
    this.resumeReading();
    return true;
  }

  get bufferLimits(): BufferLimits {
    return this.host.pressure.limitsOf(this);
  }

  get unfinishedBytes(): number {
    const { input, transaction } = this;
    return (
      input.parser.heldBytes + input.httpBytes + (transaction.isOpen ? transaction.queuedBytes : 0)
    );
  }

  admitData(): number {
    return this.host.pressure.admit(this);
  }

  mustWaitForMemory(): boolean {
    return this.host.pressure.holdsBack(this);
  }

  overQueryLimit(source: Uint8Array, start: number, end: number): void {
    const { server } = this;
    server.stats.add(QUERY_LIMIT, 1);
    const shown = quote(latin1(source, start, Math.min(end, start + SHOWN_BYTES)));
    server.log(
      "warning",
      `Closing client that reached max query buffer length: ${this.describe()} ` +
        `(qbuf initial bytes: ${shown})`,
    );
    this.destroy();
  }

  overBudget(): void {
    const { server } = this;
    server.stats.add(QUERY_LIMIT, 1);
    server.log(
      "warning",
      `Closing a client whose input does not fit in memory: ${this.describe()}`,
    );
    this.destroy();
  }

  /** Runs the buffered requests, unless the session is still stopped. */
  resume(): void {
    if (this.isClosing) return;
    if (this.waitsFor === "lock") this.waits.set("nothing");
    if (this.isStopped || this.isRunning) return;
    this.sendDue();
    if (this.input.isEmpty) {
      this.turnDone();
      return;
    }
    const { backlog } = this.input;
    const { end, start } = backlog;
    this.server.countFor(this.ownerPort);
    this.host.dispatcher.readClock();
    this.state.lastUseMs = this.server.store.clock.unixMs;
    this.turn(backlog.take(), start, end, true);
    const isWaiting = backlog.length > 0 && !this.buffersInput;
    if (!isWaiting && !this.isClosing && this.phase !== "linkGone") this.resumeReading();
  }

  /** Closes a session that was killed, or evicted to free client memory. */
  closeKilled(): void {
    if (this.phase === "closed") return;
    if (this.server.clients.isEvicted(this.row)) {
      this.server.countFor(this.ownerPort);
      this.server.stats.add(EVICTED, 1);
      this.server.log("notice", `Evicting client: ${this.describe()}`);
    }
    this.destroy();
  }

  /** Enforces the idle timeout and output limits, which also apply to inactive clients. */
  everySecond(unixMs: number, timeoutSeconds: number): void {
    if (this.output.everySecond()) this.state.lastUseMs = unixMs;
    if (this.hasWork) return;
    const { parser } = this.input;
    const idleMs = unixMs - this.state.lastUseMs;
    if (timeoutSeconds > 0 && idleMs > timeoutSeconds * 1000 && this.mayBeIdle) {
      this.tell((client) => `Closing idle client ${client}`);
      this.destroy();
    } else if (idleMs > KEEP_BUFFER_MS && parser.capacity > 0) {
      parser.trim();
      this.shown.publishUse();
    }
  }

  /** Frees the buffer of the last request at once, rather than after KEEP_BUFFER_MS. */
  trimInput(): void {
    const { hasRequest, parser } = this.input;
    const { inputBytes } = this.bufferLimits;
    if (hasRequest || parser.capacity <= inputBytes || parser.heldBytes > inputBytes) return;
    parser.trim();
    this.shown.publishUse();
  }

  onDrain(): void {
    if (this.phase === "closed") return;
    this.state.lastUseMs = this.server.store.clock.unixMs;
    this.shown.publishUse();
    this.streamEvents?.drained();
    if (!this.output.isPaused || this.output.pending > 0) return;
    this.output.isPaused = false;
    this.resume();
  }

  onEnd(): void {
    if (this.phase !== "open") return;
    this.tell((client) => `Client closed connection ${client}`);
    this.advance("peerEnded");
    if (this.isHeldUp) this.giveUp();
    if (!this.isRunning) this.turnDone();
  }

  onClosing(): void {
    if (this.phase !== "closed") this.server.clients.setDescriptor(this.row, -1);
  }

  onClose(): void {
    if (this.phase === "linkGone" || this.phase === "closed") return;
    this.output.isPaused = false;
    if (this.phase === "open") this.tell((client) => `Client lost its connection ${client}`);
    if (this.phase === "closing" || this.isHeldUp || !this.hasWork) {
      this.finish();
      return;
    }
    this.advance("linkGone");
    if (!this.isStopped) this.resume();
  }

  /** Runs nothing more, and closes the link once the replies so far are sent. */
  private close(): void {
    if (this.phase === "linkGone") this.destroy();
    else if (!this.isClosing) this.advance("closing");
  }

  /** Ends the session and releases its resources. */
  private finish(): void {
    assert(this.server.clients.isOn(this.server.thread, this), "a moving session ends");
    this.advance("closed");
    this.input.release();
    this.server.countFor(this.ownerPort);
    this.waits.leavePostponed();
    this.waits.leaveBlock();
    if (this.isMonitoring) this.host.monitors.leave(this);
    endTransaction(this);
    this.server.services.channels.leave(this);
    this.server.services.tracking.end(this);
    this.shown.countAmongAll(-1);
    this.host.closed(this);
    this.streamEvents?.closed();
  }

  closeAfterReply(): void {
    this.close();
    this.publish();
  }

  closeSilently(): void {
    this.host.warnOfHttp(this.remote);
    this.server.reply.truncate(0);
    this.destroy();
  }

  /** Closes at once. */
  destroy(): void {
    if (this.phase === "closed") return;
    this.finish();
    this.link.destroy();
  }

  /**
   * Runs the received requests unless the session waits for an event, sends the replies, and
   * closes.
   */
  end(): void {
    if (this.phase === "open" || this.phase === "peerEnded") {
      this.advance(this.isHeldUp ? "closing" : "leaving");
    }
    if (!this.isRunning) this.turnDone();
  }

  reset(): void {
    endTransaction(this);
    this.server.services.channels.leave(this);
    if (this.isRunning && !this.isMuted) this.writePushes(this.server.reply);
    this.track(null);
    this.kind = CLASS_NORMAL;
    this.state = stateAfterReset(this.state, this.server.services.users.initial);
    this.updateSlowPath();
    this.server.reply.proto = 2;
    this.server.store.touches = true;
    if (this.isMonitoring) {
      this.isMonitoring = false;
      this.host.monitors.leave(this);
    }
    this.findAfterRequestWork();
    this.publish();
  }

  monitor(): boolean {
    if (this.isMonitoring) return false;
    this.isMonitoring = true;
    this.findAfterRequestWork();
    this.host.monitors.join(this);
    this.shown.publishFlags();
    return true;
  }

  refuse(error: string): void {
    const line = latin1Bytes(`-${error}\r\n`);
    this.link.write(line, 0, line.length);
    this.closeAfterReply();
    this.turnDone();
  }

  answerEarly(mark: number, error: string): boolean {
    // TLS and HTTP send nothing without the event loop.
    if (this.link.readNow === undefined || this.isHttp) return false;
    if (this.isClosing || this.phase === "linkGone") return true;
    if (!this.output.endEarly(mark, latin1Bytes(this.isMuted ? "" : `-${error}\r\n`))) return false;
    this.advance("closing");
    return true;
  }

  giveAway(): AcceptedHandle | string | null {
    const handle = this.link.giveAway?.() ?? null;
    this.isGivenAway = handle !== null;
    if (this.isGivenAway) this.waits.hold();
    return handle;
  }

  private advance(to: Phase): void {
    assert(comesAfter(to, this.phase), "a session went back in its life");
    this.phase = to;
  }

  /** The session runs no more requests. */
  get isClosing(): boolean {
    return this.phase === "closing" || this.phase === "closed";
  }

  get mayBlock(): boolean {
    return !this.isNested;
  }

  /** The command under way waits for an event. */
  get isBlocked(): boolean {
    return this.waitsFor === "event";
  }

  /** The wait may be long, so it is abandoned if the client leaves. */
  private get isHeldUp(): boolean {
    return this.waitsFor === "pause" || this.waitsFor === "event";
  }

  private get isStopped(): boolean {
    return this.waitsFor !== "nothing" || this.output.isPaused;
  }

  private resumeReading(): void {
    if (!this.isReadingPaused) return;
    this.isReadingPaused = false;
    this.link.resume();
    this.shown.publishFlags();
  }

  /** Some received request has not finished. */
  private get hasWork(): boolean {
    return this.waitsFor !== "nothing" || !this.input.isEmpty;
  }

  get isMuted(): boolean {
    return this.state.replies.isMuted;
  }

  /** As in Redis, replies to the SUBSCRIBE family are pushes, which CLIENT REPLY does not mute. */
  private get hasPushed(): boolean {
    const command = this.server.commands.list[this.host.dispatcher.lastCommand];
    return this.isRunning && command?.changesSubscriptions === true;
  }

  /** The session's next request can be read and answered outside a turn: see busy-responder.ts. */
  get isBetweenRequests(): boolean {
    const { input, waitsFor } = this;
    const mayRun = waitsFor === "nothing" || waitsFor === "lock" || waitsFor === "move";
    const isFree = !this.isRunning && mayRun && this.progress === null;
    return (
      isFree &&
      this.phase === "open" &&
      !this.isMonitoring &&
      !discardsReplies(this.state.replies) &&
      this.streamEvents === null &&
      input.parser.idle &&
      !input.hasRequest
    );
  }

  /** As in Redis, the idle timeout does not apply to clients that only listen. */
  private get mayBeIdle(): boolean {
    return !this.isMonitoring && this.subscriptions.isEmpty && this.streamEvents === null;
  }

  /** Bytes allocated for input that has not run yet. */
  get inputBytes(): number {
    return this.input.capacity;
  }

  get outputBytes(): number {
    return this.output.pending;
  }

  get transitBytes(): number {
    return this.link.inTransit?.() ?? 0;
  }

  subscriptionsChanged(): void {
    this.kind = this.subscriptions.isEmpty ? CLASS_NORMAL : CLASS_PUBSUB;
    this.updateSlowPath();
    this.publish();
  }

  updateSlowPath(): void {
    const { isAuthenticated, subscriptions, user } = this;
    const mayAll = user.isFree && isAuthenticated;
    const isTracking = this.tracking !== null;
    this.isSpecial =
      !mayAll ||
      this.isSentinel ||
      this.isReserved ||
      isTracking ||
      this.takesRedirects ||
      this.isAsking ||
      !subscriptions.isEmpty ||
      this.isStream;
    this.findAfterRequestWork();
    this.shown.publishCounts();
    if (!this.isRunning) return;
    this.host.dispatcher.setSlowPath(this.isSpecial);
    this.host.parserLimits.unauthenticated = mustLogIn(this);
  }

  /** Called on the first bytes after the TLS handshake: see `tls-auth-clients-user`. */
  private loginByCertificate(): void {
    const { config, services } = this.server;
    this.mayHaveCertificate = false;
    const name = config.text("tls-auth-clients-user") === "CN" ? this.link.peerName?.() : undefined;
    if (name === undefined) return;
    if (services.users.info(name)?.flags.includes("on")) this.login(services.users.find(name)!);
    else this.server.stats.add(DENIED_CERTIFICATES, 1);
  }

  login(user: SessionUser): void {
    this.state.user = user;
    this.state.isAuthenticated = true;
    this.updateSlowPath();
    this.publish();
  }

  setReply(setting: ReplySetting): void {
    setReplyMode(this.state.replies, setting);
    this.findAfterRequestWork();
  }

  private findAfterRequestWork(): void {
    const { isMonitoring, state, subscriptions, tracking, waitsFor } = this;
    this.isListening = isMonitoring || tracking !== null || !subscriptions.isEmpty;
    this.hasAfterRequestWork =
      waitsFor !== "nothing" ||
      this.isListening ||
      discardsReplies(state.replies) ||
      this.isStream ||
      this.moveOrder !== null;
  }

  publish(): void {
    this.shown.publish();
  }

  /** The CLIENT LIST line, for the log. `unwritten` adds reply bytes not yet given to the link. */
  describe(unwritten = 0): string {
    const own = this.server.clients.read(this.row);
    if (own === null) return `id=${this.id}`;
    // The row does not reflect the current turn yet.
    own.command = this.isRunning ? this.host.dispatcher.lastCommand : this.state.lastCommand;
    own.outputBytes = this.link.pending() + unwritten;
    own.queryBytes = this.input.unparsed;
    return clientLine(this.server, own);
  }

  /** Logs an event about this client, if the log level is verbose enough. */
  private tell(line: (client: string) => string): void {
    if (this.server.isTalkative) this.server.log("verbose", line(this.describe()));
  }

  /** Sends push messages. True if the bytes may be reused at once. */
  send(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.isClosing || this.phase === "linkGone" || this.isStream) return true;
    this.server.countFor(this.ownerPort);
    const isFree = this.output.push(bytes, start, end);
    this.state.lastUseMs = this.server.store.clock.unixMs;
    this.shown.publishUse();
    return isFree;
  }

  closeOverLimit(): void {
    if (this.phase === "closed") return;
    this.server.countFor(this.ownerPort);
    this.output.closeOverLimit();
  }

  beginStream(events: StreamEvents, kind: number = CLASS_REPLICA): void {
    this.link.stopBatching?.();
    this.link.carryStream?.();
    this.streamEvents = events;
    this.kind = kind;
    this.isPausable = false;
    this.updateSlowPath();
    this.findAfterRequestWork();
    this.publish();
  }

  get isStream(): boolean {
    return this.streamEvents !== null;
  }

  stream(bytes: Uint8Array, start: number, end: number): boolean {
    // CLIENT KILL on another thread takes effect with its reply, even if this thread wakes later.
    if (this.phase !== "open" || this.server.clients.isKilled(this.row, this.id)) return true;
    this.countStreamed(end - start);
    return this.link.write(bytes, start, end);
  }

  countStreamed(bytes: number): void {
    this.server.countFor(this.ownerPort);
    this.server.stats.add(REPLICA_OUTPUT, bytes);
  }

  lend(recall: () => void): number {
    return this.phase === "open" && this.outputBytes === 0 ? (this.link.lend?.(recall) ?? -1) : -1;
  }

  /** An owner's port shows the keys of that owner only. */
  seesSlot(slot: number): boolean {
    const { config, topology } = this.server;
    if (this.ownerPort < 0 || config.ownersSeeAll) return true;
    const { firstSlot, lastSlot } = topology!.nodes[this.ownerPort]!;
    return slot >= firstSlot && slot <= lastSlot;
  }
}

function isLoopback(remote: string): boolean {
  return remote.startsWith("127.") || remote.startsWith("[::1]");
}
