/** A server behind `zerohop/register` and `zerohop/ioredis`: it has no port and no way out. */
import { ioredisOptions } from "../../embed/ioredis.ts";
import type { IoredisOptions } from "../../embed/types.ts";
import type { Endpoint } from "../../env/network.ts";
import { realTime } from "../../env/real-time.ts";
import type { Defer } from "../../env/same-turn.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import { feedInput } from "../../env/sockets/feed-input.ts";
import type { StartableLink } from "../../env/sockets/net-link.ts";
import { SLOTS } from "../../limits.ts";
import { binary, NO_DATA, requestsFor } from "../dataset.ts";
import { fieldOf, type Request } from "../exchange.ts";
import type { LocalRunner, LocalSite } from "../local-site.ts";
import { LiveTime } from "../machine/live-time.ts";
import { MemoryNetwork } from "../machine/memory-network.ts";
import { ASK_SETTINGS, requestsToSettings, type Settings, settingsOf } from "../moments.ts";
import { HOST } from "../runner.ts";
import { type Origin, Server, startRunnerNow } from "../server.ts";
import type { Keys, ServerOptions, TestServer } from "../types.ts";
import { type Directory, Handshake } from "./handshake.ts";

/** How often a fake `Date` is read while a command waits. */
const POLL_MS = 10;
/** `Date` has whole milliseconds, so it may seem to run ahead by this much. */
const JITTER_MS = 2;

export type MemoryServerOptions = {
  readonly sandbox: Sandbox;
  readonly defer: Defer;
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
  readonly Connector: IoredisOptions["Connector"];
  /** False while clients have only logged in, or asked for other servers. */
  isUsed = false;
  private readonly options: MemoryServerOptions;
  private readonly started: Started;
  private readonly runner: LocalRunner;
  private testServer: TestServer | null = null;
  private firstSettings: Settings | null = null;
  private clients = 0;
  /** How far `Date` was ahead of real time when it was last read. */
  private leadMs = 0;
  private cancelPoll: (() => void) | null = null;

  constructor(options: MemoryServerOptions) {
    this.options = options;
    this.started = startDetached(options);
    this.runner = this.started.runner;
    this.started.site.time.defer = options.defer;
    const accept = (link: StartableLink): boolean => this.accept(link, null);
    this.Connector = ioredisOptions(accept, false, options.defer).Connector;
    if (options.isCluster) this.serveAllSlots();
    this.sleepIfUnneeded();
  }

  get isDown(): boolean {
    return this.runner.phase === "down";
  }

  /** True after a SHUTDOWN, unless a test has the server and so can restart it. */
  get isGone(): boolean {
    return this.isDown && this.testServer === null;
  }

  /** The server with the kit's methods. */
  forTest(): TestServer {
    const { endpoint, isCluster } = this.options;
    const origin = { ...this.started, dataset: NO_DATA, settings: this.settingsAtStart() };
    const restarted = (): void => void (isCluster && this.serveAllSlots());
    this.testServer ??= new RedirectedServer(origin, endpoint, restarted);
    this.isUsed = true;
    this.sleepIfUnneeded();
    return this.testServer;
  }

  /** Replaces these keys, and leaves all others. */
  seed(data: Keys, db: number, prefix: string): void {
    const requests = Object.entries(data).flatMap(([name, value]): Request[] => [
      ["DEL", binary(prefix + name)],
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
    const { runner, site, words } = this.started;
    runner.resume();
    if (this.isDown) runner.startNow([...words, "--port", String(runner.port)]);
    if (this.options.isCluster) this.serveAllSlots();
    site.wall.advancedMs = 0;
    runner.sendNow([
      ...requestsToSettings(settingsOf(runner.sendNow(ASK_SETTINGS)), this.settingsAtStart()),
      ...[["FLUSHALL"], ["FUNCTION", "FLUSH"], ["SCRIPT", "FLUSH"], ["CONFIG", "RESETSTAT"]],
    ]);
    this.isUsed = false;
  }

  /** Falls silent, so that forgotten clients neither wake nor reconnect. It holds no resource. */
  abandon(): void {
    this.cancelPoll?.();
    this.runner.pause();
  }

  /** False if the server is down. An unchanged client needs a `directory` for its handshake. */
  accept(link: StartableLink, directory: Directory | null): boolean {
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

  /** Housekeeping stops while nobody could see its effect. */
  private sleepIfUnneeded(): void {
    this.started.site.time.setAsleep(this.clients === 0 && this.testServer === null);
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
    const { runner } = this;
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

  constructor(origin: Origin, endpoint: Endpoint, restarted: () => void) {
    super(origin, endpoint);
    this.#restarted = restarted;
  }

  override async restart(): Promise<void> {
    await super.restart();
    this.#restarted();
  }
}
