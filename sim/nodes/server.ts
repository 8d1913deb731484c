/** One machine with its disk and its clock, and the whole server that runs on it. */

import assert from "node:assert/strict";
import { enableVerifying } from "../../src/base/assert.ts";
import { ReplyReader } from "../../src/client/reply-reader.ts";
import { serverCommands } from "../../src/commands/all.ts";
import { Config } from "../../src/config/config.ts";
import { testConfigHost } from "../../src/config/test-host.ts";
import type { Clock, LinkHandler } from "../../src/env/env.ts";
import { MemoryDescriptors } from "../../src/env/files/memory-descriptors.ts";
import { TakingLink } from "../../src/env/test-link.ts";
import type { World } from "../../src/env/world.ts";
import { budget } from "../../src/lua/budget.ts";
import { InlineNode } from "../../src/node/inline-node.ts";
import {
  encodeRequests,
  fieldOf,
  type Request,
  type Value,
  valueOf,
} from "../../src/testing/exchange.ts";
import { SimContainer } from "./container.ts";
import { FaultyDisk } from "./disk.ts";
import type { Files, Mishap } from "./mishaps.ts";
import type { Stage } from "./stage.ts";

enableVerifying();

export const PORT = 6379;
/** See `SimServer.stall`. */
export const STALL = "stall";
/** A read that stalls with the locks of its keys. */
export const SLOW_READ: string = `redis.log(redis.LOG_WARNING, '${STALL}')`;
const HUNG_POLL_MS = 50;
const START_UNIX_MS = 1_800_000_000_000;
const COMMANDS = serverCommands();
const DEL = COMMANDS.list.find(({ name }) => name === "del")!.id;
const PROCESS = { processId: 1, nodeVersion: "20.0.0", os: "simulated", executable: "/zerohop" };

export type Directives = Readonly<Record<string, string | number>>;

const DEFAULTS: Directives = {
  dir: "/data",
  // Each world and story chooses its files.
  save: "",
  shards: 4,
  databases: 2,
  maxclients: 100,
  // Above 32 MiB, malloc takes fresh pages instead of clearing old ones.
  "memory-chunk": 36 << 20,
  "enable-debug-command": "yes",
  "protected-mode": "no",
  "repl-diskless-sync-delay": 0,
  "repl-ping-replica-period": 1,
  "repl-timeout": 3,
  // A full sync would heal a failed write, and hide its cause.
  "propagation-error-behavior": "panic-on-replicas",
};

/** Adds the replies that these bytes complete. An error is its text after a minus. */
export function readReplies(reader: ReplyReader, bytes: Uint8Array, values: Value[]): void {
  reader.push(Buffer.from(bytes));
  for (let reply = reader.next(); reply !== null; reply = reader.next()) {
    values.push(reply.mark === "-" ? `-${valueOf(reply)}` : valueOf(reply));
  }
}

/** A connection that no fault of the network reaches. */
export class Console extends TakingLink {
  readonly values: Value[] = [];
  session: LinkHandler | null = null;
  isDestroyed = false;
  /** The server has closed it, as a demoted primary does. */
  isEnded = false;
  /** Called in the instant in which the server writes a reply. */
  onReply: () => void = () => {};
  /** Runs something on the connection's thread. */
  onThread: (run: () => void) => void = (run) => run();
  private readonly reader = new ReplyReader();

  send(requests: readonly Request[]): void {
    const bytes = new Uint8Array(encodeRequests(requests));
    this.onThread(() => this.session?.onData(bytes, bytes.length));
  }

  override write(source: Uint8Array, start: number, end: number): boolean {
    readReplies(this.reader, source.subarray(start, end), this.values);
    this.onReply();
    return true;
  }

  override end(): void {
    this.isEnded = true;
    super.end();
  }

  override destroy(): void {
    this.isDestroyed = true;
  }
}

/** A machine other than the usual one. It stays down until it is started. */
export type CustomMachine = {
  readonly host: string;
  readonly checked: boolean;
  monotonicMs(): number;
};

export class SimServer {
  readonly name: string;
  /** It may change while the server is down. */
  host: string;
  readonly disk: FaultyDisk;
  /** Undefined if its memory has no limit. */
  readonly container: SimContainer | undefined;
  readonly threads: number;
  phase: "down" | "loading" | "running" | "paused" = "down";
  /** How far its wall clock is ahead. */
  skewMs = 0;
  /** Its wall clock stands at this time, so that nothing expires. */
  stoppedAtMs: number | null = null;
  directives: Directives;
  /** What other threads do while one is within DEBUG SLEEP. */
  duringSleep: (ms: number) => void = () => {};
  /** Called when its process ends. */
  onDown: (isPowerCut: boolean) => void = () => {};
  /** Takes the reason if a start is refused. Without it, a refusal fails the run. */
  onRefusal: ((problem: string) => void) | null = null;
  /** Its last process has ended by SHUTDOWN. */
  hasExited = false;
  starts = 0;
  /** Each end of a process, and each harm to its files, oldest first. */
  readonly mishaps: Mishap[] = [];
  node: InlineNode | null = null;
  private readonly stage: Stage;
  private readonly machine: CustomMachine | undefined;
  /** How long its monotonic clock has stood still. */
  private sleptMs = 0;
  private console: Console | null = null;
  private powerOn: () => void = () => {};
  /** What happens when a script logs `STALL`. */
  private onStall: () => void = () => {};
  /** The node whose last thread stands within a script. */
  private stalled: InlineNode | null = null;
  /** Its first thread stands within a write to the log. */
  isBlocked = false;

  constructor(
    stage: Stage,
    number: number,
    directives: Directives,
    threads?: number,
    machine?: CustomMachine,
  ) {
    this.machine = machine;
    this.stage = stage;
    this.name = machine?.host ?? `n${number}`;
    this.host = machine?.host ?? `10.0.0.${number}`;
    this.disk = new FaultyDisk(stage.random);
    this.disk.unixMs = () => this.unixMs;
    this.disk.onDataErased = () => this.suffer("erased files");
    stage.network.descriptors ??= new MemoryDescriptors();
    this.disk.descriptors = stage.network.descriptors;
    this.threads = threads ?? stage.random.pick([1, 1, 2]);
    this.directives = directives;
    const bufferBytes = (): number => this.node?.servers[0]?.registry.clientMemory.buffers() ?? 0;
    this.container = stage.hasShortages ? new SimContainer(bufferBytes) : undefined;
    if (machine === undefined) this.start();
  }

  get unixMs(): number {
    return this.stoppedAtMs ?? START_UNIX_MS + Math.floor(this.stage.time.nowMs) + this.skewMs;
  }

  /** Its last thread stands within a script. */
  get isStalled(): boolean {
    return this.node !== null && this.stalled === this.node;
  }

  /** By its directives, which CONFIG SET does not change. */
  get files(): Files {
    const { appendfsync, appendonly, save = "" } = this.directives;
    if (appendonly === "yes") return appendfsync === "always" ? "always" : "everysec";
    return save === "" ? "none" : "snapshots";
  }

  private suffer(kind: Mishap["kind"]): void {
    const { files, mishaps, node, stage } = this;
    const { config, files: status } = node?.servers[0]?.context ?? {};
    const lacksBase = config?.appendOnly === true && status?.isLogWhole === false;
    const isRefilling = this.phase !== "loading" && (lacksBase || status?.get("emptied") === 1);
    mishaps.push({ kind, atMs: stage.time.nowMs, files, isRefilling });
  }

  /** While the server is down, cuts the last part of its AOF to the size that `sizeOf` picks. */
  cutLog(sizeOf: (bytes: Uint8Array, size: number) => number): void {
    const [, last] = [...this.disk.files].findLast(([path]) => path.endsWith(".incr.aof")) ?? [];
    if (last === undefined) return;
    last.truncate(sizeOf(last.bytes, last.size));
    this.suffer("cut log");
  }

  private world(): World {
    const { network, random, time } = this.stage;
    const unixMs = (): number => this.unixMs;
    const clock: Clock = {
      unixMs: unixMs(),
      refresh() {
        clock.unixMs = unixMs();
      },
      monotonicMs: this.machine?.monotonicMs ?? (() => time.nowMs - this.sleptMs),
      unixUsec: () => unixMs() * 1000,
    };
    return {
      clock,
      random,
      timers: time.timers,
      network: this.stage.dns.over(network.of(this)),
      disk: this.disk.view((run) => this.afterDisk(run)),
      lockedDisk: this.disk.view((run) => run()),
      descriptors: network.descriptors!,
      container: this.container,
      // A turn takes time, or a task that polls would stop the world.
      soon: (run) => time.after(0.02, run),
    };
  }

  private afterDisk(run: () => void, ms: number = this.disk.delayMs()): void {
    const { starts } = this;
    this.stage.time.after(ms, () => {
      if (this.disk.state !== "hung") run();
      else if (this.starts === starts) this.afterDisk(run, HUNG_POLL_MS);
    });
  }

  start(): void {
    const { host, stage, threads } = this;
    const resolvePath = (base: string, path: string): string =>
      path.startsWith("/") ? path : `${base}/${path}`;
    const config = new Config({ ...testConfigHost(threads), resolvePath });
    const directives = Object.entries({ ...DEFAULTS, ...this.directives });
    config.apply(
      directives.map(([directive, value]) => ({ name: directive, text: String(value) })),
    );
    this.powerOn();
    this.phase = "loading";
    this.starts++;
    this.hasExited = false;
    const node = new InlineNode({
      config,
      host,
      commands: COMMANDS,
      world: this.world(),
      process: PROCESS,
      hasMainThread: true,
      checked: this.machine?.checked ?? true,
      isOld: true,
      log: (_level, text) => this.log(text),
      elected: (event) => stage.elections.push({ ...event, server: this, atMs: stage.time.nowMs }),
      sleep: (ms) => this.duringSleep(ms),
      ready: (problem) => this.loaded(problem),
      ended: () => {
        this.hasExited = true;
        this.kill();
      },
    });
    this.node = node;
    // Clients choose their thread by the port.
    for (let thread = 1; thread < threads; thread++) {
      node.lives[thread]!.world.network.listen({ host, port: PORT + thread }, (link) =>
        node.servers[thread]!.connect(link, -1, false),
      );
    }
  }

  private log(text: string): void {
    const { name, node, stage } = this;
    stage.votes.logged(node?.coordinator.member, text);
    if (text === STALL) this.onStall();
    else stage.note(`${name}: ${text}`);
  }

  /** Only a hole may stop a start. The operator then cuts the file at the offset that is named. */
  private loaded(problem: string | null): void {
    if (problem === null) {
      this.phase = "running";
      return;
    }
    if (this.onRefusal !== null) {
      this.kill();
      this.onRefusal(problem);
      return;
    }
    const { files, holed } = this.disk;
    const [, name, offset] = /^(\S+\.incr\.aof): .* at offset (\d+)/.exec(problem) ?? [];
    const file = files.get(`/data/appendonlydir/${name}`);
    assert(file !== undefined && holed.delete(file), `${this.name} does not start: ${problem}`);
    this.stage.count("repairs");
    this.stage.note(`${this.name} is repaired: ${problem}`);
    file.truncate(Number(offset));
    this.kill();
    this.start();
  }

  terminate(): void {
    this.node!.signal("SIGTERM");
  }

  kill(isPowerCut = false): void {
    if (this.node !== null) {
      this.onDown(isPowerCut);
      if (!isPowerCut) this.suffer(this.hasExited ? "clean stop" : "crash");
    }
    if (isPowerCut) this.suffer("power cut");
    this.node?.life.close();
    this.disk.scratchFiles.clear();
    this.node = null;
    this.console = null;
    this.phase = "down";
  }

  /**
   * The others hear nothing until the machine is back, and then that their connections are gone.
   */
  cutPower(): void {
    const { stage } = this;
    this.powerOn();
    this.powerOn = stage.cut((from, to) => from === this || to === this);
    for (const link of stage.network.links) if (link.machine === this) link.reset();
    this.kill(true);
    this.disk.cutPower();
  }

  pause(): void {
    this.phase = "paused";
    this.node!.life.pause();
  }

  resume(): void {
    this.phase = "running";
    this.node!.life.resume();
  }

  /** Like `pause`, but the monotonic clock stands still too, until the result is called. */
  sleep(): () => void {
    const { time } = this.stage;
    const sinceMs = time.nowMs;
    this.pause();
    return () => {
      // No real clock shows the same time before a sleep and after it.
      this.sleptMs += Math.max(0, time.nowMs - sinceMs - 0.001);
      this.resume();
    };
  }

  /** As in a real server, a new connection avoids a thread that is within a script. */
  open(wanted: number): Console {
    const node = this.node!;
    const isStalled = (thread: number): boolean =>
      (this.stalled === node && thread === this.threads - 1) || (this.isBlocked && thread === 0);
    const other = wanted === 0 ? this.threads - 1 : 0;
    const thread = isStalled(wanted) ? other : wanted;
    const line = new Console();
    line.session = node.servers[thread]!.connect(line, -1, false);
    line.onThread = (run) => (isStalled(thread) ? node.lives[thread]!.world.soon(run) : run());
    return line;
  }

  /**
   * Sends requests on a connection of the last thread, which must not be the first. Where a script
   * among them logs `STALL`, that thread stands still while `meanwhile` runs; if none does, it runs
   * afterwards. Each further function is for the next such line.
   */
  stall(line: Console, requests: readonly Request[], ...meanwhile: (() => void)[]): void {
    const node = this.node!;
    const life = node.lives.at(-1)!;
    let failure: unknown = null;
    this.onStall = () => {
      // Real threads have one each.
      const ownBudget = { ...budget };
      const run = meanwhile.shift()!;
      if (meanwhile.length === 0) this.onStall = () => {};
      this.stalled = node;
      life.pause();
      try {
        run();
      } catch (error) {
        // The script would take it for an error of its own.
        failure = error;
      }
      Object.assign(budget, ownBudget);
    };
    line.send(requests);
    this.onStall = () => {};
    this.stalled = null;
    if (failure !== null) throw failure;
    if (this.node === node) life.resume();
    for (const run of meanwhile) run();
  }

  /** The first thread runs a long command, until the returned function is called. */
  occupyFirstThread(): () => void {
    const life = this.node!.lives[0]!;
    life.pause();
    return () => life.resume();
  }

  /**
   * The first thread's next write to the log blocks while `meanwhile` runs, which must not end the
   * process. False if there was no such write within `withinMs`.
   */
  blockInWrite(withinMs: number, meanwhile: () => void): boolean {
    const { disk, node, stage } = this;
    const { commitPoint, files } = node!.servers[0]!.context;
    let hasRun = false;
    disk.duringWrite = () => {
      // A write that a client waits for, and none of those that hold the shards' locks.
      if (files.blockedCall(0) === 0 || commitPoint?.isCommitted(commitPoint.tail) !== false)
        return;
      disk.duringWrite = () => {};
      hasRun = true;
      const resume = this.occupyFirstThread();
      this.isBlocked = true;
      this.console = null;
      meanwhile();
      this.isBlocked = false;
      this.console = null;
      stage.time.after(0, resume);
    };
    for (let ms = 0; ms < withinMs && !hasRun; ms += 5) stage.time.run(5);
    disk.duringWrite = () => {};
    return hasRun;
  }

  /** The next request uses a new connection. */
  reconnect(): void {
    this.console?.session?.onClose();
    this.console = null;
  }

  /** Sends a request and waits for up to `ms`. Returns undefined if no reply has come by then. */
  askWithin(ms: number, request: Request): Value | undefined {
    const { node, stage } = this;
    if (node === null || this.phase === "paused") return undefined;
    if (this.console?.isEnded) this.reconnect();
    const line = this.console ?? this.open(0);
    this.console = null;
    line.send([request]);
    for (let waited = 0; waited < ms && line.values.length === 0; waited++) stage.time.run(1);
    if (this.node !== node) return undefined;
    if (line.values.length > 0 && this.console === null) this.console = line;
    else line.session?.onClose();
    return line.values.shift();
  }

  /** Whether a write of a missing key runs in this instant. Its reply may wait for the journal. */
  takesWrite(key: string): boolean {
    const calls = (): number => {
      const context = this.node?.servers[0]?.context;
      return context?.commandStats.use(DEL).calls ?? 0;
    };
    const before = calls();
    const reply = this.askWithin(0, ["DEL", key]);
    return reply === undefined ? calls() > before : reply === "0";
  }

  ask(...request: Request): Value | undefined {
    return this.askWithin(1000, request);
  }

  /** The keys in memory, including those that DBSIZE hides as copies of another shard's. */
  get storedKeys(): number {
    const { databases, shards } = this.node!.servers[0]!.context.store;
    return databases[0]!.tables.keysOfShards(0, shards - 1);
  }

  /** The host that this server follows, by the prefix of each group. */
  sources(): Map<string, string | undefined> {
    const { groups, replication } = this.node?.servers[0]?.context ?? {};
    if (!groups?.isDivided) return new Map([["", replication?.primary?.host]]);
    const { members, self } = groups.roster;
    return new Map(
      groups.roster.groups.map(({ prefix }, n) => {
        const { owner } = groups.view.rows[n]!;
        return [prefix, members.find(({ id }) => id === owner && id !== self.id)?.host];
      }),
    );
  }

  replication(field: string): string {
    return fieldOf(this.ask("INFO", "replication"), field);
  }
}
