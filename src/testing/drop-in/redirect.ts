/**
 * `zerohop/ioredis`: a private copy of the user's ioredis, whose clients reach servers in memory.
 * Its classes are changed and not extended, because `duplicate` and `Cluster` make clients too.
 */
import { StoreError } from "../../api/errors.ts";
import { packageSearchFolders } from "../../env/engine-loader.ts";
import { findPackage, loadPrivately, replaceModule } from "../../env/private-package.ts";
import { restoreNodeGlobals, type Sandbox } from "../../env/sandbox.ts";
import type { LazyEngine } from "../lazy-engine.ts";
import type { Keys } from "../types.ts";
import type { Announced, DropInServer } from "./servers.ts";

const DEFAULT_PORT = 6379;

type Options = {
  host?: string;
  port?: number;
  path?: string;
  /** With `sentinels`, the primary's name. */
  name?: string;
  sentinels?: unknown;
  db?: number;
  username?: string;
  keyPrefix?: string;
  data?: Keys;
  notifyKeyspaceEvents?: string;
};

type Connector = { connect(): Promise<unknown>; disconnect(): void };

/** What is used of ioredis's inside, which is the same in versions 5 and 6. */
type Client = {
  options: Options;
  condition: { auth: unknown };
  parseOptions(...values: unknown[]): void;
};

type ClusterClient = {
  options: {
    redisOptions?: Options;
    keyPrefix?: string;
    shardedSubscriberHealthCheckInterval?: number | null;
  };
  startupNodes: unknown;
  resolveStartupNodeHostnames(): Promise<Announced[]>;
  natMapper(node: unknown): unknown;
  resetNodesRefreshInterval(): void;
};

type Ioredis = {
  Redis?: Ioredis;
  readonly prototype: Client;
  readonly Cluster: { readonly prototype: ClusterClient };
};

export class DropIn {
  private readonly engine: LazyEngine;
  private main: string | null = null;
  private file: { sandbox: Sandbox; addresses: Addresses; ioredis: Ioredis } | null = null;

  constructor(engine: LazyEngine) {
    this.engine = engine;
  }

  /** Makes `require` and `import` give the drop-in for "ioredis". */
  replace(sandbox: Sandbox): void {
    if (sandbox !== globalThis)
      throw new StoreError(
        "OPTION zerohop/ioredis/register does not work in this sandbox: mock ioredis instead",
      );
    const ioredis = this.load(sandbox);
    replaceModule(this.main!, ioredis);
  }

  /** Each test file has one copy, and with it its own data. */
  load(sandbox: Sandbox): unknown {
    this.main ??= findIoredis();
    if (this.file?.sandbox === sandbox) return this.file.ioredis;
    this.file?.addresses.abandon();
    restoreNodeGlobals(sandbox);
    const ioredis = loadPrivately<Ioredis>(this.main, sandbox, withCommandsInherited);
    // Versions before 5.2.5 lack this export.
    ioredis.Redis ??= ioredis;
    const addresses = new Addresses(this.engine, sandbox);
    redirectClients(ioredis.prototype, addresses);
    redirectClusters(ioredis.Cluster.prototype, addresses);
    this.file = { sandbox, addresses, ioredis };
    return ioredis;
  }
}

/** The peer range admits every version, since npm would refuse the whole package otherwise. */
function findIoredis(): string {
  const found = findPackage("ioredis", packageSearchFolders());
  const need = "OPTION zerohop/ioredis needs ioredis 5 or 6";
  if (found === null) throw new StoreError(`${need}: npm install ioredis`);
  if (Number.parseInt(found.version, 10) < 5)
    throw new StoreError(`${need}, and the project has ${found.version}`);
  return found.main;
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

/** The servers of one test file, each started when its address is first used. */
class Addresses {
  private readonly engine: LazyEngine;
  private readonly sandbox: Sandbox;
  private readonly servers: Map<string, DropInServer> = new Map();
  /** By the address of each seed, and by its own. */
  private readonly clusters: Map<string, Announced> = new Map();

  constructor(engine: LazyEngine, sandbox: Sandbox) {
    this.engine = engine;
    this.sandbox = sandbox;
  }

  serverAt(options: Options): DropInServer {
    const address = addressOf(options);
    let server = this.servers.get(address);
    if (server === undefined || server.isDown) {
      const cluster = this.isClusterNode(options) ? this.clusters.get(address)! : null;
      server = this.engine.started("server", this.engine.get().dropInServer(this.sandbox, cluster));
      this.servers.set(address, server);
    }
    return server;
  }

  isClusterNode(options: Options): boolean {
    const node = this.clusters.get(addressOf(options));
    return node !== undefined && node.host === options.host;
  }

  /** Clusters that have a seed in common are one. Its node has a name that nothing resolves. */
  clusterOf(seeds: readonly Options[]): Announced {
    const addresses = seeds.map(addressOf);
    const node = addresses.map((address) => this.clusters.get(address)).find(Boolean) ?? {
      host: `cluster-${this.clusters.size}.invalid`,
      port: seeds[0]!.port || DEFAULT_PORT,
    };
    for (const address of [...addresses, addressOf(node)]) this.clusters.set(address, node);
    return node;
  }

  abandon(): void {
    for (const server of this.servers.values()) server.abandon();
  }
}

function addressOf({ host, name, path, port, sentinels }: Options): string {
  if (sentinels) return `sentinel ${name}`;
  const isLocal = !host || host === "127.0.0.1" || host === "::1";
  return path || `${isLocal ? "localhost" : host.toLowerCase()}:${port || DEFAULT_PORT}`;
}

/** Applies ioredis-mock's own options. */
function prepare(server: () => DropInServer, options: Options): void {
  const { data, db, keyPrefix, notifyKeyspaceEvents } = options;
  if (notifyKeyspaceEvents) server().notifyOf(notifyKeyspaceEvents);
  if (data) server().seed(data, db || 0, String(keyPrefix ?? ""));
}

function redirectClients(prototype: Client, addresses: Addresses): void {
  const { parseOptions } = prototype;
  prototype.parseOptions = function (this: Client, ...values): void {
    parseOptions.apply(this, values);
    const client = this;
    const { options } = client;
    if (!addresses.isClusterNode(options)) prepare(() => addresses.serverAt(options), options);
    // Or each duplicate would apply them again.
    delete options.data;
    delete options.notifyKeyspaceEvents;
    let current: Connector | null = null;
    class Redirected {
      check(): boolean {
        return true;
      }

      connect(): Promise<unknown> {
        const server = addresses.serverAt(options);
        // The application's own password is not known here, and must do no harm.
        if (!server.checksLogin(options.username || "default")) client.condition.auth = null;
        current = new server.Connector(options) as Connector;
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

function redirectClusters(prototype: ClusterClient, addresses: Addresses): void {
  const { resolveStartupNodeHostnames } = prototype;
  const prepared = new WeakSet<ClusterClient>();
  prototype.resolveStartupNodeHostnames = async function (this: ClusterClient) {
    // Its timer would keep a forgotten client alive, and no connection here goes stale.
    this.options.shardedSubscriberHealthCheckInterval = null;
    // ioredis checks the seeds and reads their forms; the names must stay as they are.
    const dnsLookup = (host: string, found: (error: null, host: string) => void): void =>
      found(null, host);
    const options = { ...this.options, dnsLookup, useSRVRecords: false };
    const seeds = await resolveStartupNodeHostnames.call(
      Object.create(this, { options: { value: options } }),
    );
    const node = addresses.clusterOf(seeds);
    const server = addresses.serverAt(node);
    const { keyPrefix = "", redisOptions } = options;
    if (!prepared.has(this)) prepare(() => server, { keyPrefix, ...redisOptions });
    prepared.add(this);
    return [{ ...seeds[0], ...node }];
  };
  // The node never redirects, and its slots never move.
  prototype.natMapper = (node) => node;
  prototype.resetNodesRefreshInterval = () => {};
}
