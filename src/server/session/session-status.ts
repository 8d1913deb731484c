/**
 * A connection's state, the properties derived from it, and how it is published. Running requests
 * and ending the connection are left to `ClientSession`.
 */
import { assert } from "../../base/assert.ts";
import { clientLine } from "../../commands/connection/client-line.ts";
import type { SessionUser } from "../../commands/server/host.ts";
import type { ReplySetting } from "../../commands/session.ts";
import type { Link } from "../../env/env.ts";
import { CLASS_NORMAL, CLASS_PUBSUB, CLASS_REPLICA } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import { mustLogIn } from "../dispatch/permissions.ts";
import type { SessionRow } from "./client-row.ts";
import { SessionInput } from "./input.ts";
import type { SessionOutput } from "./output.ts";
import { comesAfter, type Phase, type WaitsFor } from "./phase.ts";
import { ReplyMode } from "./reply-mode.ts";
import type { SessionHost, SessionStart } from "./session-host.ts";
import { SessionState } from "./session-state.ts";
import type { StreamEvents } from "./stream-client.ts";

const DENIED_CERTIFICATES = statIndex("acl_denied_certificate");
const REPLICA_OUTPUT = statIndex("net_repl_output_bytes");

export abstract class SessionStatus extends SessionState {
  lastUseMs: number;
  /** Id of the last command, -1 for none or an unknown one. */
  lastCommand = -1;
  phase: Phase = "open";
  waitsFor: WaitsFor = "nothing";
  /** Reading has stopped because too much input is waiting to run. */
  isReadingPaused = false;
  /** It waits, is muted, or listens. */
  hasAfterRequestWork = false;
  /** It subscribes, tracks or monitors: pushes take their place among its replies. */
  protected isListening = false;
  readonly input: SessionInput;
  /** The session's commands need the slow path. */
  protected isSpecial = false;
  /** Its turn is under way. */
  protected isRunning = false;
  /** The listener for a replication stream's events. */
  protected streamEvents: StreamEvents | null = null;
  readonly link: Link;
  protected readonly replies: ReplyMode = new ReplyMode();
  protected abstract readonly host: Pick<SessionHost<never>, "dispatcher" | "parserLimits">;
  protected abstract readonly output: SessionOutput;
  protected abstract readonly shown: SessionRow;

  constructor(context: ThreadContext, link: Link, start: SessionStart) {
    super(context, link, start);
    this.link = link;
    this.lastUseMs = this.createdMs;
    this.input = new SessionInput(context.store.heap);
  }

  protected advance(to: Phase): void {
    assert(comesAfter(to, this.phase), "a session went back in its life");
    this.phase = to;
  }

  /** Starts a wait, or ends it with "nothing". */
  protected wait(what: WaitsFor): void {
    const isFree = this.waitsFor === "nothing";
    assert(isFree !== (what === "nothing"), "a session waits for one thing at a time");
    this.waitsFor = what;
  }

  /** Nothing more is run. */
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
  protected get isHeldUp(): boolean {
    return this.waitsFor === "pause" || this.waitsFor === "event";
  }

  protected get isStopped(): boolean {
    return this.waitsFor !== "nothing" || this.output.isPaused;
  }

  protected resumeReading(): void {
    if (!this.isReadingPaused) return;
    this.isReadingPaused = false;
    this.link.resume();
    this.shown.publishFlags();
  }

  /** Some received request has not finished. */
  protected get hasWork(): boolean {
    return this.waitsFor !== "nothing" || !this.input.isEmpty;
  }

  get isMuted(): boolean {
    return this.replies.isMuted;
  }

  /** As in Redis, replies to the SUBSCRIBE family are pushes, which CLIENT REPLY does not mute. */
  protected get hasPushed(): boolean {
    const command = this.server.commands.list[this.host.dispatcher.lastCommand];
    return this.isRunning && command?.changesSubscriptions === true;
  }

  /** Its next request can be read and answered outside of a turn: see busy-responder.ts. */
  get isBetweenRequests(): boolean {
    const { input, waitsFor } = this;
    const isFree =
      !this.isRunning && (waitsFor === "nothing" || waitsFor === "lock") && this.progress === null;
    return (
      isFree &&
      this.phase === "open" &&
      !this.isMonitoring &&
      !this.replies.isUnusual &&
      this.streamEvents === null &&
      input.parser.idle &&
      !input.hasRequest
    );
  }

  /** As in Redis, the idle timeout does not apply to clients that only listen. */
  protected get mayBeIdle(): boolean {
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
    this.careChanged();
    this.publish();
  }

  careChanged(): void {
    const { isAuthenticated, subscriptions, transaction, user } = this;
    const mayAll = user.isFree && isAuthenticated;
    const isTracking = this.tracking !== null;
    this.isSpecial =
      !mayAll ||
      this.isSentinel ||
      isTracking ||
      this.takesRedirects ||
      this.isAsking ||
      transaction.isOpen ||
      !subscriptions.isEmpty ||
      this.isStream;
    this.findAfterRequestWork();
    this.shown.publishCounts();
    if (!this.isRunning) return;
    this.host.dispatcher.careFor(this.isSpecial);
    this.host.parserLimits.unauthenticated = mustLogIn(this);
  }

  /** With the first bytes over TLS, when the handshake is done: see `tls-auth-clients-user`. */
  protected loginByCertificate(): void {
    const { config, services } = this.server;
    this.mayHaveCertificate = false;
    const name = config.text("tls-auth-clients-user") === "CN" ? this.link.peerName?.() : undefined;
    if (name === undefined) return;
    if (services.users.info(name)?.flags.includes("on")) this.login(services.users.find(name)!);
    else this.server.stats.add(DENIED_CERTIFICATES, 1);
  }

  login(user: SessionUser): void {
    this.user = user;
    this.isAuthenticated = true;
    this.careChanged();
    this.publish();
  }

  setReply(setting: ReplySetting): void {
    this.replies.set(setting);
    this.findAfterRequestWork();
  }

  protected findAfterRequestWork(): void {
    const { isMonitoring, replies, subscriptions, tracking, waitsFor } = this;
    this.isListening = isMonitoring || tracking !== null || !subscriptions.isEmpty;
    this.hasAfterRequestWork =
      waitsFor !== "nothing" || this.isListening || replies.isUnusual || this.isStream;
  }

  publish(): void {
    this.shown.publish();
  }

  /**
   * Call this before counting the session as blocked, so its command is visible when the count is.
   */
  protected showHeldUp(): void {
    this.lastCommand = this.host.dispatcher.lastCommand;
    this.shown.publishUse();
    this.shown.publishFlags();
  }

  /** The CLIENT LIST line, for the log. `unwritten` adds reply bytes not yet given to the link. */
  describe(unwritten = 0): string {
    const own = this.server.clients.read(this.row);
    if (own === null) return `id=${this.id}`;
    // The row does not reflect the current turn yet.
    own.command = this.isRunning ? this.host.dispatcher.lastCommand : this.lastCommand;
    own.outputBytes = this.link.pending() + unwritten;
    own.queryBytes = this.input.unparsed;
    return clientLine(this.server, own);
  }

  /** Logs an event about this client, if the log level is verbose enough. */
  protected tell(line: (client: string) => string): void {
    if (this.server.isTalkative) this.server.log("verbose", line(this.describe()));
  }

  /** Sends push messages. True if the bytes may be reused at once. */
  send(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.isClosing || this.phase === "linkGone" || this.isStream) return true;
    this.server.countFor(this.ownerPort);
    const isFree = this.output.push(bytes, start, end);
    this.lastUseMs = this.server.store.clock.unixMs;
    this.shown.publishUse();
    return isFree;
  }

  closeOverLimit(): void {
    if (this.phase === "closed") return;
    this.server.countFor(this.ownerPort);
    this.output.closeOverLimit();
  }

  beginStream(events: StreamEvents, kind: number = CLASS_REPLICA): void {
    this.streamEvents = events;
    this.kind = kind;
    this.isPausable = false;
    this.careChanged();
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
}
