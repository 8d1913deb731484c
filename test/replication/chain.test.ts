/** Ours and redis-server by turns in a chain, with links cut and processes ended at random. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { FOR_REDIS_7_0, type Server, startRedis, startZeroHop } from "../support/servers.ts";
import { digests, figure, linked, load, say, stopAll, until } from "./support.ts";

const COMMON = {
  "enable-debug-command": "yes",
  "repl-diskless-sync-delay": 0,
  "repl-backlog-size": "256mb",
  save: [3600, 1],
};
const FAULTS = ["cut", "SIGTERM", "SIGKILL"] as const;
const seed = testSeed(1);

test(`replicas are equal after each fault (${seedText(seed)})`, {
  ...needsOurs(),
  ...needs("redis-server"),
}, async () => {
  const random = new Random(seed);
  const servers: Server[] = [];
  const start = async (n: number): Promise<void> => {
    const place = {
      port: servers[n]?.port ?? (await freePort()),
      dir: servers[n]?.folder ?? temporaryFolder(),
    };
    const options = {
      ...COMMON,
      ...place,
      ...(n === 0 ? {} : { replicaof: ["127.0.0.1", servers[n - 1]!.port] }),
    };
    servers[n] =
      n === 1
        ? await startRedis(options)
        : await startZeroHop({ ...FOR_REDIS_7_0, ...options, threads: 4 - n });
    if (n > 0) await linked(await servers[n].connect());
  };
  await start(0);
  const writer = await servers[0]!.connect();
  await writer.pipeline(everyType("first:"));
  const first = await load(servers[0]!, seed, 2);
  await start(1);
  await start(2);
  await stopAll(first);
  const endMs = Date.now() + (isLong ? 60_000 : 0);
  for (let round = 0; round < FAULTS.length || Date.now() < endMs; round++) {
    const [fault, n] = [FAULTS[round % FAULTS.length]!, 1 + random.below(2)];
    const above = await servers[n - 1]!.connect();
    const fullSyncs = await figure(above, "sync_full");
    const loads = await load(servers[0]!, random.below(1 << 20), 2);
    await writer.pipeline(everyType(`round:${round % 5}:`, 300));
    if (fault === "cut") await say(above, "CLIENT", "KILL", "TYPE", "replica");
    else await servers[n]!.end(fault).then(() => start(n));
    await until("more is written", async () => loads[0]!.written > 1000);
    await stopAll(loads);
    for (const replica of servers.slice(1)) {
      const reader = await replica.connect();
      await linked(reader);
      const [ours, theirs] = await digests(writer, reader);
      assert.equal(theirs, ours, `after ${fault} of server ${n}`);
    }
    if (fault !== "SIGKILL")
      assert.equal(await figure(above, "sync_full"), fullSyncs, `${fault} of server ${n}`);
  }
  for (const server of servers.reverse()) {
    await server.stop();
    removeFolder(server.folder);
  }
});
