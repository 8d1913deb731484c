/**
 * Servers in the test's own thread. Clients reach them on real ports; among themselves they use a
 * network in memory, which is why the test can cut it and run their time forward.
 */

import { StoreError } from "../api/errors.ts";
import { toBinary } from "../base/bytes.ts";
import { APPLICATION } from "../commands/connection/client-names.ts";
import type { Config } from "../config/config.ts";
import type { CallHost } from "../embed/call-host.ts";
import { releaseHeap, storeClosed } from "../embed/closed-stores.ts";
import { type SystemConfigHost, systemConfigHost } from "../env/config-host.ts";
import { entropy, randomHex } from "../env/entropy.ts";
import { type Disk, deferredDisk, waitingDisk } from "../env/files/disk.ts";
import { MemoryDisk } from "../env/files/memory-disk.ts";
import { notingListeners } from "../env/kit-listeners.ts";
import { writeLog } from "../env/log.ts";
import { type Listening, type Network, systemNetwork } from "../env/network.ts";
import { isChecked, processInfo } from "../env/process/process-info.ts";
import { realTime } from "../env/real-time.ts";
import type { Sandbox } from "../env/sandbox.ts";
import type { StartableLink } from "../env/sockets/portable/net-link.ts";
import { atExit, block, holdProcess } from "../env/system.ts";
import type { World } from "../env/world.ts";
import { lockFilesSync } from "../node/bootstrap.ts";
import { cannotListen, InlineNode, portsOf } from "../node/inline-node.ts";
import { StartError } from "../node/start-error.ts";
import { FileLocks } from "../server/file-locks.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import { beginExchange, exchange, type Request, type Value } from "./exchange.ts";
import { ClientTap } from "./faults/client-tap.ts";
import { notingDials } from "./faults/node-links.ts";
import { Traffic } from "./faults/traffic.ts";
import { commandTable, type LocalConfig, localConfig } from "./local-config.ts";
import { LiveTime } from "./machine/live-time.ts";
import { MemoryNetwork } from "./machine/memory-network.ts";
import { callHostOf, NodeStore } from "./node-store.ts";
import { HOST, NODES_FILE, type Phase, type Runner, type Site } from "./runner.ts";

/** The address of the kit's own way in, which needs no password and exists only in memory. */
const BACK_DOOR = "kit";
/** `advance` runs at least this long tick by tick, at each end. */
const EDGE_MS = 5000;
const LATE_MS = 10;
const PATIENCE_MS = 5000;
/** About the resident memory of a server without data. */
const TABLE_BYTES = 2 * 1024 * 1024;

export class LocalSite implements Site {
  readonly defaults: readonly string[] = [
    ...["--cluster-node-timeout", "500", "--loglevel", "nothing"],
    ...["--maxclients", "1000", "--memory-chunk", "64mb"],
  ];
  readonly configHost: SystemConfigHost = systemConfigHost();
  readonly sandbox: Sandbox;
  readonly time: LiveTime;
  readonly network: MemoryNetwork;
  readonly wall: { advancedMs: number };
  edgeMs: number = EDGE_MS;
  private readonly runners: LocalRunner[] = [];

  /** The servers read the `Date` of this sandbox. */
  constructor(sandbox: Sandbox = globalThis) {
    this.sandbox = sandbox;
    this.time = new LiveTime(sandbox);
    this.network = new MemoryNetwork(this.time);
    this.wall = this.time;
  }

  /** `outer` is the network of its clients, and of all that is not on this site. */
  newRunner(
    dir: string | null,
    nodesFile: string = NODES_FILE,
    outer: Network = notingListeners(systemNetwork(0, false)),
  ): LocalRunner {
    const runner = new LocalRunner(this, dir, nodesFile, outer);
    this.runners.push(runner);
    return runner;
  }

  pass(ms: number): Promise<void> {
    this.time.run(ms);
    return new Promise((resolve) => realTime.wake(0, resolve));
  }

  /** Runs the servers until `result` has one, without a turn of the event loop. */
  runUntil<T>(result: () => T | undefined): T {
    for (let ms = 0; ms < PATIENCE_MS; ms++) {
      this.time.run(Math.min(ms, 1));
      const value = result();
      if (value !== undefined) return value;
    }
    throw new StoreError("TIMEOUT The server is busy or paused");
  }

  advance(ms: number, movesWall = true): void {
    // After the jump a cluster is down until its nodes have heard from each other again.
    const jumped = (): void => {
      for (const runner of this.runners) runner.keepWaiters(true);
    };
    this.time.advance(ms, this.edgeMs, jumped, movesWall);
    for (const runner of this.runners) runner.keepWaiters(false);
  }

  partition(sideOf: (runner: Runner) => number): void {
    this.network.cut((from, to) => sideOf(from as LocalRunner) !== sideOf(to as LocalRunner));
  }
}

export class LocalRunner implements Runner {
  readonly host: string = HOST;
  readonly nodesFile: string;
  port = 0;
  httpPort = 0;
  phase: Phase = "down";
  readonly traffic: Traffic = new Traffic(() => this.newTap());
  private readonly site: LocalSite;
  private readonly dir: string;
  private readonly world: World;
  private readonly outer: Network;
  private readonly hasFiles: boolean;
  private readonly ports: Set<Listening> = new Set();
  private fileLocks: FileLocks | null = null;
  private unlock: () => void = () => {};
  private node: InlineNode | null = null;
  private calls: CallHost | null = null;
  private readonly stores: Map<number, NodeStore> = new Map();

  constructor(site: LocalSite, dir: string | null, nodesFile: string, outer: Network) {
    const { time } = site;
    const soon = (run: () => void): void => void time.after(0, run);
    const lockedDisk: Disk = dir === null ? new MemoryDisk().view((run) => run()) : waitingDisk;
    const host = site.configHost;
    this.site = site;
    this.outer = notingDials(outer);
    this.nodesFile = nodesFile;
    this.hasFiles = dir !== null;
    this.dir = host.resolvePath(host.cwd, toBinary(dir ?? "."));
    lockedDisk.makeFolder(this.dir);
    this.world = {
      clock: time.clock,
      timers: time.timers,
      random: entropy,
      network: this.bothNetworks(),
      // No write may be under way in another thread when the node is killed.
      disk: deferredDisk(lockedDisk, soon),
      lockedDisk,
      soon,
    };
  }

  private bothNetworks(): Network {
    const { network } = this.site;
    const inner = network.of(this);
    const { outer } = this;
    return {
      connect: (place, opened) => (network.knows(place) ? inner : outer).connect(place, opened),
      listen: (place, accepted) => {
        if (place.host === BACK_DOOR) return inner.listen(place, accepted);
        const real = outer.listen(place, accepted);
        const twin = inner.listen({ ...place, port: real.port }, accepted);
        const close = (): void => {
          if (!this.ports.delete(both)) return;
          real.close();
          twin.close();
        };
        const both = { port: real.port, close };
        this.ports.add(both);
        return both;
      },
    };
  }

  get server(): ServerThread {
    if (this.node === null) throw new StoreError("CLOSED The server is down: restart() it first");
    return this.node.servers[0]!;
  }

  private newTap(): ClientTap | null {
    if (this.node === null) return null;
    const { soon, timers } = this.node.life.world;
    // A runner with sandboxes does not say when its last file has ended.
    const wait = this.site.sandbox === globalThis ? realTime.hold : realTime.wake;
    const hold = (): (() => void) => wait(2 ** 30, () => {});
    return new ClientTap(this.server, this.port, this.traffic, { after: timers.after, hold, soon });
  }

  hasCommand(name: string): boolean {
    return commandTable().declared(name.toLowerCase().replace(" ", "|")) !== null;
  }

  storeOf(db: number): NodeStore {
    const { node, server, site } = this;
    this.calls ??= callHostOf(server, site.time, () => this.node === node);
    if (!this.stores.has(db)) this.stores.set(db, new NodeStore(this.calls, db));
    return this.stores.get(db)!;
  }

  private configure(words: readonly string[]): LocalConfig {
    const { config, renames } = localConfig(words, { ...this.site.configHost, cwd: this.dir });
    if (config.flag("cluster-enabled")) this.site.time.lateMsMax = LATE_MS;
    this.site.edgeMs = Math.max(EDGE_MS, 3 * config.number("cluster-node-timeout"));
    return { config, renames };
  }

  /** Like `start`, for a server without a `dir` on a network where binding takes no time. */
  startNow(words: readonly string[]): void {
    let problem: string | null | undefined;
    this.boot(this.configure(words), (found) => (problem = found));
    if (this.site.runUntil(() => problem) !== null) throw new StoreError(`DATA ${problem}`);
  }

  async start(words: readonly string[]): Promise<void> {
    const local = this.configure(words);
    const { config } = local;
    if (this.hasFiles) this.lock(config);
    const release = holdProcess();
    const reserved: { close(): void }[] = [];
    try {
      if (this.outer.reserve !== undefined) {
        for (const port of portsOf(config)) reserved.push(await this.reserve(port));
      }
      const problem = await new Promise<string | null>((ready) => this.boot(local, ready));
      if (problem !== null) throw new StoreError(`DATA ${problem}`);
    } catch (error) {
      this.ended();
      throw error;
    } finally {
      for (const port of reserved) port.close();
      release();
    }
  }

  private reserve(port: number): Promise<{ close(): void }> {
    return this.outer.reserve!({ host: HOST, port }).catch((error: unknown) => {
      throw cannotListen(HOST, port, error);
    });
  }

  private lock(config: Config): void {
    try {
      const locks = (this.fileLocks = new FileLocks("server", randomHex(3)));
      lockFilesSync(config, locks);
      const cancel = atExit(() => locks.release());
      this.unlock = () => {
        cancel();
        locks.release();
      };
    } catch (error) {
      throw error instanceof StartError ? new StoreError(`DATA ${error.message}`) : error;
    }
  }

  private boot({ config, renames }: LocalConfig, ready: (problem: string | null) => void): void {
    const node = new InlineNode({
      commands: commandTable(renames),
      config,
      ready,
      host: HOST,
      world: this.world,
      process: processInfo(),
      checked: isChecked(),
      fileLocks: this.fileLocks,
      log: (level, text) => writeLog(config, level, `[${this.port}] ${text}`),
      stopwatchMs: realTime.nowMs,
      sleep: block,
      ended: () => this.ended(),
    });
    this.node = node;
    this.port = node.endpoint.port;
    this.httpPort = node.httpPort;
    this.phase = "running";
    this.traffic.renew();
    node.life.world.network.listen({ host: BACK_DOOR, port: this.port }, (link) => {
      const session = node.servers[0]!.connect(link, -1, false);
      session?.login(APPLICATION);
      return session;
    });
  }

  send(requests: readonly Request[]): Promise<Value[]> {
    const { network } = this.site;
    return exchange(network.of(this), { host: BACK_DOOR, port: this.port }, requests);
  }

  sendNow(requests: readonly Request[]): Value[] {
    const { site } = this;
    const door = { host: BACK_DOOR, port: this.port };
    let answer: Value[] | StoreError | undefined;
    beginExchange(site.network.of(this), door, requests, (result) => (answer ??= result));
    const result = site.runUntil(() => answer);
    if (Array.isArray(result)) return result;
    throw result;
  }

  accept(link: StartableLink): boolean {
    const { node } = this;
    if (node === null) return false;
    link.handler = node.life.adopt(link, () => node.servers[0]!.connect(link, -1, false));
    link.start();
    return true;
  }

  stopListening(): void {
    for (const port of this.ports) port.close();
  }

  keepWaiters(isKept: boolean): void {
    for (const { registry } of this.node?.servers ?? []) registry.blocked.ignoresTopology = isKept;
  }

  private pathOf(name: string): string {
    return this.site.configHost.resolvePath(this.dir, name);
  }

  readFile(name: string): string {
    const read = this.world.disk.readText(this.pathOf(name));
    return read.ok ? read.file : "";
  }

  /** Only for files in memory, where writing cannot fail. */
  writeFile(name: string, bytes: Uint8Array): void {
    const opened = this.world.lockedDisk.openOutput(this.pathOf(name), 0);
    if (opened.ok) opened.file.append(bytes, () => opened.file.close());
  }

  /** Only for files in memory. */
  removeFile(name: string): void {
    this.world.lockedDisk.remove(this.pathOf(name));
  }

  pause(): void {
    if (this.phase === "running") this.phase = "paused";
    this.node?.life.pause();
  }

  resume(): void {
    if (this.phase === "paused") this.phase = "running";
    this.node?.life.resume();
  }

  async kill(): Promise<void> {
    this.node?.life.close();
    this.ended();
  }

  /** Falls silent for good, and keeps its connections. Leftover code may still use a `store`. */
  abandon(): void {
    this.pause();
    this.traffic.end();
    if (this.calls === null) this.ended();
    else storeClosed(this.server.context.store.control, TABLE_BYTES);
  }

  private ended(): void {
    const store = this.node?.servers[0]?.context.store;
    this.node = null;
    this.traffic.renew();
    this.unlock();
    for (const ending of this.calls?.endings ?? []) ending.halt();
    this.calls = null;
    this.stores.clear();
    this.phase = "down";
    if (store === undefined) return;
    releaseHeap(store);
    storeClosed(store.control, TABLE_BYTES);
  }

  async stop(): Promise<void> {
    this.traffic.end();
    this.resume();
    const options = { saves: "as-configured", forces: true } as const;
    let isSaved = false;
    this.node?.servers[0]?.persistence.prepareEnd(options, () => (isSaved = true));
    while (this.node !== null && !isSaved) await this.site.pass(10);
    await this.kill();
  }
}
