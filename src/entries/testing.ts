/** `zerohop/testing`: servers and clusters for tests. */
/// <reference types="node" preserve="true" />
import type {
  Address,
  ClusterOptions,
  Data,
  HttpAddress,
  MoveStage,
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

export type {
  Address,
  ClusterOptions,
  Data,
  HttpAddress,
  MoveStage,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
};
