/**
 * Random clients wait for several keys each, some with tracking, while transactions feed them.
 * Each client must be sent the same replies and invalidations as by Redis, in the same order.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "../support/environment.ts";
import { until } from "../support/owners.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { type Argument, encodeCommand, type RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";

const ROUNDS = 80;
const WAITERS = 3;
const KEYS = ["a", "b", "c", "d"];
const KINDS = ["list", "zset", "stream", "group"] as const;
const TRACKING = [["OFF"], ["ON"], ["ON", "NOLOOP"], ["ON", "OPTIN"], ["ON", "OPTOUT"]];

type Kind = (typeof KINDS)[number];
type Words = Argument[];
type Round = { setup: Words[]; waiters: Words[][]; transactions: Words[][] };

function waitOf(random: Random, kind: Kind, client: number): Words {
  const keys = Array.from({ length: random.between(1, 4) }, () => random.pick(KEYS));
  const count = random.chance(0.5) ? ["COUNT", random.between(1, 3)] : [];
  if (kind === "stream") {
    const ids = keys.map(() => random.pick(["$", "$", "+", "0", "2"]));
    return ["XREAD", ...count, "BLOCK", 0, "STREAMS", ...keys, ...ids];
  }
  if (kind === "group") {
    const group = ["GROUP", `g${client}`, "consumer"];
    return [
      "XREADGROUP",
      ...group,
      ...count,
      "BLOCK",
      0,
      "STREAMS",
      ...keys,
      ...keys.map(() => ">"),
    ];
  }
  const [one, many, side] =
    kind === "list" ? ["BLPOP", "BLMPOP", "RIGHT"] : ["BZPOPMIN", "BZMPOP", "MAX"];
  return random.chance(0.5) ? [one, ...keys, 0] : [many, 0, keys.length, ...keys, side, ...count];
}

function feedOf(kind: Kind, key: string, n: number): Words {
  if (kind === "list") return ["RPUSH", key, n];
  return kind === "zset" ? ["ZADD", key, n, n] : ["XADD", key, n, "field", n];
}

function drawRound(random: Random): Round {
  const kind = random.pick(KINDS);
  const clients = Array.from({ length: WAITERS }, (_, client) => client);
  const groups = KEYS.flatMap((key) =>
    clients.map((client) => ["XGROUP", "CREATE", key, `g${client}`, "$", "MKSTREAM"]),
  );
  const waiters = clients.map((client) => {
    const tracking = random.pick(TRACKING);
    const caching = tracking.includes("OPTIN") ? "YES" : "NO";
    const choice = random.chance(0.5) ? [["CLIENT", "CACHING", caching]] : [];
    return [["CLIENT", "TRACKING", ...tracking], ...choice, waitOf(random, kind, client)];
  });
  let n = 0;
  const feed = (): Words => feedOf(kind, random.pick(KEYS), ++n);
  const transactions = Array.from({ length: 3 }, () =>
    Array.from({ length: random.between(1, 4) }, feed),
  );
  if (random.chance(0.25)) transactions[0]!.push(["SET", random.pick(KEYS), "another type"]);
  return { setup: kind === "group" ? groups : [], waiters, transactions };
}

/** Everything that a client is sent up to the reply to a PING. */
async function drain(client: RespClient): Promise<string[]> {
  const heard: string[] = [];
  client.sendRaw(encodeCommand(["PING"]));
  while (heard.at(-1) !== "+PONG") heard.push(show((await client.next()).reply));
  return heard;
}

async function play(server: Server, feeder: RespClient, round: Round): Promise<unknown[]> {
  const untilBlocked = (count: number): Promise<void> =>
    until(`${count} clients to wait`, async () =>
      textOf((await feeder.call("INFO", "clients")).reply).includes(`blocked_clients:${count}\r`),
    );
  await feeder.pipeline([["FLUSHALL"], ...round.setup]);
  const clients: [RespClient, string][] = [];
  for (const calls of round.waiters) {
    const client = await server.connect();
    await client.call("HELLO", 3);
    clients.push([client, textOf((await client.call("CLIENT", "ID")).reply)]);
    client.takesPushes = true;
    for (const words of calls) client.sendRaw(encodeCommand(words));
    await untilBlocked(clients.length);
  }
  const heard: unknown[] = [];
  for (const calls of round.transactions) {
    const frames = await feeder.pipeline([["MULTI"], ...calls, ["EXEC"]]);
    heard.push(show(frames.at(-1)!.reply));
  }
  for (const [client, id] of clients) {
    await feeder.call("CLIENT", "UNBLOCK", id);
    heard.push(await drain(client));
  }
  // The deletions show which keys are left, and which are still tracked.
  for (const key of KEYS) heard.push(show((await feeder.call("DEL", key)).reply));
  for (const [client] of clients) {
    heard.push(await drain(client));
    await client.finish();
  }
  await untilBlocked(0);
  return heard;
}

for (const threads of [1, 4]) {
  test(`drawn waiters on several keys, with ${threads} threads`, needs("redis-8"), async (t) => {
    const seed = testSeed(threads);
    t.diagnostic(seedText(seed));
    const random = new Random(seed);
    const oracle = await startReference();
    t.after(() => oracle.stop());
    const subject = await startZeroHop({ threads });
    t.after(() => subject.stop());
    const [theirs, ours] = [await oracle.connect(), await subject.connect()];
    for (let n = 0; n < ROUNDS; n++) {
      const round = drawRound(random);
      const [got, wanted] = await Promise.all([
        play(subject, ours, round),
        play(oracle, theirs, round),
      ]);
      assert.deepEqual({ round, heard: got }, { round, heard: wanted });
    }
  });
}
