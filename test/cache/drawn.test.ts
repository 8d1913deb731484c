/** Clients with caches in front of real processes, through drawn faults. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Lease } from "../../src/client/cache/lease.ts";
import { ReadCache } from "../../src/client/cache/read-cache.ts";
import { agreed, ask, joinCluster, replicate, untilAll, untilLinked } from "../cluster/nodes.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { isLong, needs, needsPosix } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { testSeed } from "../support/random.ts";
import {
  type Options,
  type Server,
  startReference,
  startValkey,
  startZeroHop,
} from "../support/servers.ts";
import { dwell, type Faults, runDrawn, type Scene, type World } from "./drawn-run.ts";
import { KEYS } from "./oracle.ts";

type Start = (options: Options) => Promise<Server>;

const ROUNDS = isLong ? 4 : 1;
const SIGNALS = needsPosix("SIGSTOP");
const startOurs: Start = (options) =>
  startZeroHop({ threads: options["cluster-enabled"] ? 1 : 2, "warm-up": "no", ...options });
const PRODUCTS = [
  ["ZeroHop", startOurs, SIGNALS],
  ["Redis", startReference, { ...SIGNALS, ...needs("redis-8") }],
  ["Valkey", startValkey, { ...SIGNALS, ...needs("valkey-9") }],
] as const;

/** Each server keeps its port and folder through `restart`. */
async function startServers(t: TestContext, start: Start, count: number, common: Options) {
  const [servers, all]: [Server[], Options[]] = [[], []];
  t.after(async () => {
    await Promise.all(servers.map((server) => server.end("SIGKILL")));
    for (const { dir } of all) removeFolder(dir as string);
  });
  for (let i = 0; i < count; i++) {
    all.push({
      port: await freePort(HIGHEST_WITH_BUS),
      dir: temporaryFolder(),
      save: "",
      ...common,
    });
  }
  const starts = all.map(async (options) => {
    const server = await start(options);
    servers.push(server);
    return server;
  });
  await Promise.allSettled(starts);
  servers.splice(0, count, ...(await Promise.all(starts)));
  const restart = async (server: Server, meanwhile: () => Promise<unknown>): Promise<void> => {
    const at = servers.indexOf(server);
    await server.end("SIGKILL");
    await meanwhile();
    servers[at] = await start(all[at]!);
  };
  return { servers, restart };
}

async function freeze({ oracle }: Scene, server: Server, meanwhile: () => Promise<unknown>) {
  await server.freeze();
  await oracle.whileFrozen(server.port, meanwhile);
  server.child.kill("SIGCONT");
}

async function oneServer(t: TestContext, start: Start): Promise<World> {
  const { restart, servers } = await startServers(t, start, 1, {});
  const faults: Faults = {
    kill: () => restart(servers[0]!, dwell),
    freeze: (scene) => freeze(scene, servers[0]!, dwell),
    SWAPDB: ({ operator }) => operator.swapdb(0, 1),
  };
  return { ports: [servers[0]!.port], faults };
}

/** Three primaries with a replica each, and a node that has no slot yet. */
async function cluster(t: TestContext, start: Start): Promise<World> {
  const { restart, servers: nodes } = await startServers(t, start, 7, {
    ...{ "cluster-enabled": "yes", "cluster-node-timeout": 2000, "repl-diskless-sync-delay": 0 },
    ...{ "cluster-allow-replica-migration": "no", "cluster-replica-validity-factor": 0 },
  });
  await joinCluster(nodes, ["0 5460", "5461 10922", "10923 16383"]);
  await Promise.all([0, 1, 2].map((i) => replicate(nodes[i + 3]!, nodes[i]!, nodes)));
  const idOf = (node: Server): Promise<string> => ask(node, "CLUSTER MYID");
  const roleOf = (node: Server): Promise<string> => ask(node, "INFO replication");
  const serves = async (node: Server, key: string): Promise<boolean> =>
    /^[01]$/.test(await ask(node, `EXISTS ${key}`));
  const find = async (isIt: (node: Server) => Promise<boolean>): Promise<Server[]> => {
    const are = await Promise.all(nodes.map(isIt));
    return nodes.filter((_, i) => are[i]);
  };
  /** The key's primary and replica, or else those of the next key whose shard has a replica. */
  const shardOf = async (key: string): Promise<[Server, Server, string]> => {
    await agreed(nodes);
    const [primary] = await find((node) => serves(node, key));
    const port = `master_port:${primary!.port}\r`;
    const [replica] = await find(async (node) => (await roleOf(node)).includes(port));
    if (replica === undefined) return shardOf(KEYS[(KEYS.indexOf(key) + 1) % KEYS.length]!);
    await untilLinked(replica);
    return [primary!, replica, key];
  };
  const takesOver = (node: Server, key: string): Promise<void> =>
    untilAll([node], () => serves(node, key)).then(dwell);
  const move = async (scene: Scene, how: typeof moveByKey, toNew: boolean): Promise<void> => {
    const [from, , key] = await shardOf(scene.key);
    const others = await find(async (n) => n !== from && /role:master/.test(await roleOf(n)));
    const to = toNew ? nodes[6]! : scene.random.shuffled(others)[0]!;
    const slot = await ask(from, `CLUSTER KEYSLOT ${key}`);
    await how({ from, to, slot, key, fromId: await idOf(from), toId: await idOf(to) });
    await takesOver(to, key);
    await agreed(nodes);
  };
  const faults: Faults = {
    "move by key": (scene) => move(scene, moveByKey, false),
    "atomic move": (scene) => move(scene, moveAtomically, false),
    "new shard": (scene) => move(scene, moveByKey, true),
    async failover(scene) {
      const [, replica, key] = await shardOf(scene.key);
      await ask(replica, "CLUSTER FAILOVER");
      await takesOver(replica, key);
    },
    async kill(scene) {
      const [primary, replica, key] = await shardOf(scene.key);
      await restart(primary, () => takesOver(replica, key));
      await agreed(nodes);
    },
    async freeze(scene) {
      const [primary, replica, key] = await shardOf(scene.key);
      await freeze(scene, primary, () => takesOver(replica, key));
      await agreed(nodes);
    },
  };
  return { ports: nodes.map(({ port }) => port), faults };
}

type Move = Record<"from" | "to", Server> & Record<"fromId" | "key" | "slot" | "toId", string>;

async function moveByKey({ from, fromId, key, slot, to, toId }: Move): Promise<void> {
  assert.equal(await ask(to, `CLUSTER SETSLOT ${slot} IMPORTING ${fromId}`), "OK");
  assert.equal(await ask(from, `CLUSTER SETSLOT ${slot} MIGRATING ${toId}`), "OK");
  await dwell();
  assert.match(await ask(from, `MIGRATE 127.0.0.1 ${to.port} ${key} 0 30000`), /^(OK|NOKEY)$/);
  for (const node of [to, from]) await ask(node, `CLUSTER SETSLOT ${slot} NODE ${toId}`);
}

async function moveAtomically({ from, slot, to, toId }: Move): Promise<void> {
  if (/^ERR unknown/.test(await ask(to, `CLUSTER MIGRATION IMPORT ${slot} ${slot}`))) {
    const reply = await ask(from, `CLUSTER MIGRATESLOTS SLOTSRANGE ${slot} ${slot} NODE ${toId}`);
    assert.equal(reply, "OK");
  }
}

for (const [product, start, options] of PRODUCTS) {
  test(`one server of ${product}`, options, async (t) =>
    runDrawn(t, testSeed(1), await oneServer(t, start), ROUNDS),
  );
  test(`a cluster of ${product}`, options, async (t) =>
    runDrawn(t, testSeed(1), await cluster(t, start), ROUNDS),
  );
}

test("shard owners", SIGNALS, async (t) => {
  const server = await startOurs({ "shard-owners": 2 });
  t.after(() => server.end("SIGKILL"));
  await runDrawn(t, testSeed(1), { ports: server.ownerPorts, faults: {} }, ROUNDS);
});

test("a quorum with a scope", SIGNALS, async (t) => {
  const members = await startTrio(t, { threads: 1, scopes: "even:=a|b", "warm-up": "no" });
  const writerOf = async (key: string, among = members.slice()) =>
    (await writerFirst(among, `${key}:probe`))[0]!;
  const replaced = (key: string, victim: unknown) => async () => {
    await writerOf(
      key,
      members.filter((member) => member !== victim),
    );
    await dwell();
  };
  for (const key of ["even:", "odd:"]) await writerOf(key);
  const faults: Faults = {
    async "move of the scope"({ random }) {
      const from = await writerOf("even:");
      const to = random.shuffled(members.filter((member) => member !== from))[0]!;
      await from.untilSays(`MOVE-SCOPE even: FROM ${from.id} TO ${to.id}`, /^\+OK|not the owner/);
    },
    async kill({ key }) {
      const victim = await writerOf(key);
      await victim.kill();
      await replaced(key, victim)();
      await victim.start();
    },
    async freeze(scene) {
      const victim = await writerOf(scene.key);
      await freeze(scene, victim.server, replaced(scene.key, victim));
    },
    // With scopes, each member flushes only what it writes.
    flush: async ({ key }) => (await writerOf(key)).say("FLUSHALL"),
  };
  await runDrawn(t, testSeed(1), { ports: members.map(({ port }) => port), faults }, ROUNDS);
});

for (const [hole, plant] of Object.entries({
  "ignores invalidations": (t: TestContext) => t.mock.method(Lease.prototype, "hear", () => {}),
  "trusts a silent server": (t: TestContext) =>
    t.mock.method(ReadCache.prototype, "vouches", () => true),
}))
  test(`the oracle finds a cache that ${hole}`, SIGNALS, async (t) => {
    plant(t);
    await assert.rejects(runDrawn(t, testSeed(1), await oneServer(t, startOurs)), /stale reads/);
  });
