/** A slot or scope changes owner only when its destination holds it safely. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, type TestContext, test } from "node:test";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { figure, say, until } from "../replication/support.ts";
import { needs, needsOurs } from "../support/environment.ts";
import { type Options, runZeroHop, type Server } from "../support/servers.ts";
import { addressOf, ask, joinCluster, replicate, startNode, storedKeys } from "./nodes.ts";

/** The slot of the tag {b}; {a} is in the second half. */
const IMPORT = "CLUSTER MIGRATION IMPORT 3300 3300";
const KEYS = 2000;
const LOGGED = { appendonly: "yes" };

async function cluster(t: TestContext, ...options: Options[]): Promise<Server[]> {
  const nodes = await Promise.all(options.map((own) => startNode("ours", own)));
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await ask(nodes[0]!, `DEBUG POPULATE ${KEYS} {b} 1000`);
  return nodes;
}

async function statusOf(node: Server): Promise<string> {
  const client = await node.connect();
  return say(client, "CLUSTER", "MIGRATION", "STATUS", "ALL").finally(() => client.close());
}

function untilStatus(node: Server, wanted: RegExp): Promise<void> {
  return until(`the task shows ${wanted}`, async () => wanted.test(await statusOf(node)));
}

function limitFiles({ pid }: Server, bytes: number | "unlimited"): void {
  execFileSync("prlimit", ["--pid", String(pid), `--fsize=${bytes}:`]);
}

describe("a slot move", needsOurs(), () => {
  test("waits for a replica of the destination that stalls", async (t) => {
    const nodes = await cluster(t, {}, {}, { threads: 1 });
    const [source, dest, replica] = nodes as [Server, Server, Server];
    await replicate(replica, dest, nodes);
    const admin = await dest.connect();
    await until("online", async () => (await figure(admin, "slave0")).includes("online"));
    await replica.freeze();
    await ask(dest, IMPORT);
    await untilStatus(dest, /streaming-buffer|completed/);
    await until("the replica lags", async () => /lag=[3-9]/.test(await figure(admin, "slave0")));
    assert.match(await statusOf(dest), /streaming-buffer/);
    assert.equal(await ask(source, "SET {b}more 1"), "OK");
    replica.child.kill("SIGCONT");
    await untilStatus(dest, /completed/);
    assert.equal(await ask(replica, "DBSIZE"), String(KEYS + 1));
  });

  test("brings the function libraries that the destination lacks", async (t) => {
    const nodes = await cluster(t, {}, {}, { threads: 1 });
    const [source, dest, replica] = nodes as [Server, Server, Server];
    await replicate(replica, dest, nodes);
    for (const [node, library, name, result] of [
      [source, "only", "f", 1],
      [source, "both", "g", 1],
      [source, "clashing", "H", 1],
      [dest, "both", "g", 2],
      [dest, "own", "h", 2],
    ] as const) {
      const code = `redis.register_function('${name}', function() return ${result} end)`;
      const client = await node.connect();
      await client.call("FUNCTION", "LOAD", `#!lua name=${library}\n${code}`);
      client.close();
    }
    await ask(dest, IMPORT);
    await untilStatus(dest, /completed/);
    const results = await Promise.all([..."fgh"].map((name) => ask(dest, `FCALL ${name} 1 {b}`)));
    assert.deepEqual(results, ["1", "2", "2"]);
    assert.match(await say(await replica.connect(), "FUNCTION", "LIST"), /only/);
  });

  test("keeps a library that the destination loads meanwhile", async (t) => {
    const [source, dest] = (await cluster(t, {}, {})) as [Server, Server];
    const [from, to] = await Promise.all([source.connect(), dest.connect()]);
    const library = (result: string): string =>
      `#!lua name=lib\nredis.register_function('f', function() return '${result}' end)`;
    await from.call("FUNCTION", "LOAD", library("source"));
    // The copy waits for this snapshot.
    await ask(source, "CONFIG SET rdb-key-save-delay 100000");
    await ask(source, "BGSAVE");
    await ask(dest, IMPORT);
    await until("subscribed", async () => /flags=S/.test(await say(from, "CLIENT", "LIST")));
    assert.equal(await say(to, "FUNCTION", "LOAD", library("destination")), '$"lib"');
    await ask(source, "CONFIG SET rdb-key-save-delay 0");
    await untilStatus(dest, /completed/);
    assert.equal(await ask(dest, "FCALL f 1 {b}"), "destination");
    assert.equal(await ask(dest, "DBSIZE"), String(KEYS));
  });

  test("fails while the destination cannot write its log", needs("prlimit"), async (t) => {
    const [source, dest] = (await cluster(t, {}, LOGGED)) as [Server, Server];
    limitFiles(dest, 100_000);
    await ask(dest, IMPORT);
    await untilStatus(dest, /append-only file|completed/);
    assert.equal(await ask(source, "DBSIZE"), String(KEYS));
    assert.doesNotMatch(await statusOf(dest), /completed/);
    limitFiles(dest, "unlimited");
    await untilStatus(dest, /completed/);
    assert.equal(await ask(dest, "DBSIZE"), String(KEYS));
  });

  test("fails while the destination has fewer replicas than it asks for", async (t) => {
    const [source, dest] = (await cluster(t, {}, { "min-replicas-to-write": 1 })) as [
      Server,
      Server,
    ];
    await ask(dest, IMPORT);
    await untilStatus(dest, /min-replicas-to-write|completed/);
    assert.equal(await ask(source, "DBSIZE"), String(KEYS));
    assert.doesNotMatch(await statusOf(dest), /completed/);
  });

  test("into a full node that is no cache is cancelled, and evicts nothing", async (t) => {
    const [source, dest] = (await cluster(t, {}, {})) as [Server, Server];
    await ask(source, `DEBUG POPULATE ${4 * KEYS} {b} 1000`);
    await ask(dest, `DEBUG POPULATE ${KEYS} {a} 1000`);
    await ask(dest, "EXPIRE {a}:0 1000");
    for (const policy of ["volatile-lru", "noeviction"]) {
      await ask(dest, `CONFIG SET maxmemory 6mb maxmemory-policy ${policy}`);
      const id = await ask(dest, IMPORT);
      await untilStatus(dest, new RegExp(`${id}[^\\]]*"(canceled|completed)"`));
      assert.equal(await figure(await dest.connect(), "evicted_keys"), "0");
      assert.match(await statusOf(dest), new RegExp(`${id}[^\\]]*Cancelled due to OOM`));
      assert.equal(await storedKeys(dest), KEYS);
      assert.equal(await ask(dest, "DBSIZE"), String(KEYS));
      assert.equal(await ask(source, "DBSIZE"), String(4 * KEYS));
    }
  });

  test("from a server that cannot take part is cancelled", needs("redis-server"), async (t) => {
    const nodes = await Promise.all([startNode("theirs"), startNode("ours")]);
    t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
    await joinCluster(nodes, ["0 8000", "8001 16383"]);
    await ask(nodes[1], IMPORT);
    await untilStatus(nodes[1], /"canceled"/);
  });

  test("is cancelled with the reason if the source refuses the login or the copy", async (t) => {
    const [source, dest] = (await cluster(t, {}, {})) as [Server, Server];
    const admin = await source.connect();
    await say(admin, "ACL", "SETUSER", "partly", "on", ">pw", "+@all", "-psync");
    await say(admin, "CONFIG", "SET", "requirepass", "secret");
    for (const [login, reason] of [
      ["masteruser default", "NOAUTH.*masterauth"],
      ["masterauth wrong", "WRONGPASS.*masterauth"],
      ["masteruser partly masterauth pw", "NOPERM.*psync"],
    ]) {
      await ask(dest, `CONFIG SET ${login}`);
      const id = await ask(dest, IMPORT);
      await untilStatus(dest, new RegExp(`${id}[^\\]]*"canceled"[^\\]]*${reason}`));
    }
    assert.equal(await figure(admin, "db0").then((line) => line.split(",")[0]), `keys=${KEYS}`);
  });

  test("names the rule that the replication user lacks, and the tool goes key by key", async (t) => {
    const nodes = await cluster(t, {}, {});
    const [source, dest] = nodes as [Server, Server];
    for (const node of nodes) {
      await ask(node, "ACL SETUSER repl on >pw +psync +replconf +ping");
      await ask(node, "CONFIG SET masteruser repl masterauth pw");
    }
    await ask(dest, IMPORT);
    await untilStatus(dest, /"canceled".*NOPERM.*\+cluster\|syncslots/);
    const words = ["reshard", addressOf(source), "--to", addressOf(dest), "--slots", "3300"];
    const { code, stderr, stdout } = await runZeroHop(["cluster", ...words, "--yes"]);
    assert.equal(code, 0, stdout + stderr);
    assert.equal(await ask(dest, "DBSIZE"), String(KEYS));

    for (const node of nodes) await ask(node, "ACL SETUSER repl +cluster|syncslots");
    await ask(source, IMPORT);
    await untilStatus(source, /completed/);
    assert.equal(await ask(source, "DBSIZE"), String(KEYS));
  });
});

test("a scope stays while its target cannot write its log", needs("prlimit"), async (t) => {
  const [a, b] = await startTrio(t, { scopes: "p:=a", ...LOGGED });
  await writerFirst([a], "p:probe");
  await a.untilSays("QUORUM INFO", /quorum_alive:3/);
  await b.untilSays("GET p:probe", "$-1");
  limitFiles(b.server, 100_000);
  await a.say(`SET p:large ${"x".repeat(200_000)}`);
  await b.untilSays("EXISTS p:large", ":1");
  assert.match(await a.say("MOVE-SCOPE p: FROM a TO b TIMEOUT 1000"), /timeout/);
  assert.equal(await a.say("SET p:k 1"), "+OK");
  limitFiles(b.server, "unlimited");
  await a.untilSays("MOVE-SCOPE p: FROM a TO b", "+OK");
});
