/**
 * What a server in a container admits, it survives: with a log and a replica, each request ends in
 * a reply or a closed connection.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { figure, follow, until } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import type { Server } from "../support/servers.ts";
import { fill, GROUP_BYTES, MB, outcomeOf, startCapped } from "./capped-server.ts";

const ENDED = /^(-OOM |-EXECABORT |closed$)/;

const set = (client: RespClient, megabytes: number) =>
  outcomeOf(client.call("SET", "big", randomBytes(megabytes * MB)));
const run = (client: RespClient, script: string, ...words: Argument[]) =>
  outcomeOf(client.call("EVAL", script, 0, ...words));
const writes = (client: RespClient, megabytes: number) =>
  run(
    client,
    "for i = 1, ARGV[1] do redis.call('SET', 's' .. i, string.rep('x', 9999) .. i) end return 1",
    Math.floor((megabytes * MB) / 1e4),
  );

async function transaction(client: RespClient, megabytes: number, name = "SET"): Promise<string> {
  const value = "v".repeat(10_000);
  await client.call("MULTI");
  for (let n = 0; n * 1e6 < megabytes * MB && !client.isClosed; n++) {
    const batch = Array.from({ length: 100 }, (_, i) => [name, `t${n}:${i}`, value]);
    await client.pipeline(batch).catch(() => {});
  }
  return outcomeOf(client.call("EXEC"));
}

async function fillSet(client: RespClient, megabytes: number): Promise<number> {
  await client.call("CONFIG", "SET", "auto-aof-rewrite-percentage", 0);
  let size = 0;
  for (; size * 1e4 < megabytes * MB; size += 50)
    await client.call("SADD", "s", ...Array.from({ length: 50 }, () => randomBytes(10_000)));
  return size;
}

/** Sends without reading, until the server closes the connection. */
async function flood({ socket }: RespClient, head: string, piece: string): Promise<string> {
  const bytes = Buffer.from(piece.repeat(2 ** 20 / piece.length));
  socket.pause().write(head);
  for (let sent = 0; sent < 2 * GROUP_BYTES; sent += bytes.length)
    if (await new Promise((resolve) => socket.write(bytes, resolve))) return "closed";
  return "open";
}

type Scene = {
  readonly title: string;
  readonly wanted: RegExp;
  readonly isShort?: true;
  act(client: RespClient, replica: Server | null): Promise<string>;
};

const OK = /^\+OK$/;
const scriptScene = (title: string, script: string): Scene => ({
  title: `a script that builds ${title}`,
  wanted: /^-OOM /,
  act: (client) => run(client, script),
});

const SCENES: readonly Scene[] = [
  { title: "a SET of 150", wanted: OK, isShort: true, act: (client) => set(client, 150) },
  {
    title: "ever larger values",
    wanted: ENDED,
    async act(client) {
      let outcome = "+OK";
      for (let size = 180; outcome === "+OK"; size += 12) {
        await client.call("FLUSHALL");
        outcome = await set(client, size);
      }
      return outcome;
    },
  },
  {
    title: "235 of data and a SET of 50",
    wanted: OK,
    act: (client) => fill(client, 235).then(() => set(client, 50)),
  },
  {
    title: "150 of data and a script that writes 69",
    wanted: /^:1$/,
    isShort: true,
    act: (client) => fill(client, 150).then(() => writes(client, 66)),
  },
  {
    title: "a script that writes 600",
    wanted: /^-OOM /,
    isShort: true,
    act: (client) => writes(client, 600),
  },
  { title: "a transaction of 80", wanted: /^\*/, act: (client) => transaction(client, 80) },
  {
    title: "a transaction of 280",
    wanted: ENDED,
    isShort: true,
    act: (client) => transaction(client, 280),
  },
  {
    title: "a transaction of 600 that stores nothing",
    wanted: ENDED,
    act: (client) => transaction(client, 600, "HGET"),
  },
  {
    ...scriptScene(
      "long strings",
      "local t = {} for i = 1, 600 do t[i] = string.rep('x', 2^20):upper() end",
    ),
    isShort: true,
  },
  scriptScene(
    "small tables",
    "local t = {} for i = 1, 1e8 do pcall(function() t[i] = {i} end) end",
  ),
  scriptScene("a list", "local t = {} for i = 1, 1e8 do t[i] = i + 0.5 end"),
  scriptScene("a hash", "local t = {} for i = 1, 1e8 do t['k' .. i] = i end"),
  scriptScene(
    "one string",
    "local s = 'x' for i = 1, 28 do s = s .. s end return s .. s:sub(1, 2^27)",
  ),
  scriptScene(
    "a joined string",
    "local t, s = {}, string.rep('x', 2^20) for i = 1, 480 do t[i] = s end return #table.concat(t)",
  ),
  ...Object.entries({
    compares: "t[i] = s .. i local _ = t[i] < s",
    "tests for equality": "t[i] = s .. i local _ = t[i] == t[i - 1]",
    "reads, all equal": "t[i] = s .. 1 t[i]:byte(5)",
    "reads later, all equal":
      "t[i] = s .. 'y' if i == 900 then for n = 1, i do t[n]:byte(5) end end",
    "uses as keys": "t[i .. s] = 1",
    hashes: "redis.sha1hex(s:rep(480))",
    "returns as errors": "return { err = s:rep(480) }",
    raises: "error(s:rep(480))",
  }).map(([use, body]) =>
    scriptScene(
      `concatenations that it ${use}`,
      `local t, s = {}, string.rep('x', 2^20) for i = 1, 900 do ${body} end`,
    ),
  ),
  {
    title: "a set of 230 whose reply to SPOP, SORT or DUMP needs a copy",
    wanted: /^:1$/,
    async act(client) {
      const size = (await fillSet(client, 250)) - 2000;
      assert.equal(await outcomeOf(client.call("SPOP", "s", 2000)), "*2000");
      for (const request of [`SPOP s ${size - 1}`, `SPOP s ${size / 2}`, "SORT s ALPHA", "DUMP s"])
        assert.match(await outcomeOf(client.call(...request.split(" "))), /^-OOM /, request);
      assert.equal(await outcomeOf(client.call("SCARD", "s")), `:${size}`);
      return outcomeOf(client.call("DEL", "s"));
    },
  },
  {
    title: "a script that overwrites 250 during a snapshot, without declaring the key",
    wanted: OK,
    async act(client) {
      await client.call("SETRANGE", "big", 250 * MB, "x");
      const script = "return redis.call('SET', 'big', 'x')";
      await client.call("CONFIG", "SET", "rdb-key-save-delay", 100_000);
      await fill(client, 10);
      await client.call("BGSAVE");
      return run(client, script);
    },
  },
  {
    title: "a client that sends without reading",
    wanted: /^closed$/,
    isShort: true,
    act: (client) => flood(client, "", `ECHO ${"x".repeat(1017)}\r\n`),
  },
  {
    title: "a request without end",
    wanted: /^closed$/,
    act: (client) => flood(client, "*2000000000\r\n", "$2\r\nab\r\n"),
  },
  {
    title: "a reply of 600",
    wanted: /^closed$/,
    async act(client) {
      await client.call("SET", "k", "v".repeat(10_000));
      return outcomeOf(client.call("MGET", ...new Array(60_000).fill("k")));
    },
  },
  {
    title: "250 of data and a replica that stops",
    wanted: OK,
    async act(client, replica) {
      await fill(client, 250);
      if (replica !== null) process.kill(replica.pid, "SIGSTOP");
      await fill(client, 250);
      if (replica !== null) process.kill(replica.pid, "SIGCONT");
      return set(client, 1);
    },
  },
  {
    title: "250 of data and a lag that grows between two ticks",
    wanted: OK,
    async act(client, replica) {
      await fill(client, 250);
      await client.call("CONFIG", "SET", "hz", 1, "appendonly", "no");
      if (replica !== null) process.kill(replica.pid, "SIGSTOP");
      const write = ["SET", "k", Buffer.alloc(MB / 32)];
      for (let n = 0; n < 100; n++) await client.pipeline(new Array(100).fill(write));
      if (replica !== null) process.kill(replica.pid, "SIGCONT");
      return set(client, 1);
    },
  },
  {
    title: "data that needs the room of a dropped lag",
    wanted: OK,
    async act(client, replica) {
      await fill(client, 100);
      if (replica !== null) process.kill(replica.pid, "SIGSTOP");
      for (let n = 0; n < 4; n++) await fill(client, 100);
      await fill(client, 250);
      if (replica !== null) process.kill(replica.pid, "SIGCONT");
      return set(client, 1);
    },
  },
];

for (const scene of SCENES.filter(({ isShort }) => isLong || isShort)) {
  const writesMuch = !/builds|without|reply|nothing/.test(scene.title);
  for (const hasReplica of writesMuch ? (isLong ? [false, true] : [true]) : [false]) {
    test(`${scene.title}${hasReplica ? ", with a replica" : ""}`, async (t) => {
      const primary = await startCapped(t);
      const replica = hasReplica ? await startCapped(t) : null;
      if (primary === undefined || replica === undefined) return;
      if (replica !== null) await follow(await replica.connect(), primary.server);
      const outcome = await scene.act(await primary.connect(), replica?.server ?? null);
      t.diagnostic(outcome);
      assert.equal(primary.group.kills(), 0, "the system has killed the server");
      assert.match(outcome, scene.wanted);
      const client = await primary.connect();
      await until("it answers", async () => (await outcomeOf(client.call("DEL", "none"))) === ":0");
      await until(
        "no rewrite runs",
        async () => (await figure(client, "aof_rewrite_in_progress")) === "0",
      );
      if (replica === null) return;
      // DEBUG DIGEST would copy the values.
      const stateOf = async (one: RespClient): Promise<string> => {
        const frames = await one.pipeline([["DBSIZE"], ["GETRANGE", "big", -100, -1]]);
        return `${frames.map(({ raw }) => raw.toString("hex"))}`;
      };
      const [ours, copy] = [await stateOf(client), await replica.connect()];
      await until("the replica has all", async () => (await stateOf(copy)) === ours);
      assert.equal(replica.group.kills(), 0);
    });
  }
}

test("a rewrite that has no room to copy a long string writes it whole", async (t) => {
  const capped = await startCapped(t);
  if (capped === undefined) return;
  const client = await capped.connect();
  const value = randomBytes(200 * MB + 1);
  assert.equal(await outcomeOf(client.call("MSET", "big", value, "small", "v")), "+OK");
  await client.call("BGREWRITEAOF");
  await until("a second base", async () => {
    const isOver = (await figure(client, "aof_rewrite_in_progress")) === "0";
    return isOver && Number(await figure(client, "aof_base_size")) > value.length;
  });
  assert.equal(await outcomeOf(client.call("DEBUG", "LOADAOF")), "+OK");
  assert.ok((await client.call("GET", "big")).raw.subarray(-value.length - 2, -2).equals(value));
  assert.equal(await outcomeOf(client.call("DBSIZE")), ":2");
});
