/** A node without keys on the real network: the bus and the rules, with a file in memory. */

import { latin1 } from "../../base/bytes.ts";
import { randomHex } from "../../env/entropy.ts";
import type { Clock, RandomSource } from "../../env/env.ts";
import { type Listening, systemNetwork } from "../../env/network.ts";
import { SystemClock, systemRandom, systemTimers } from "../../env/system.ts";
import { NO_CLIENT_ADDRESS } from "../../topology/client-address.ts";
import { ClusterState } from "../state/cluster-state.ts";
import type { ClusterHost, ClusterSettings } from "../state/host.ts";
import type { ClusterNode } from "../state/node.ts";
import { newView } from "../state/restore.ts";
import { ClusterBus } from "./bus.ts";

const network = systemNetwork(0);

export class TestNode implements ClusterHost {
  readonly settings: ClusterSettings;
  readonly clock: Clock = new SystemClock();
  readonly random: RandomSource = systemRandom();
  readonly state: ClusterState;
  readonly bus: ClusterBus;
  readonly delivered: string[] = [];
  readonly logged: string[] = [];
  offset = 0;
  follows: ClusterNode | null = null;
  disk = "";
  readonly #listening: Listening;

  constructor(tcpPort: number, settings: Partial<ClusterSettings> = {}) {
    // The state needs the port, and the listener the bus.
    this.#listening = network.listen({ host: "127.0.0.1", port: 0 }, (link) =>
      this.bus.accept(link),
    );
    this.settings = {
      nodeTimeoutMs: 2000,
      pingIntervalMs: 0,
      replicaValidityFactor: 10,
      replicaPingPeriodMs: 10_000,
      replicaTimeoutMs: 60_000,
      replicaNoFailover: false,
      failsOverOnCrash: false,
      waitsForLastWrites: true,
      isPersistent: true,
      migrationBarrier: 1,
      allowReplicaMigration: true,
      requireFullCoverage: true,
      linkBufferLimit: 0,
      tlsCluster: false,
      ip: "",
      hostname: "",
      nodename: "",
      forClients: NO_CLIENT_ADDRESS,
      tcpPort,
      tlsPort: 0,
      busPort: this.#listening.port,
      ...settings,
    };
    this.state = new ClusterState(newView(this));
    this.bus = new ClusterBus(this.state, network, systemTimers);
  }

  get id(): string {
    return this.state.view.myself.id;
  }

  /** Runs an operation and waits for its answer. */
  order(run: Parameters<ClusterState["order"]>[0]): Promise<string | null> {
    return new Promise((resolve) => this.state.order(run, resolve));
  }

  close(): void {
    this.bus.close();
    this.#listening.close();
  }

  newId(): string {
    return randomHex(20);
  }

  log(level: string, text: string): void {
    this.logged.push(`${level}: ${text}`);
  }

  dataState(): "ready" {
    return "ready";
  }

  recovered(): void {}

  replicationOffset(): number {
    return this.offset;
  }

  offsetAnnounced(): void {}

  isReplicating(): boolean {
    return this.follows?.crashedMs === 0;
  }

  linkEndedMs(): number {
    return this.clock.monotonicMs();
  }

  primarySilenceMs(): number {
    return 0;
  }

  save(text: string, _how: unknown, done: (error: string | null) => void): void {
    systemTimers.after(1, () => {
      this.disk = text;
      done(null);
    });
  }

  follow(primary: ClusterNode | null): void {
    this.follows = primary;
  }

  deliver(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    const words = [channel, message].map((bytes) => latin1(bytes, 0, bytes.length));
    this.delivered.push(`${isSharded ? "sharded " : ""}${words.join(" ")}`);
  }

  pauseWrites(_forMs: number, paused: () => void): void {
    systemTimers.after(1, paused);
  }

  resumeWrites(): void {}
  leaseUntil(): void {}
  changed(): void {}
  countKeys(): void {}
  setKeysAside(): void {}
  drop(): void {}
  empty(): void {}
}
