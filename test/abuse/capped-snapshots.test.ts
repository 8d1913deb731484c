/** A server in a container saves and loads what it holds, even if that is one value. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { after, type TestContext, test } from "node:test";
import { figure, follow, linked, say } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { fill, GROUP_BYTES, MB, outcomeOf, saveStatus, startCapped } from "./capped-server.ts";

const BYTES = 250 * MB;
const FOLDER = temporaryFolder();
after(() => removeFolder(FOLDER));
const newFiles = () => ({ dir: FOLDER, dbfilename: `${randomUUID()}.rdb`, appendonly: "no" });

async function succeed(client: RespClient, ...words: Argument[]): Promise<Buffer> {
  const { raw } = await client.call(...words);
  assert.doesNotMatch(raw.toString("latin1", 0, 99), /^-/);
  return raw;
}

async function startUncapped(t: TestContext, files = newFiles()): Promise<RespClient> {
  const server = await startZeroHop(files);
  t.after(() => server.end("SIGKILL"));
  return Object.assign(await server.connect(), { timeoutMs: 120_000 });
}

type Dataset = { readonly read: string; write(client: RespClient): Promise<void> };

function elements(
  count: number,
  read: string,
  add: (text: Buffer, n: number) => Argument[],
): Dataset {
  return {
    read,
    async write(client) {
      const bytes = Math.floor(BYTES / count) - 100;
      for (let n = 0; n < count; n++) await succeed(client, ...add(randomBytes(bytes), n));
    },
  };
}

function calls(read: string, ...writes: string[]): Dataset {
  return {
    read,
    async write(client) {
      for (const line of writes) await succeed(client, ...line.split(" "));
    },
  };
}

/** Mostly zeros, so their compressed form is short. */
const SPARSE: Record<string, Dataset> = {
  "a string": calls("GETRANGE k -9 -1", `SETRANGE k ${280 * MB} end`),
  "a Bloom filter": calls("BF.MEXISTS k a b", `BF.RESERVE k 0.001 ${BYTES / 2}`, "BF.ADD k a"),
  "a Cuckoo filter": calls("CF.MEXISTS k a b", `CF.RESERVE k ${200 * MB}`, "CF.ADD k a"),
  "a sketch": calls("CMS.QUERY k a b", `CMS.INITBYDIM k ${BYTES / 20} 5`, "CMS.INCRBY k a 7"),
};

const DATASETS: Record<string, Dataset> = {
  ...SPARSE,
  "a list of short elements": elements(32_000, "LINDEX k 31999", (text) => ["RPUSH", "k", text]),
  "a list": elements(250, "LINDEX k 249", (text) => ["RPUSH", "k", text]),
  "a hash": elements(250, "HMGET k 0 249", (text, n) => ["HSET", "k", n, text]),
  "a set": elements(250, "SCARD k", (text) => ["SADD", "k", text]),
  "a sorted set": elements(250, "ZRANGE k 249 -1", (text, n) => ["ZADD", "k", n, text]),
  "an array": elements(250, "ARGET k 249", (text, n) => ["ARSET", "k", n, text]),
  "a stream": elements(25, "XLEN k", (text) => ["XADD", "k", "*", "f", text]),
  "strings of one slot": elements(250, "MGET {k}0 {k}249", (text, n) => ["SET", `{k}${n}`, text]),
};

const isChosen = ([title]: [string, Dataset]) => isLong || /Bloom|hash/.test(title);

for (const [title, { read, write }] of Object.entries(DATASETS).filter(isChosen)) {
  test(`${title} in most of the memory: a full sync, SAVE and a restart`, async (t) => {
    const files = { ...newFiles(), rdbcompression: "no" };
    const primary = await startCapped(t, files);
    if (primary === undefined) return;
    const client = await primary.connect();
    await write(client);
    const wanted = await succeed(client, ...read.split(" "));
    await succeed(client, "SAVE");
    const replica = await (await startCapped(t, { appendonly: "no" }))!.connect();
    const restarted = (await startCapped(t, files))!;
    await follow(replica, primary.server);
    for (const copy of [replica, await restarted.connect()])
      assert.ok(wanted.equals(await succeed(copy, ...read.split(" "))));
  });
}

for (const [title, { read, write }] of Object.entries(SPARSE).filter(isChosen)) {
  test(`${title} in most of the memory loads from its compressed form`, async (t) => {
    const files = newFiles();
    const source = await startUncapped(t, files);
    await write(source);
    await succeed(source, "SAVE");
    const wanted = await succeed(source, ...read.split(" "));
    const client = await (await startCapped(t, files))?.connect();
    if (client === undefined) return;
    assert.deepEqual(await succeed(client, ...read.split(" ")), wanted);
    const other = await (await startCapped(t))!.connect();
    await succeed(other, "RESTORE", "k", 0, await payloadOf(source));
    assert.deepEqual(await succeed(other, ...read.split(" ")), wanted);
  });
}

async function payloadOf(client: RespClient): Promise<Buffer> {
  const raw = await succeed(client, "DUMP", "k");
  return raw.subarray(raw.indexOf("\n") + 1, -2);
}

test("RESTORE refuses an element that it has no room to decompress", async (t) => {
  const client = await (await startCapped(t))?.connect();
  if (client === undefined) return;
  const source = await startUncapped(t);
  await succeed(source, "HSET", "k", "f", Buffer.alloc(GROUP_BYTES / 2));
  assert.match(await outcomeOf(client.call("RESTORE", "k", 0, await payloadOf(source))), /^-OOM /);
  assert.equal(await outcomeOf(client.call("DBSIZE")), ":0");
});

for (const [form, bytesOf] of Object.entries({ plain: randomBytes, compressed: Buffer.alloc })) {
  test(`the buffers of a long ${form} element make room for the keys after it`, async (t) => {
    const files = newFiles();
    const source = await startUncapped(t, files);
    await succeed(source, "HSET", "h", "f", bytesOf(180 * MB));
    await succeed(source, "SELECT", 1);
    await fill(source, 100);
    await succeed(source, "SAVE");
    const client = await (await startCapped(t, files))?.connect();
    if (client === undefined) return;
    assert.equal(await outcomeOf(client.call("HSTRLEN", "h", "f")), `:${180 * MB}`);
  });
}

test("an element that has no room for a copy is saved, and loaded last", async (t) => {
  const files = { ...newFiles(), maxmemory: 0 };
  const client = await (await startCapped(t, files))?.connect();
  if (client === undefined) return;
  await succeed(client, "HSET", "{a}", "f", randomBytes(170 * MB));
  await fill(client, 170);
  await succeed(client, "SAVE");
  const restarted = await (await startCapped(t, files))!.connect();
  // This load begins while the flushed keys still fill the heap.
  await succeed(restarted, "DEBUG", "RELOAD");
  assert.equal(await outcomeOf(restarted.call("HSTRLEN", "{a}", "f")), `:${170 * MB}`);
});

for (const policy of isLong ? ["noeviction", "allkeys-lru"] : ["allkeys-lru"]) {
  test(`a snapshot succeeds while every key changes, with ${policy}`, async (t) => {
    const options = { ...newFiles(), "maxmemory-policy": policy, "rdb-key-save-delay": 2000 };
    const client = await (await startCapped(t, options))?.connect();
    if (client === undefined) return;
    for (let n = 0; n < 100; n++) await succeed(client, "HSET", "{k}0", n, randomBytes(MB >> 7));
    for (let n = 1; n < 300; n++) await succeed(client, "COPY", "{k}0", `{k}${n}`);
    await succeed(client, "BGSAVE");
    for (let n = 0; n < 300; n++) {
      await succeed(client, "HINCRBY", `{k}${n}`, "views", 1);
      if (policy !== "noeviction") await succeed(client, "SET", n, Buffer.alloc(MB));
    }
    assert.equal(await saveStatus(client), "ok");
  });
}

test("a snapshot succeeds while a script changes an undeclared key that has no room for a copy", async (t) => {
  const files = { ...newFiles(), rdbcompression: "no" };
  const client = await (await startCapped(t, files))?.connect();
  if (client === undefined) return;
  const add = (text: Buffer): Argument[] => ["RPUSH", "queue", text];
  await elements(4000, "", add).write(client);
  await fill(client, 20);
  const oldest = await succeed(client, "LINDEX", "queue", -1);
  await succeed(client, "CONFIG", "SET", "rdb-key-save-delay", 1e6);
  await succeed(client, "BGSAVE");
  const info = async () => (await succeed(client, "INFO", "persistence")).toString();
  await until("the snapshot has begun", async () => /save_keys_total:[1-9]/.test(await info()));
  const script = "redis.call('SET', 'job', redis.call('RPOP', 'queue'))";
  await succeed(client, "EVAL", script, 0);
  await succeed(client, "CONFIG", "SET", "rdb-key-save-delay", 0);
  assert.equal(await saveStatus(client), "ok");
  await succeed(client, "DEBUG", "RELOAD", "NOSAVE");
  assert.ok(oldest.equals(await succeed(client, "LINDEX", "queue", 3999)));
});

test("a slow full sync succeeds while more is written than the container has room for", async (t) => {
  const limit = { "client-output-buffer-limit": "replica 0 0 0" };
  const primary = await startCapped(t, { ...newFiles(), ...limit, "rdb-key-save-delay": 2e4 });
  if (primary === undefined) return;
  const client = await primary.connect();
  await fill(client, 250);
  const replica = await (await startCapped(t, newFiles()))!.connect();
  await succeed(replica, "REPLICAOF", "127.0.0.1", primary.server.port);
  const hasBegun = async () => (await figure(client, "current_save_keys_total")) !== "0";
  await until("the snapshot has begun", hasBegun);
  for (let n = 0; n < GROUP_BYTES >> 20; n++) {
    const write = ["SET", "hot", randomBytes(1 << 15)];
    await client.pipeline([...new Array(32).fill(write), ["INCR", "rounds"]]);
  }
  await succeed(client, "CONFIG", "SET", "rdb-key-save-delay", 0);
  await linked(replica);
  await until(
    "the replica has all",
    async () => (await outcomeOf(client.call("WAIT", 1, 1000))) === ":1",
  );
  // A digest of this heap takes seconds, so each side makes one, after the replica has caught up.
  const [ours, theirs] = await Promise.all(
    [client, replica].map((one) => say(one, "DEBUG", "DIGEST")),
  );
  assert.match(ours!, /[0-9a-f]{40}/);
  assert.equal(theirs, ours);
  assert.equal(await figure(client, "sync_full"), "1");
});

test("values of many sizes reach maxmemory, with room for a snapshot", async (t) => {
  const maxmemory = 100 << 20;
  const capped = await startCapped(t, { ...newFiles(), maxmemory }, maxmemory + (200 << 20));
  if (capped === undefined) return;
  const client = await capped.connect();
  const script = `for n = 1, 1000 do
    redis.call('SETRANGE', ARGV[1] .. ':' .. n, math.floor(40 * 1.007 ^ n), 'x')
  end`;
  for (let n = 0; (await outcomeOf(client.call("EVAL", script, 0, n))) === "$-1";) n++;
  const info = (await succeed(client, "INFO", "memory")).toString();
  assert.ok(Number(/used_memory:(\d+)/.exec(info)![1]) >= maxmemory, info);
  assert.ok(Number(/allocator_frag_bytes:(\d+)/.exec(info)![1]) < 25 << 20, info);
});
