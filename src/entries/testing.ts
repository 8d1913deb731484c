/** `zerohop/testing`: servers and clusters for tests. */
/// <reference types="node" preserve="true" />
import { caching } from "../env/preload-engine.ts";
import { startCluster as startNodes } from "../testing/cluster.ts";
import {
  globalServer as current,
  startGlobalServer as startGlobal,
} from "../testing/global-server.ts";
import { startServer as start } from "../testing/server.ts";
import type {
  Address,
  ClusterOptions,
  Data,
  MoveStage,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
} from "../testing/types.ts";

/**
 * Starts a server on a free port of 127.0.0.1: in this thread, or with `process: true` in a process
 * of its own. It ends with `stop()`, at the end of an `await using`, or with this process.
 */
export function startServer(
  options?: ServerOptions & { process?: false | undefined },
): Promise<TestServer & { readonly store: TestStore }>;
export function startServer(options: ServerOptions | undefined): Promise<TestServer>;
export function startServer(options: ServerOptions = {}): Promise<TestServer> {
  return caching("server", start(options, `${import.meta.dirname}/main.js`));
}

/** Like `startServer`, for a cluster. It resolves when all nodes serve and replicas are in step. */
export function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return caching("cluster", startNodes(options, `${import.meta.dirname}/main.js`));
}

/**
 * For a test runner's setup file: starts a server, in place of the last one that this started, and
 * sets `REDIS_URL`, `REDIS_HOST` and `REDIS_PORT`. `zerohop/jest` and `zerohop/vitest` call it.
 */
export function startGlobalServer(options: ServerOptions = {}): Promise<TestServer> {
  return caching("server", startGlobal(options, `${import.meta.dirname}/main.js`));
}

/** The server that the setup file has started for this test file. */
export function globalServer(): TestServer {
  return current();
}

export type {
  Address,
  ClusterOptions,
  Data,
  MoveStage,
  ServerOptions,
  Snapshot,
  TestCluster,
  TestNode,
  TestServer,
  TestStore,
};
