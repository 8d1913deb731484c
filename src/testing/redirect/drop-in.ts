/**
 * `zerohop/ioredis`: a private copy of the user's ioredis, whose clients reach servers in memory.
 * Its classes are changed and not extended, because `duplicate` and `Cluster` make clients too.
 */

import { StoreError } from "../../api/errors.ts";
import { toBinary } from "../../base/bytes.ts";
import { packageSearchFolders } from "../../env/engine-loader.ts";
import type { Endpoint } from "../../env/network.ts";
import {
  findPackage,
  loadPrivately,
  type Package,
  replaceModule,
} from "../system/private-package.ts";
import type { Keys } from "../types.ts";
import type { Place } from "./addresses.ts";
import type { FileRedirect } from "./file-redirect.ts";
import type { MemoryServer } from "./memory-server.ts";
import { RoundTrips } from "./round-trips.ts";

type Options = Place & {
  db?: number;
  sentinels?: readonly Place[] | null;
  username?: string;
  keyPrefix?: string;
  data?: Keys;
  notifyKeyspaceEvents?: string;
};

type Connector = { connect(): Promise<unknown>; disconnect(): void };

/** What is used of ioredis's inside, which is the same in versions 5 and 6. */
type Commander = {
  status: string;
  sendCommand(command: object, ...values: unknown[]): unknown;
  pipeline(...values: unknown[]): unknown;
};

type Client = Commander & {
  options: Options;
  condition: { auth: unknown };
  parseOptions(...values: unknown[]): void;
};

type ClusterClient = Commander & {
  options: {
    redisOptions?: Options;
    keyPrefix?: string;
    shardedSubscriberHealthCheckInterval?: number | null;
  };
  startupNodes: unknown;
  resolveStartupNodeHostnames(): Promise<Endpoint[]>;
  natMapper(node: unknown): unknown;
  resetNodesRefreshInterval(): void;
};

type Ioredis = {
  Redis?: Ioredis;
  readonly prototype: Client;
  readonly Cluster: { readonly prototype: ClusterClient };
};

export class DropIn {
  private found: Package | null = null;
  private readonly copies: WeakMap<FileRedirect, Ioredis> = new WeakMap();

  /** Whether the project has an ioredis that the drop-in can run. */
  get isAvailable(): boolean {
    this.found ??= findPackage("ioredis", packageSearchFolders());
    // The peer range admits every version, since npm would refuse the whole package otherwise.
    return this.found !== null && Number.parseInt(this.found.version, 10) >= 5;
  }

  /** Makes the runtime's `require` and `import` give the drop-in for "ioredis". */
  replace(file: FileRedirect): void {
    // Vitest's VM pools have their own loader. There only the sockets are redirected.
    if (file.sandbox === globalThis) replaceModule(this.main(), this.load(file));
  }

  /** Each test file has one copy. */
  load(file: FileRedirect): unknown {
    const known = this.copies.get(file);
    if (known !== undefined) return known;
    const { sandbox, servers } = file;
    const ioredis = loadPrivately<Ioredis>(
      this.main(),
      sandbox,
      withCommandsInherited,
      servers.defer,
    );
    // Versions before 5.2.5 lack this export.
    ioredis.Redis ??= ioredis;
    const trips = new RoundTrips(sandbox);
    redirectClients(ioredis.prototype, file, trips);
    redirectClusters(ioredis.Cluster.prototype, file);
    // A cluster's nodes get their commands from the cluster.
    beginTrips(ioredis.prototype, trips, ({ options }) => !servers.isClusterNode(options));
    beginTrips(ioredis.Cluster.prototype, trips, () => true);
    this.copies.set(file, ioredis);
    file.hasDropIn = true;
    return ioredis;
  }

  private main(): string {
    if (this.isAvailable) return this.found!.main;
    const need = "OPTION zerohop/ioredis needs ioredis 5 or 6";
    throw new StoreError(
      this.found === null
        ? `${need}: npm install ioredis`
        : `${need}, and the project has ${this.found.version}: use zerohop/register`,
    );
  }
}

/**
 * ioredis adds some 600 methods to a prototype one by one, and V8 rebuilds it each time. That is
 * much of the cost of a small test file. Here they go to a plain object, which the prototype then
 * inherits from. A version that is written otherwise stays as it is.
 */
function withCommandsInherited(text: string): string {
  const [declaration, target] = ["\nclass Commander {", "Commander.prototype[commandName"];
  if (!text.includes(declaration) || !text.includes(target)) return text;
  const edited = text
    .replace(declaration, "\nconst commandMethods = {}; class Commander {")
    .replaceAll(target, "commandMethods[commandName");
  return `${edited}\nObject.setPrototypeOf(Commander.prototype, commandMethods);`;
}

/** Applies ioredis-mock's own options. */
function prepare(server: () => MemoryServer, options: Options): void {
  const { data, db, keyPrefix, notifyKeyspaceEvents } = options;
  if (notifyKeyspaceEvents) server().notifyOf(notifyKeyspaceEvents);
  if (data) server().seed(data, db || 0, String(keyPrefix ?? ""));
}

/** `passThrough` applies only under `zerohop/ioredis/register`, where the drop-in is ioredis. */
function isPassed(file: FileRedirect, places: readonly Place[]): boolean {
  const { routes } = file;
  file.followRunner();
  return file.lines.has("ioredis") && places.some((place) => routes.of(place) === "network");
}

/** A handshake's commands begin none, and neither do those that leave the offline queue. */
function beginTrips<Of extends Commander>(
  prototype: Of,
  trips: RoundTrips,
  isCalledDirectly: (client: Of) => boolean,
): void {
  const { pipeline, sendCommand } = prototype;
  const begun = new WeakSet<object>();
  prototype.sendCommand = function (this: Of, command, ...values): unknown {
    if (!begun.has(command) && this.status !== "connect" && isCalledDirectly(this)) trips.begin();
    if (this.status !== "ready") begun.add(command);
    return sendCommand.call(this, command, ...values);
  };
  // With automatic pipelining, this is all that a call does at once.
  prototype.pipeline = function (this: Of, ...values): unknown {
    trips.begin();
    return pipeline.apply(this, values);
  };
}

function redirectClients(prototype: Client, file: FileRedirect, trips: RoundTrips): void {
  const { servers } = file;
  const { parseOptions } = prototype;
  prototype.parseOptions = function (this: Client, ...values): void {
    parseOptions.apply(this, values);
    const client = this;
    const { options } = client;
    if (isPassed(file, options.sentinels ?? [options])) return;
    if (!servers.isClusterNode(options)) prepare(() => servers.at(options), options);
    // Or each duplicate would apply them again.
    delete options.data;
    delete options.notifyKeyspaceEvents;
    let current: Connector | null = null;
    // A client connects within one turn.
    const defer = (run: () => void): void =>
      servers.defer(() => (client.status === "ready" ? trips.deliver(run) : run()));
    class Redirected {
      check(): boolean {
        return true;
      }

      connect(): Promise<unknown> {
        const server = servers.at(options);
        // The application's own password is not known here, and must do no harm.
        const user = toBinary(options.username || "default");
        if (!server.checksLogin(user)) client.condition.auth = null;
        server.isUsed = true;
        current = new (server.connector(defer))(options) as Connector;
        return current.connect();
      }

      disconnect(): void {
        current?.disconnect();
      }
    }
    const property = { value: Redirected, enumerable: false, configurable: true, writable: true };
    Object.defineProperty(options, "Connector", property);
  };
}

function redirectClusters(prototype: ClusterClient, file: FileRedirect): void {
  const { servers } = file;
  const { natMapper, resetNodesRefreshInterval, resolveStartupNodeHostnames } = prototype;
  const prepared = new WeakSet<ClusterClient>();
  prototype.resolveStartupNodeHostnames = async function (this: ClusterClient) {
    const { shardedSubscriberHealthCheckInterval } = this.options;
    // Its timer would keep a forgotten client alive, and no connection here goes stale.
    this.options.shardedSubscriberHealthCheckInterval = null;
    // ioredis checks the seeds and reads their forms; the names must stay as they are.
    const dnsLookup = (host: string, found: (error: null, host: string) => void): void =>
      found(null, host);
    const options = { ...this.options, dnsLookup, useSRVRecords: false };
    const seeds = await resolveStartupNodeHostnames.call(
      Object.create(this, { options: { value: options } }),
    );
    if (isPassed(file, seeds)) {
      Object.assign(this.options, { shardedSubscriberHealthCheckInterval });
      Object.assign(this, { natMapper, resetNodesRefreshInterval });
      return seeds;
    }
    const node = servers.clusterOf(seeds);
    const server = servers.at(node);
    const { keyPrefix = "", redisOptions } = options;
    if (!prepared.has(this)) prepare(() => server, { keyPrefix, ...redisOptions });
    prepared.add(this);
    return [{ ...seeds[0], ...node }];
  };
  // The node never redirects, and its slots never move.
  prototype.natMapper = (node) => node;
  prototype.resetNodesRefreshInterval = () => {};
}
