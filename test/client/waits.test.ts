/** WAIT at Redis, which counts only a connection's own writes: its cost, and that it never lies. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, connect as dial } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterClient } from "../../src/entries/client.ts";
import { startCluster } from "../../src/entries/testing.ts";
import { needs } from "../support/environment.ts";
import { textOf } from "../support/resp-parser.ts";
import { startReference } from "../support/servers.ts";
import { bundledClient, eventually } from "./load.ts";

const Client = await bundledClient();
const OPTIONS = { ...needs("redis-8"), timeout: 60_000 };
const WRITE = "return redis.call('incr', 'n')";

/** A port that leads to `port`, where requests arrive `lagMs` late. */
async function slowLink(t: TestContext, port: number, lagMs: number): Promise<number> {
  const listener = createServer({ noDelay: true }, (front) => {
    const back = dial({ host: "127.0.0.1", port, noDelay: true });
    front.on("error", () => {}).on("close", () => back.destroy());
    back.on("error", () => {}).pipe(front);
    front.on("data", (chunk) => setTimeout(() => back.write(chunk), lagMs));
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => listener.close());
  return (listener.address() as AddressInfo).port;
}

async function stage(t: TestContext, lagMs = 0) {
  const primary = await startReference({ "repl-diskless-sync-delay": 0, appendonly: "yes" });
  const port = lagMs === 0 ? primary.port : await slowLink(t, primary.port, lagMs);
  const replica = await startReference({ replicaof: ["127.0.0.1", port] });
  const admin = await primary.connect();
  const clients: ClusterClient[] = [];
  const thaw = (): void => void replica.child.kill("SIGCONT");
  t.after(async () => {
    for (const client of clients) client.close();
    thaw();
    await Promise.all([replica.stop(), primary.stop()]);
  });
  await admin.call("SET", "k", "v");
  await admin.call("WAIT", 1, 0);
  const figure = async (label: string): Promise<number> =>
    Number(
      textOf((await admin.call("INFO", "everything")).reply)
        .split(label)[1]
        ?.match(/\d+/),
    );
  const connect = async (): Promise<ClusterClient> => {
    clients.push(await Client.connect("127.0.0.1", primary.port));
    return clients.at(-1)!;
  };
  return { admin, connect, figure, replica, thaw };
}

test("overlapping waits share their requests, and get the true count", OPTIONS, async (t) => {
  const { connect, figure } = await stage(t);
  const client = await connect();
  for (const [wanted, timeoutMs] of [
    [1, 30_000],
    [2, 2000],
  ] as const) {
    const before = await figure("cmdstat_wait:calls=");
    const waits: Promise<unknown>[] = [];
    for (let i = 0; i < 200; i++) {
      await (i % 2 === 0 ? client.set("k", i) : client.runScript(WRITE));
      waits.push(client.callAny("WAIT", wanted, timeoutMs));
    }
    assert.deepEqual(new Set(await Promise.all(waits)), new Set([1]));
    const asked = (await figure("cmdstat_wait:calls=")) - before;
    assert.ok(asked <= 3 * waits.length, `${asked} requests`);
  }
  assert.ok((await figure("connected_clients:")) <= 6);
});

test(
  "a wait that is never met holds up no other, and errors are the server's",
  OPTIONS,
  async (t) => {
    const client = await (await stage(t)).connect();
    await client.runScript(WRITE);
    client.callAny("WAIT", 2, 0).catch(() => {});
    await client.runScript(WRITE);
    assert.equal(await client.callAny("WAIT", 1, 0), 1);
    assert.deepEqual(await client.callAny("WAITAOF", 1, 0, 0), [1, 0]);
    for (const words of [[1], [1, -1], ["one", 1], [1, 0.5]])
      await assert.rejects(client.callAny("WAIT", ...words), { code: "ERR" });
    await assert.rejects(client.callAny("WAITAOF", 2, 0, 0), /out of range/);
  },
);

test("a pop counts although a later call blocks on its connection", OPTIONS, async (t) => {
  const { admin, connect, figure, replica, thaw } = await stage(t);
  const client = await connect();
  await admin.call("RPUSH", "l", "job");
  await admin.call("WAIT", 1, 0);
  await replica.freeze();
  await client.blpop("l");
  client.blpop("l").catch(() => {});
  await eventually(async () => (await figure("blocked_clients:")) === 1);
  await client.del("nothing");
  assert.equal(await client.callAny("WAIT", 1, 50), 0);
  assert.deepEqual(await client.callAny("WAITAOF", 0, 1, 50), [0, 0]);
  const waiting = client.callAny("WAIT", 1, 0);
  thaw();
  assert.equal(await waiting, 1);
});

test("a write counts although its connection is lost", OPTIONS, async (t) => {
  const { admin, connect, replica, thaw } = await stage(t);
  const client = await connect();
  await replica.freeze();
  await client.runScript(WRITE);
  await admin.call("CLIENT", "KILL", "TYPE", "normal");
  await client.get("k");
  assert.equal(await client.callAny("WAIT", 1, 50), 0);
  await assert.rejects(client.callAny("WAIT", 1, 0), { code: "LOST" });
  await client.runScript("return 0");
  assert.equal(await client.callAny("WAIT", 1, 50), 0);
  thaw();
  assert.equal(await client.callAny("WAIT", 1, 0), 1);
  await client.runScript(WRITE);
  assert.deepEqual(await client.callAny("WAITAOF", 1, 0, 0), [1, 0]);
});

test("a distant replica confirms waits while later ones keep coming", OPTIONS, async (t) => {
  const client = await (await stage(t, 800)).connect();
  const waits: Promise<unknown>[] = [];
  const counts: unknown[] = [];
  while (counts.length < 10) {
    await client.incr("n");
    waits.push(client.callAny("WAIT", 1, 10_000).then((count) => counts.push(count)));
    await sleep(30);
  }
  await Promise.all(waits);
  assert.deepEqual(new Set(counts), new Set([1]));
});

test("after a reconnect, a wait counts a write that is sent with it", OPTIONS, async (t) => {
  const { admin, connect } = await stage(t);
  const client = await connect();
  await client.set("k", "earlier");
  for (const [words, expected] of [
    [["WAIT", 1, 0], 1],
    [
      ["WAITAOF", 1, 0, 0],
      [1, 0],
    ],
  ] as const) {
    await admin.call("CLIENT", "KILL", "TYPE", "normal");
    await client.get("k");
    const replies = await Promise.all([client.set("k", "later"), client.callAny(...words)]);
    assert.deepEqual(replies[1], expected);
  }
});

test("a server that stalls for a moment keeps its connections", OPTIONS, async (t) => {
  const { admin, connect } = await stage(t);
  const client = await connect();
  await client.callAny("CLIENT", "SETNAME", "app");
  await client.blpop("l", { timeout: 0.01 });
  // Only a connection that has been idle for a second is checked before its reuse.
  await sleep(1100);
  await client.set("k", "v");
  await admin.call("CLIENT", "PAUSE", 2000, "ALL");
  assert.equal(await client.blpop("l", { timeout: 0.01 }), null);
  assert.equal(await client.callAny("CLIENT", "GETNAME"), "app");
  assert.equal(await client.callAny("WAIT", 1, 0), 1);
});

test("a new primary does not confirm a write that it may lack", async (t) => {
  const cluster = await startCluster({ replicas: 2, clusterNodeTimeout: 3000 });
  t.after(() => cluster.stop());
  const client = await Client.connect("127.0.0.1", cluster.seeds[0]!.port);
  t.after(() => client.close());
  const primary = cluster.primaryOf("k");
  cluster.partition([primary]);
  await client.set("k", "lost");
  await primary.kill();
  await cluster.settled();
  assert.deepEqual([await client.get("k"), await client.call("k", "WAIT", 1, 50)], [null, 0]);
  await client.set("k", "kept");
  assert.equal(await client.call("k", "WAIT", 1, 0), 1);
});
