/** Scopes among real processes with several threads. The simulator has the single rules. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../replication/support.ts";
import { count, type Member, planTrio, startTrio, untilEqual, writerFirst } from "./members.ts";

const EVERY_TYPE = [
  "SET bill:string v EX 10000",
  "RPUSH bill:list a b c",
  "SADD bill:set a b",
  "ZADD bill:sorted 1.5 a",
  "HSET bill:hash f v g w",
  "HEXPIRE bill:hash 10000 FIELDS 1 f",
  "XADD bill:stream 1-1 f v",
  "XADD bill:stream 2-1 f v",
  "XGROUP CREATE bill:stream group 0",
  "XREADGROUP GROUP group ada STREAMS bill:stream >",
  "XDEL bill:stream 1-1",
];

async function countMore(member: Member): Promise<void> {
  const now = async (): Promise<number> => Number(await member.say("GET bill:n")) || 0;
  const before = await now();
  await until("more is counted", async () => (await now()) > before + 50);
}

test("the fallback takes over, and gives the scope back to a writer that returns empty", async (t) => {
  const [a, b, c] = await startTrio(t, { scopes: "bill:=b|c, auth:=a" });
  await b.untilSays("SET bill:first 1", "+OK");
  await a.untilSays("SET auth:first 1", "+OK");
  await b.untilSays("WAIT 2 100", ":2");
  assert.equal(await a.say("SET bill:k v"), `-MISDIRECTED writer is ${b.address}`);
  await b.kill();
  await c.untilSays("SET bill:second 2", "+OK");
  await a.untilSays("SET bill:k v", `-MISDIRECTED writer is ${c.address}`);
  const counter = await count([c], "bill:n");
  await countMore(c);
  await b.start();
  await writerFirst([b], "bill:probe");
  assert.equal(await b.say("MGET bill:first bill:second bill:n"), `*3 1 2 ${await counter.stop()}`);
  await untilEqual([a, b, c]);
});

test("MOVE-SCOPE under load carries every type, and neither loses nor doubles a write", async (t) => {
  const members = await planTrio(t, { scopes: "bill:=a" });
  const [a, b, c] = members;
  b.options["scope-follow"] = "none";
  await Promise.all(members.map((member) => member.start()));
  await writerFirst([a], "bill:probe");
  await a.untilSays("QUORUM INFO", /quorum_alive:3/);
  for (const command of EVERY_TYPE) assert.doesNotMatch(await a.say(command), /^-/);
  const pending = await a.say("XPENDING bill:stream group");
  assert.equal(await b.say("DBSIZE"), ":0");
  const counter = await count(members, "bill:n");
  for (const [from, to] of [
    [a, b],
    [b, c],
    [c, a],
  ] as const) {
    await countMore(from);
    assert.equal(await from.say(`MOVE-SCOPE bill: FROM ${from.id} TO ${to.id}`), "+OK");
    assert.equal(await from.say("SET bill:k v"), `-MISDIRECTED writer is ${to.address}`);
    assert.equal(await to.say("XPENDING bill:stream group"), pending);
    await untilWhole(members);
  }
  const counted = await counter.stop();
  for (const member of members) await member.untilSays("GET bill:n", String(counted));
  await untilEqual(members);
});

async function untilWhole(members: readonly Member[]): Promise<void> {
  for (const member of members) await member.untilSays("GET bill:string", "v");
}

test("flushing or swapping databases costs the followers no new copy", async (t) => {
  const members = await startTrio(t, { scopes: "bill:=a, =a" });
  const [a] = members;
  await writerFirst([a], "bill:probe");
  await a.untilSays("SET kept 1", "+OK");
  await a.untilSays("WAIT 2 100", ":2");
  const steps = [
    ["SELECT 1", ...EVERY_TYPE, "SET other 1", "SELECT 2", "SET bill:string 2", "SWAPDB 1 2"],
    ["MULTI", "SET bill:a 1", "SWAPDB 2 2", "SWAPDB 2 0", "SET bill:b 1", "EXEC"],
    [...EVERY_TYPE, "MULTI", "SWAPDB 0 2", "SET bill:b 2", "EXEC"],
    ["MULTI", "FLUSHDB", "SET bill:c 1", "EXEC", "SELECT 5", "FLUSHDB"],
    ["FLUSHALL", "SET bill:d 1"],
  ];
  for (const step of steps) {
    for (const command of step) assert.doesNotMatch(await a.say(command), /^-/);
    await a.untilSays("WAIT 2 100", ":2");
    await untilEqual(members);
  }
  assert.doesNotMatch(a.server.output(), /needs a new copy/);
});
