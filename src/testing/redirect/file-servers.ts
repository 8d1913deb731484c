/** The servers in memory of a test file or a tree of processes, each started on first use. */
import { StoreError } from "../../api/errors.ts";
import { parseTarget } from "../../config/target.ts";
import type { Endpoint } from "../../env/network.ts";
import { type Defer, deferInSameTurn } from "../../env/same-turn.ts";
import type { Sandbox } from "../../env/sandbox.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import { projectTarget } from "../project-manifest.ts";
import type { RedisAddress, ServerOptions, TestServer } from "../types.ts";
import {
  ANY_PORT,
  addressOf,
  DEFAULT_PORT,
  databaseOf,
  endpointOf,
  madeUpHost,
  type Place,
  placeOf,
  placesInEnvironment,
  seedsOf,
} from "./addresses.ts";
import type { Directory } from "./handshake.ts";
import type { MemoryServer } from "./memory-server.ts";

/** A running server takes about 2 MiB, and some suites use a new address for each test. */
const IDLE_KEPT = 8;

/** An address that we tell clients, with a made-up host. */
type Alias = { readonly endpoint: Endpoint; readonly address: string; readonly isReplica: boolean };

/** What is known of a client that may ask for a cluster's slots. */
export type Asker = {
  /** It asks only to learn what it has reached, and so makes no cluster. */
  readonly takesEither: boolean;
  /** Of the cluster clients that name the dialed address. Empty if none is known to. */
  readonly seeds: readonly Place[];
};

/** What holds for all of the servers. */
type Common = {
  /** Called before a server reads from a client. */
  beforeInput(): void;
  /** The server on a real port that the clients of this place reach instead, or null. */
  standingFor(place: Place): TestServer | null;
  readonly directives: ServerOptions;
};

export class FileServers {
  /** Schedules what the servers send to their clients. */
  readonly defer: Defer;
  private readonly engine: LazyEngine;
  private readonly sandbox: Sandbox;
  private readonly common: Common;
  private readonly servers: Map<string, MemoryServer> = new Map();
  /** By the address of their endpoint. */
  private readonly aliases: Map<string, Alias> = new Map();
  /** The only node of each cluster, by the address of each seed and by its own. */
  private readonly clusters: Map<string, Endpoint> = new Map();

  constructor(engine: LazyEngine, sandbox: Sandbox, common: Partial<Common>) {
    this.common = { beforeInput: () => {}, standingFor: () => null, directives: {}, ...common };
    this.engine = engine;
    this.sandbox = sandbox;
    this.defer = deferInSameTurn(sandbox);
  }

  /** `directives` apply if the server has yet to start. */
  at(place: Place, directives: ServerOptions = this.common.directives): MemoryServer {
    const { common, defer, engine, sandbox } = this;
    const address = this.aliases.get(addressOf(place))?.address ?? addressOf(place);
    let server = this.servers.get(address);
    if (server === undefined || server.isGone) {
      const idle = [...this.servers.values()].filter((other) => other.isIdle);
      for (const other of idle.slice(0, -IDLE_KEPT)) other.swapOut();
      const isCluster = this.isClusterNode(place);
      const dialed = endpointOf(place);
      const endpoint = address === addressOf(dialed) ? dialed : this.alias(address);
      const options = { ...common, defer, directives, endpoint, isCluster, sandbox };
      server = engine.started("server", engine.get().memoryServer(options));
      this.servers.set(address, server);
    }
    return server;
  }

  /** True for an address that exists only here. */
  private isAnnounced(place: Place): boolean {
    return this.aliases.has(addressOf(place)) || this.isClusterNode(place);
  }

  isClusterNode(place: Place): boolean {
    return this.clusters.get(addressOf(place))?.host === endpointOf(place).host;
  }

  private ownTarget(): string {
    return String(this.common.directives["target"] ?? projectTarget(this.sandbox));
  }

  /** Clusters that have a seed in common are one. A serverless cache is its own only node. */
  clusterOf(
    seeds: readonly Place[],
    fallback?: Endpoint,
    target: string = this.ownTarget(),
  ): Endpoint {
    if (parseTarget(target)?.isServerless) return endpointOf(seeds[0]!);
    const addresses = seeds.map(addressOf);
    const known = addresses.map((address) => this.clusters.get(address)).find(Boolean);
    const { port } = endpointOf(seeds[0]!);
    const node = known ?? fallback ?? { host: madeUpHost("cluster", this.clusters.size), port };
    for (const address of [...addresses, addressOf(node)]) this.clusters.set(address, node);
    return node;
  }

  /** What a connection to this place tells a cluster or Sentinel client. */
  directoryAt(place: Place, { seeds, takesEither }: Asker, target?: string): Directory {
    const isSeed = !this.isAnnounced(place) && this.clusters.has(addressOf(place));
    const leadsToCluster = isSeed || !(takesEither || this.isAnnounced(place));
    const primary = (name: string): string => addressOf({ name, sentinels: true });
    // A client dials one of its seeds at random. If the others are unknown, a new cluster could
    // split its data.
    const fallback = (): Endpoint | undefined =>
      seeds.length > 0 ? undefined : [...this.clusters.values()][0];
    return {
      isSeed,
      isReplica: this.aliases.get(addressOf(place))?.isReplica ?? false,
      clusterNode: () =>
        leadsToCluster || parseTarget(target ?? this.ownTarget())?.isServerless
          ? this.clusterOf([place, ...seeds], fallback(), target)
          : null,
      primary: (name) => this.alias(primary(name)),
      replica: (name) => this.alias(primary(name), true),
    };
  }

  /** What `serverAt` of `zerohop/testing` returns. */
  forTest(address?: RedisAddress | readonly RedisAddress[]): TestServer {
    if (address === undefined) return this.defaultForTest();
    const seeds = seedsOf(address);
    const places = seeds ?? [placeOf(address as RedisAddress)];
    const [place] = places;
    if (place === undefined || places.some(({ port }) => port === ANY_PORT))
      throw new StoreError("OPTION address: must name one server, or the seeds of a cluster");
    const isSeed =
      this.clusters.has(addressOf(place)) && !this.servers.get(addressOf(place))?.isUsed;
    if (seeds !== null || isSeed) return this.at(this.clusterOf(places)).forTest(0);
    return this.oneForTest(place);
  }

  private oneForTest(place: Place): TestServer {
    return this.common.standingFor(place) ?? this.at(place).forTest(databaseOf(place));
  }

  /** The only server, with the database that the environment names for it. */
  private defaultForTest(): TestServer {
    const places = placesInEnvironment(this.sandbox.process.env);
    const server = this.onlyServer();
    if (server === undefined) return this.oneForTest(places[0] ?? {});
    const named = places.find((place) => this.servers.get(addressOf(place)) === server);
    return server.forTest(databaseOf(named ?? {}));
  }

  /** Empties the servers for a next file that shares their clients. */
  reset(): void {
    for (const server of this.servers.values()) server.reset();
  }

  abandon(): void {
    for (const server of this.servers.values()) server.abandon();
  }

  /** Cluster and Sentinel clients also connect to servers that they only ask for the way. */
  private onlyServer(): MemoryServer | undefined {
    const all = [...this.servers];
    const announced = [
      ...[...this.aliases.values()].map(({ address }) => address),
      ...[...this.clusters.values()].map(addressOf),
    ];
    const used = all.filter(([address, server]) => server.isUsed || announced.includes(address));
    const candidates = used.length > 0 ? used : all;
    if (candidates.length > 1) {
      const addresses = candidates.map(([address]) => address).join(", ");
      throw new StoreError(`OPTION address: name one of this file's servers: ${addresses}`);
    }
    return candidates[0]?.[1];
  }

  /** A host and port for a server that has none: one of Sentinels, a unix socket or a folder. */
  alias(address: string, isReplica = false): Endpoint {
    const known = [...this.aliases.values()].find(
      (alias) => alias.address === address && alias.isReplica === isReplica,
    );
    if (known !== undefined) return known.endpoint;
    const endpoint = { host: madeUpHost("server", this.aliases.size), port: DEFAULT_PORT };
    this.aliases.set(addressOf(endpoint), { address, endpoint, isReplica });
    return endpoint;
  }
}
