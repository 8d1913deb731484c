/** With `scope-sentinel-names`, unchanged Sentinel clients follow a scope. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { until } from "../replication/support.ts";
import { type Member, startTrio, type Trio, untilEqual, writerFirst } from "./members.ts";

/** b keeps a scope, and a the primary's role, so both say "master" after `bill:` has left them. */
async function start(t: TestContext): Promise<Trio> {
  const members = await startTrio(t, {
    threads: 1,
    scopes: "bill:=b|c, auth:=b|a",
    "scope-sentinel-names": "yes",
    "quorum-down-after-ms": 4000,
  });
  const [a, b] = members;
  await writerFirst([a]);
  for (const key of ["bill:0", "auth:0"]) await b.untilSays(`SET ${key} 1`, "+OK");
  await untilEqual(members);
  return members;
}

test("ioredis and BullMQ follow moves, a stop and a crash", async (t) => {
  const members = await start(t);
  const [a, b, c] = members;
  assert.equal(await a.say("SENTINEL GET-MASTER-ADDR-BY-NAME bill:"), `*2 127.0.0.1 ${b.port}`);
  assert.equal(await a.say("SENTINEL GET-MASTER-ADDR-BY-NAME other:"), "*-1");
  assert.match(await c.say("SENTINEL MASTERS"), /^\*3 .*name mymaster .*name auth: .*name bill: /);
  assert.match(await c.say("SENTINEL CKQUORUM bill:"), /^\+OK/);
  assert.match(await b.say("SENTINEL FAILOVER bill:"), /^-ERR .*MOVE-SCOPE/);

  const sentinels = members.map(({ port }) => ({ host: "127.0.0.1", port }));
  const connection = { name: "bill:", sentinels, maxRetriesPerRequest: null };
  const redis = new Redis(connection);
  const queue = new Queue("invoices", { connection, prefix: "bill" });
  const runs: number[] = [];
  const worker = new Worker<number>("invoices", async ({ data }) => void runs.push(data), {
    connection,
    prefix: "bill",
  });
  const refusals: string[] = [];
  const note = ({ message }: Error): void => {
    if (/^(MISDIRECTED|QUIESCED|NOREPLICAS|READONLY)/.test(message)) refusals.push(message);
  };
  redis.on("error", note);
  queue.on("error", note);
  worker.on("error", note);
  t.after(async () => {
    redis.disconnect();
    await Promise.all([queue.disconnect(), worker.close(true)]);
  });
  let count = 0;
  const round = async (): Promise<void> => {
    const [reply] = await Promise.all([redis.incr("bill:count"), queue.add("invoice", ++count)]);
    assert.equal(reply, count);
  };
  const underLoad = async (step: () => Promise<unknown>): Promise<void> => {
    let isOver = false;
    const rounds = async (): Promise<void> => {
      while (!isOver) await round();
    };
    await round();
    await Promise.all([rounds(), step().finally(() => (isOver = true))]);
    await round();
    await until("every job is complete", async () => (await queue.getCompletedCount()) === count);
  };
  const move = (from: Member, to: Member) => async () =>
    assert.equal(await from.say(`MOVE-SCOPE bill: FROM ${from.id} TO ${to.id}`), "+OK");
  await underLoad(move(b, a));
  await underLoad(move(a, b));
  await underLoad(() => b.server.end("SIGTERM"));
  await underLoad(async () => {
    await b.start();
    await writerFirst([b], "bill:probe");
  });
  assert.deepEqual(refusals, []);
  await b.untilSays("WAIT 2 100", ":2");
  await b.kill();
  await underLoad(async () => {});
  assert.equal(await c.say("GET bill:count"), String(count));
  assert.deepEqual(
    runs,
    Array.from({ length: count }, (_, i) => i + 1),
  );
  await Promise.all([worker.close(), queue.close()]);
});
