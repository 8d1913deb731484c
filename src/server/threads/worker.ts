/**
 * A real thread of the server: a worker with an event loop, its end of the bus, its doorbell, and
 * the connections that the supervisor hands to it.
 *
 * An uncaught exception here is a bug, and a lock left held would block the other threads forever.
 * So the flight recorder is written to standard error and the process ends with SIGABRT.
 */

import { writeSync } from "node:fs";
import {
  type MessagePort,
  parentPort,
  receiveMessageOnPort,
  workerData,
} from "node:worker_threads";
import { BadUsers } from "../../acl/users.ts";
import { forgetScratchRanges } from "../../base/byte-range.ts";
import type { Renames } from "../../commands/renames.ts";
import type { EndOptions } from "../../commands/server/host.ts";
import { isUnsafe } from "../../commands/server/shutdown.ts";
import type { ServerStatus } from "../../commands/session.ts";
import type { CommandTable } from "../../commands/table.ts";
import { type Change, Config } from "../../config/config.ts";
import { acceptTls } from "../../config/tls.ts";
import { openChannel, type ThreadChannel, type ThreadPort } from "../../env/channel.ts";
import { errorText, systemConfigHost } from "../../env/config-host.ts";
import type { IoPath, Link, LinkHandler, LoopUse } from "../../env/env.ts";
import { writeLog } from "../../env/log.ts";
import { abortProcess } from "../../env/process/abort.ts";
import { type OomScoreFile, systemOomScore } from "../../env/process/oom-score.ts";
import { systemUsage, type Usage } from "../../env/process/usage.ts";
import type { SideThread } from "../../env/side-thread.ts";
import {
  clientLink,
  clientLoopUse,
  clientPath,
  flushClients,
} from "../../env/sockets/client-link.ts";
import {
  adoptHandle,
  PASS_CONNECTION,
  PASS_HTTP_CONNECTION,
  PASS_HTTPS_CONNECTION,
  PASS_LISTENER,
  PASS_TLS_CONNECTION,
  PASS_UNIX_CONNECTION,
  receiveHandles,
  type Ticket,
} from "../../env/sockets/handle-pipe.ts";
import { type ListeningHandle, takeConnections } from "../../env/sockets/listen.ts";
import { RelayedLink } from "../../env/sockets/relay.ts";
import { type AcceptedHandle, SocketLink } from "../../env/sockets/socket-link.ts";
import {
  block,
  collectGarbage,
  heapUsed,
  makeSharedBuffer,
  SystemClock,
  soon,
  systemRandom,
  systemTimers,
  systemWaiting,
  whenWoken,
} from "../../env/system.ts";
import { makeWasmMemory } from "../../env/webassembly.ts";
import { type Devices, systemWorld } from "../../env/world.ts";
import { BELL_WORDS, takeBellBack, wakeThread } from "../../memory/doorbell.ts";
import { H_CONTROL_LOCK } from "../../memory/layout.ts";
import { acquire, release } from "../../memory/lock.ts";
import type { ChunkMessage } from "../../memory/pool.ts";
import { Topology, type TopologyNode } from "../../topology/slot-map.ts";
import type { Adoption } from "./acceptor.ts";
import { Bus, type BusMessage } from "./bus.ts";
import { flightRecord } from "./flight-recorder.ts";
import type { RelayedClient } from "./relayed-clients.ts";
import type { Answer, Question } from "./rpc.ts";
import { ServerThread } from "./server-thread.ts";
import { newLockCounters, type SharedState, viewShared } from "./shared-state.ts";
import { type ReaderStart, runStoreReader, startStoreReader } from "./store-reader.ts";
import type { HttpAcceptor, Subsystems, ThreadHost } from "./thread-parts.ts";

const LEAVE_MS = 5;

export type ThreadStart = {
  /** The URL of this thread's bundle. */
  url: string;
  shared: SharedState;
  chunks: { version: number; chunks: ChunkMessage[] };
  channel: string | ThreadPort;
  thread: number;
  config: Change[];
  configFile: string;
  /** Where connections come from: the ticket of a hub, or a port on the portable I/O path. */
  clients: Ticket | ThreadPort;
  renames: Renames;
};

/** A thread's second message, with the details known only once all ports are bound. */
export type ThreadServe = {
  kind: "serve";
  config: Change[];
  status: ServerStatus;
  /** There may be a dataset to load: clients are answered -LOADING until that is done. */
  isLoading: boolean;
  nodes: TopologyNode[] | null;
  boundAddress: string;
  unixPath: string;
};

/** Messages to a thread once it serves. */
export type ThreadOrder =
  | { kind: "end" }
  | ({ kind: "adopt" } & Adoption)
  /** To the first thread: saves if needed, and answers "shutdown". */
  | { kind: "prepare-end"; options: EndOptions; reason: string }
  | { kind: "question"; question: Question }
  /** Closes its listeners of the plain port and answers "closed". */
  | { kind: "close-plain" }
  | { kind: "answer"; answer: Answer };

export type ToSupervisor =
  /** The thread cannot serve, and has not touched any shared state. */
  | { kind: "failed"; reason: string }
  /** The configuration is wrong in a way that only a thread can see. */
  | { kind: "refused"; reason: string }
  | { kind: "serving" }
  /** Loading has finished; `problem` says why if it failed. */
  | { kind: "loaded"; problem: string | null }
  | { kind: "shutdown" }
  /** Its last reply is out. The thread itself may linger, while a name lookup is in flight. */
  | { kind: "ended" }
  | { kind: "question"; question: Question }
  | { kind: "answer"; answer: Answer }
  | { kind: "closed" };

type OwnListener = { listener: ListeningHandle; isPlain: boolean };

export type WorkerSubsystems = Subsystems & { makeHttp(server: ServerThread): HttpAcceptor };

/** Runs the thread that this worker was started for. */
export function runThread(
  commandsOf: (renames: Renames) => CommandTable,
  subsystems: WorkerSubsystems,
  saveCache: () => void,
): void {
  const start = workerData as ThreadStart | ReaderStart;
  if ("isReader" in start) {
    runStoreReader(start, subsystems.makeStoreReader);
    // V8's flags have changed since the start, so the first thread's cache is of no use here.
    saveCache();
    return;
  }
  const port = parentPort as MessagePort;
  const worker = new WorkerThread(start, port, commandsOf(start.renames), subsystems);
  process.on("uncaughtException", (error) => worker.die(error));
  port.on("message", (message: ThreadServe | ThreadOrder) => {
    if (message.kind !== "serve") {
      worker.handleOrder(message);
      return;
    }
    worker.serve(message);
    if (start.thread === 0) saveCache();
    port.postMessage({ kind: "serving" } satisfies ToSupervisor);
  });
}

class WorkerThread implements ThreadHost {
  readonly oomScore: OomScoreFile = systemOomScore;
  readonly mayRenewHeap = true;
  readonly ioPath: IoPath = clientPath();
  readonly devices: Devices;
  private readonly start: ThreadStart;
  private readonly port: MessagePort;
  private readonly commands: CommandTable;
  private readonly subsystems: WorkerSubsystems;
  private readonly channel: ThreadChannel<BusMessage>;
  private readonly relayed: ThreadChannel<RelayedClient> | null = null;
  private readonly bus: Bus;
  private readonly bells: Int32Array;
  private readonly control: Int32Array;
  private readonly config: Config;
  private readonly counters = newLockCounters();
  private readonly early: (() => void)[] = [];
  private listeners: OwnListener[] = [];
  private isCollecting = false;
  private server: ServerThread | null = null;
  private http: HttpAcceptor | null = null;
  private unixPath = "";

  constructor(
    start: ThreadStart,
    port: MessagePort,
    commands: CommandTable,
    subsystems: WorkerSubsystems,
  ) {
    this.commands = commands;
    this.subsystems = subsystems;
    this.start = start;
    this.port = port;
    this.bells = new Int32Array(start.shared.bells);
    this.control = new Int32Array(start.shared.control);
    this.config = new Config(systemConfigHost());
    this.config.apply(start.config);
    this.devices = systemWorld(this.config.tcpKeepalive, (level, text) => this.log(level, text));
    this.config.file = start.configFile;
    // An idle thread receives messages as events, so the bus must keep them until they are needed.
    this.channel = openChannel(start.channel, (message) => this.bus.accept(message));
    this.bus = new Bus(this.channel);
    if ("token" in start.clients) {
      receiveHandles(
        start.clients,
        (kind, owner, handle) => this.received(kind, owner, handle),
        (reason) => this.post({ kind: "failed", reason }),
      );
    } else {
      this.relayed = openChannel(start.clients, (client) => this.connectRelayed(client));
    }
  }

  serve(message: ThreadServe): void {
    const { start } = this;
    const random = systemRandom();
    const pool = {
      thread: start.thread,
      waiting: systemWaiting,
      counters: this.counters,
      publish: (chunk: ChunkMessage) => this.bus.postChunk(chunk),
      receive: () => this.bus.nextChunk(),
      makeBuffer: makeSharedBuffer,
      makeWasmMemory,
      dropped: () => this.chunkDropped(),
    };
    this.config.apply(message.config);
    this.unixPath = message.unixPath;
    const world = { clock: new SystemClock(), random, pool };
    const { shared, thread } = start;
    const view = viewShared(shared, thread, this.config.databases, world, start.chunks);
    // The worker's data lives as long as the thread, and the first chunk may not.
    start.chunks.chunks.length = 0;
    this.config.clientsMax = view.clients.rows;
    const topology =
      message.nodes === null
        ? null
        : new Topology(view.slots, message.nodes, this.config, message.boundAddress);
    this.server = new ServerThread({
      ...view,
      host: this,
      commands: this.commands,
      config: this.config,
      topology,
      random,
      status: message.status,
      thread: start.thread,
      threads: shared.threads,
      waiting: systemWaiting,
      counters: this.counters,
      ...this.subsystems,
    });
    const { ioPath, server } = this;
    if (thread === 0) this.log("notice", `Using the ${ioPath.name} I/O path: ${ioPath.reason}.`);
    server.begin(message.isLoading, (problem) => this.post({ kind: "loaded", problem }));
    this.keepHouse(server);
    this.listenForBell();
    for (const connect of this.early.splice(0)) connect();
  }

  private chunkDropped(): void {
    if (this.isCollecting) return;
    this.isCollecting = true;
    soon(() => {
      this.isCollecting = false;
      this.server?.context.store.forgetViews();
      forgetScratchRanges();
      collectGarbage();
    });
  }

  private keepHouse({ housekeeper }: ServerThread): void {
    const turn = (): void => void systemTimers.after(housekeeper.turn(), turn);
    turn();
  }

  private post(message: ToSupervisor): void {
    this.port.postMessage(message);
  }

  private received(kind: number, owner: number, handle: AcceptedHandle | null): void {
    const { server } = this;
    if (server === null) {
      this.early.push(() => this.received(kind, owner, handle));
      return;
    }
    if (handle === null) {
      this.lost(server, kind, owner);
      return;
    }
    if (kind === PASS_LISTENER) {
      const listener = handle as ListeningHandle;
      takeConnections(listener, (accepted) => this.accepted(server, accepted, owner));
      listener.listen(this.config.tcpBacklog);
      this.listeners.push({ listener, isPlain: owner < 0 });
      return;
    }
    this.connected(handle, owner, kind);
  }

  private accepted(
    { context, registry }: ServerThread,
    handle: AcceptedHandle,
    owner: number,
  ): void {
    // In this order, a connection that leaves the acceptor meanwhile is not counted twice.
    const current = context.stats.sum("connections_current");
    const reserved = context.stats.sum("connections_reserved");
    if (reserved === 0 || current + reserved < this.config.maxclients) {
      this.connected(handle, owner, PASS_CONNECTION);
      return;
    }
    context.countFor(owner);
    registry.refuse(new SocketLink(handle, null, 0));
  }

  /** A passed handle was lost because no descriptor was available. */
  private lost(server: ServerThread, kind: number, owner: number): void {
    if (kind === PASS_LISTENER) {
      this.log("warning", "A listener was lost: too many open files");
    } else {
      server.registry.lost(owner);
    }
  }

  private connected(handle: AcceptedHandle, owner: number, kind: number): void {
    const isUnix = kind === PASS_UNIX_CONNECTION;
    const { server } = this;
    if (server === null) return;
    const link = clientLink(handle, isUnix ? this.unixPath : null, this.config.tcpKeepalive);
    const isHttp = kind === PASS_HTTP_CONNECTION || kind === PASS_HTTPS_CONNECTION;
    const offer = (offered: Link) =>
      isHttp ? this.connectHttp(server, offered) : server.connect(offered, owner, isUnix);
    if (kind === PASS_TLS_CONNECTION || kind === PASS_HTTPS_CONNECTION) {
      const { controlLog, log } = server.context;
      if (controlLog.isBehind()) controlLog.take();
      link.handler = acceptTls(this.config, log, link, offer);
      if (link.handler === null) link.destroy();
    } else {
      link.handler = offer(link);
    }
    if (link.handler !== null) link.start();
  }

  private connectHttp(server: ServerThread, link: Link): LinkHandler {
    this.http ??= this.subsystems.makeHttp(server);
    return this.http(link);
  }

  private connectRelayed(client: RelayedClient): void {
    if (this.server === null) {
      this.early.push(() => this.connectRelayed(client));
      return;
    }
    const link = new RelayedLink(client.port, client.remote, client.local, client.isTls);
    link.handler = client.isHttp
      ? this.connectHttp(this.server, link)
      : this.server.connect(link, client.owner, client.isUnix);
    if (link.handler !== null) link.start();
  }

  acceptNow(): void {
    const { relayed } = this;
    if (relayed !== null) {
      for (let next = relayed.take(); next !== null; next = relayed.take())
        this.connectRelayed(next);
      return;
    }
    for (;;) {
      const next = receiveMessageOnPort(this.port);
      if (next === undefined) return;
      const order = next.message as ThreadOrder;
      if (order.kind === "adopt") this.handleOrder(order);
      // Right after the script, and so before later orders.
      else process.nextTick(() => this.handleOrder(order));
    }
  }

  /** Waits for the doorbell without keeping the event loop busy. */
  private listenForBell(): void {
    const { thread } = this.start;
    takeBellBack(this.bells, thread);
    this.server?.woken();
    whenWoken(this.bells, thread * BELL_WORDS, () => this.listenForBell());
  }

  wake(thread: number): void {
    wakeThread(this.bells, thread);
  }

  soon(run: () => void): void {
    soon(run);
  }

  after(ms: number, run: () => void): () => void {
    return systemTimers.after(ms, run);
  }

  sleep(ms: number): void {
    flushClients();
    block(ms);
  }

  ordered(run: () => void): void {
    const { thread } = this.start;
    while (!acquire(this.control, H_CONTROL_LOCK, thread, systemWaiting, 1000, this.counters)) {
      // The lock is held for microseconds only, so its holder must be waiting for a core.
    }
    run();
    release(this.control, H_CONTROL_LOCK);
  }

  postControl(entry: Parameters<ThreadHost["postControl"]>[0]): void {
    this.bus.postControl(entry);
  }

  takeControl(): ReturnType<ThreadHost["takeControl"]> {
    return this.bus.takeControl();
  }

  isThread(): boolean {
    return true;
  }

  log(level: string, text: string): void {
    writeLog(this.config, level, text, Boolean(this.server?.context.replication.primary));
  }

  handleOrder(order: ThreadOrder): void {
    switch (order.kind) {
      case "end":
        this.end();
        return;
      case "adopt": {
        const { descriptor, owner, passed } = order;
        this.received(passed, owner, adoptHandle(descriptor, passed === PASS_UNIX_CONNECTION));
        return;
      }
      case "prepare-end":
        this.prepareEnd(order.options, order.reason);
        return;
      case "question":
        this.server?.rpcServer.asked(-1, order.question, (answer) =>
          this.post({ kind: "answer", answer }),
        );
        return;
      case "close-plain":
        for (const { listener, isPlain } of this.listeners) if (isPlain) listener.close();
        this.listeners = this.listeners.filter(({ isPlain }) => !isPlain);
        this.post({ kind: "closed" });
        return;
      case "answer":
        this.server?.main.answered(order.answer);
        return;
    }
  }

  startReader<Work, Reply>(): SideThread<Work, Reply> | null {
    const { channel, shared, url } = this.start;
    // The portable path uses a port, which cannot connect a third thread.
    if (typeof channel !== "string") return null;
    const start = {
      isReader: true,
      channel,
      shared,
      url,
      databases: this.config.databases,
    } as const;
    return startStoreReader(start, this.server!.context.store, (error) =>
      this.log("warning", `A snapshot goes on without a thread of its own: ${errorText(error)}`),
    );
  }

  askMain(question: Question): void {
    this.post({ kind: "question", question });
  }

  shutdown(): void {
    this.post({ kind: "shutdown" });
  }

  heapUsed(): number {
    return heapUsed();
  }

  loopUse(): LoopUse {
    return clientLoopUse();
  }

  flushClients(): void {
    flushClients();
  }

  usage(): Usage {
    return systemUsage();
  }

  private prepareEnd(options: EndOptions, reason: string): void {
    if (this.server === null) return;
    const { context, persistence } = this.server;
    const refuse = (): void =>
      this.log("warning", `${reason} but errors trying to shut down the server, check the logs`);
    // A hand-over may just have taken the slots away.
    if (context.controlLog.isBehind()) context.controlLog.take();
    if (isUnsafe(context, options)) refuse();
    else persistence.prepareEnd(options, (error) => (error === null ? this.shutdown() : refuse()));
  }

  /** Closes everything; the worker ends by itself when the last reply is out. */
  private end(): void {
    for (const { listener } of this.listeners) listener.close();
    const { server } = this;
    const exit: () => never = () => {
      this.post({ kind: "ended" });
      process.exit(0);
    };
    if (server === null) exit();
    server.end();
    const leave = (): void => {
      // The first thread may have left without taking a replica that was passed to it.
      for (const session of server.registry.sessions.values()) if (!session.isGivenAway) return;
      this.channel.close();
      exit();
    };
    systemTimers.every(LEAVE_MS, leave);
    leave();
  }

  die(error: unknown): void {
    if (error instanceof BadUsers) {
      this.post({ kind: "refused", reason: error.message });
      return;
    }
    const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const lines = [
      `=== ZEROHOP BUG REPORT: thread ${this.start.thread} failed ===`,
      stack,
      ...flightRecord(this.control, this.start.thread, this.commands),
      "=== end of report ===",
    ];
    if (this.config.flag("crash-log-enabled")) writeSync(2, `${lines.join("\n")}\n`);
    abortProcess();
  }
}
