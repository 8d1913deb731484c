/** `zerohop/testing`: servers and clusters for tests. */
/// <reference types="node" preserve="true" />
import { startCluster as startNodes } from "../testing/cluster.ts";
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
export function startServer(options: ServerOptions = {}): Promise<TestServer> {
  return start(options, `${import.meta.dirname}/main.js`);
}

/** Like `startServer`, for a cluster. It resolves when all nodes serve and replicas are in step. */
export function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return startNodes(options, `${import.meta.dirname}/main.js`);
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
