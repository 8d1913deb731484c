/** A replica whose first thread stands still while the primary's last writes reach its socket. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { line, startTrio, type Trio, writerFirst } from "../quorum/members.ts";
import { needsOurs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";
import { figure, follow, say, until } from "./support.ts";

const OPTIONS = { threads: 2, "repl-diskless-sync-delay": 0, save: "" };
const WRITES = 20;
const SPIN = `
  local function now() local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000 end
  redis.log(redis.LOG_WARNING, 'spinning')
  local last = now() + ARGV[1]
  while now() < last do end`;

async function connectTo(server: Server, thread: number): Promise<RespClient> {
  for (;;) {
    const client = await server.connect();
    if ((await line(client, "CLIENT", "INFO")).includes(`io-thread=${thread}`)) return client;
  }
}

/** Resolves once a read of the key has begun that takes so long. */
async function readSlowly(server: Server, client: RespClient, ms: number): Promise<void> {
  client.call("EVAL_RO", SPIN, 1, "key", ms).catch(() => {});
  await until("the read has begun", async () => server.output().includes("spinning"));
}

async function pair(t: TestContext, options: Options = {}) {
  const dir = temporaryFolder();
  const startReplica = async (): Promise<Server> => {
    const server = await startZeroHop({ ...OPTIONS, ...options, dir, appendonly: "yes" });
    t.after(() => server.end("SIGKILL").then(() => removeFolder(dir)));
    return server;
  };
  const [primary, replica] = await Promise.all([startZeroHop(OPTIONS), startReplica()]);
  t.after(() => primary.end("SIGKILL"));
  const writer = await primary.connect();
  const threads = [await connectTo(replica, 0), await connectTo(replica, 1)] as const;
  await follow(threads[0], primary);
  await say(writer, "SET", "key", 0);
  assert.equal(await line(writer, "WAITAOF", 0, 1, 0), "*2 :0 :1");
  const writeAndCrash = async (): Promise<void> => {
    for (let n = 0; n < WRITES; n++) await say(writer, "INCR", "key");
    await primary.end("SIGKILL");
  };
  return { primary, replica, startReplica, threads, writeAndCrash, writer };
}

test("REPLICAOF NO ONE does not overtake the socket", needsOurs(), async (t) => {
  const { replica, threads, writeAndCrash } = await pair(t);
  await readSlowly(replica, threads[0], 600);
  await writeAndCrash();
  assert.equal(await line(threads[1], "REPLICAOF", "NO", "ONE"), "+OK");
  assert.equal(await line(threads[1], "INCR", "key"), `:${WRITES + 1}`);
});

test("a replica that reads in batches is promoted with every write", needsOurs(), async (t) => {
  const { primary, threads, writer } = await pair(t);
  const [writes, value] = [4000, "v".repeat(1000)];
  for (let n = 0; n < writes; n++) await say(writer, "RPUSH", "list", value);
  const ended = primary.end("SIGKILL");
  assert.equal(await line(threads[0], "REPLICAOF", "NO", "ONE"), "+OK");
  assert.equal(await line(threads[0], "LLEN", "list"), `:${writes}`);
  await ended;
});

test("SHUTDOWN does not overtake the socket", needsOurs(), async (t) => {
  const { replica, startReplica, threads, writeAndCrash } = await pair(t);
  await readSlowly(replica, threads[0], 600);
  await writeAndCrash();
  threads[1].call("SHUTDOWN", "NOW").catch(() => {});
  await replica.end(undefined);
  assert.equal(await line(await (await startReplica()).connect(), "GET", "key"), `${WRITES}`);
});

for (const thread of [0, 1] as const) {
  test(
    `SIGTERM ends a runaway read on thread ${thread}, and keeps the stream`,
    needsOurs(),
    async (t) => {
      const options = { "busy-reply-threshold": 100 };
      const { replica, startReplica, threads, writeAndCrash } = await pair(t, options);
      await readSlowly(replica, threads[thread], 600_000);
      await writeAndCrash();
      await replica.stop();
      assert.equal(await line(await (await startReplica()).connect(), "GET", "key"), `${WRITES}`);
    },
  );
}

for (const why of ["is overdue", "WAIT has asked for"]) {
  test(`an acknowledgement that ${why} waits for an empty socket`, needsOurs(), async (t) => {
    const { primary, replica, threads, writer } = await pair(t);
    await replica.freeze();
    await say(writer, "INCR", "key");
    if (why === "is overdue")
      await until(why, async () => /lag=2/.test(await figure(writer, "slave0")));
    else assert.equal(await say(writer, "WAIT", 1, 10), ":0");
    // More than the replica's kernel takes, so that the primary's keeps the rest.
    const values = 400;
    for (let n = 0; n < values; n++) await say(writer, "SET", n, "x".repeat(1000));
    assert.match(await line(writer, "CLIENT", "LIST", "TYPE", "replica"), / omem=0 /);
    await primary.end("SIGKILL");
    replica.child.kill("SIGCONT");
    const [reader] = threads;
    await until("the link ends", async () => (await figure(reader, "master_link_status")) !== "up");
    assert.equal(await say(reader, "DBSIZE"), `:${values + 1}`);
  });
}

test("a FAILOVER that was aborted meanwhile does not promote", needsOurs(), async (t) => {
  const { replica, threads, writer } = await pair(t);
  await readSlowly(replica, threads[0], 1500);
  await say(writer, "INCR", "key");
  await say(writer, "FAILOVER", "TO", "127.0.0.1", replica.port, "FORCE", "TIMEOUT", 1);
  const isAsked = async (): Promise<boolean> =>
    (await line(threads[1], "INFO", "commandstats")).includes("cmdstat_psync");
  await until("the replica is asked", isAsked);
  assert.equal(await line(writer, "FAILOVER", "ABORT"), "+OK");
  await say(writer, "INCR", "key");
  await until("it follows again", async () => (await line(threads[0], "GET", "key")) === "2");
});

for (const [name, scopes] of Object.entries({ quorum: {}, scope: { scopes: "key=a|b" } })) {
  const settled = async (members: Trio) => {
    // If the scope's writer is slow to start, its fallback serves first, and then hands it back.
    if (name === "scope") await members[0].untilSays("DEL key", ":0");
    return writerFirst(members, "key");
  };

  test(`SIGTERM of a ${name}'s follower keeps a long stream`, needsOurs(), async (t) => {
    const members = await startTrio(t, { ...scopes, appendonly: "yes" });
    const [owner, slow, other] = await settled(members);
    await owner.say("SET key 0");
    await slow.untilSays("GET key", "0");
    await other.kill();
    await readSlowly(slow.server, await connectTo(slow.server, 1), 2500);
    await Promise.all(Array.from({ length: 30_000 }, () => owner.say("INCR key")));
    await owner.kill();
    await slow.server.stop();
    await Promise.all([slow.start(), other.start()]);
    const [successor] = await writerFirst([slow, other], "key2");
    assert.equal(await successor.say("GET key"), "30000");
  });

  test(`the vote of a ${name} does not overtake the socket`, needsOurs(), async (t) => {
    const members = await startTrio(t, { ...scopes, "busy-reply-threshold": 0 });
    const [owner, slow, other] = await settled(members);
    await owner.say("SET key 0");
    for (const member of [slow, other]) await member.untilSays("GET key", "0");
    await other.kill();
    await readSlowly(slow.server, await connectTo(slow.server, 0), 5000);
    for (let n = 1; n <= WRITES; n++) assert.equal(await owner.say("INCR key"), `:${n}`);
    await owner.kill();
    await other.start();
    const [successor] = await writerFirst([slow, other], "key2");
    assert.equal(await successor.say("GET key"), `${WRITES}`);
  });
}
