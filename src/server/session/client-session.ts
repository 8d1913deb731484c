/**
 * One connection: takes bytes from its link, runs the requests in them in order, and writes all
 * replies of a turn at once.
 *
 * `phase` holds its lifecycle state, and `waitsFor` the reason it is not running requests. It also
 * stops while it has too much pending output. It keeps reading meanwhile, up to
 * client-query-buffer-limit, both to notice a disconnect and because a client may send a whole
 * pipeline before reading. It stops reading early only while it waits for the server.
 */

import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { TrackingOptions } from "../../commands/connection/host.ts";
import { listeningBytes } from "../../commands/pubsub/host.ts";
import type { Block, Session } from "../../commands/session.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { quote } from "../../config/quoting.ts";
import type { Link, LinkHandler } from "../../env/env.ts";
import type { AcceptedHandle } from "../../env/sockets/socket-link.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import { PARKED } from "../dispatch/outcome.ts";
import { mustLogIn } from "../dispatch/permissions.ts";
import type { MemoryClient } from "./client-memory.ts";
import { SessionRow, type ShownSession } from "./client-row.ts";
import { type OutputOwner, SessionOutput } from "./output.ts";
import { Pushes } from "./pushes.ts";
import type { RequestSession } from "./requests.ts";
import type { SessionHost, SessionStart } from "./session-host.ts";
import { SessionStatus } from "./session-status.ts";
import type { StreamClient } from "./stream-client.ts";

const NET_INPUT = statIndex("net_input_bytes");
const READS = statIndex("reads_processed");
const QUERY_LIMIT = statIndex("query_limit_disconnections");
const PROTOCOL_ERRORS = statIndex("protocol_errors");
const BLOCKED = statIndex("blocked_clients");
const EVICTED = statIndex("evicted_clients");
/** How long an idle client keeps its request buffer, as in Redis. */
const KEEP_BUFFER_MS = 2000;
/** How many bytes of an oversized request are logged. */
const SHOWN_BYTES = 64;
/** Input buffered by a waiting session before reading stops. Small, since many may wait at once. */
const INPUT_KEPT_BYTES = 128 << 10;
/** `hasLeft` looks for the end of the input after at most this many bytes. */
const lookAhead = new Uint8Array(16 << 10);

export class ClientSession
  extends SessionStatus
  implements
    LinkHandler,
    MemoryClient,
    OutputOwner,
    RequestSession,
    Session,
    ShownSession,
    StreamClient
{
  /** The session lasts only until the first thread has taken its connection. */
  isGivenAway = false;
  memoryBytes = 0;
  requestBytes = 0;
  private readonly pushes: Pushes = new Pushes();
  protected readonly host: SessionHost<ClientSession>;
  protected readonly output: SessionOutput;
  protected readonly shown: SessionRow;

  constructor(host: SessionHost<ClientSession>, link: Link, start: SessionStart) {
    super(host.context, link, start);
    const { clientMemory } = host;
    this.host = host;
    this.output = new SessionOutput(this, link, host.held);
    this.shown = new SessionRow(this, clientMemory, link);
    this.shown.publishAll();
    this.careChanged();
    this.shown.publishUse();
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
    this.careChanged();
  }

  onData(chunk: Uint8Array, length: number): void {
    const { host, server } = this;
    // A client that has seen the reply to a change elsewhere gets its message before the next
    // reply.
    if (this.isSpecial) host.deliverMail();
    server.countFor(this.ownerPort);
    server.stats.add(NET_INPUT, length);
    server.stats.add(READS, 1);
    this.totals[0] += length;
    if (this.mayHaveCertificate) this.loginByCertificate();
    host.dispatcher.readClock();
    this.lastUseMs = server.store.clock.unixMs;
    if (this.phase !== "open") return;
    if (server.clients.isKilled(this.row, this.id)) {
      // Killed by another thread, whose bell may ring after this.
      this.closeKilled();
    } else if (this.isStopped || this.isRunning || this.input.backlog.length > 0) {
      this.keep(chunk, 0, length);
    } else {
      this.turn(chunk, 0, length);
    }
  }

  /** Runs as much of `start..end` as possible and writes the replies. */
  private turn(chunk: Uint8Array, start: number, end: number): void {
    const { host, server } = this;
    const { dispatcher } = host;
    const { reply } = server;
    if (host.hasTurnHooks) host.beforeTurn(this);
    if (this.phase === "closed") return;
    this.isRunning = true;
    host.isInTurn = true;
    if (this.isSpecial) {
      dispatcher.careFor(true);
      host.parserLimits.unauthenticated = mustLogIn(this);
    }
    this.output.limitReply();
    reply.proto = this.proto;
    server.store.touches = !this.noTouch;
    server.store.needsCommit = false;
    dispatcher.lastCommand = this.lastCommand;
    this.writePushes(reply);
    const at = host.requests.run(this, chunk, start, end, reply);
    if (this.isSpecial) {
      dispatcher.careFor(false);
      this.shown.publishCounts();
    }
    host.parserLimits.unauthenticated = false;
    this.lastCommand = dispatcher.lastCommand;
    this.totals[2] += dispatcher.count();
    if (at < end && !this.isClosing) this.keep(chunk, at, end);
    // Publish first: a client that has the reply may ask another thread about this session.
    this.shown.publishUse();
    this.output.flush();
    this.isRunning = false;
    host.isInTurn = false;
    this.turnDone();
    if (host.hasTurnHooks) host.afterTurn();
    host.events.take();
    if (host.hasDue) host.sendDue();
  }

  /** Ends the session if this was its last turn. */
  private turnDone(): void {
    if (this.phase === "linkGone") {
      if (this.isBlocked || !this.hasWork) this.finish();
      return;
    }
    if (this.phase === "peerEnded" || this.phase === "leaving") {
      if (this.isBlocked) this.giveUp();
      else if (!this.hasWork) this.advance("closing");
    }
    if (this.phase === "closing") this.output.end();
    else if (this.phase !== "closed" && this.link.pending() > 0) this.shown.publishUse();
  }

  requestDone(reply: Reply, mark: number): boolean {
    if (this.isStream && reply.length > mark) {
      // The replica would take the reply for a part of the stream.
      this.server.log("warning", `Closing a replica that asked for a reply: ${this.describe()}`);
      this.destroy();
      return false;
    }
    this.streamEvents?.heard?.();
    if (this.waitsFor !== "nothing") return false;
    const { replies } = this;
    if (replies.isMuted && !this.hasPushed) reply.truncate(mark);
    if (this.isListening) this.writePushes(reply);
    replies.requestDone();
    this.output.limitReply();
    this.findAfterRequestWork();
    return true;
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

  hold(): (write: (reply: Reply) => void) => void {
    if (this.isNested) return this.transaction.hold(this.server.reply);
    this.wait("reply");
    this.hasAfterRequestWork = true;
    return (write) => {
      this.wait("nothing");
      // An immediate answer joins the current turn's replies.
      if (this.isRunning) {
        write(this.server.reply);
        return;
      }
      // Changes that the thread has made since are not this client's.
      this.server.store.needsCommit = false;
      this.answer(write);
    };
  }

  /** Sends a deferred reply and resumes. */
  private answer(write: (reply: Reply) => void): void {
    const { reply } = this.server;
    this.server.countFor(this.ownerPort);
    this.output.limitReply();
    reply.proto = this.proto;
    write(reply);
    this.requestDone(reply, 0);
    this.output.flush();
    this.turnDone();
    this.resume();
  }

  block(block: Block): void {
    this.wait("event");
    this.hasAfterRequestWork = true;
    this.showHeldUp();
    this.host.blocked.add(this, block);
  }

  /** Ends a block with the reply from `write`. Do not call it within a turn: it flushes replies. */
  unblock(write: (reply: Reply) => void): void {
    this.host.events.take();
    this.sendDue();
    this.endBlock(write);
  }

  endBlock(write: (reply: Reply) => void): void {
    if (!this.isBlocked || this.isClosing) return;
    this.server.countFor(this.ownerPort);
    this.server.store.needsCommit = false;
    this.leaveBlock();
    this.answer((reply) => {
      const before = reply.errors;
      write(reply);
      this.host.dispatcher.unblocked(this, reply.errors - before);
      this.totals[2]++;
    });
  }

  /**
   * Ends a block with a finished reply, which is sent when no turn is under way. False if the block
   * has ended otherwise.
   */
  serve(reply: Uint8Array): boolean {
    if (!this.isBlocked || this.isClosing || this.pushes.served !== null) return false;
    if (!this.host.blocked.claim(this)) return false;
    this.pushes.serve(reply);
    this.host.due(this);
    return true;
  }

  /**
   * True if a blocked client has closed its connection. The event loop reports connections in no
   * particular order, so it may not have said so yet.
   */
  hasLeft(): boolean {
    if (this.phase !== "open") return true;
    // What is read here runs when the block ends. Without a block nothing would run it.
    if (!this.isBlocked || this.isRunning || this.isReadingPaused) return false;
    for (let room = lookAhead.length; room > 0; ) {
      const length = this.link.readNow?.(lookAhead) ?? 0;
      if (length <= 0) return length < 0;
      this.server.stats.add(NET_INPUT, length);
      this.totals[0] += length;
      this.input.backlog.keep(lookAhead, 0, length);
      room -= length;
    }
    return false;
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

  private leaveBlock(): void {
    if (!this.isBlocked) return;
    this.wait("nothing");
    this.shown.publishFlags();
    this.host.blocked.remove(this);
  }

  stopHere(outcome: number): void {
    if (this.phase === "closed") return;
    if (outcome === PARKED) {
      this.wait("lock");
      this.host.parked(this);
    } else if (this.phase !== "open") {
      // As in Redis, a client that leaves during a pause does not get its request run.
      this.giveUp();
    } else {
      this.wait("pause");
      this.showHeldUp();
      this.server.stats.add(BLOCKED, 1);
      this.host.postponed(this);
    }
  }

  /** Abandons the requests that have not run yet. */
  private giveUp(): void {
    if (this.phase === "leaving") {
      this.advance("closing");
    } else if (this.phase === "peerEnded" && this.output.isHolding) {
      // The client may still read, and the replies to its earlier writes wait for the journal.
      this.server.countFor(this.ownerPort);
      this.leavePostponed();
      this.leaveBlock();
      this.advance("closing");
    } else {
      this.destroy();
    }
  }

  /** The pause has ended or changed. */
  endPostponed(): void {
    if (this.waitsFor !== "pause") return;
    this.server.countFor(this.ownerPort);
    this.leavePostponed();
    this.resume();
  }

  private leavePostponed(): void {
    if (this.waitsFor !== "pause") return;
    this.wait("nothing");
    this.shown.publishFlags();
    this.server.stats.add(BLOCKED, -1);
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
    backlog.keep(chunk, start, end);
    if (this.isHeldUp || this.output.isPaused) {
      const most = this.host.parserLimits.queryMax;
      if (backlog.length > most) this.overQueryLimit(backlog.bytes, 0, backlog.length);
      return;
    }
    if (backlog.length <= INPUT_KEPT_BYTES || this.phase === "linkGone") return;
    this.isReadingPaused = true;
    this.link.pause();
    this.shown.publishFlags();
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

  /** Runs the buffered requests, unless the session is still stopped. */
  resume(): void {
    if (this.isClosing) return;
    if (this.waitsFor === "lock") this.wait("nothing");
    if (this.isStopped || this.isRunning) return;
    this.sendDue();
    if (this.input.isEmpty) {
      this.turnDone();
      return;
    }
    const { backlog } = this.input;
    const { length } = backlog;
    this.server.countFor(this.ownerPort);
    this.host.dispatcher.readClock();
    this.turn(backlog.take(), 0, length);
    const isWaiting = backlog.length > 0 && !this.isHeldUp && !this.output.isPaused;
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
    if (this.output.everySecond()) this.lastUseMs = unixMs;
    if (this.hasWork) return;
    const { parser } = this.input;
    const idleMs = unixMs - this.lastUseMs;
    if (timeoutSeconds > 0 && idleMs > timeoutSeconds * 1000 && this.mayBeIdle) {
      this.tell((client) => `Closing idle client ${client}`);
      this.destroy();
    } else if (idleMs > KEEP_BUFFER_MS && parser.capacity > 0) {
      parser.trim();
      this.shown.publishUse();
    }
  }

  onDrain(): void {
    if (this.phase === "closed") return;
    this.lastUseMs = this.server.store.clock.unixMs;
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
    this.advance("closed");
    this.input.release();
    this.server.countFor(this.ownerPort);
    this.leavePostponed();
    this.leaveBlock();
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

  /** Runs what was received unless it waits for an event, sends its replies, and closes. */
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
    this.resetState();
    this.careChanged();
    this.server.reply.proto = 2;
    this.server.store.touches = true;
    if (this.isMonitoring) {
      this.isMonitoring = false;
      this.host.monitors.leave(this);
    }
    this.replies.reset();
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

  giveAway(): AcceptedHandle | string | null {
    const handle = this.link.giveAway?.() ?? null;
    this.isGivenAway = handle !== null;
    if (this.isGivenAway) this.hold();
    return handle;
  }
}
