/**
 * The main thread: binds the listeners, starts the threads, and ends the process. It runs no
 * command and never waits for a shard's lock.
 */

import type { Server } from "node:net";
import { enableVerifying } from "../../../base/assert.ts";
import type { Renames } from "../../../commands/core/renames.ts";
import type { ServerStatus } from "../../../commands/core/session.ts";
import type { Change, Config } from "../../../config/config.ts";
import { adoptTls, readTls } from "../../../config/tls.ts";
import {
  openChannel,
  openPorts,
  type ThreadChannel,
  type ThreadPort,
} from "../../../env/channel.ts";
import { errorText } from "../../../env/config-host.ts";
import { writeLog } from "../../../env/log.ts";
import { abortProcess } from "../../../env/process/abort.ts";
import { isPackageReplaced, PACKAGE_REPLACED } from "../../../env/process/bundle-watch.ts";
import { machineIdleMs } from "../../../env/process/machine-idle.ts";
import { cpuMs, isVerified } from "../../../env/process/process-info.ts";
import { addressSpaceLeft } from "../../../env/process/process-limits.ts";
import { publishReady } from "../../../env/process/service-manager.ts";
import { makeMainThreadTicks } from "../../../env/process/usage.ts";
import { Multiplexer, multiplexerEnds } from "../../../env/sockets/relay/multiplexer.ts";
import type { TlsOptions } from "../../../env/sockets/tls/tls-context.ts";
import {
  collectGarbage,
  SystemClock,
  setProcessTitle,
  soon,
  systemTimers,
  systemWaiting,
} from "../../../env/system.ts";
import { wakeEach, wakeThread } from "../../../memory/doorbell.ts";
import { H_CONTROL_LOCK, H_CONTROL_SERIAL } from "../../../memory/layout.ts";
import { acquire, release } from "../../../memory/lock.ts";
import type { ChunkMessage } from "../../../memory/pool.ts";
import { FileStatus } from "../../../observe/file-status.ts";
import { ThreadLoads } from "../../../observe/thread-loads.ts";
import type { TopologyNode } from "../../../topology/slot-map.ts";
import { LOADING } from "../../dispatch/gate.ts";
import { killLateReads, scriptRunOn } from "../../dispatch/running-script.ts";
import type { FileLocks } from "../../file-locks.ts";
import { Acceptor } from "../accepting/acceptor.ts";
import type { Connected } from "../accepting/listeners.ts";
import { bindAll } from "../accepting/listeners.ts";
import { RelayedClients } from "../accepting/relayed-clients.ts";
import { StrandedClients } from "../accepting/stranded-clients.ts";
import type { BusMessage } from "../control/bus.ts";
import type { ControlEntry } from "../control/control-entry.ts";
import { ControlHistory } from "../control/control-history.ts";
import { FOLLOW_FILES, LISTEN } from "../control/rpc.ts";
import type { ThreadOrder, ThreadServe, ToSupervisor } from "../control/worker-messages.ts";
import { Balancer } from "../scaling/balancer.ts";
import type { ScalingPolicy } from "../scaling/scaler.ts";
import type { ShardJob } from "../shard-jobs.ts";
import { type Chunks, newLockCounters, type SharedState } from "../shared-state.ts";
import { Coordinator, type MemberPlan } from "./coordinator.ts";
import { setRowsDirectly } from "./direct-rows.ts";
import { processTitle } from "./process-title.ts";
import { Standing } from "./role-view.ts";
import { ShutdownSequence } from "./shutdown-sequence.ts";
import { WATCH_MS, Watchdog } from "./watchdog.ts";
import { Workers, type WorkersHost } from "./workers.ts";

/** The service behind the admin port. */
export type AdminPort = {
  /** Creates a server that is not listening yet. Called once for each address. */
  makeServer(): Server;
  /** Chunks were created or dropped. `nextChunk` returns the new ones. */
  chunksChanged(): void;
};

/** The admin port's view of the process. */
export type AdminView = {
  notReady(): string | null;
  lacksCopy(): string | null;
  nodes(): readonly TopologyNode[] | null;
  nextChunk(): ChunkMessage | null;
  readonly standing: Standing;
};

export type Plan = {
  config: Config;
  shared: SharedState;
  chunks: Chunks;
  locks: FileLocks;
  threadUrl: URL;
  /**
   * With `threads auto`, the policy that sets the number of threads every `ms`. If null, all
   * threads run.
   */
  scaling: { readonly policy: ScalingPolicy; readonly ms: number } | null;
  renames: Renames;
  /** Descriptors available beyond `maxclients`. */
  spareDescriptors: number;
  /** The portable I/O path, which has one thread. */
  isPortable: boolean;
  status(tcpPort: number, ownerPorts: number[], acceptMode: string): ServerStatus;
  /** Creates a shard owner for each port, and fills the slot table. Null without shard owners. */
  nodes(ownerPorts: number[]): TopologyNode[] | null;
  /** There is a dataset to load. */
  hasDataset(): boolean;
  /** Clients wait until the dataset is loaded, and never get -LOADING. */
  holdsClients: boolean;
  /** Called once all ports are bound, before any client is served. */
  bound(): void;
  /** Every thread has started, though the dataset may still be loading. */
  threadsServe(): void;
  /** Null for a server on its own. */
  member: MemberPlan | null;
  /** Null without an admin port. */
  openAdmin: ((view: AdminView) => Promise<AdminPort>) | null;
};

export class Supervisor {
  private readonly coordinator: Coordinator;
  private readonly plan: Plan;
  private readonly config: Config;
  private readonly workers: Workers;
  private readonly balancer: Balancer | null;
  private readonly history: ControlHistory = new ControlHistory();
  /** The heap's chunks by number, for threads that start. */
  private readonly chunks: Map<number, ChunkMessage>;
  private readonly clock: SystemClock = new SystemClock();
  /** The message that every thread gets when it starts serving. */
  private serveMessage!: Omit<ThreadServe, "chunks" | "thread" | "tls">;
  private tls: TlsOptions | undefined;
  private readonly acceptor: Acceptor;
  private readonly channel: ThreadChannel<BusMessage>;
  private readonly shutdown: ShutdownSequence;
  private readonly watchdog: Watchdog;
  /** Null for a server on its own. */
  private readonly stranded: StrandedClients | null;
  private readonly standing: Standing = new Standing();
  private readonly loads: ThreadLoads;
  private readonly files: FileStatus;
  private readonly bells: Int32Array;
  /** A shared count of the RPC calls that the first thread has not handled yet. */
  private readonly unseenQuestions: Int32Array = new Int32Array(new SharedArrayBuffer(4));
  private isWatching = false;
  private isCollecting = false;
  /** Called with null once the dataset is loaded, or with the reason why it cannot be. */
  private loaded: (problem: string | null) => void = () => {};
  private plainClosed: () => void = () => {};
  private admin: AdminPort | null = null;
  private adminPort = 0;
  private adminHost = "";
  /** For the admin port: chunks that threads made or dropped. */
  private readonly chunkMessages: ChunkMessage[] = [];
  private nodes: TopologyNode[] | null = null;
  private busPort = 0;
  private isReady = false;

  constructor(plan: Plan) {
    if (isVerified()) enableVerifying();
    this.plan = plan;
    this.config = plan.config;
    this.tls = readTls(plan.config);
    adoptTls(plan.config, this.tls);
    this.bells = new Int32Array(plan.shared.bells);
    this.loads = new ThreadLoads(plan.shared.loads);
    this.files = new FileStatus(plan.shared.files);
    this.chunks = new Map(plan.chunks.chunks.map((message) => [message.chunk, message]));
    const channelName = `zerohop ${process.pid} ${plan.status(0, [], "").runId}`;
    let channel: string | ThreadPort = channelName;
    let ports: WorkersHost["ports"] = null;
    let relay: Connected | null = null;
    let relayed: RelayedClients | null = null;
    const nowMs = (): number => this.clock.monotonicMs();
    if (plan.isPortable) {
      const [[ownBus, bus], [ownClients, clients]] = [openPorts(), openPorts()];
      const [ownRelays, relays] = multiplexerEnds();
      relayed = new RelayedClients(this.config, ownClients, new Multiplexer(ownRelays), nowMs);
      ports = { bus, clients: { port: clients, relays } };
      channel = ownBus;
      relay = (purpose, handle) => {
        // Apply pending config changes, so the connection uses the latest acknowledged TLS
        // settings.
        this.drainChannel();
        relayed!.add(purpose, handle);
      };
    }
    this.channel = openChannel(channel, (message) => this.busMessage(message));
    const workers = (this.workers = this.openWorkers(ports?.bus ?? channelName, ports));
    this.balancer =
      plan.scaling &&
      new Balancer({
        shared: plan.shared,
        policy: plan.scaling.policy,
        workers,
        clock: this.clock,
        cpuMs,
        machineIdleMs,
        isReplica: () => this.standing.replication.primary !== null,
      });
    this.acceptor = new Acceptor({
      ...plan,
      relay,
      placement: this.balancer,
      isStuck: (thread) => this.isStuck(thread),
      adopt: (thread, adoption) => workers.order(thread, { kind: "adopt", ...adoption }),
      closePlainOfThread: () => this.closePlainOfThread(),
    });
    this.coordinator = new Coordinator(plan.shared, {
      publish: (entry) => this.publish(entry),
      askFirst: (question) => {
        Atomics.add(this.unseenQuestions, 0, 1);
        workers.order(0, { kind: "question", question });
      },
      runDirectly: (job, done) => this.runDirectly(job, done),
    });
    this.shutdown = this.openShutdown();
    this.answerThreads();
    this.watchdog = new Watchdog(new Int32Array(plan.shared.control), (text) =>
      this.log("warning", text),
    );
    const log = (text: string): void => this.log("warning", text);
    this.stranded = plan.member && new StrandedClients({ ...plan, relayed, nowMs, log });
  }

  private answerThreads(): void {
    const { rpcServer } = this.coordinator;
    rpcServer.on(LISTEN, (endpoint, done) => this.acceptor.move(endpoint, done));
    rpcServer.on(FOLLOW_FILES, (_, done) => {
      this.drainChannel();
      this.plan.locks.follow(this.config);
      done(null);
    });
  }

  private openShutdown(): ShutdownSequence {
    return new ShutdownSequence({
      config: this.config,
      shared: this.plan.shared,
      coordinator: this.coordinator,
      timers: systemTimers,
      isReady: () => this.isReady,
      endThreads: (done) => {
        this.acceptor.close();
        this.workers.end(done);
      },
      exit: () => this.exit(),
      log: (level, text) => this.log(level, text),
    });
  }

  private openWorkers(channel: string | ThreadPort, ports: WorkersHost["ports"]): Workers {
    const { config, renames, scaling, shared, threadUrl } = this.plan;
    const { loads } = this;
    if (scaling !== null) loads.threads = [0];
    const settings = { config: config.changes(), configFile: config.file, renames };
    return new Workers({
      loads,
      start: {
        url: threadUrl.href,
        shared,
        channel,
        unseenQuestions: this.unseenQuestions,
        mainThreadTicks: makeMainThreadTicks(),
        ...settings,
      },
      ports,
      nowMs: () => this.clock.monotonicMs(),
      obstacle: () => this.obstacle(),
      joining: (worker, thread) => this.joining(worker, thread),
      changed: (pipes) => this.acceptor.setPipes(pipes),
      message: (thread, message, reply) => this.message(thread, message, reply),
      failed: (thread, text) => this.threadFailed(thread, text),
      log: (level, text) => this.log(level, text),
    });
  }

  /** Why no thread may start now, or null. */
  private obstacle(): string | null {
    if (isPackageReplaced()) return PACKAGE_REPLACED;
    // Start no thread under an address space limit, since V8 aborts the process if the thread does
    // not fit. A limit seen here was set after startup.
    return Number.isFinite(addressSpaceLeft()) ? "the address space is limited" : null;
  }

  /**
   * Whether new connections should avoid an unresponsive thread. With a fixed number of threads,
   * they avoid it only while some thread is blocked on the disk. Sessions never move in that mode,
   * so avoiding a briefly delayed thread would unbalance the threads for good.
   */
  private isStuck(thread: number): boolean {
    const { files, loads } = this;
    if (!loads.isStuck(thread, this.clock.monotonicMs())) return false;
    if (this.balancer !== null) return true;
    return loads.threads.some((any) => files.blockedCall(any) !== 0);
  }

  /** Binds and starts. Rejects with a BindError when something cannot be bound. */
  async start(): Promise<void> {
    this.startWorkers();
    try {
      await this.bindAll();
    } catch (error) {
      this.workers.abandon();
      throw error;
    }
    this.plan.bound();
    const isLoading = this.plan.hasDataset();
    const loaded = new Promise<string | null>((resolve) => {
      this.loaded = resolve;
    });
    await this.orderServing(isLoading);
    this.plan.threadsServe();
    this.coordinator.open(this.plan.member, {
      port: this.acceptor.plain.port,
      busPort: this.busPort,
    });
    // Admit clients only after `coordinator.open`, which tells the threads which node this is.
    if (!this.plan.holdsClients) this.acceptor.open(this.workers.pipes);
    this.watchThreads();
    const addresses = this.addresses(this.acceptor.ownerPorts());
    const problem = isLoading ? await loaded : null;
    // As in Redis: a server that cannot read its dataset must not begin with an empty one.
    if (problem !== null)
      this.refuseStart(`Fatal error loading the DB, ${problem}, in ${this.config.dir}. Exiting.`);
    if (this.plan.holdsClients) this.acceptor.open(this.workers.pipes);
    this.isReady = true;
    this.showTitle();
    this.log("notice", `Ready to accept connections ${addresses}`);
    publishReady(addresses);
  }

  /** Polls the threads until all are dozing. Polling resumes when one reports that it has woken. */
  private watchThreads(): void {
    if (this.isWatching) return;
    this.isWatching = true;
    const { balancer, loads } = this;
    const ms = this.plan.scaling?.ms ?? WATCH_MS;
    let sinceWatchdogMs = 0;
    const stop = systemTimers.every(ms, () => {
      balancer?.step();
      if (balancer !== null) this.acceptor.poll();
      sinceWatchdogMs = (sinceWatchdogMs + ms) % WATCH_MS;
      if (sinceWatchdogMs === 0 && this.isReady) this.watchdog.poll();
      if (sinceWatchdogMs === 0) this.stranded?.poll();
      // Keeps polling while there are spare threads to retire.
      this.isWatching = (balancer !== null && loads.running > 1) || !loads.areAllDozing;
      if (!this.isWatching) stop();
    });
  }

  private async bindAll(): Promise<void> {
    const { acceptor, config, plan } = this;
    if (plan.openAdmin !== null) this.admin = await plan.openAdmin(this.adminView());
    const bound = await bindAll({
      config,
      connected: acceptor.connected,
      warn: (text) => this.log("warning", text),
      makeAdmin: this.admin?.makeServer ?? null,
      bus: plan.member && { ...plan.member, accept: (link) => this.coordinator.accept(link) },
    });
    acceptor.take(bound.clients);
    this.adminPort = bound.adminPort;
    this.adminHost = bound.adminHost;
    this.busPort = bound.busPort;
  }

  /** Calls `run` after all control log entries so far, and before any later entry. */
  private ordered<Result>(run: (control: Int32Array) => Result): Result {
    const { control: buffer, threads } = this.plan.shared;
    const control = new Int32Array(buffer);
    const counters = newLockCounters();
    while (!acquire(control, H_CONTROL_LOCK, threads, systemWaiting, 1, counters));
    this.drainChannel();
    const result = run(control);
    release(control, H_CONTROL_LOCK);
    return result;
  }

  private publish(entry: ControlEntry): void {
    this.ordered((control) => {
      this.note(entry);
      this.channel.post({ to: "control", entry });
      Atomics.add(control, H_CONTROL_SERIAL, 1);
    });
    // Clients may be waiting for the entry, and an idle thread would see it only at its next tick.
    wakeEach(-1, this.plan.shared.threads, (thread) => wakeThread(this.bells, thread));
  }

  private runDirectly(job: ShardJob, done: () => void): boolean {
    if (Atomics.load(this.unseenQuestions, 0) !== 0) return false;
    const isDone = setRowsDirectly(this.plan.shared, job, (thread) =>
      wakeThread(this.bells, thread),
    );
    if (isDone) soon(done);
    return isDone;
  }

  private note(entry: ControlEntry): void {
    this.standing.note(entry);
    if (this.balancer !== null) this.history.note(entry);
  }

  private startWorkers(): void {
    try {
      this.workers.start(this.balancer === null ? this.plan.shared.threads : 1);
    } catch (error) {
      this.logFailure(`cannot start a thread: ${errorText(error)}`);
      process.exit(1);
    }
  }

  private message(
    thread: number,
    message: ToSupervisor,
    reply: (order: ThreadOrder) => void,
  ): void {
    if (message.kind === "serving") for (const user of message.users) this.note(user);
    if (message.kind === "refused") this.refuseStart(message.reason);
    if (message.kind === "loaded") this.loaded(message.problem);
    if (message.kind === "shutdown") this.shutdown.end("User requested shutdown...");
    if (message.kind === "roused") this.watchThreads();
    if (message.kind === "closed") this.plainClosed();
    if (message.kind === "answer") this.coordinator.first.answered(message.answer);
    if (message.kind === "question")
      this.coordinator.asked(thread, message.question, (answer) =>
        reply({ kind: "answer", answer }),
      );
  }

  private serving(thread: number): ThreadServe {
    // Version 0 marks the chunk list as stale, so the thread also reads chunk messages from the
    // bus.
    return {
      ...this.serveMessage,
      thread,
      tls: this.tls,
      chunks: { version: 0, chunks: [...this.chunks.values()] },
    };
  }

  private joining(worker: number, thread: number): ThreadServe {
    const { history, serveMessage } = this;
    return this.ordered((control) => {
      this.channel.post({ to: "joiner", worker });
      const late = { state: history.entries(), serial: control[H_CONTROL_SERIAL]! };
      const config = [...serveMessage.config, ...history.config()];
      return { ...this.serving(thread), config, late };
    });
  }

  /** Resolves when all threads serve. */
  private orderServing(isLoading: boolean): Promise<void> {
    const { plan } = this;
    const ownerPorts = this.acceptor.ownerPorts();
    const plain = this.acceptor.plain.port;
    const several = plan.shared.threads > 1;
    const fastMode = several ? "acceptor" : "single";
    const acceptMode = plan.isPortable ? "portable" : fastMode;
    const changes: Change[] = plain === 0 ? [] : shownPort("port", plain);
    if (ownerPorts.length > 0 && this.config.ownersPort !== 0)
      changes.push(...shownPort("shard-owners-port", ownerPorts[0] ?? 0));
    if (this.acceptor.httpPort > 0) changes.push(...shownPort("http-port", this.acceptor.httpPort));
    if (this.adminPort > 0) changes.push(...shownPort("admin-port", this.adminPort));
    this.nodes = plan.nodes(ownerPorts);
    if (isLoading) this.history.note({ kind: "reason", reason: LOADING, on: true, text: "" });
    this.serveMessage = {
      kind: "serve",
      window: this.acceptor.window,
      late: null,
      config: changes,
      status: plan.status(plain, ownerPorts, acceptMode),
      isLoading,
      nodes: this.nodes,
      boundAddress: oneAddress(this.config),
      unixPath: this.config.unixsocket,
    };
    this.config.apply(changes);
    return new Promise((resolve) => this.workers.serve((thread) => this.serving(thread), resolve));
  }

  private showTitle(): void {
    const { config } = this;
    if (!config.flag("set-proc-title")) return;
    setProcessTitle(processTitle(config, Number(config.get(["port"])[1])));
  }

  private addresses(ownerPorts: readonly number[]): string {
    const host = oneAddress(this.config) || "127.0.0.1";
    const shown = host.includes(":") ? `[${host}]` : host;
    const parts: string[] = [];
    if (this.acceptor.plain.port !== 0) parts.push(`tcp=${shown}:${this.acceptor.plain.port}`);
    const tlsPort = this.config.number("tls-port");
    if (tlsPort !== 0) parts.push(`tls=${shown}:${tlsPort}`);
    const block = (first: number): string => `${shown}:${first}-${first + ownerPorts.length - 1}`;
    const ownersTls = this.config.number("shard-owners-tls-port");
    if (ownerPorts.length > 0 && ownerPorts[0] !== ownersTls)
      parts.push(`owners=${block(ownerPorts[0]!)}`);
    if (ownersTls !== 0) parts.push(`tlsowners=${block(ownersTls)}`);
    if (this.acceptor.httpPort > 0) parts.push(`http=${shown}:${this.acceptor.httpPort}`);
    const httpsPort = this.config.number("http-tls-port");
    if (httpsPort !== 0) parts.push(`https=${shown}:${httpsPort}`);
    if (this.config.unixsocket !== "") parts.push(`unix=${this.config.unixsocket}`);
    const admin = this.adminHost.includes(":") ? `[${this.adminHost}]` : this.adminHost;
    if (this.adminPort > 0) parts.push(`admin=${admin}:${this.adminPort}`);
    return parts.join(" ");
  }

  private closePlainOfThread(): Promise<void> {
    this.workers.order(0, { kind: "close-plain" });
    return new Promise((resolve) => {
      this.plainClosed = resolve;
    });
  }

  private adminView(): AdminView {
    return {
      notReady: () => (this.shutdown.isEnding ? "ending" : this.isReady ? null : "starting"),
      lacksCopy: () => this.coordinator.lacksCopy(),
      standing: this.standing,
      nodes: () => this.nodes,
      nextChunk: () => this.nextChunk(),
    };
  }

  /** The next chunk message, or null. Drains the channel first, since its event may fire late. */
  private nextChunk(): ChunkMessage | null {
    this.drainChannel();
    return this.chunkMessages.shift() ?? null;
  }

  private drainChannel(): void {
    for (let next = this.channel.take(); next !== null; next = this.channel.take()) this.take(next);
  }

  private busMessage(message: BusMessage): void {
    this.take(message);
    if (message.to === "chunks") this.admin?.chunksChanged();
  }

  private take(message: BusMessage): void {
    if (message.to === "control") {
      this.note(message.entry);
      if (message.entry.kind === "config") {
        this.config.apply(message.entry.changes);
        adoptTls(this.config, message.entry.tls);
        this.tls = message.entry.tls ?? this.tls;
        this.showTitle();
      }
      return;
    }
    if (message.to !== "chunks") return;
    if (this.plan.openAdmin !== null) this.chunkMessages.push(message.message);
    const { buffer, chunk } = message.message;
    if (buffer !== null) {
      this.chunks.set(chunk, message.message);
      return;
    }
    this.chunks.delete(chunk);
    // The plan also references the first chunk, and would keep it from being garbage collected.
    if (chunk === 0) this.plan.chunks.chunks.length = 0;
    this.collectSoon();
  }

  private collectSoon(): void {
    if (this.isCollecting) return;
    this.isCollecting = true;
    soon(() => {
      this.isCollecting = false;
      collectGarbage();
    });
  }

  private refuseStart(reason: string): never {
    this.log("warning", reason);
    process.stderr.write(`zerohop: ${reason}\n`, "latin1");
    process.exit(1);
  }

  /** Handles a shutdown signal. Calls `refused` if the server goes on. */
  prepareEnd(signal: string, reason?: string, refused?: () => void): void {
    const isFollowing = this.standing.replication.primary !== null || this.plan.member !== null;
    if (this.isReady && isFollowing) this.freeFirst();
    this.shutdown.signaled(signal, reason, refused);
  }

  /** Shuts down as for SIGTERM. Resolves only if that is refused, as when a save fails. */
  shutDown(reason: string): Promise<void> {
    return new Promise((resolve) => this.prepareEnd("SIGTERM", reason, resolve));
  }

  /**
   * Kills a runaway read-only script on the first thread, where it would block the shutdown order
   * and the replication stream.
   */
  private freeFirst(): void {
    const control = new Int32Array(this.plan.shared.control);
    const run = scriptRunOn(control, 0);
    if (run === 0) return;
    const stop = systemTimers.every(WATCH_MS, () => {
      if (scriptRunOn(control, 0) === run) killLateReads(control, 1);
      else stop();
    });
  }

  private exit(): void {
    this.log("warning", "ZeroHop is now ready to exit, bye bye...");
    process.exit(0);
  }

  private threadFailed(thread: number, text: string): void {
    this.logFailure(`thread ${thread} failed: ${text}`);
    abortProcess();
  }

  /** Writes to standard error, and to the log file if there is one. */
  private logFailure(text: string): void {
    if (this.config.logfile !== "") this.log("warning", text);
    process.stderr.write(`zerohop: ${text}\n`);
  }

  log(level: "debug" | "verbose" | "notice" | "warning", text: string): void {
    writeLog(this.config, level, text, this.standing.replication.primary !== null);
  }
}

function shownPort(name: string, port: number): Change[] {
  return [{ name, text: String(port), shownOnly: true }];
}

/** The one concrete address that `bind` names, or empty. */
function oneAddress(config: Config): string {
  const concrete = config.bind.filter(
    (word) => !word.includes("*") && word !== "0.0.0.0" && word !== "::",
  );
  return config.bind.length === 1 || concrete.length === 1
    ? (concrete[0] ?? "").replace(/^-/, "")
    : "";
}
