/** The servers behind `zerohop/ioredis`: one for each address, with no port and no way out. */
import { ioredisOptions } from "../../embed/ioredis.ts";
import type { IoredisOptions } from "../../embed/types.ts";
import { realTime } from "../../env/real-time.ts";
import { type Sandbox, sandboxUnixMs } from "../../env/sandbox.ts";
import type { StartableLink } from "../../env/sockets/net-link.ts";
import { SLOTS } from "../../limits.ts";
import { binary, requestsFor } from "../dataset.ts";
import { fieldOf, type Request } from "../exchange.ts";
import type { LocalRunner, LocalSite } from "../local-site.ts";
import { LiveTime } from "../machine/live-time.ts";
import { MemoryNetwork } from "../machine/memory-network.ts";
import { HOST } from "../runner.ts";
import { startRunnerNow } from "../server.ts";
import type { Keys } from "../types.ts";

/** How often a fake `Date` is read while a command waits. */
const POLL_MS = 10;
/** `Date` has whole milliseconds, so it may seem to run ahead by this much. */
const JITTER_MS = 2;

/** What a cluster of one node tells its clients. */
export type Announced = { readonly host: string; readonly port: number };

export function dropInServer(sandbox: Sandbox, cluster: Announced | null): DropInServer {
  return new DropInServer(sandbox, cluster);
}

export class DropInServer {
  readonly Connector: IoredisOptions["Connector"];
  private readonly sandbox: Sandbox;
  private readonly site: LocalSite;
  private readonly runner: LocalRunner;
  /** How far `Date` was ahead of real time when it was last read. */
  private leadMs = 0;
  private cancelPoll: (() => void) | null = null;

  constructor(sandbox: Sandbox, cluster: Announced | null) {
    const options = cluster && {
      clusterEnabled: true,
      clusterAnnounceHostname: cluster.host,
      clusterAnnouncePort: cluster.port,
      clusterPreferredEndpointType: "hostname",
    };
    // Not even REPLICAOF or MIGRATE gets out of this network.
    const nowhere = new MemoryNetwork(new LiveTime(sandbox)).of({ host: HOST });
    const { runner, site } = startRunnerNow(options ?? {}, sandbox, nowhere);
    this.sandbox = sandbox;
    this.site = site;
    this.runner = runner;
    this.Connector = ioredisOptions((link) => this.accept(link), false).Connector;
    if (cluster === null) return;
    runner.sendNow([["CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1]]);
    while (fieldOf(runner.sendNow([["CLUSTER", "INFO"]]), "cluster_state") !== "ok")
      site.time.run(100);
  }

  /** True after a SHUTDOWN. */
  get isDown(): boolean {
    return this.runner.phase === "down";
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

  /** False unless a test has made this user, or given the default one a password. */
  checksLogin(name: string): boolean {
    const { users } = this.runner.server.context.services;
    return name === "default" ? !users.initial.isOpen : users.find(binary(name)) !== null;
  }

  /** Falls silent, so that forgotten clients neither wake nor reconnect. It holds no resource. */
  abandon(): void {
    this.cancelPoll?.();
    this.runner.pause();
  }

  private accept(link: StartableLink): boolean {
    if (!this.runner.accept(link)) return false;
    const handler = link.handler!;
    link.handler = {
      ...handler,
      onData: (chunk, length) => {
        this.followDate();
        handler.onData(chunk, length);
        this.pollWhileWaiting();
      },
    };
    return true;
  }

  private get hasTimeouts(): boolean {
    const { runner } = this;
    return (
      runner.phase === "running" && runner.server.context.stats.sum("clients_in_timeout_table") > 0
    );
  }

  /** Lets the timeouts of blocked commands pass as far as fake timers have jumped ahead. */
  private followDate(): void {
    const leadMs = sandboxUnixMs(this.sandbox) - realTime.nowMs();
    const jumpMs = leadMs - this.leadMs;
    this.leadMs = leadMs;
    if (jumpMs > JITTER_MS && this.hasTimeouts) this.site.advance(jumpMs, false);
  }

  /** A reply that is sure to come keeps the process alive, unless a test runner does. */
  private pollWhileWaiting(): void {
    if (!this.hasTimeouts || this.cancelPoll !== null) return;
    const wait = this.sandbox === globalThis ? realTime.hold : realTime.wake;
    this.cancelPoll = wait(POLL_MS, () => {
      this.cancelPoll = null;
      this.followDate();
      this.pollWhileWaiting();
    });
  }
}
