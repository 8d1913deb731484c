/** What tests see of the kit. Imports nothing of the inside: its declarations are published. */

import type { Text } from "../api/words.ts";
import type { Database } from "../embed/store.ts";
import type { IoredisOptions, OptionValue, StoreOptions } from "../embed/types.ts";

/**
 * Where a server listens. Constructors of clients take it as it is, so nothing here may have a name
 * that is one of their options: `name`, `path`, `db`, `role`.
 */
export interface Address {
  readonly host: string;
  readonly port: number;
  /** redis://host:port; with `requirepass`, redis://default:password@host:port */
  readonly url: string;
  /** Only with `requirepass`. */
  readonly password?: string;
}

/**
 * A server as a client is told of it: a URL, "host:port", a port of localhost, the path of a unix
 * socket, or the client's options. `dir` is a folder of `ensureServer`.
 */
export type RedisAddress =
  | string
  | number
  | { readonly host?: string | undefined; readonly port?: number | undefined }
  | { readonly path: string }
  | { readonly url: string }
  | { readonly dir: string }
  | { readonly sentinels: readonly unknown[]; readonly name: string };

/** What `@upstash/redis` and `@vercel/kv` connect with. */
export interface HttpAddress {
  /** http://host:port */
  readonly url: string;
  readonly token: string;
}

/** An RDB file; a real dump.rdb will do. */
export type Snapshot = Uint8Array;

export type Data = Snapshot | Keys;

/** Keys with their values: strings, lists, sets, hashes, sorted sets and streams. */
export type Keys = Record<
  string,
  | Item
  | Item[]
  | Set<Item>
  | Record<string, Item>
  | Map<Item, number | { score: number }>
  | [id: string, fields: Item[], ...unknown[]][]
>;

type Item = Text | number | bigint;

/** Every directive of redis.conf in camelCase, and the kit's own options. */
export interface ServerOptions extends StoreOptions {
  /** The system chooses if this is missing. The nodes of a cluster count up from it. */
  port?: number | undefined;
  data?: Data | undefined;
  /** Serves Upstash's REST protocol too, on a free port. */
  http?: boolean | undefined;
  /** A process of its own for each server, instead of the test's thread. */
  process?: boolean | undefined;
  [directive: string]: OptionValue | Data | undefined;
}

export interface ClusterOptions extends ServerOptions {
  /** How many nodes share the slots; 3 by default. */
  primaries?: number | undefined;
  /** Replicas of each primary; by default one more than `minSyncReplicas`. */
  replicas?: number | undefined;
  /** Replicas that must have a write before it is acknowledged; 0 by default. */
  minSyncReplicas?: number | undefined;
}

/** The methods of the embedded store, on database 0 of a server. */
export interface TestStore extends Database {
  db(index: number): Database;
}

export interface TestServer extends Address {
  /** The data without a client; null with `process`. */
  readonly store: TestStore | null;
  /** Throws unless it was started with `http: true`. */
  readonly http: HttpAddress;
  /** Connects ioredis without a socket: `new Redis(server.ioredisOptions())`. Not with `process`. */
  ioredisOptions(): IoredisOptions;
  snapshot(): Promise<Snapshot>;
  /** Data, functions, settings and users as in a snapshot, or as at the start. Clients stay. */
  restore(snapshot?: Snapshot): Promise<void>;
  /** Moves the clock, which all nodes of a cluster share. What is due on the way happens in order. */
  advance(ms: number): Promise<void>;
  /** Answers nobody and closes nothing, as after SIGSTOP. */
  pause(): void;
  resume(): void;
  /** Drops all connections and saves nothing, as SIGKILL does. */
  kill(): Promise<void>;
  /** Kills the server if it runs, and starts it on the same port with the files that it has left. */
  restart(): Promise<void>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface TestNode extends TestServer {
  /** As CLUSTER MYID has it. */
  readonly id: string;
  /** What the node itself believes, or believed when it was killed. */
  readonly isPrimary: boolean;
}

/** At "half" the named key has moved, and the other keys of its slot have not. */
export type MoveStage = "importing" | "migrating" | "half" | "done";

export interface TestCluster<Node extends TestNode = TestNode> {
  /** What cluster clients start with: `new Cluster(seeds)`, `createCluster({ rootNodes: seeds })`. */
  readonly seeds: Address[];
  /** The first primaries, then their replicas. */
  readonly nodes: readonly Node[];
  primaryOf(key: Text): Node;
  replicasOf(key: Text): Node[];
  /**
   * Resolves when the running nodes agree, serve every slot, and replicas have everything; in a
   * partition, those of the majority. Rejects with the reason if that cannot happen.
   */
  settled(): Promise<void>;
  /** Moves the slot of a key. Stop on the way to see ASK and TRYAGAIN; call it again to go on. */
  move(key: Text, to: TestNode, until?: MoveStage): Promise<void>;
  /** Makes a replica the primary without losing a write. */
  failover(to: TestNode): Promise<void>;
  /** Nodes reach only their own group; the rest form one more. Clients still reach all nodes. */
  partition(...groups: TestNode[][]): void;
  heal(): void;
  snapshot(): Promise<Snapshot>;
  /** Heals, resumes and restarts all nodes, then restores them. Roles and slots stay as they are. */
  restore(snapshot?: Snapshot): Promise<void>;
  advance(ms: number): Promise<void>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
