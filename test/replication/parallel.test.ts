/** A replica that is behind, and the load of an append-only file, use all threads. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { needsOurs } from "../support/environment.ts";
import { type Argument, encodeCommand, type RespClient } from "../support/resp.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";
import { digests, figure, follow, linked, say, until } from "./support.ts";

const OPTIONS = { "repl-diskless-sync-delay": 0, "enable-debug-command": "yes", save: "" };
const THREADS = 3;
const KEYS = Array.from({ length: 100 }, (_, n) => `key:${n}`);
const INCREMENTS: Argument[][] = KEYS.map((key) => ["INCR", key]);
const BURST = Array.from({ length: 100 }, () => INCREMENTS).flat();

async function start(t: TestContext, options: Options): Promise<[Server, RespClient]> {
  const server = await startZeroHop({ ...OPTIONS, ...options });
  t.after(() => server.end("SIGKILL"));
  return [server, await server.connect()];
}

async function helped(client: RespClient): Promise<number> {
  return Number(await figure(client, "replay_helped_commands"));
}

/** The keys are incremented in turn, so their sum tells what each must be. */
async function readPrefix(reader: RespClient): Promise<number> {
  const values = (await say(reader, "MGET", ...KEYS)).match(/(?<=")\d+(?=")/g)!.map(Number);
  const sum = values.reduce((a, b) => a + b);
  assert.deepEqual(
    values,
    KEYS.map((_, n) => Math.ceil((sum - n) / KEYS.length)),
  );
  return sum;
}

test("all threads apply the stream and the file; readers see a prefix", needsOurs(), async (t) => {
  const [[primary, writer], [replica, client], [, chained]] = await Promise.all([
    start(t, { threads: 1 }),
    start(t, { threads: THREADS, appendonly: "yes" }),
    start(t, { threads: 2 }),
  ]);
  await writer.pipeline(INCREMENTS);
  await follow(client, primary);
  await follow(chained, replica);
  const readers = await Promise.all(Array.from({ length: THREADS }, () => replica.connect()));
  let bursts = 0;
  let written = KEYS.length;
  const burst = async (): Promise<void> => {
    await replica.freeze();
    await writer.pipeline(BURST);
    written += BURST.length;
    replica.child.kill("SIGCONT");
    await Promise.all(
      readers.map(async (reader) => {
        while ((await readPrefix(reader)) < written);
      }),
    );
  };
  await until("other threads have applied", async () => {
    await burst();
    return ++bursts >= 3 && (await helped(client)) > 0;
  });
  await say(client, "BGREWRITEAOF");
  await burst();
  await until(
    "it is rewritten",
    async () => (await figure(client, "aof_rewrite_in_progress")) === "0",
  );
  await burst();
  assert.equal(...(await digests(writer, client)));
  assert.equal(...(await digests(writer, chained)));
  assert.equal(await figure(writer, "sync_full"), "1");

  await say(client, "REPLICAOF", "NO", "ONE");
  const before = await helped(client);
  await until("other threads have replayed the file", async () => {
    assert.equal(await say(client, "DEBUG", "LOADAOF"), "+OK");
    assert.equal(await readPrefix(client), written);
    return (await helped(client)) > before;
  });
  // No thread has logged what it replayed.
  for (const reader of readers) await readPrefix(reader);
  assert.equal(await say(client, "DEBUG", "LOADAOF"), "+OK");
  assert.equal(await readPrefix(client), written);
});

/** A replica whose stream had a write that it cannot run, amid others. It cannot reconnect. */
async function replicaWithGap(t: TestContext): Promise<[Server, Server, RespClient]> {
  const [[primary, writer], [replica, client]] = await Promise.all([
    start(t, { threads: 1, "repl-ping-replica-period": 3600 }),
    start(t, { threads: 2 }),
  ]);
  await writer.pipeline(INCREMENTS);
  const proxy = createServer().listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const accepted = once(proxy, "connection");
  await say(client, "REPLICAOF", "127.0.0.1", (proxy.address() as AddressInfo).port);
  const [down] = (await accepted) as [Socket];
  proxy.close();
  const up = connect(primary.port, "127.0.0.1");
  for (const socket of [up, down]) socket.on("error", () => {});
  down.pipe(up).pipe(down);
  await linked(client);
  const stream = [["SET", KEYS[0]!, "value", "UNKNOWN"], ...BURST.slice(0, 400)];
  down.write(Buffer.concat(stream.map(encodeCommand)));
  await until("the link ends", async () => (await figure(client, "master_link_status")) !== "up");
  assert.match(await say(client, "GET", KEYS[0]!), /^-MASTERDOWN/);
  return [primary, replica, client];
}

test(
  "data with a gap is hidden until a full sync, and its snapshot cannot resume",
  needsOurs(),
  async (t) => {
    const [primary, replica, client] = await replicaWithGap(t);
    await say(client, "CONFIG", "SET", "save", "1 1");
    await until(
      "it has saved",
      async () => (await figure(client, "rdb_changes_since_last_save")) === "0",
    );
    const replicaof = ["127.0.0.1", primary.port];
    const [, restarted] = await start(t, { threads: 1, dir: replica.folder, replicaof });
    await linked(restarted);
    assert.equal(await readPrefix(restarted), KEYS.length);
    await follow(client, primary);
    assert.equal(await readPrefix(client), KEYS.length);
  },
);

test("no replica resumes from a promoted one whose data has a gap", needsOurs(), async (t) => {
  const [, , client] = await replicaWithGap(t);
  await say(client, "REPLICAOF", "NO", "ONE");
  assert.equal(await figure(client, "second_repl_offset"), "-1");
  // Only the shards in the group of the failed write have stopped at it.
  const values = (await say(client, "MGET", ...KEYS)).match(/(?<=")\d+(?=")/g)!;
  assert.equal(values[0], "1");
  assert.deepEqual(new Set(values), new Set(["1", "5"]));
});
