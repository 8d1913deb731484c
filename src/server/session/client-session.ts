/**
 * One connection: takes bytes from its link, runs the requests in them in order, and writes all
 * replies of a turn at once.
 *
 * `phase` holds its lifecycle state (`lifecycle.ts`), and `waits` the reason it is not running
 * requests. The session also stops while it has too much pending `output`. Meanwhile `input`
 * buffers what arrives.
 */

import { assert } from "../../base/assert.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import type { TrackingOptions } from "../../commands/core/hosts/connection.ts";
import { listeningBytes, Subscriptions } from "../../commands/core/hosts/pubsub.ts";
import type { ReplicaOptions } from "../../commands/core/hosts/replication.ts";
import type { SessionUser } from "../../commands/core/hosts/server.ts";
import type { Block, ReplySetting, Session } from "../../commands/core/session.ts";
import { Transaction } from "../../commands/core/transaction.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { type Link, type LinkHandler, NO_PART } from "../../env/env.ts";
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
import { loginByCertificate } from "./certificate-login.ts";
import type { MemoryClient } from "./client-memory.ts";
import { SessionRow, type ShownSession } from "./client-row.ts";
import { type ConnectionState, newState, stateAfterReset } from "./connection-state.ts";
import { type InputOwner, SessionInput } from "./input.ts";
import {
  closeAfterReplies,
  closeAfterRequests,
  closeAtUnrunRequest,
  closeKilled,
  closeNow,
  type EndingSession,
  linkClosed,
  peerEnded,
  turnDone,
} from "./lifecycle.ts";
import type { BufferLimits, PressedClient, Waiter } from "./memory-pressure.ts";
import { type OutputOwner, SessionOutput } from "./output.ts";
import type { Phase, WaitsFor } from "./phase.ts";
import { isLoopbackAddress } from "./protected-mode.ts";
import { Pushes } from "./pushes.ts";
import { advanceReplyMode, discardsReplies, setReplyMode } from "./reply-mode.ts";
import type { RequestSession } from "./requests.ts";
import type { MoveOrder, SessionHost, SessionStart } from "./session-host.ts";
import type { StreamClient, StreamEvents } from "./stream-client.ts";
import { SessionWaits } from "./waits.ts";

const REPLICA_OUTPUT = statIndex("net_repl_output_bytes");
const NET_INPUT = statIndex("net_input_bytes");
const READS = statIndex("reads_processed");
const PROTOCOL_ERRORS = statIndex("protocol_errors");
/** How long an idle client keeps its request buffer, as in Redis. */
const KEEP_BUFFER_MS = 2000;

export class ClientSession
  implements
    EndingSession,
    InputOwner,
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
  /**
   * `requestDone` must run after each request, because the session is waiting, muted, listening, a
   * replication stream or due to move.
   */
  hasAfterRequestWork = false;
  /** The session subscribes, tracks or monitors, so pushes are interleaved with its replies. */
  isListening = false;
  readonly input: SessionInput;
  /** The session's commands need the slow path. */
  private isSpecial = false;
  /** The session's turn is under way. */
  isRunning = false;
  /** The listener for a replication stream's events. */
  streamEvents: StreamEvents | null = null;
  readonly link: Link;
  /** The socket is being handed to the first thread, and this session ends once it is taken. */
  isGivenAway = false;
  memoryBytes = 0;
  requestBytes = 0;
  awaitedBytes = 0;
  promisedBytes = 0;
  isReserved = false;
  /** Set until the session is idle. Meanwhile its pops are skipped if the client has left. */
  hasWaitedForMemory = false;
  readonly isConnection: true = true;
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
    this.isLocal = isUnix || isLoopbackAddress(this.remote);
    this.link = link;
    this.input = new SessionInput(this);
    this.host = host;
    this.output = new SessionOutput(this, link, host.held);
    this.shown = new SessionRow(this, clientMemory, link);
    if (moved === undefined) this.shown.publishAll();
    else context.clients.setDescriptor(this.row, link.descriptor);
    this.updateSlowPath();
    this.shown.publishUse();
  }

  // Accessors that expose `state` to command handlers: see `Session`.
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

  setMoveOrder(order: MoveOrder | null): void {
    this.moveOrder = order;
    this.findAfterRequestWork();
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

  preview(chunk: Uint8Array, start: number, end: number, isFirst: boolean): number {
    return this.host.requests.batch.add(chunk, start, end, isFirst, this.state.db);
  }

  onData(chunk: Uint8Array, length: number): void {
    this.onPart(chunk, 0, length, NO_PART);
  }

  onPart(chunk: Uint8Array, start: number, end: number, part: number): void {
    const { host, server } = this;
    const length = end - start;
    // Deliver other threads' messages first: a notification of an acknowledged write must precede
    // this client's next reply.
    if (this.isSpecial) host.deliverMail();
    server.countFor(this.ownerPort);
    server.stats.add(NET_INPUT, length);
    server.stats.add(READS, 1);
    this.totals[0] += length;
    if (this.mayHaveCertificate) {
      this.mayHaveCertificate = false;
      loginByCertificate(server, this.link, this);
    }
    host.dispatcher.readClock();
    this.state.lastUseMs = server.store.clock.unixMs;
    if (this.phase !== "open") return;
    assert(server.clients.isOn(server.thread, this), "a thread reads for a client of another");
    if (server.clients.isKilled(this.row, this.id)) {
      // Another thread has killed the session, and its wake-up may arrive only later.
      closeKilled(this);
    } else if (this.isStopped || this.isRunning || this.input.backlog.length > 0) {
      this.input.keep(chunk, start, end);
    } else {
      this.turn(chunk, start, end, part, false);
    }
  }

  /** Runs as much of `start..end` as possible and writes the replies. */
  private turn(
    chunk: Uint8Array,
    start: number,
    end: number,
    part: number,
    isBacklog: boolean,
  ): void {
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
      this.waits.isInRead = !isBacklog;
    }
    this.output.limitReply();
    reply.proto = this.proto;
    server.store.touches = !this.noTouch;
    server.store.needsCommit = false;
    dispatcher.lastCommand = this.state.lastCommand;
    this.writePushes(reply);
    const at = host.requests.run(this, chunk, start, end, part, reply);
    if (this.isSpecial) dispatcher.setSlowPath(false);
    if (this.isSpecial || this.transaction.isOpen) this.shown.publishCounts();
    host.parserLimits.unauthenticated = false;
    this.state.lastCommand = dispatcher.lastCommand;
    this.totals[2] += dispatcher.count();
    if (at < end && !this.isClosing) {
      if (isBacklog) this.input.backlog.putBack(chunk, at, end);
      else this.input.keep(chunk, at, end);
    }
    // Update the client table first: once the reply is out, any thread may be sent CLIENT LIST.
    this.shown.publishUse();
    this.output.flush();
    this.isRunning = false;
    host.isInTurn = false;
    turnDone(this);
    if (host.hasTurnHooks) host.afterTurn(this);
    host.events.take();
    if (host.hasDue) host.sendDue();
  }

  requestDone(reply: Reply, mark: number): boolean {
    if (this.isStream && reply.length > mark) {
      // The replica would mistake the reply for part of the stream.
      const replica = this.shown.describe();
      this.server.log("warning", `Closing a replica that asked for a reply: ${replica}`);
      this.destroy();
      return false;
    }
    this.streamEvents?.heard?.();
    if (this.waitsFor !== "nothing") return false;
    if (this.isMuted && !this.hasPushed) reply.truncate(mark);
    if (this.isListening) this.writePushes(reply);
    advanceReplyMode(this.state.replies);
    this.output.limitReply();
    this.findAfterRequestWork();
    return this.moveOrder === null || !this.host.stopToMove(this);
  }

  writeEvents(reply: Reply): void {
    // A muted request's reply is discarded, so any push messages written into it would be lost.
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
    if (this.pushes.later !== null) {
      if (this.pushes.addLater(bytes) > this.output.hardLimitBytes) this.closeForLoss();
      return;
    }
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

  protocolError(reply: Reply): void {
    const mark = reply.length;
    const { error } = this.input.parser;
    this.server.stats.add(PROTOCOL_ERRORS, 1);
    reply.error(`ERR Protocol error: ${error}`);
    this.shown.logVerbose((client) => `Protocol error (${error}) from client: ${client}`);
    if (this.isMuted) reply.truncate(mark);
    closeAfterReplies(this);
  }

  /** The session is blocked, paused, or waiting for its client to read replies. */
  get waitsForOthers(): boolean {
    return this.isHeldUp || this.output.isPaused;
  }

  get bufferLimits(): BufferLimits {
    return this.host.pressure.limitsOf(this);
  }

  mayBufferInput(): boolean {
    return this.host.pressure.keepsReading(this);
  }

  holdsInput(announced: number, waiter?: Waiter): boolean {
    return this.host.pressure.holdsInput(this, announced, waiter);
  }

  waitsForRoom(bytes: number): boolean {
    return this.host.pressure.waitsForRoom(this, bytes);
  }

  parsedRequestDone(): void {
    if (this.promisedBytes > 0 && !this.transaction.isOpen) this.host.pressure.promise(this, 0);
  }

  waitsForMemory(): void {
    this.hasWaitedForMemory = this.isSpecial = true;
  }

  sent(bytes: number): void {
    this.host.pressure.sent(this, bytes);
  }

  /** Runs the buffered requests, unless the session is still stopped. */
  resume(): void {
    if (this.isClosing) return;
    if (this.waitsFor === "lock") this.waits.set("nothing");
    if (this.isStopped || this.isRunning) return;
    this.sendDue();
    if (this.input.isEmpty) {
      turnDone(this);
      return;
    }
    const { backlog } = this.input;
    const { end, start } = backlog;
    this.server.countFor(this.ownerPort);
    this.host.dispatcher.readClock();
    this.state.lastUseMs = this.server.store.clock.unixMs;
    const received = this.totals[0];
    this.turn(backlog.take(), start, end, NO_PART, true);
    // A pop may have read ahead to see whether the client has left.
    if (this.totals[0] !== received && this.waitsFor === "nothing") this.host.runLater(this);
    this.input.readOn();
  }

  /** Enforces the idle timeout and output limits, which also apply to inactive clients. */
  everySecond(unixMs: number, timeoutSeconds: number): void {
    if (this.output.everySecond()) this.state.lastUseMs = unixMs;
    if (this.hasWork || this.input.isPaused || this.host.pressure.isWaiting(this)) return;
    const idleMs = unixMs - this.state.lastUseMs;
    if (this.hasWaitedForMemory && idleMs > KEEP_BUFFER_MS && this.input.isUnused) {
      this.hasWaitedForMemory = false;
      this.updateSlowPath();
    }
    if (timeoutSeconds > 0 && idleMs > timeoutSeconds * 1000 && this.canTimeOut) {
      this.shown.logVerbose((client) => `Closing idle client ${client}`);
      this.destroy();
    } else if (idleMs > KEEP_BUFFER_MS) {
      this.input.trim(0);
    }
  }

  onDrain(): void {
    if (this.phase === "closed") return;
    this.state.lastUseMs = this.server.store.clock.unixMs;
    this.output.drained();
    this.shown.publishUse();
    this.streamEvents?.drained();
    if (!this.output.isPaused || this.output.pending > 0) return;
    this.output.isPaused = false;
    this.resume();
  }

  onEnd(): void {
    peerEnded(this);
  }

  onClosing(): void {
    if (this.phase !== "closed") this.server.clients.setDescriptor(this.row, -1);
  }

  onClose(): void {
    linkClosed(this);
  }

  closeAfterReply(): void {
    closeAfterReplies(this);
    this.publish();
  }

  closeSilently(): void {
    this.host.warnOfHttp(this.remote);
    this.server.reply.truncate(0);
    this.destroy();
  }

  destroy(): void {
    closeNow(this);
  }

  end(): void {
    closeAfterRequests(this);
  }

  /** Like `end`, for a session whose waiting request has had no effect, and never will. */
  endUnrun(): void {
    closeAtUnrunRequest(this);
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
    turnDone(this);
  }

  answerEarly(mark: number, error: string): boolean {
    // TLS and HTTP cannot answer early, since they need the event loop to send.
    if (this.link.readNow === undefined || this.isHttp) return false;
    if (this.isClosing || this.phase === "linkGone") return true;
    if (!this.output.endEarly(mark, latin1Bytes(this.isMuted ? "" : `-${error}\r\n`))) return false;
    closeAfterReplies(this);
    return true;
  }

  giveAway(): AcceptedHandle | string | null {
    const handle = this.link.giveAway?.() ?? null;
    this.isGivenAway = handle !== null;
    if (this.isGivenAway) this.waits.hold();
    return handle;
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

  /** The session is blocked or paused. That may last long, so a disconnect cancels the wait. */
  get isHeldUp(): boolean {
    return this.waitsFor === "pause" || this.waitsFor === "event";
  }

  private get isStopped(): boolean {
    return this.waitsFor !== "nothing" || this.output.isPaused;
  }

  /** Some received request has not finished. */
  get hasWork(): boolean {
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

  /** As in Redis, the idle timeout does not apply to clients that only listen. */
  private get canTimeOut(): boolean {
    return !this.isMonitoring && this.subscriptions.isEmpty && this.streamEvents === null;
  }

  get outputBytes(): number {
    return this.output.pending;
  }

  get hasMessagesPending(): boolean {
    return this.output.hasMessagesPending;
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
      this.hasWaitedForMemory ||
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

  login(user: SessionUser): void {
    if (user !== this.user) this.subscriptions.leaveUser(this.user);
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
    this.host.reserved.remove(this);
    this.host.pressure.sockets.limitLink(this);
    this.updateSlowPath();
    this.findAfterRequestWork();
    this.publish();
  }

  get isStream(): boolean {
    return this.streamEvents !== null;
  }

  stream(bytes: Uint8Array, start: number, end: number): boolean {
    // Check for a CLIENT KILL from another thread, which may have replied before this one wakes.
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

  /** Whether a slot's keys are visible here. A shard owner's port may show only its own slots. */
  seesSlot(slot: number): boolean {
    const { config, topology } = this.server;
    if (this.ownerPort < 0 || config.ownersSeeAll) return true;
    const { firstSlot, lastSlot } = topology!.nodes[this.ownerPort]!;
    return slot >= firstSlot && slot <= lastSlot;
  }
}
