/** Scopes with `min-sync-replicas` among real processes. The simulator has the faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { until } from "../replication/support.ts";
import { startTrio, writerFirst } from "./members.ts";

test("ioredis loses no acknowledged write through a kill -9 and a MOVE-SCOPE", async (t) => {
  const members = await startTrio(t, { scopes: "bill:=a|b", "min-sync-replicas": 1 });
  const [a, b, c] = members;
  const acknowledged = new Map(members.map((member) => [member, [] as string[]]));
  let isOver = false;
  let last = 0;
  const loops = members.map(async (member) => {
    const redis = new Redis({ port: member.port, retryStrategy: () => null });
    redis.on("error", () => {});
    while (!isOver && redis.status !== "end") {
      const number = String(++last);
      await redis.sadd("bill:all", number).then(
        () => acknowledged.get(member)!.push(number),
        () => delay(20),
      );
    }
    redis.disconnect();
  });
  const stop = async (): Promise<void> => {
    isOver = true;
    await Promise.all(loops);
  };
  t.after(stop);
  const writes = (member: typeof a): Promise<void> =>
    until(`${member.id} takes writes`, async () => acknowledged.get(member)!.length > 50);

  await writes(a);
  // Both must have caught up, or they cannot vouch for the fallback.
  for (const member of [b, c]) await member.untilSays("EXISTS bill:all", ":1");
  assert.equal(await a.figure("sync_state"), "ok");
  await a.kill();
  await writes(b);
  await b.untilSays("MOVE-SCOPE bill: FROM b TO c", "+OK");
  await writes(c);
  await stop();

  await writerFirst([c], "bill:probe");
  const kept = new Set((await c.say("SMEMBERS bill:all")).split(" "));
  const lost = [...acknowledged.values()].flat().filter((number) => !kept.has(number));
  assert.deepEqual(lost, []);
  await b.kill();
  await c.untilSays("INFO replication", /sync_state:no-/);
  assert.match(await c.say("SET bill:k v"), /^-NOREPLICAS/);
});
