/**
 * The main thread's part in accepting connections. It owns the client listeners, and passes each
 * connection to its shard owner's thread, or else to the thread with the fewest connections.
 *
 * If all connections of a listener go to one thread, that thread also gets the listener, as a
 * separate descriptor. The main thread keeps accepting on the listener, so that a client can still
 * connect while the thread is stuck in a script. With `threads auto`, the main thread accepts there
 * only while the thread is stuck (`standby.ts`).
 *
 * The acceptor also forwards the descriptors of sessions that move, since threads have no pipes to
 * each other.
 */

import { latin1Bytes } from "../../../base/bytes.ts";
import type { ListenEndpoint, ListenError } from "../../../commands/core/hosts/server.ts";
import type { Config } from "../../../config/config.ts";
import { writeLog } from "../../../env/log.ts";
import { fence } from "../../../env/memory-order.ts";
import {
  type HandlePipe,
  PASS_CONNECTION,
  PASS_ECHO,
  PASS_HTTP_CONNECTION,
  PASS_HTTPS_CONNECTION,
  PASS_LISTENER,
  PASS_SESSION,
  PASS_TLS_CONNECTION,
  PASS_UNIX_CONNECTION,
} from "../../../env/sockets/libuv/handle-pipe.ts";
import { closeConnection } from "../../../env/sockets/libuv/recalled.ts";
import { type AcceptedHandle, SocketLink } from "../../../env/sockets/libuv/socket-link.ts";
import { systemTimers } from "../../../env/system.ts";
import { destinationOf } from "../../../observe/client-moves.ts";
import { Stats, statIndex } from "../../../observe/counters.ts";
import { ReplicationStatus } from "../../../observe/replication-status.ts";
import { allRows } from "../../../observe/rows.ts";
import { MAX_CLIENTS } from "../../../protocol/errors.ts";
import { scriptRunOn } from "../../dispatch/running-script.ts";
import type { SharedState } from "../shared-state.ts";
import {
  BindError,
  type BindPlan,
  type Bound,
  bindHttp,
  bindPlain,
  bindSentinel,
  bindTls,
  type Connected,
  closeAll,
  type Purpose,
} from "./listeners.ts";
import { StandbyListener } from "./standby.ts";

/**
 * Maximum retries, 1 ms apart, to pass a connection to a thread that is running a script. After the
 * last retry, that thread counts as stuck.
 */
const SCRIPT_WAITS_MAX = 50;
/** How often a pipe with unread connections is checked for a stuck thread. */
const PIPE_CHECK_MS = 50;
/** How often a connection that waits for a new thread checks for it. */
const THREAD_WAIT_MS = 20;
/**
 * The number of TLS or HTTP connections that justifies a thread. They cannot move later and may
 * become busy at any time, so their threads start before there is load.
 */
const STAYING_PER_THREAD = 4;
/** Bounds on the connections in a thread's pipe. The minimum fits in `DESCRIPTORS_PER_THREAD`. */
export const WINDOW_MIN = 4;
const WINDOW_MAX = 256;
const REJECTED = statIndex("connections_rejected");
const RESERVED: number = statIndex("connections_reserved");
const REFUSAL: Uint8Array = latin1Bytes(`-${MAX_CLIENTS}\r\n`);
const CANNOT_LISTEN = "Unable to listen on this port. Check server logs.";
const BIND_ERROR: ListenError = {
  directive: "bind",
  reason: "Failed to bind to specified addresses.",
};

/** A connection for a thread that cannot read its pipe: see `adoptHandle`. */
export type Adoption = {
  readonly passed: number;
  readonly owner: number;
  readonly descriptor: number;
};

/** Where connections may go while the number of threads follows the load. */
export type Placement = {
  /** The threads below this number take new connections, unless they are stuck. */
  readonly open: number;
  /** Asks to grow to `threads` threads. False if no more will start. */
  growTo(threads: number): boolean;
};

export type AcceptorParts = {
  readonly config: Config;
  readonly shared: SharedState;
  /** Descriptors available beyond `maxclients`. */
  readonly spareDescriptors: number;
  adopt(thread: number, adoption: Adoption): void;
  /** On the portable I/O path, takes every connection in place of the pipes. */
  readonly relay: Connected | null;
  /** Null with a fixed number of threads. */
  readonly placement: Placement | null;
  /** The thread would not answer a new connection, which should go to another. */
  isStuck(thread: number): boolean;
  /** Tells the first thread to close its listeners on the plain port. No other thread has any. */
  closePlainOfThread(): Promise<void>;
};

export class Acceptor {
  /** The plain port's current endpoint. Kept here, since the main thread's config lags behind. */
  plain: { port: number; bind: readonly string[] } = { port: 0, bind: [] };
  /** `http-port` as bound; 0 if there is none. */
  httpPort = 0;
  readonly connected: Connected = (purpose, handle) => this.admit(purpose, handle);
  private readonly parts: AcceptorParts;
  private readonly stats: Stats;
  private readonly status: ReplicationStatus;
  private readonly control: Int32Array;
  private bound: Bound[] = [];
  private isOpen = false;
  private senders: readonly HandlePipe[] = [];
  /** The limit on connections in transit, for each direction of a pipe. */
  readonly window: number;
  /** Connections passed to each thread. */
  private readonly passed: number[];
  /** The number of TLS and HTTP connections in each pipe. */
  private readonly stayingInPipe: number[];
  /** Pipes that may have connections in them. */
  private readonly watched: Set<HandlePipe> = new Set();
  /** Connections that came before the threads could take them. */
  private readonly early: [Purpose, AcceptedHandle][] = [];
  /** Connections waiting for a script to end, or for a new thread. */
  private delayed = 0;
  /** The most connections that the file descriptor limit allows, excluding those in the pipes. */
  private connectionsMax: number;
  private lastChange: Promise<void> = Promise.resolve();
  /** The number of listener changes that are queued or running. */
  private changes = 0;
  private standbys = 0;
  /** The first thread has the plain port's listeners too. */
  private isPlainShared = false;

  constructor(parts: AcceptorParts) {
    const { control, owners, stats, threads } = parts.shared;
    this.parts = parts;
    this.status = new ReplicationStatus(parts.shared.replication);
    // Count in the journal's statistics row, whose connection counters have no other writer.
    this.stats = new Stats(stats, allRows(threads, owners), threads);
    const spare = Math.floor(parts.spareDescriptors / threads);
    // A connection in a pipe takes two descriptors.
    const more = Math.min(Math.floor(spare / 2), WINDOW_MAX - WINDOW_MIN);
    this.window = WINDOW_MIN + more;
    this.connectionsMax = parts.config.maxclients + parts.spareDescriptors - 2 * more * threads;
    this.control = new Int32Array(control);
    this.passed = new Array(threads).fill(0);
    this.stayingInPipe = new Array(threads).fill(0);
  }

  take(bound: Bound[]): void {
    this.bound = this.withStandby(bound);
    this.plain = { port: bound.find(isPlain)?.listener.port ?? 0, bind: this.parts.config.bind };
    this.httpPort = bound.find(({ isHttp, isTls }) => isHttp && !isTls)?.listener.port ?? 0;
  }

  private withStandby(bound: readonly Bound[]): Bound[] {
    const { config, placement } = this.parts;
    return bound.map((one) => {
      if (placement === null || !isPlain(one)) return one;
      const accepted = (handle: AcceptedHandle): void => this.connected(one, handle);
      const listener = new StandbyListener(
        one.listener,
        accepted,
        config.tcpBacklog,
        ++this.standbys,
      );
      return { ...one, listener };
    });
  }

  private get standby(): StandbyListener[] {
    return this.bound.flatMap(({ listener }) =>
      listener instanceof StandbyListener ? listener : [],
    );
  }

  /** True if all new connections go to the first thread, even if spare threads are running. */
  private get isOnlyFirstOpen(): boolean {
    return (this.parts.placement?.open ?? this.senders.length) === 1;
  }

  /**
   * Leaves accepting to the first thread while it gets all new connections and is not stuck. Called
   * many times a second.
   */
  poll(): void {
    if (!this.isOpen) return;
    if (this.changes === 0 && this.isPlainShared !== this.isOnlyFirstOpen) {
      this.isPlainShared = this.isOnlyFirstOpen;
      // The first thread gives up its listeners once other threads take connections too. Otherwise
      // it would get more than its share.
      this.change(() =>
        this.isPlainShared
          ? this.share(this.bound.filter(isPlain))
          : this.parts.closePlainOfThread(),
      );
    }
    const isNeeded = !this.isPlainShared || this.changes > 0 || this.parts.isStuck(0);
    for (const listener of this.standby) {
      if (isNeeded) listener.listen();
      else listener.rest(this.senders[0]!);
    }
  }

  /** The owners' plain ports, or their TLS ports if there are none. */
  ownerPorts(): number[] {
    const ports: number[] = [];
    for (const { isTls, owner, listener } of this.bound)
      if (owner >= 0 && !(isTls && owner in ports)) ports[owner] = listener.port;
    return ports;
  }

  /** Called once the pipes to the first threads are connected. */
  open(senders: readonly HandlePipe[]): void {
    this.setPipes(senders);
    this.isOpen = true;
    for (const [purpose, handle] of this.early.splice(0)) this.pass(purpose, handle);
    this.isPlainShared = this.isOnlyFirstOpen;
    this.change(() => this.share(this.bound));
  }

  /** The pipes to the running threads. */
  setPipes(senders: readonly HandlePipe[]): void {
    for (const sender of senders) {
      sender.window = this.window;
      sender.onDequeue = () => this.reservePlaces();
      sender.onHandle = (kind, tag, handle) => {
        if (kind !== PASS_ECHO) this.forward(tag, handle);
        else if (handle && !this.standby.some((one) => one.takeCopy(tag, handle))) handle.close();
      };
    }
    this.senders = senders;
  }

  /** Changes the listeners, one change at a time. Meanwhile the main thread accepts. */
  private change(run: () => Promise<void>): void {
    this.changes++;
    for (const listener of this.standby) listener.listen();
    this.lastChange = this.lastChange.then(run).then(() => void this.changes--);
  }

  /**
   * Forwards a moving session's descriptor. If it is dropped here, the session stays on its thread.
   */
  private forward(ticket: number, handle: AcceptedHandle | null): void {
    const sender = this.senders[destinationOf(ticket)];
    if (handle !== null && sender?.hasRoom)
      sender.send(PASS_SESSION, ticket, handle, () => handle.close());
    else handle?.close();
  }

  close(): void {
    closeAll(this.bound);
  }

  /**
   * Sends a copy of each plain TCP listener to its thread, if only one thread serves it. A Unix
   * socket is not shared, because its path is removed when the first handle closes. Resolves once
   * the copies have arrived, so that a later order to close them cannot overtake them.
   */
  private async share(listeners: readonly Bound[]): Promise<void> {
    const { senders } = this;
    if (this.parts.relay !== null) return;
    const receipts: Promise<unknown>[] = [];
    for (const { isHttp, isSentinel, isTls, isUnix, listener, owner } of listeners) {
      if (isUnix || isTls || isHttp || isSentinel) continue;
      if (owner < 0 && !this.isPlainShared) continue;
      const pipe = senders[owner >= 0 ? owner % senders.length : 0]!;
      receipts.push(new Promise((done) => pipe.send(PASS_LISTENER, owner, listener.handle, done)));
    }
    await Promise.all(receipts);
  }

  /**
   * Rejects a connection if too many are waiting. The threads enforce `maxclients`, but while they
   * are busy, a burst could take all descriptors here, and leave none for passing connections or
   * for the server's files.
   */
  private admit(purpose: Purpose, handle: AcceptedHandle): void {
    const { parts, stats, waiting } = this;
    const most = Math.max(this.connectionsMax, parts.config.maxclients);
    if (
      parts.relay !== null ||
      waiting === 0 ||
      waiting + stats.sum("connections_current") < most
    ) {
      this.pass(purpose, handle);
      return;
    }
    stats.add(REJECTED, 1);
    const link = new SocketLink(handle, purpose.isUnix ? "" : null, 0);
    if (!purpose.isTls && !purpose.isHttp) link.write(REFUSAL, 0, REFUSAL.length);
    link.destroy();
  }

  private get waiting(): number {
    return this.senders.reduce((sum, { queued }) => sum + queued, this.early.length + this.delayed);
  }

  /**
   * Publishes how much of `maxclients` the connections queued here use up. Threads with their own
   * listeners accept that many fewer, so the process does not run out of descriptors.
   */
  private reservePlaces(): void {
    const spare = Math.max(0, this.connectionsMax - this.parts.config.maxclients);
    this.stats.set(RESERVED, Math.max(0, this.waiting - spare));
    fence();
  }

  private pass(purpose: Purpose, handle: AcceptedHandle, lastRun = 0, waits = 0): void {
    this.route(purpose, handle, lastRun, waits);
    this.reservePlaces();
  }

  private route(purpose: Purpose, handle: AcceptedHandle, lastRun: number, waits: number): void {
    const { control, senders } = this;
    if (!this.isOpen) {
      this.early.push([purpose, handle]);
      return;
    }
    if (this.isHungMember()) {
      this.stats.add(REJECTED, 1);
      closeConnection(handle);
      return;
    }
    if (this.parts.relay !== null) {
      this.parts.relay(purpose, handle);
      return;
    }
    const { owner } = purpose;
    const isStuck = waits >= SCRIPT_WAITS_MAX;
    const { placement } = this.parts;
    const spread = this.spreadOf(purpose);
    const stays = spread > 0;
    const thread = owner >= 0 ? owner % senders.length : this.choose(isStuck, spread);
    const run = scriptRunOn(control, thread);
    const isInScript = run !== 0 && (waits === 0 || run === lastRun);
    const awaitsThread = isStuck
      ? (isInScript || this.parts.isStuck(thread)) && placement?.growTo(senders.length + 1)
      : stays && this.makeRoom(thread, spread);
    if (awaitsThread || (isInScript && !isStuck)) {
      this.delayed++;
      systemTimers.after(awaitsThread ? THREAD_WAIT_MS : 1, () => {
        this.delayed--;
        this.pass(purpose, handle, run, waits + 1);
      });
      return;
    }
    // Connections to owners' ports are counted in their own rows, and are not balanced.
    if (owner < 0) this.passed[thread]!++;
    const passed = passedAs(purpose);
    const descriptor = handle.fd ?? -1;
    if (isInScript && descriptor >= 0) {
      this.parts.adopt(thread, { passed, owner, descriptor });
      return;
    }
    if (stays) this.stayingInPipe[thread]!++;
    senders[thread]!.send(passed, owner, handle, (wasRecalled) => {
      if (stays) this.stayingInPipe[thread]!--;
      if (!wasRecalled) {
        handle.close();
        return;
      }
      if (owner < 0) this.passed[thread]!--;
      this.pass(purpose, handle, scriptRunOn(control, thread), SCRIPT_WAITS_MAX);
    });
    if (!this.watched.has(senders[thread]!)) this.watchPipe(thread, senders[thread]!);
  }

  /**
   * Recalls the connections in a pipe if the thread gets stuck in a script, a command or a disk
   * call before it reads them.
   */
  private watchPipe(thread: number, sender: HandlePipe): void {
    const run = scriptRunOn(this.control, thread);
    this.watched.add(sender);
    systemTimers.after(PIPE_CHECK_MS, () => {
      const isInScript = run !== 0 && run === scriptRunOn(this.control, thread);
      if (!sender.isIdle && (isInScript || this.hasBetterThan(thread) || this.isHungMember()))
        sender.recall();
      if (sender.isIdle) this.watched.delete(sender);
      else this.watchPipe(thread, sender);
    });
  }

  /**
   * True if a hung disk has blocked every thread of this cluster or quorum member. The member must
   * then close new connections, or their clients would never ask another member.
   */
  private isHungMember(): boolean {
    if (this.status.stall !== "disk") return false;
    const { config, isStuck, placement } = this.parts;
    if (!config.flag("cluster-enabled") && config.text("quorum-peers") === "") return false;
    const areAllStuck = isStuck(0) && this.senders.every((_, thread) => isStuck(thread));
    return areAllStuck && placement?.growTo(this.senders.length + 1) !== true;
  }

  /** True if the thread is stuck, and another thread is free or starting. */
  private hasBetterThan(thread: number): boolean {
    const { isStuck, placement } = this.parts;
    if (!isStuck(thread)) return false;
    return (
      this.senders.some((_, other) => !isStuck(other)) ||
      placement?.growTo(this.senders.length + 1) === true
    );
  }

  /**
   * How many threads to spread TLS or HTTP connections over, even without load, since they cannot
   * move later; 0 for other connections. For TLS, one core is left to the kernel, V8 and snapshots:
   * a thread on that core would cost more than it adds.
   */
  private spreadOf({ isHttp, isTls }: Purpose): number {
    const { config, placement } = this.parts;
    if (placement === null || !(isHttp || isTls)) return 0;
    return isHttp ? Number.POSITIVE_INFINITY : Math.max(1, config.host.parallelism - 1);
  }

  /**
   * Picks the thread with the fewest connections. Prefers threads that are not stuck, and among
   * those the threads that are open to new connections.
   */
  private choose(avoidsScript: boolean, spread: number): number {
    const { isStuck, placement } = this.parts;
    const stays = spread > 0;
    const all = this.senders.map((_, thread) => thread);
    const free = all.filter(
      (thread) => !(avoidsScript && scriptRunOn(this.control, thread) !== 0) && !isStuck(thread),
    );
    const open = free.filter(
      (thread) => placement === null || thread < Math.max(spread, placement.open),
    );
    const choices = [open, free, all].find(({ length }) => length > 0)!;
    const loads = choices.map((thread) => (stays ? this.stayingOn(thread) : this.loadOf(thread)));
    return choices[loads.indexOf(Math.min(...loads))]!;
  }

  /**
   * Asks for more threads if `thread` has its share of TLS and HTTP connections. Returns true if
   * the new connection should wait for them.
   */
  private makeRoom(thread: number, spread: number): boolean {
    if (this.stayingOn(thread) < STAYING_PER_THREAD) return false;
    const all = this.senders.reduce((sum, _, each) => sum + this.stayingOn(each), this.delayed + 1);
    const wanted = Math.min(Math.ceil(all / STAYING_PER_THREAD), spread);
    return wanted > this.senders.length && this.parts.placement!.growTo(wanted);
  }

  private stayingOn(thread: number): number {
    return this.stats.of(thread, "connections_staying") + this.stayingInPipe[thread]!;
  }

  /** The number of a thread's connections, including those still on their way to it. */
  private loadOf(thread: number): number {
    for (;;) {
      const arrived = this.stats.of(thread, "connections_arrived");
      const current = this.stats.of(thread, "connections_current");
      // A connection that arrived between the reads would be counted twice or not at all.
      if (this.stats.of(thread, "connections_arrived") !== arrived) continue;
      // The thread may also have accepted connections on its own listener.
      this.passed[thread] = Math.max(this.passed[thread]!, arrived);
      return current + this.passed[thread] - arrived;
    }
  }

  /** Applies CONFIG SET of `port`, `tls-port` or `bind`, one change at a time. */
  move(endpoint: ListenEndpoint, done: (error: ListenError | null) => void): void {
    this.change(() => this.moveBoth(endpoint).then(done));
  }

  private async moveBoth(endpoint: ListenEndpoint): Promise<ListenError | null> {
    const before = {
      ...this.plain,
      tlsPort: this.bound.find(isTlsPort)?.listener.port ?? 0,
    };
    const error = await this.movePlain(endpoint);
    if (error !== null || (endpoint.bind === null && endpoint.tlsPort === before.tlsPort))
      return error;
    const hasTls = (await this.listenTls(endpoint.tlsPort)) === null;
    if (hasTls && (endpoint.bind === null || (await this.listenFixed()) === null)) return null;
    await this.movePlain(before);
    await this.listenTls(before.tlsPort);
    if (!hasTls) return { directive: "tls-port", reason: CANNOT_LISTEN };
    await this.listenFixed();
    return BIND_ERROR;
  }

  /**
   * A new port is bound before the old one is closed, so that a failure changes nothing. New
   * addresses may overlap the old ones, so the old listeners are closed first, and bound again
   * after a failure.
   */
  private async movePlain({ port, bind }: ListenEndpoint): Promise<ListenError | null> {
    const { plain } = this;
    if (port !== plain.port) {
      const error = await this.listenPlain(port, bind ?? plain.bind);
      if (error === null) return null;
      return bind !== null && error.startsWith("bind")
        ? BIND_ERROR
        : { directive: "port", reason: CANNOT_LISTEN };
    }
    if (bind === null) return null;
    await this.closePlain();
    if ((await this.listenPlain(port, bind)) === null) return null;
    await this.listenPlain(port, plain.bind);
    return BIND_ERROR;
  }

  private listenPlain(port: number, bind: readonly string[]): Promise<string | null> {
    const plan = { config: this.parts.config, bind, connected: this.connected };
    return this.attempt(async () => {
      const fresh = port !== 0 && bind.length > 0 ? await bindPlain(plan, port) : [];
      await this.closePlain();
      this.bound.push(...this.withStandby(fresh));
      this.plain = { port, bind };
      await this.share(fresh);
    });
  }

  private listenTls(port: number): Promise<string | null> {
    return this.rebind(isTlsPort, (plan) => bindTls(plan, port));
  }

  /**
   * Rebinds the HTTP and Sentinel ports to the current `bind` addresses. Their numbers are fixed.
   */
  private async listenFixed(): Promise<string | null> {
    const error = await this.rebind(
      ({ isHttp }) => isHttp,
      (plan) => bindHttp(plan, this.httpPort),
    );
    return error ?? this.rebind(({ isSentinel }) => isSentinel === true, bindSentinel);
  }

  private rebind(
    isOld: (bound: Bound) => boolean,
    bind: (plan: BindPlan) => Promise<Bound[]>,
  ): Promise<string | null> {
    const plan = {
      config: this.parts.config,
      bind: this.plain.bind,
      connected: this.connected,
    };
    this.closeWhere(isOld);
    return this.attempt(async () => void this.bound.push(...(await bind(plan))));
  }

  /** Returns null, or the error that was logged. */
  private async attempt(bind: () => Promise<void>): Promise<string | null> {
    try {
      await bind();
      return null;
    } catch (error) {
      if (!(error instanceof BindError)) throw error;
      writeLog(this.parts.config, "warning", error.message);
      return error.message;
    }
  }

  private closePlain(): Promise<void> {
    this.closeWhere(isPlain);
    return this.parts.closePlainOfThread();
  }

  private closeWhere(isMeant: (bound: Bound) => boolean): void {
    closeAll(this.bound.filter(isMeant));
    this.bound = this.bound.filter((bound) => !isMeant(bound));
  }
}

function passedAs({ isHttp, isTls, isUnix }: Purpose): number {
  if (isHttp) return isTls ? PASS_HTTPS_CONNECTION : PASS_HTTP_CONNECTION;
  return isTls ? PASS_TLS_CONNECTION : isUnix ? PASS_UNIX_CONNECTION : PASS_CONNECTION;
}

function isTlsPort({ owner, isHttp, isSentinel, isTls }: Bound): boolean {
  return owner < 0 && isTls && !isHttp && !isSentinel;
}

function isPlain({ owner, isHttp, isSentinel, isTls, isUnix }: Bound): boolean {
  return owner < 0 && !isUnix && !isTls && !isHttp && !isSentinel;
}
