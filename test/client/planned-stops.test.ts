/** A server that stops on purpose tells the client which requests have not run. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Redis } from "ioredis";
import { ClusterClient } from "../../src/entries/client.ts";
import { needsPosix } from "../support/environment.ts";
import { freePort, removeFolder, temporaryFolder } from "../support/ports.ts";
import { startZeroHop } from "../support/servers.ts";
import { eventually } from "./load.ts";

async function stage(t: TestContext, transport: "tcp" | "unix") {
  const [dir, port] = [temporaryFolder(), await freePort()];
  const path = join(dir, "s");
  const config = { dir, port, threads: 2, appendonly: "yes" };
  const start = () => startZeroHop(transport === "tcp" ? config : { ...config, unixsocket: path });
  let server = await start();
  const client = await ClusterClient.connect(transport === "tcp" ? { port } : { path });
  t.after(() => {
    client.close();
    return server.stop().finally(() => removeFolder(dir));
  });
  const restart = async (hasStopped = false): Promise<void> => {
    await (hasStopped ? server.end(undefined) : server.stop());
    server = await start();
  };
  return { client, port, restart };
}

for (const transport of ["tcp", "unix"] as const)
  test(
    `a restart fails and repeats no write, over ${transport}`,
    needsPosix("Unix sockets"),
    async (t) => {
      const { client, restart } = await stage(t, transport);
      const session = client.session();
      const ways: ((key: string) => Promise<unknown>)[] = [
        (key) => client.incr(key),
        (key) => session.incr(key),
        (key) => client.runScript("return redis.call('INCR', KEYS[1])", [key]),
        async (key) => (await client.multi().incr(key).get(key).exec())[0],
        async (key) => {
          for (;;) {
            const results = await (await client.watch(key)).multi().incr(key).exec();
            if (results !== null) return results[0];
          }
        },
      ];
      let isOver = false;
      const counting = [...ways, ...ways].map(async (incr, i) => {
        for (let count = 1; !isOver; count++, await setImmediate())
          assert.equal(await incr(`n${i}`), count);
      });
      const restarts = async (): Promise<void> => {
        for (let round = 0; round < 2; round++) {
          const before = Number(await client.get("n0"));
          await eventually(async () => Number(await client.get("n0")) > before + 20);
          await restart();
        }
      };
      const restarting = restarts().finally(() => (isOver = true));
      await Promise.allSettled([restarting, ...counting]);
      await Promise.all([restarting, ...counting]);
    },
  );

test(
  "a write waits if the server has left while the program was busy",
  needsPosix("Unix sockets"),
  async (t) => {
    const { client, port, restart } = await stage(t, "unix");
    await client.incr("n");
    const stop = `net.connect(${port}, "127.0.0.1").on("error", () => {}).resume().write("SHUTDOWN\\r\\n")`;
    execFileSync(process.execPath, ["-e", stop]);
    const [count] = await Promise.all([client.incr("n"), restart(true)]);
    assert.equal(count, 2);
  },
);

test("a pop waits on through a restart, and other clients are told nothing", async (t) => {
  const { client, port, restart } = await stage(t, "tcp");
  const other = new Redis({ port, retryStrategy: () => null });
  t.after(() => other.disconnect());
  await other.ping();
  const received: Buffer[] = [];
  other.stream.on("data", (chunk: Buffer) => received.push(chunk));
  const refused = assert.rejects(other.blpop("none", 0), /closed/);
  const moved = client.blmove("jobs", "taken", "LEFT", "LEFT");
  await eventually(async () => /blocked_clients:2/.test(String(await client.callAny("INFO"))));
  await restart();
  await client.rpush("jobs", "a", "b");
  assert.deepEqual([await moved, await client.lrange("taken", 0, -1)], ["a", ["a"]]);
  await refused;
  assert.deepEqual(received, []);
});

test("a restart fails no call of a function on another thread", async (t) => {
  const { client, port, restart } = await stage(t, "tcp");
  const body = "calls = calls + 1 return redis.call('INCR', keys[1])";
  const library = `local calls = 0 redis.register_function('count', function(keys) ${body} end)`;
  await client.callAny("FUNCTION", "LOAD", `#!lua name=counter\n${library}`);
  const callers = await Promise.all(
    Array.from({ length: 8 }, () => ClusterClient.connect({ port })),
  );
  t.after(() => {
    for (const caller of callers) caller.close();
  });
  let isOver = false;
  const counts = callers.map(() => 0);
  const counting = callers.map(async (caller, i) => {
    while (!isOver) assert.equal(await caller.callAny("FCALL", "count", 1, `n${i}`), ++counts[i]!);
  });
  const ended = Promise.race(counting).finally(() => (isOver = true));
  const restarts = async (): Promise<void> => {
    for (let round = 0; round < 3 && !isOver; round++) {
      const before = [...counts];
      await eventually(() => isOver || counts.every((count, i) => count > before[i]! + 20));
      await restart();
    }
  };
  const all = [restarts().finally(() => (isOver = true)), ended, ...counting];
  await Promise.allSettled(all);
  await Promise.all(all);
});
