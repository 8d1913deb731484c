import type { Args } from "../../../base/args.ts";
import type { KeyList } from "../key-specs.ts";
import type { SessionUser } from "./server.ts";

/** A client of any thread. */
export type ClientPlace = { readonly thread: number; readonly id: number };

/** How a client keeps values, which it is told when they change. */
export type TrackingOptions = {
  /** Of keys that it reads (all, or those that CLIENT CACHING names), or of any key. */
  readonly mode: "all" | "optin" | "optout" | "broadcast";
  /** It is not told of what it changes itself. */
  readonly isSilentOnOwn: boolean;
  /** Another client that is told instead. */
  readonly redirect: (ClientPlace & { readonly row: number }) | null;
  /** With "broadcast": of keys that begin with one of these. */
  readonly prefixes: readonly string[];
};

export type TrackingClient = {
  readonly id: number;
  readonly row: number;
  readonly proto: number;
  readonly user: SessionUser;
  readonly tracking: TrackingOptions | null;
  /** What CLIENT CACHING has said of the next request. */
  readonly caching: boolean | null;
  queuePush(bytes: Uint8Array): void;
};

export type TrackingHost = {
  /** Id of the client whose command runs, if it tracks keys; else 0. */
  writer: number;
  /** Whether a client that tracks wants the keys of its current command remembered. */
  wants(client: TrackingClient): boolean;
  /** The client has read the key in argument `i`, whose shard is still locked. */
  rememberKey(id: number, row: number, args: Args, i: number): void;
  /** Tells a client not to keep the key in argument `i`, which cannot be remembered. */
  invalidateKey(id: number, row: number, args: Args, i: number): void;
  /** The client has read these keys, whose shards are still locked. */
  remember(client: TrackingClient, args: Args, keys: KeyList): void;
  /** The client's options are set. */
  begin(client: TrackingClient): void;
  end(client: TrackingClient): void;
  /** Passes the changes of this turn on. */
  flush(): void;
  /** Invalidates some of the keys beyond `tracking-table-max-keys`. */
  evictExcess(): void;
};

/** What the commands of this group ask of the connections of all threads. */
export const PUT_BACK = ["LPUSH", "RPUSH", "ZADD"] as const;

/** The command that returns popped elements to where they were. */
export type PutBack = (typeof PUT_BACK)[number];

/** How to return what a reply has popped, should its client be gone. */
export type Popped = { readonly database: number; readonly putBack: PutBack };

export type ClientsHost = {
  /** CLIENT PAUSE for `ms`, of all commands or those that write; holds for the next anywhere. */
  pauseClients(ms: number, isAll: boolean): void;
  unpauseClients(): void;
  /** Has the client closed by its thread. It is killed in the table of clients. */
  closeKilled(client: { readonly id: number; readonly row: number }): void;
  /** Has the client answered by its thread. That is asked for in the table of clients. */
  endBlock(client: ClientPlace): void;
  /**
   * Sends a blocked client its finished reply, at `position` among the pending events. An empty
   * reply is one that did not fit in memory, and closes the client.
   */
  serve(client: ClientPlace, reply: Uint8Array, popped?: Popped, position?: number): void;
  /** Like `serve`, for clients of one thread that share a reply. */
  serveAll(thread: number, ids: readonly number[], reply: Uint8Array): void;
  /** True if a blocked client of this thread has closed its connection. */
  hasLeft(id: number): boolean;
  /** A reply of this size did not fit. True if other clients are giving that memory back. */
  expectsRoom(bytes: number): boolean;
  /** Somebody gave the wrong password, or no user's name. */
  loginFailed(id: number, user: string): void;
  /** Bytes that clients take, of all threads. */
  clientBytes(): number;
};
