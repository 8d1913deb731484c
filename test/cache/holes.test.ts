/**
 * Each way in which a client's cache can go stale, as a story. A story runs twice: it must find no
 * stale read, and it must find one once the guard against it has been taken out.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { KeyTable } from "../../src/client/cache/key-table.ts";
import { Lease } from "../../src/client/cache/lease.ts";
import { Moment } from "../../src/client/cache/moment.ts";
import { ReadCache } from "../../src/client/cache/read-cache.ts";
import { Sender } from "../../src/client/routing/sender.ts";
import { ClusterClient, type ConnectOptions } from "../../src/entries/client.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { realTime } from "../../src/env/real-time.ts";
import { eventually } from "../client/load.ts";
import { needs } from "../support/environment.ts";
import { startReference, startValkey, startZeroHop } from "../support/servers.ts";

const MAX_STALE_MS = 150;
/** In a cluster of three, both are on the first primary, in different slots. */
const [STEADY, KEY] = ["{f}steady", "{b}key"];

type Read = () => Promise<unknown>;
type Plant = (t: TestContext) => unknown;
/** Resolves with whether a read was stale. */
type Story = (t: TestContext) => Promise<boolean>;

function hole(title: string, plant: Plant, story: Story, options = {}): void {
  test(title, options, async (t) => {
    await t.test("is closed", async (t) => assert.equal(await story(t), false));
    await t.test("is found if planted", async (t) => {
      plant(t);
      // A stall of this machine ends the entry early, and so hides the hole.
      assert.ok((await story(t)) || (await story(t)) || (await story(t)));
    });
  });
}

const neverExpires: Plant = (t) =>
  t.mock.method(Lease.prototype, "expiryOf", async () => ({ since: new Moment(), ms: Infinity }));
const comparesNothing: Plant = (t) => t.mock.method(Lease.prototype, "compare", () => true);
const hearsNothing: Plant = (t) => t.mock.method(Lease.prototype, "hear", () => {});
const notesNoWrite: Plant = (t) => {
  for (const name of ["writeBegins", "writeEnds"] as const)
    t.mock.method(ReadCache.prototype, name, () => {});
};

async function connect(t: TestContext, port: number, options: ConnectOptions = {}) {
  const client = await ClusterClient.connect("127.0.0.1", port, options);
  t.after(() => client.close());
  return client;
}

/** A reader with a cache and a writer without one. `STEADY` and `KEY` are set. */
async function pair(t: TestContext, port: number, options: ConnectOptions = {}, via = port) {
  const writer = await connect(t, port);
  for (const key of [STEADY, KEY]) await writer.set(key, "old");
  const clientSideCache = { maxStaleMs: MAX_STALE_MS };
  return { writer, reader: await connect(t, via, { clientSideCache, ...options }) };
}

async function kitServer(t: TestContext, options = {}) {
  const server = await startServer({ enableDebugCommand: "yes", ...options });
  t.after(() => server.stop());
  return server;
}

async function kitCluster(t: TestContext, options = {}) {
  const cluster = await startCluster({ replicas: 0, ...options });
  t.after(() => cluster.stop());
  return cluster;
}

/** The value, if the cache answers. */
async function hitOf(reader: ClusterClient, read: Read): Promise<{ value: unknown } | null> {
  const { hits } = reader.cacheStats();
  const value = read().catch(() => {});
  return reader.cacheStats().hits > hits ? { value: await value } : null;
}

/** Whether the cache still gives the old result when `change` is older than the bound. */
async function outlives(reader: ClusterClient, read: Read, change: Read): Promise<boolean> {
  const old = await read();
  await eventually(async () => (await hitOf(reader, read)) !== null);
  // Reads of another key renew the lease, and do not make the server look at the one in question.
  const renewing = setInterval(() => reader.get(STEADY).catch(() => {}), 5);
  try {
    await change();
    await delay(1.5 * MAX_STALE_MS);
    await hitOf(reader, () => reader.get(STEADY));
    const hit = await hitOf(reader, read);
    return hit !== null && JSON.stringify(hit.value) === JSON.stringify(old);
  } finally {
    clearInterval(renewing);
  }
}

/** A proxy that can hold back what the server sends to connections that track. */
async function slowPushes(t: TestContext, port: number) {
  const tracking = new Set<net.Socket>();
  const proxy = net.createServer((client) => {
    const server = net.connect(port, "127.0.0.1");
    client.on("data", (bytes) => bytes.includes("TRACKING") && tracking.add(client));
    client.pipe(server).pipe(client);
    for (const socket of [client, server]) socket.on("error", () => {}).setNoDelay();
    client.on("close", () => server.destroy());
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => void proxy.close());
  return {
    port: (proxy.address() as net.AddressInfo).port,
    hold: () => tracking.forEach((socket) => void socket.cork()),
    holds: (text: string) =>
      [...tracking].some((socket) =>
        Reflect.get(socket, "writableBuffer").some(({ chunk }: { chunk: Buffer }) =>
          chunk.includes(text),
        ),
      ),
    release: () => tracking.forEach((socket) => void socket.uncork()),
  };
}

async function behindProxy(t: TestContext, maxStaleMs = 60_000) {
  const { port } = await kitServer(t);
  const proxy = await slowPushes(t, port);
  const clients = await pair(t, port, { clientSideCache: { maxStaleMs } }, proxy.port);
  await clients.reader.get(STEADY);
  return { ...clients, proxy };
}

for (const what of ["key", "field", "hash"])
  hole(`a ${what} that has expired but is still there`, neverExpires, async (t) => {
    const { reader, writer } = await pair(t, (await kitServer(t)).port);
    await writer.callAny("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    await writer.hset("hash", { stays: "old", ends: "old" });
    await writer.pexpire(KEY, 200);
    await writer.hpexpire("hash", 200, ["ends"]);
    const ofHash = () => (what === "field" ? reader.hget("hash", "ends") : reader.hgetall("hash"));
    return outlives(reader, what === "key" ? () => reader.get(KEY) : ofHash, () => delay(200));
  });

hole("a missing key that is created on a move's destination", neverExpires, async (t) => {
  const cluster = await kitCluster(t);
  const { reader, writer } = await pair(t, cluster.seeds[0]!.port);
  const create = async (): Promise<void> => {
    await cluster.move(KEY, cluster.nodes[1]!, "migrating");
    await writer.set("{b}missing", "new");
  };
  return outlives(reader, () => reader.get("{b}missing"), create);
});

hole("a slot that the source has handed over but not deleted", comparesNothing, async (t) => {
  const { nodes } = await kitCluster(t, { clusterRequireFullCoverage: "no" });
  const { reader, writer } = await pair(t, nodes[0]!.port);
  const slot = (await writer.callAny("CLUSTER", "KEYSLOT", KEY)) as number;
  const handOver = async (): Promise<void> => {
    await writer.call(KEY, "CLUSTER", "DELSLOTS", slot);
    await writer.call("{c}", "CLUSTER", "SETSLOT", slot, "NODE", nodes[1]!.id);
    await writer.call("{c}", "CLUSTER", "BUMPEPOCH");
    await writer.set(KEY, "new");
  };
  return outlives(reader, () => reader.get(KEY), handOver);
});

hole(
  "a primary that is cut off, and answers all but reads",
  (t) => t.mock.method(Lease.prototype, "isServing", () => true),
  async (t) => {
    const cluster = await kitCluster(t);
    // No miss succeeds here, so one stall that outlasts the bound would end all renewals.
    const clientSideCache = { maxStaleMs: 1000 };
    const { reader, writer } = await pair(t, cluster.seeds[0]!.port, { clientSideCache });
    const primary = cluster.primaryOf(KEY);
    const cut = async (): Promise<void> => {
      cluster.partition([primary]);
      const state = () => writer.call(KEY, "CLUSTER", "INFO");
      await eventually(async () => /state:fail/.test(String(await state())));
      await delay(clientSideCache.maxStaleMs);
    };
    return outlives(reader, () => reader.get(KEY), cut);
  },
);

hole(
  "a server that has fallen silent",
  (t) => t.mock.method(ReadCache.prototype, "vouches", () => true),
  async (t) => {
    const { proxy, reader, writer } = await behindProxy(t, MAX_STALE_MS);
    const change = async (): Promise<void> => {
      proxy.hold();
      await writer.set(KEY, "new");
    };
    return outlives(reader, () => reader.get(KEY), change);
  },
);

hole(
  "a machine that has slept",
  (t) =>
    t.mock.method(Moment.prototype, "msSince", function (this: Moment, earlier: Moment) {
      return this.monotonicMs - earlier.monotonicMs;
    }),
  async (t) => {
    const { reader } = await behindProxy(t);
    const wokenMs = Date.now() + 60_000;
    const clock = t.mock.method(Date, "now", () => wokenMs);
    const hit = await hitOf(reader, () => reader.get(STEADY));
    clock.mock.restore();
    return hit !== null;
  },
);

hole(
  "a renewal that is read after the event loop was blocked",
  (t) => {
    const { isServing } = Lease.prototype;
    t.mock.method(Lease.prototype, "isServing", function (this: Lease, ...args: [never]) {
      queueMicrotask(() => (this.renewed = new Moment()));
      return isServing.apply(this, args);
    });
  },
  async (t) => {
    const { proxy, reader, writer } = await behindProxy(t, MAX_STALE_MS);
    const read = () => reader.get(KEY);
    for (let i = 0; i < 3; i++) await Promise.all([read(), reader.ping()]);
    proxy.hold();
    while (!proxy.holds("cmdstat")) await hitOf(reader, read).then(() => delay(5));
    const pong = reader.ping();
    await eventually(() => proxy.holds("PONG"));
    proxy.release();
    proxy.hold();
    for (const endMs = realTime.nowMs() + MAX_STALE_MS; realTime.nowMs() < endMs;);
    await Promise.all([pong, writer.set(KEY, "new")]);
    return (await hitOf(reader, read)) !== null;
  },
);

hole(
  "an invalidation that arrives with the reply",
  (t) => {
    const { add } = KeyTable.prototype;
    t.mock.method(KeyTable.prototype, "add", function (this: KeyTable, ...args: [never, never]) {
      return () => queueMicrotask(() => add.apply(this, args));
    });
  },
  async (t) => {
    const { proxy, reader, writer } = await behindProxy(t);
    proxy.hold();
    const first = reader.get(KEY);
    await eventually(() => proxy.holds("old"));
    await writer.set(KEY, "new");
    await eventually(() => proxy.holds("invalidate"));
    proxy.release();
    await first;
    return (await reader.get(KEY)) === "old";
  },
);

const OWN_WRITES: Record<string, (client: ClusterClient) => Promise<unknown>> = {
  "a write": (client) => client.set(KEY, "new"),
  "a write with the key as bytes": (client) => client.callAny("SET", Buffer.from(KEY), "new"),
  "a transaction": (client) => client.multi().set(KEY, "new").exec(),
  "a session's write": (client) => client.session().set(KEY, "new"),
  "a script with an undeclared key": (client) => client.runScript(`redis.call("DEL", "${KEY}")`),
  "a flush": (client) => client.flushall(),
  SWAPDB: (client) => client.swapdb(0, 1),
};
for (const [name, write] of Object.entries(OWN_WRITES))
  hole(`the client's own, not awaited: ${name}`, notesNoWrite, async (t) => {
    const { reader } = await behindProxy(t);
    const earlier = [reader.get(KEY), reader.get(KEY), write(reader)];
    const joined = await reader.get(KEY);
    await Promise.all(earlier);
    await Promise.all([reader.flushall(), reader.set(KEY, "old")]);
    await eventually(async () => (await hitOf(reader, () => reader.get(KEY))) !== null);
    const [, value] = await Promise.all([write(reader), reader.get(KEY)]);
    return joined === "old" || value === "old";
  });

const notesNoEnd: Plant = (t) => {
  const { writeEnds } = ReadCache.prototype;
  t.mock.method(ReadCache.prototype, "writeEnds", function (this: ReadCache, keys: never) {
    if (keys === null) writeEnds.call(this, keys);
  });
};

hole("the client's write on another connection", notesNoEnd, async (t) => {
  const { proxy, reader, writer } = await behindProxy(t);
  const moved = reader.blmove("from", "to", "LEFT", "LEFT", { timeout: 60 });
  assert.equal(await reader.llen("to"), 0);
  await eventually(async () => /blocked_clients:1/.test(String(await writer.callAny("INFO"))));
  proxy.hold();
  await Promise.all([writer.rpush("from", "job"), moved]);
  const length = reader.llen("to");
  proxy.release();
  return (await length) === 0;
});

hole("the client's write that a read on another owner has passed", notesNoEnd, async (t) => {
  const owners = { "shard-owners": 2, "shard-owners-cross-slot": "yes", "warm-up": "no" };
  const [port] = (await stopped(t, () => startZeroHop(owners))).ownerPorts as [number];
  const proxy = await slowPushes(t, port);
  const addressMap = { [`127.0.0.1:${port}`]: `127.0.0.1:${proxy.port}` };
  const clientSideCache = { maxStaleMs: 60_000 };
  const { reader, writer } = await pair(t, port, { addressMap, clientSideCache });
  const read = () => reader.mget(KEY, "{a}other");
  await writer.callAny("CLIENT", "PAUSE", 60_000, "WRITE");
  const written = reader.set("{a}other", "new");
  assert.deepEqual(await read(), ["old", null]);
  proxy.hold();
  await Promise.all([writer.callAny("CLIENT", "UNPAUSE"), written]);
  const values = read();
  proxy.release();
  return (await values)[1] === null;
});

hole("the client's script on another connection", notesNoWrite, async (t) => {
  const { proxy, reader } = await behindProxy(t);
  await reader.get(KEY);
  const watch = await reader.watch("other");
  proxy.hold();
  await watch.multi().runScript(`redis.call("DEL", "${KEY}")`).exec();
  const value = reader.get(KEY);
  proxy.release();
  return (await value) === "old";
});

hole(
  "a read under watch",
  (t) => t.mock.method(Sender.prototype, "isWatching", () => false),
  async (t) => {
    const { proxy, reader, writer } = await behindProxy(t);
    await reader.get(KEY);
    proxy.hold();
    await writer.set(KEY, "new");
    const watch = await reader.watch(KEY);
    const values = [reader.get(KEY), reader.session().get(KEY)];
    proxy.release();
    watch.unwatch();
    return (await Promise.all(values)).includes("old");
  },
);

const PRODUCTS = [
  ["ZeroHop", kitServer, {}],
  ["Redis", (t: TestContext) => stopped(t, startReference), needs("redis-8")],
  ["Valkey", (t: TestContext) => stopped(t, startValkey), needs("valkey-9")],
] as const;

async function stopped(t: TestContext, start: typeof startReference) {
  const server = await start();
  t.after(() => server.end("SIGKILL"));
  return server;
}

/** What an operator does. */
const CHANGES: Record<string, (writer: ClusterClient, otherPort: number) => Promise<unknown>> = {
  async "a full sync"(writer, otherPort) {
    await writer.callAny("REPLICAOF", "127.0.0.1", otherPort);
    await eventually(async () => /link_status:up/.test(String(await writer.callAny("INFO"))));
  },
  async SWAPDB(writer) {
    await writer.copy(STEADY, STEADY, { DB: 1 });
    await writer.swapdb(0, 1);
  },
  async "SWAPDB, whose count is reset at once"(writer) {
    await writer.copy(STEADY, STEADY, { DB: 1 });
    await Promise.all([writer.swapdb(0, 1), writer.callAny("CONFIG", "RESETSTAT")]);
  },
  async "a full tracking table"(writer) {
    await writer.callAny("CONFIG", "SET", "tracking-table-max-keys", 1);
    await eventually(async () => /total_keys:[01]\r/.test(String(await writer.callAny("INFO"))));
    await writer.set(KEY, "new");
  },
  "a key that an ACL takes away": (writer) =>
    writer.callAny("ACL", "SETUSER", "default", "resetkeys", `~${STEADY}`),
  "a command that an ACL takes away": (writer) =>
    writer.callAny("ACL", "SETUSER", "default", "-getrange"),
};

for (const [product, start, options] of PRODUCTS)
  for (const [name, change] of Object.entries(CHANGES)) {
    const plant: Plant = (t) => [comparesNothing(t), hearsNothing(t)];
    const story: Story = async (t) => {
      const other = await kitServer(t, { replDisklessSyncDelay: 0, rdbFormat: "redis7" });
      other.store!.set(STEADY, "old");
      const { reader, writer } = await pair(t, (await start(t)).port);
      const read = () => reader.getrange(KEY, 0, -1);
      return outlives(reader, read, () => change(writer, other.port));
    };
    hole(`${name}, with ${product}`, plant, story, options);
  }
