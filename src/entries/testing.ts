/** `zerohop/testing`: servers and clusters for tests. */
/// <reference types="node" preserve="true" />
import type {
  Address,
  ClusterOptions,
  Data,
  HttpAddress,
  MoveStage,
  RedisAddress,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
} from "../testing/types.ts";
import { kit } from "./kit.ts";

type WithStore = { readonly store: TestStore };
type InThread = { process?: false | undefined };

/**
 * Starts a server on a free port of 127.0.0.1: in this thread, or with `process: true` in a process
 * of its own. It ends with `stop()`, at the end of an `await using`, or with this process.
 */
export function startServer(options?: ServerOptions & InThread): Promise<TestServer & WithStore>;
export function startServer(options: ServerOptions | undefined): Promise<TestServer>;
export function startServer(options: ServerOptions = {}): Promise<TestServer> {
  return kit.startServer(options);
}

/** Like `startServer`, for a cluster. It resolves when all nodes serve and replicas are in step. */
export function startCluster(
  options?: ClusterOptions & InThread,
): Promise<TestCluster<TestNode & WithStore>>;
export function startCluster(options: ClusterOptions | undefined): Promise<TestCluster>;
export function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return kit.startCluster(options);
}

/**
 * For a test runner's setup file: provides a clean server, and sets `REDIS_URL`, `REDIS_HOST` and
 * `REDIS_PORT`; with `http`, also the variables of Upstash's clients.
 */
export function startGlobalServer(
  options?: ServerOptions & InThread,
): Promise<TestServer & WithStore>;
export function startGlobalServer(options: ServerOptions | undefined): Promise<TestServer>;
export function startGlobalServer(options: ServerOptions = {}): Promise<TestServer> {
  return kit.startGlobalServer(options);
}

/** The server that the setup file has started for this test file. `process` leaves it no store. */
export function globalServer(): TestServer & WithStore {
  return kit.globalServer() as TestServer & WithStore;
}

/**
 * The server in memory that `zerohop/register` or `zerohop/ioredis` gives the clients of an address.
 * A list is the seeds of a cluster. Without an address it is the file's only server; before the
 * first connection, the one at `REDIS_URL` or else at localhost:6379.
 */
export function serverAt(address?: RedisAddress | readonly RedisAddress[]): TestServer & WithStore {
  return kit.serverAt(address) as TestServer & WithStore;
}

/** Keeps connections to these addresses in memory, whatever opens them. "host:*" is every port. */
export function intercept(...addresses: RedisAddress[]): void {
  kit.route(addresses, "memory");
}

/** Lets connections to these addresses reach the network, and `ensureServer` use these folders. */
export function passThrough(...addresses: RedisAddress[]): void {
  kit.route(addresses, "network");
}

export type {
  Address,
  ClusterOptions,
  Data,
  HttpAddress,
  MoveStage,
  RedisAddress,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
};
