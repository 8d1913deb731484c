/** A server behind `zerohop/register` and `zerohop/ioredis`: it has no port and no way out. */

import { StoreError } from "../../api/errors.ts";
import { toBinary } from "../../base/bytes.ts";
import { targetWords } from "../../config/target.ts";
import { ioredisOptions } from "../../embed/ioredis.ts";
import type { IoredisOptions } from "../../embed/types.ts";
import type { Endpoint } from "../../env/network.ts";
import { realTime } from "../../env/real-time.ts";
import type { Defer } from "../../env/same-turn.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import { feedInput } from "../../env/sockets/buffers/feed-input.ts";
import type { StartableLink } from "../../env/sockets/portable/net-link.ts";
import { SLOTS } from "../../limits.ts";
import { ASK_SETTINGS, requestsToSettings, type Settings, settingsOf } from "../checkpoints.ts";
import { NO_DATA, requestsFor } from "../dataset.ts";
import { fieldOf, type Request } from "../exchange.ts";
import type { LocalRunner, LocalSite } from "../local-site.ts";
import { LiveTime } from "../machine/live-time.ts";
import { MemoryNetwork } from "../machine/memory-network.ts";
import { HOST } from "../runner.ts";
import { type Origin, Server, startRunnerNow } from "../server.ts";
import type { Keys, ServerOptions, TestServer } from "../types.ts";
import { type Directory, Handshake } from "./handshake.ts";

/** How often a fake `Date` is read while a command waits. */
const POLL_MS = 10;
/** `Date` has whole milliseconds, so it may seem to run ahead by this much. */
const JITTER_MS = 2;
const SNAPSHOT_FILE = "dump.rdb";

export type MemoryServerOptions = {
  readonly sandbox: Sandbox;
  readonly defer: Defer;
  beforeInput(): void;
  /** An address at which clients reach it. */
  readonly endpoint: Endpoint;
  /** Makes it a cluster's only node. */
  readonly isCluster: boolean;
  readonly directives: ServerOptions;
};

type Started = { site: LocalSite; runner: LocalRunner; words: string[] };

export function memoryServer(options: MemoryServerOptions): MemoryServer {
  return new MemoryServer(options);
}

export class MemoryServer {
  /** False while clients have only logged in, or asked for other servers. */
  isUsed = false;
  private readonly options: MemoryServerOptions;
  private readonly started: Started;
  /** What tests have got, by database. */
  private readonly testServers: Map<number, TestServer> = new Map();
  private firstSettings: Settings | null = null;
  /** Set while the server is swapped out: its data is then in its snapshot file. */
  private swappedSettings: Settings | null = null;
  private maySwap: boolean;
  private clients = 0;
  /** How far `Date` was ahead of real time when it was last read. */
  private leadMs = 0;
  private cancelPoll: (() => void) | null = null;

  constructor(options: MemoryServerOptions) {
    this.options = options;
    this.maySwap = !options.isCluster && Object.keys(options.directives).length === 0;
    this.started = startDetached(options);
    this.started.site.time.defer = options.defer;
    if (options.isCluster) this.serveAllSlots();
    this.sleepIfUnneeded();
  }

  /** Swaps the server in. */
  private get runner(): LocalRunner {
    const { runner } = this.started;
    const settings = this.swappedSettings;
    this.swappedSettings = null;
    if (settings !== null) {
      this.startAgain();
      this.applySettings(settings);
      // Or a later kill and restart would bring this data back.
      runner.removeFile(SNAPSHOT_FILE);
    }
    return runner;
  }

  get isDown(): boolean {
    return this.swappedSettings === null && this.started.runner.phase === "down";
  }

  /** It runs, but has no client, and no test has it. */
  get isIdle(): boolean {
    return (
      this.clients === 0 && this.testServers.size === 0 && this.started.runner.phase === "running"
    );
  }

  /** Frees an idle server until its next use, unless it has state that a snapshot would lose. */
  swapOut(): void {
    if (!this.maySwap) return;
    const { runner } = this;
    const [info, ...settings] = runner.sendNow([
      ["INFO", "memory", "replication"],
      ...ASK_SETTINGS,
    ]);
    const isPlain =
      fieldOf(info, "number_of_cached_scripts") === "0" && fieldOf(info, "role") === "master";
    const hasFiles =
      runner.server.context.config.flag("appendonly") || runner.readFile(SNAPSHOT_FILE) !== "";
    this.maySwap = isPlain && !hasFiles;
    if (!this.maySwap) return;
    runner.sendNow([["SAVE"]]);
    this.swappedSettings = settingsOf(settings);
    void runner.kill();
  }

  /** True after a SHUTDOWN, unless a test has the server and so can restart it. */
  get isGone(): boolean {
    return this.isDown && this.testServers.size === 0;
  }

  /** ioredis's option of that name. `defer` schedules the replies. */
  connector(defer: Defer): IoredisOptions["Connector"] {
    return ioredisOptions((link) => this.accept(link, null), false, defer).Connector;
  }

  /** The server with the kit's methods, and with its `store` on this database. */
  forTest(db: number): TestServer {
    const { endpoint, isCluster } = this.options;
    const origin = {
      ...this.started,
      runner: this.runner,
      dataset: NO_DATA,
      settings: this.settingsAtStart(),
    };
    if (db < 0 || db >= Number(origin.settings.directives.get("databases")))
      throw new StoreError(`OPTION address: the server has no database ${db}`);
    const restarted = (): void => void (isCluster && this.serveAllSlots());
    const server =
      this.testServers.get(db) ?? new RedirectedServer(origin, endpoint, db, restarted);
    this.testServers.set(db, server);
    this.isUsed = true;
    this.sleepIfUnneeded();
    return server;
  }

  /** Replaces these keys, and leaves all others. */
  seed(data: Keys, db: number, prefix: string): void {
    const requests = Object.entries(data).flatMap(([name, value]): Request[] => [
      ["DEL", toBinary(prefix + name)],
      ...requestsFor(prefix + name, value),
    ]);
    this.runner.sendNow([["SELECT", db], ...requests]);
  }

  notifyOf(events: string): void {
    this.runner.sendNow([["CONFIG", "SET", "notify-keyspace-events", events]]);
  }

  /** False unless a test has made this user, or given the default one a password. Takes bytes. */
  checksLogin(name: string): boolean {
    if (this.isDown) return false;
    const { users } = this.runner.server.context.services;
    return name === "default" ? !users.initial.isOpen : users.find(name) !== null;
  }

  /** Like `restore()`, but at once, and whatever state the server is in. Its clients stay. */
  reset(): void {
    const { runner } = this;
    runner.traffic.end();
    runner.resume();
    if (this.isDown) this.startAgain();
    if (this.options.isCluster) this.serveAllSlots();
    this.started.site.wall.advancedMs = 0;
    this.applySettings(this.settingsAtStart());
    runner.sendNow([
      ["FLUSHALL"],
      ["FUNCTION", "FLUSH"],
      ["SCRIPT", "FLUSH"],
      ["CONFIG", "RESETSTAT"],
    ]);
    this.isUsed = false;
  }

  /** Falls silent, so that forgotten clients neither wake nor reconnect. */
  abandon(): void {
    this.cancelPoll?.();
    this.started.runner.abandon();
  }

  /**
   * False if the server is down. An unchanged client needs a `directory` for its handshake. With
   * `target`, the server changes to that one before it reads from this client.
   */
  accept(link: StartableLink, directory: Directory | null, target?: string): boolean {
    if (!this.runner.accept(link)) return false;
    const handler = link.handler!;
    const began = (): void => void (this.isUsed = true);
    const checksLogin = (user: string): boolean => this.checksLogin(user);
    const handshake = directory && new Handshake(directory, { began, checksLogin });
    this.clients++;
    this.sleepIfUnneeded();
    link.handler = {
      ...handler,
      onData: (chunk, length) => {
        this.options.beforeInput();
        if (target !== undefined) this.useTarget(target);
        this.followDate();
        if (handshake === null || handshake.isOver) handler.onData(chunk, length);
        else {
          const bytes = handshake.translate(chunk.subarray(0, length));
          if (bytes.length > 0) feedInput(handler, bytes);
        }
        this.pollWhileWaiting();
      },
      onClose: () => {
        handler.onClose();
        this.clients--;
        this.sleepIfUnneeded();
      },
    };
    return true;
  }

  private useTarget(target: string): void {
    const { context, dispatcher } = this.runner.server;
    const text = targetWords(target).join(" ");
    if (context.config.text("target") === text) return;
    context.config.apply([{ name: "target", text }]);
    dispatcher.takeTarget();
  }

  private startAgain(): void {
    const { runner, words } = this.started;
    runner.startNow([...words, "--port", String(runner.port)]);
  }

  private applySettings(wanted: Settings): void {
    const { runner } = this.started;
    runner.sendNow(requestsToSettings(settingsOf(runner.sendNow(ASK_SETTINGS)), wanted));
  }

  /** Housekeeping stops while nobody could see its effect. */
  private sleepIfUnneeded(): void {
    this.started.site.time.setAsleep(this.clients === 0 && this.testServers.size === 0);
  }

  /** Read from a new twin, so that servers which no test asks for need not read theirs. */
  private settingsAtStart(): Settings {
    if (this.firstSettings !== null) return this.firstSettings;
    const { runner } = startDetached(this.options);
    this.firstSettings = settingsOf(runner.sendNow(ASK_SETTINGS));
    void runner.kill();
    return this.firstSettings;
  }

  private serveAllSlots(): void {
    const { runner, site } = this.started;
    const info = (name: string): string => fieldOf(runner.sendNow([["CLUSTER", "INFO"]]), name);
    if (info("cluster_slots_assigned") === "0")
      runner.sendNow([["CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1]]);
    site.runUntil(() => {
      if (info("cluster_state") === "ok") return true;
      return void site.time.run(100);
    });
  }

  private get hasTimeouts(): boolean {
    const { runner } = this.started;
    return (
      runner.phase === "running" && runner.server.context.stats.sum("clients_in_timeout_table") > 0
    );
  }

  /** Lets the timeouts of blocked commands pass as far as fake timers have jumped ahead. */
  private followDate(): void {
    const leadMs = sandboxUnixMs(this.options.sandbox) - realTime.nowMs();
    const jumpMs = leadMs - this.leadMs;
    this.leadMs = leadMs;
    if (jumpMs > JITTER_MS && this.hasTimeouts) this.started.site.advance(jumpMs, false);
  }

  /** A reply that is sure to come keeps the process alive, unless a test runner does. */
  private pollWhileWaiting(): void {
    if (!this.hasTimeouts || this.cancelPoll !== null) return;
    const wait = this.options.sandbox === globalThis ? realTime.hold : realTime.wake;
    this.cancelPoll = wait(POLL_MS, () => {
      this.cancelPoll = null;
      this.followDate();
      this.pollWhileWaiting();
    });
  }
}

function startDetached({ directives, endpoint, isCluster, sandbox }: MemoryServerOptions): Started {
  const cluster = isCluster && {
    clusterEnabled: true,
    clusterAnnounceHostname: endpoint.host,
    clusterAnnouncePort: endpoint.port,
    clusterPreferredEndpointType: "hostname",
  };
  // Not even REPLICAOF or MIGRATE gets out of this network.
  const nowhere = new MemoryNetwork(new LiveTime(sandbox)).of({ host: HOST });
  return startRunnerNow({ ...directives, ...cluster }, sandbox, nowhere);
}

class RedirectedServer extends Server {
  readonly #restarted: () => void;

  constructor(origin: Origin, endpoint: Endpoint, db: number, restarted: () => void) {
    super(origin, endpoint, db);
    this.#restarted = restarted;
  }

  override async restart(): Promise<void> {
    await super.restart();
    this.#restarted();
  }
}
