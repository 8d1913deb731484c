/**
 * A failover counts when the client that was connected writes again: for each stall, each client
 * and each way to find the primary, with the clients' default options. The short form takes one
 * scene for each I/O path; the long form takes all.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, Redis } from "ioredis";
import { createCluster, createSentinel } from "redis";
import { ask, joinCluster, replicate, startNode } from "../cluster/nodes.ts";
import { until } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";
import { type FaultyDisk, faultyDisk } from "../support/faulty-disk.ts";
import { within } from "../support/resp.ts";
import type { Launch, Options, Server } from "../support/servers.ts";
import { closed, line, planTrio, TIMINGS, writerFirst } from "./members.ts";

const LIMIT_MS = 30_000;
const ENDLESS = "redis.call('INCR', KEYS[1]) while true do end";

type Scene = { readonly primary: Server; readonly others: readonly Server[] };
type Mode = "quorum" | "cluster";
type Client = { send(...words: string[]): Promise<unknown>; close(): unknown };

async function quorum(t: TestContext, options: Options, launch: Launch): Promise<Scene> {
  const members = await planTrio(t, { ...options });
  const [a, b, c] = members;
  await Promise.all([a.start(launch), b.start(), c.start()]);
  const [first] = await writerFirst(members);
  if (first !== a) await first.untilSays(`FAILOVER TO 127.0.0.1 ${a.port}`, "+OK");
  await a.untilSays("SET k kept", "+OK");
  await a.untilSays("WAIT 2 100", ":2");
  return { primary: a.server, others: [b.server, c.server] };
}

async function cluster(t: TestContext, options: Options, launch: Launch): Promise<Scene> {
  const all = { ...options, "cluster-node-timeout": TIMINGS["quorum-down-after-ms"]! };
  const nodes = await Promise.all([launch, {}, {}, {}].map((one) => startNode("ours", all, one)));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  await joinCluster(nodes, ["2 16383", "0 0", "1 1"]);
  await replicate(nodes[3]!, nodes[0]!, nodes);
  return { primary: nodes[0]!, others: nodes.slice(1) };
}

const ignore = (): void => {};

async function ioredis(mode: Mode, ports: readonly number[]): Promise<Client> {
  const hosts = ports.map((port) => ({ host: "127.0.0.1", port }));
  const redis =
    mode === "cluster" ? new Cluster(hosts) : new Redis({ name: "mymaster", sentinels: hosts });
  redis.on("error", ignore);
  return { send: (name, ...rest) => redis.call(name!, ...rest), close: () => redis.disconnect() };
}

async function nodeRedis(mode: Mode, ports: readonly number[]): Promise<Client> {
  const hosts = ports.map((port) => ({ host: "127.0.0.1", port }));
  if (mode === "cluster") {
    const redis = createCluster({ rootNodes: hosts.map((socket) => ({ socket })) });
    await redis.on("error", ignore).connect();
    return {
      send: (...words) => redis.sendCommand("k", false, words),
      close: () => redis.destroy(),
    };
  }
  const redis = createSentinel({ name: "mymaster", sentinelRootNodes: hosts });
  await redis.on("error", ignore).connect();
  return { send: (...words) => redis.sendCommand(false, words), close: () => redis.destroy() };
}

/** Like an application, it tries again after an error, and waits for each reply. */
async function untilDone(client: Client, isOver: () => boolean, ...words: string[]) {
  while (!isOver() && !(await client.send(...words).then(Boolean, () => false))) await delay(50);
}

/** What a client does during the stall. Afterwards each must write. */
const HABITS: Record<string, (client: Client, isStalled: () => boolean) => Promise<unknown>> = {
  idle: async () => {},
  async active(client, isStalled) {
    while (isStalled())
      await client
        .send("INCR", "{k}n")
        .then(ignore, ignore)
        .then(() => delay(20));
  },
  blocked: (client) => client.send("BLPOP", "{k}jobs", "0").catch(ignore),
};

type Stall = { options: Options; begin(scene: Scene, disk: FaultyDisk): Promise<unknown> };

const STALLS = {
  "a blocked write": { options: { appendonly: "yes" }, begin: async (_, disk) => disk.block() },
  "a hung sync": {
    options: { appendonly: "yes", appendfsync: "always" },
    begin: async (_, disk) => disk.hang(),
  },
  "a failing sync": {
    options: { appendonly: "yes", appendfsync: "always" },
    begin: async (_, disk) => disk.fail(),
  },
  "an endless script": {
    options: { "busy-reply-threshold": 200 },
    async begin({ primary }) {
      const caller = await primary.connect();
      caller.timeoutMs = LIMIT_MS;
      const replies = await caller.pipeline([
        ["SET", "{k}before", 1],
        ["EVAL", ENDLESS, 1, "{k}n"],
      ]);
      assert.match(replies.map(({ raw }) => raw).join(""), /^\+OK\r\n-ERR .* gave up its role/);
      await until("the caller is closed", async () => caller.isClosed);
    },
  },
} satisfies Record<string, Stall>;

type Cell = readonly [Mode, keyof typeof STALLS, io: string, threads: number | "auto"];

const SHORT: readonly Cell[] = [
  ["quorum", "a blocked write", "libuv", 1],
  ["cluster", "an endless script", "portable", 1],
];
const PATHS = [
  ["libuv", 1],
  ["libuv", 2],
  ["auto", "auto"],
  ["portable", 1],
] as const;
const ALL: readonly Cell[] = (["quorum", "cluster"] as const).flatMap((mode) =>
  (Object.keys(STALLS) as Cell[1][]).flatMap((stall) =>
    PATHS.map((path): Cell => [mode, stall, ...path]),
  ),
);

for (const [mode, name, io, threads] of isLong ? ALL : SHORT) {
  const title = `${mode}, ${name}, ${io} I/O, threads ${threads}: every client writes again`;
  test(title, process.platform === "linux" ? {} : { skip: "Linux only" }, async (t) => {
    const stall: Stall = STALLS[name];
    const disk = faultyDisk(t);
    const launch = { environment: { ...disk.launch.environment, ZEROHOP_IO: io } };
    const scene = await { quorum, cluster }[mode](t, { ...stall.options, threads }, launch);
    const { others, primary } = scene;
    const ports = [primary, ...others].slice(0, 3).map(({ port }) => port);
    let phase: "stalled" | "replaced" | "over" = "stalled";
    t.after(() => void (phase = "over"));
    const clients = [];
    for (const open of [ioredis, nodeRedis]) {
      for (const [habit, act] of Object.entries(HABITS)) {
        const client = await open(mode, ports);
        t.after(() => client.close());
        await client.send("INCR", "{k}n");
        clients.push({ name: `${habit} ${open.name}`, client, act });
      }
    }
    const subscriber = await primary.connect();
    await subscriber.call("SUBSCRIBE", "news");
    const acts = clients.map(({ act, client }) => act(client, () => phase === "stalled"));
    await until("two clients wait", async () =>
      /blocked_clients:2/.test(await ask(primary, "INFO clients")),
    );

    await stall.begin(scene, disk);
    await until("a successor", async () => {
      // The replica of a cluster is the last node.
      for (const node of others)
        if ((await ask(node, "RPUSH {k}jobs a b").catch(closed)) === "2") return true;
      return false;
    });
    phase = "replaced";
    const stranded = await Promise.all(
      clients.map(async ({ client, name }, i) => {
        const written = acts[i]!.then(() =>
          untilDone(client, () => phase === "over", "INCR", "{k}n"),
        );
        return (await within(written, LIMIT_MS)) ? [] : name;
      }),
    );
    assert.deepEqual(stranded.flat(), [], primary.output().slice(-2000));
    assert.equal(subscriber.isClosed, false);
    // It may also close the connection, or say BUSY.
    await until("the old primary disowns its role", async () => {
      const role = await line(await primary.connect(), "ROLE").catch(closed);
      return !role.includes("master");
    });
  });
}

for (const [io, threads] of isLong ? PATHS : PATHS.slice(0, 2)) {
  const title = `${io} I/O, threads ${threads}: a client that connects as the disk blocks sees its connection end`;
  test(title, process.platform === "linux" ? {} : { skip: "Linux only" }, async (t) => {
    const disk = faultyDisk(t);
    const launch = { environment: { ...disk.launch.environment, ZEROHOP_IO: io } };
    const { primary } = await quorum(t, { appendonly: "yes", threads }, launch);
    const writer = await primary.connect();
    await writer.call("PING");
    disk.block();
    writer.call("INCR", "{k}n").catch(ignore);
    await until("a thread is blocked", async () => disk.hasBlocked());
    // Some go to the blocked thread, which does not count as stuck yet.
    const clients = await Promise.all([1, 2, 3, 4, 5, 6].map(() => primary.connect()));
    for (const client of clients) client.call("QUIT").catch(ignore);
    await until("all are closed", async () => clients.every(({ isClosed }) => isClosed));
  });
}
