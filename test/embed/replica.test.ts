/** An embedded store as a replica, and as a primary. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { open, openReplica } from "../../src/entries/index.ts";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import { line } from "../quorum/members.ts";
import { linked, say, until } from "../replication/support.ts";
import { STORE_URL } from "../support/bundled-store.ts";
import { needs } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runProgram, startRedis, startZeroHop } from "../support/servers.ts";

test("a replica takes a password as the client does, with or without escapes", async (t) => {
  const password = "50%off#a@b";
  const server = await startServer({ requirepass: password, data: { k: "v" } });
  t.after(() => server.stop());
  for (const written of [password, encodeURIComponent(password)]) {
    const replica = await openReplica(`redis://:${written}@${server.host}:${server.port}`);
    t.after(() => replica.close());
    assert.equal(replica.get("k"), "v");
  }
});

test("a replica takes a URL that was read from a file, with its line break", async (t) => {
  const server = await startServer({ data: { k: "v" } });
  t.after(() => server.stop());
  const replica = await openReplica(`${server.url}\r\n`);
  t.after(() => replica.close());
  assert.equal(replica.get("k"), "v");
});

test("a replica follows through a restart of its primary, and refuses writes", async (t) => {
  const server = await startServer({ requirepass: "p@ss", data: { old: "1" } });
  t.after(() => server.stop());
  const withoutLogin = `redis://${server.host}:${server.port}`;
  await assert.rejects(openReplica(withoutLogin, { timeoutMs: 1000 }), { code: "TIMEOUT" });
  await assert.rejects(openReplica(`http://${server.host}:${server.port}`), { code: "OPTION" });
  await assert.rejects(openReplica(undefined as never), { code: "OPTION" });
  await assert.rejects(openReplica(`${server.url}/1`), { code: "OPTION" });
  const replica = await openReplica(server.url, { name: "mine" });
  const other = open({ handle: replica.handle });
  t.after(() => Promise.all([replica.close(), other.close()]));
  assert.equal(other.get("old"), "1");
  assert.throws(() => other.set("k", "v"), { code: "READONLY" });
  assert.match(String(server.store!.call("INFO", "replication")), /name=mine/);
  await assert.rejects(server.store!.callAsync("FAILOVER"), /requires connected replicas/);
  const heard = new Promise((resolve) => replica.subscribe("news", resolve));
  assert.equal(replica.publish("news", "local"), 1);
  assert.equal(await heard, "local");
  await server.kill();
  assert.equal(replica.get("old"), "1");
  await server.restart();
  server.store!.set("new", "2");
  await server.store!.callAsync("WAIT", 1, 0);
  assert.deepEqual(other.call("KEYS", "*"), ["new"]);
});

test("a store feeds redis-server, which feeds a store", needs("redis-server"), async (t) => {
  const writer = open();
  t.after(() => writer.close());
  writer.set("before", "1");
  const { host, port } = await writer.listen();
  const redis = await startRedis({ "repl-diskless-sync-delay": 0 });
  t.after(() => redis.end("SIGKILL"));
  const client = await redis.connect();
  await say(client, "REPLICAOF", host, port);
  await linked(client);
  const replica = await openReplica(`redis://127.0.0.1:${redis.port}`);
  t.after(() => replica.close());
  for (let i = 0; i < 1000; i++) writer.rpush("list", String(i));
  assert.equal(await writer.callAsync("WAIT", 1, 0), 1);
  writer.set("almost", "1");
  writer.set("last", "1");
  await writer.close();
  await until("the last write arrives", async () => replica.get("last") === "1");
  assert.equal(replica.llen("list"), 1000);
  assert.equal(replica.get("before"), "1");
});

test("close() waits for a replica that lags, up to shutdownTimeout", async (t) => {
  const writer = open({ shutdownTimeout: 5 });
  t.after(() => writer.close());
  const { host, port } = await writer.listen();
  const start = () => startZeroHop({ threads: 1, replicaof: `${host} ${port}` });
  const [slow, stopped] = await Promise.all([start(), start()]);
  t.after(() => Promise.all([slow.end("SIGKILL"), stopped.end("SIGKILL")]));
  writer.set("key", "");
  assert.equal(await writer.callAsync("WAIT", 2, 0), 2);
  await Promise.all([slow.freeze(), stopped.freeze()]);
  for (let n = 0; n < 16; n++) writer.rpush("list", "x".repeat(1 << 20));
  const closed = writer.close();
  process.kill(slow.pid, "SIGCONT");
  await closed;
  assert.equal(await line(await slow.connect(), "LLEN", "list"), ":16");
});

test("a store refuses min-sync-replicas, since its calls cannot wait for replicas", async (t) => {
  const options: object = { minSyncReplicas: 1 };
  assert.throws(() => open(options), /min-sync-replicas; its calls cannot wait/);
  const store = open();
  t.after(() => store.close());
  assert.throws(() => store.call("CONFIG", "SET", "min-sync-replicas", 1), /cannot wait/);
});

const INDEX = JSON.stringify(STORE_URL);
const COUNT = `for (let n = 0; n < 100; n++) store.incr("n");`;
const CRASH = `process.kill(process.pid, "SIGKILL");`;

function inWorker(code: string): string {
  const text = `import(${INDEX}).then(async ({ open }) => {
    const { handle, flag } = process.getBuiltinModule("node:worker_threads").workerData;
    const store = open({ handle });
    ${code}
  })`;
  const options = "{ eval: true, workerData: { handle: store.handle, flag } }";
  return `new Worker(${JSON.stringify(text)}, ${options});`;
}

const WRITERS = {
  "the creating thread": COUNT + CRASH,
  "a worker": `${inWorker(COUNT + CRASH)} setInterval(() => Atomics.wait(flag, 0, 0, 10), 1);`,
  "a worker, while the creator only reads": `${inWorker(COUNT + CRASH)} for (;;) store.get("k");`,
  "a worker, while another handle of the creator reads": `${inWorker(COUNT + CRASH)}
    for (const other = open({ handle: store.handle }); ; ) other.get("k");`,
  "a worker that awaits its calls, for which the creator blocks until it exits": `${inWorker(`
      for (let n = 0; n < 100; n++) await store.callAsync("INCR", "n");
      Atomics.store(flag, 0, 1);
      Atomics.notify(flag, 0);`)}
    Atomics.wait(flag, 0, 0);
    process.on("exit", () => { ${CRASH} });
    process.exit();`,
  "a worker for which the creator has blocked before": `${inWorker(`
      for (let n = 0; n < 1000; n++) store.incr("early");
      Atomics.store(flag, 0, 1);
      Atomics.notify(flag, 0);
      Atomics.wait(flag, 0, 1);
      ${COUNT + CRASH}`)}
    Atomics.wait(flag, 0, 0);
    store.incr("early");
    Atomics.store(flag, 0, 2);
    Atomics.notify(flag, 0);
    setInterval(() => Atomics.wait(flag, 0, 2, 10), 1);`,
};

for (const [writer, code] of Object.entries(WRITERS)) {
  test(`a call returns once the replica's socket has its write: ${writer}`, async (t) => {
    const port = await freePort();
    const replica = await openReplica(`redis://127.0.0.1:${port}`, { waitForSync: false });
    t.after(() => replica.close());
    const program = `
      import { Worker } from "node:worker_threads";
      const { open } = await import(${INDEX});
      const flag = new Int32Array(new SharedArrayBuffer(4));
      const store = open({ listen: "127.0.0.1:${port}" });
      store.set("n", "0");
      await store.callAsync("WAIT", 1, 0);
      ${code}`;
    const { signal } = await runProgram(process.execPath, ["--input-type=module", "-e", program]);
    assert.equal(signal, "SIGKILL");
    const info = (): string => String(replica.call("INFO", "replication"));
    await until("the link is down", async () => info().includes("master_link_status:down"));
    assert.equal(replica.get("n"), "100");
  });
}

test("a write that only the creator can log fails while the creator blocks for it", async (t) => {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  const program = `
    import { Worker } from "node:worker_threads";
    const { open } = await import(${INDEX});
    const flag = new Int32Array(new SharedArrayBuffer(4));
    const store = open({ dir: ${JSON.stringify(dir)}, appendonly: true });
    store.call("CONFIG", "SET", "aof-timestamp-enabled", "yes");
    ${inWorker(`
      console.log(await store.callAsync("INCR", "n").catch(({ code }) => code));
      Atomics.store(flag, 0, 1);
      Atomics.notify(flag, 0);`)}
    Atomics.wait(flag, 0, 0);`;
  const { stdout } = await runProgram(process.execPath, ["--input-type=module", "-e", program]);
  assert.equal(stdout, "TIMEOUT\n");
});

test("a replica refuses a node that has only a part of the keys", async (t) => {
  const [whole, sharded] = [
    await startCluster({ primaries: 1, replicas: 0, replDisklessSyncDelay: 0 }),
    await startCluster({ primaries: 2, replicas: 0, replDisklessSyncDelay: 0 }),
  ];
  const owners = await startZeroHop({ "shard-owners": 2, "repl-diskless-sync-delay": 0 });
  t.after(() => Promise.all([whole.stop(), sharded.stop(), owners.stop()]));
  const part = `127.0.0.1:${sharded.nodes[0]!.port}`;
  await assert.rejects(openReplica(part), { code: "OPTION", message: /several shards/ });
  whole.nodes[0]!.store!.mset({ "{k}a": 1, "{k}b": 2 });
  await (await owners.connect()).call("MSET", "a", "1", "b", "2");
  for (const port of [whole.nodes[0]!.port, owners.port, owners.ownerPorts[1]!]) {
    const replica = await openReplica(`127.0.0.1:${port}`);
    t.after(() => replica.close());
    assert.equal(replica.dbsize(), 2);
  }
});
