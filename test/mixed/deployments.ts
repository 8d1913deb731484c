/**
 * The kinds of deployment on which the clients of a mixed run work. Each keeps an AOF and a copy.
 */

import { once } from "node:events";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";
import type { Store } from "../../src/entries/index.ts";
import { joinCluster, replicate, startNode } from "../cluster/nodes.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { follow } from "../replication/support.ts";
import { executable } from "../support/build.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Address } from "../support/resp.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

export type Deployment = {
  /** Where clients connect, and what the keys that they may write there begin with. */
  readonly writers: readonly { readonly address: Address; readonly prefixes: readonly string[] }[];
  /** Each has all keys. */
  readonly copies: readonly Address[];
  /** The folder of the first copy, which has an AOF. */
  readonly folder: string;
  /** For calls without a connection. */
  readonly store?: Store;
};

const COMMON: Options = {
  "enable-debug-command": "yes",
  "proto-max-bulk-len": "1mb",
  "repl-diskless-sync-delay": 0,
  save: "",
};
const LOGGED: Options = { ...COMMON, appendonly: "yes", "notify-keyspace-events": "EA" };

async function owned(t: TestContext, starting: Promise<Server>): Promise<Server> {
  const server = await starting;
  t.after(() => server.stop());
  return server;
}

async function replicaOf(t: TestContext, port: number, threads: number): Promise<Address> {
  const replica = await owned(t, startZeroHop({ ...COMMON, threads }));
  await follow(await replica.connect(), { port });
  return replica.address;
}

async function server(t: TestContext, threads: number): Promise<Deployment> {
  const { address, folder, port } = await owned(t, startZeroHop({ ...LOGGED, threads }));
  const copies = [address, await replicaOf(t, port, threads)];
  return { writers: [{ address, prefixes: [""] }], copies, folder };
}

async function cluster(t: TestContext, threads: number): Promise<Deployment> {
  const nodes = [
    await owned(t, startNode("ours", { ...LOGGED, threads })),
    await owned(t, startNode("ours", { ...COMMON, threads })),
  ] as const;
  await joinCluster(nodes, ["0 16383", ""]);
  await replicate(nodes[1], nodes[0], nodes);
  const { address, folder } = nodes[0];
  const writers = [{ address, prefixes: ["{a}", "{a}", "{a}", "{b}"] }];
  return { writers, copies: nodes.map((node) => node.address), folder };
}

async function quorum(t: TestContext, threads: number): Promise<Deployment> {
  const scopes = "x:=a, y:=a, z:=b";
  const members = await startTrio(t, {
    ...LOGGED,
    threads,
    scopes,
    "quorum-down-after-ms": 10_000,
  });
  const [a, b] = members;
  for (const [member, key] of [
    [a, "x:"],
    [a, "y:"],
    [b, "z:"],
  ] as const)
    await writerFirst([member], key);
  const [primary] = await writerFirst(members);
  const writers = [a, b].map((member) => ({
    address: member.server.address,
    prefixes: [
      ...(member === a ? ["x:", "x:", "y:"] : ["z:"]),
      ...(member === primary ? [""] : []),
    ],
  }));
  writers.push({ address: primary.server.address, prefixes: [""] });
  return { writers, copies: members.map((member) => member.server.address), folder: a.dir };
}

const LISTENER = `
  const { parentPort, workerData } = require("node:worker_threads");
  import(workerData.url).then(async ({ open }) => {
    const store = open({ handle: workerData.handle });
    parentPort.once("message", () => store.close());
    parentPort.postMessage((await store.listen()).port);
  });`;

async function store(t: TestContext, threads: number): Promise<Deployment> {
  process.env["ZEROHOP_CHECK"] ??= "roles";
  const { href: url } = new URL("index.cjs", pathToFileURL(await executable()));
  const { open } = (await import(url)) as typeof import("../../src/entries/index.ts");
  const folder = temporaryFolder();
  const opened = open({
    ...{ dir: folder, appendonly: true, enableDebugCommand: "yes", protoMaxBulkLen: "1mb" },
    ...{ notifyKeyspaceEvents: "EA" },
  });
  const ports = [(await opened.listen()).port];
  if (threads > 1) {
    const worker = new Worker(LISTENER, { eval: true, workerData: { url, handle: opened.handle } });
    ports.push((await once(worker, "message"))[0] as number);
    t.after(async () => {
      worker.postMessage("close");
      await once(worker, "exit");
    });
  }
  const replica = await replicaOf(t, ports[0]!, threads);
  t.after(async () => {
    await opened.close();
    removeFolder(folder);
  });
  const writers = ports.map((port) => ({ address: { host: "127.0.0.1", port }, prefixes: [""] }));
  return { writers, copies: [writers[0]!.address, replica], folder, store: opened };
}

export const DEPLOYMENTS: Readonly<
  Record<string, (t: TestContext, threads: number) => Promise<Deployment>>
> = { server, cluster, quorum, store };
