/** `zerohop/testing`: servers and clusters for tests. */
/// <reference types="node" preserve="true" />
import type {
  Actors,
  Address,
  ClusterOptions,
  CommandSelector,
  CompletedJob,
  Data,
  FailedJob,
  Fault,
  FaultRule,
  FaultRun,
  HttpAddress,
  IdleOptions,
  JobQueue,
  MoveStage,
  RanQueues,
  Recording,
  RecordOptions,
  RedisAddress,
  ResultsOf,
  RunQueuesOptions,
  SentCommand,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
  TrafficControl,
  TriedFaults,
  TriedRaces,
  TryFaultsOptions,
  TryRacesOptions,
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

/** Like `startServer`, for a cluster. Resolves when all nodes serve and replicas are in sync. */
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

/** Returns the server that the setup file started. With `process`, its `store` is null. */
export function globalServer(): TestServer & WithStore {
  return kit.globalServer() as TestServer & WithStore;
}

/**
 * Returns the in-memory server that `zerohop/register` or `zerohop/ioredis` provides for an
 * address, or for an array of cluster seeds. The default is the test file's only server or, before
 * the first connection, the one at `REDIS_URL` or localhost:6379. Its `store` is the database that
 * the address names.
 */
export function serverAt(address?: RedisAddress | readonly RedisAddress[]): TestServer & WithStore {
  return kit.serverAt(address) as TestServer & WithStore;
}

/** Redirects all connections to these addresses to in-memory servers. "host:*" is every port. */
export function intercept(...addresses: RedisAddress[]): void {
  kit.route(addresses, "memory");
}

/** Lets connections to these addresses reach the network, and `ensureServer` use these folders. */
export function passThrough(...addresses: RedisAddress[]): void {
  kit.route(addresses, "network");
}

export type {
  Actors,
  Address,
  ClusterOptions,
  CommandSelector,
  CompletedJob,
  Data,
  FailedJob,
  Fault,
  FaultRule,
  FaultRun,
  HttpAddress,
  IdleOptions,
  JobQueue,
  MoveStage,
  RanQueues,
  Recording,
  RecordOptions,
  RedisAddress,
  ResultsOf,
  RunQueuesOptions,
  SentCommand,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
  TrafficControl,
  TriedFaults,
  TriedRaces,
  TryFaultsOptions,
  TryRacesOptions,
};
