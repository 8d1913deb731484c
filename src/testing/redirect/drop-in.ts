/**
 * `zerohop/ioredis`: a private copy of the user's ioredis, whose clients reach servers in memory.
 * Its classes are changed and not extended, because `duplicate` and `Cluster` make clients too.
 */
import { StoreError } from "../../api/errors.ts";
import { packageSearchFolders } from "../../env/engine-loader.ts";
import type { Endpoint } from "../../env/network.ts";
import {
  findPackage,
  loadPrivately,
  type Package,
  replaceModule,
} from "../../env/private-package.ts";
import type { Keys } from "../types.ts";
import type { Place } from "./addresses.ts";
import type { FileRedirect } from "./file-redirect.ts";
import type { FileServers } from "./file-servers.ts";
import type { MemoryServer } from "./memory-server.ts";

type Options = Place & {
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
    redirectClients(ioredis.prototype, servers);
    redirectClusters(ioredis.Cluster.prototype, servers);
    this.copies.set(file, ioredis);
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

function redirectClients(prototype: Client, servers: FileServers): void {
  const { parseOptions } = prototype;
  prototype.parseOptions = function (this: Client, ...values): void {
    parseOptions.apply(this, values);
    const client = this;
    const { options } = client;
    if (!servers.isClusterNode(options)) prepare(() => servers.at(options), options);
    // Or each duplicate would apply them again.
    delete options.data;
    delete options.notifyKeyspaceEvents;
    let current: Connector | null = null;
    class Redirected {
      check(): boolean {
        return true;
      }

      connect(): Promise<unknown> {
        const server = servers.at(options);
        // The application's own password is not known here, and must do no harm.
        const user = Buffer.from(options.username || "default").toString("latin1");
        if (!server.checksLogin(user)) client.condition.auth = null;
        server.isUsed = true;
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

function redirectClusters(prototype: ClusterClient, servers: FileServers): void {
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
