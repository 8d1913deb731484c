/** Scripts that run one at a time stay on one thread, and those of several slots need not. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Queue, Worker } from "bullmq";
import { needsOurs } from "../support/environment.ts";
import { onMachine } from "../support/machine.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { type Options, startZeroHop } from "../support/servers.ts";
import { figure, say, until } from "./support.ts";

/** It builds a key's name, as BullMQ's scripts do. */
const BUILDS_A_KEY =
  "local s = 0 for i = 1, 1e5 do s = s + i % 7 end return redis.call('INCR', KEYS[1] .. ':n')";

async function busyQueues(t: TestContext, options: Options) {
  const environment = { ...onMachine({ processors: 4 }), ZEROHOP_SHUFFLE: "" };
  const server = await startZeroHop({ threads: "auto", save: "", ...options }, { environment });
  const watcher = await server.connect();
  let isOn = true;
  const loops: Promise<void>[] = [];
  t.after(async () => {
    isOn = false;
    await Promise.all(loops);
    await server.stop();
  });
  const keepBusy = async (wordsOf: (n: number) => string[], depth: number) => {
    // All connect first: a connection that finds every thread held up starts another.
    const clients = await Promise.all([0, 1, 2, 3].map(() => server.connect()));
    await Promise.all(clients.map((client) => client.call("PING")));
    const loop = async (client: RespClient, n: number): Promise<void> => {
      while (isOn) await client.pipeline(Array.from({ length: depth }, () => wordsOf(n)));
    };
    loops.push(...clients.map(loop));
    return clients;
  };
  // Until V8 has optimized them, the scripts can take so long that the thread counts as stuck.
  for (let n = 0; n < 100; n++) await watcher.call("EVAL", BUILDS_A_KEY, 1, "{q0}");
  await keepBusy((n) => ["EVAL", BUILDS_A_KEY, "1", `{q${n}}`], 4);
  return { keepBusy, watcher };
}

test(
  "serial scripts start no thread, but other traffic beside them does",
  needsOurs(),
  async (t) => {
    const { keepBusy, watcher } = await busyQueues(t, {});
    // Longer than any rule takes to start a thread. A client that polled would be other traffic.
    await watcher.call("BLPOP", "nothing", 4);
    assert.equal(await figure(watcher, "threads_running"), 1);
    const readers = await keepBusy(() => ["GET", "k"], 1);
    await until("a move", async () => (await figure(watcher, "moved_clients")) >= readers.length);
    const clients = (await say(watcher, "CLIENT", "LIST")).matchAll(/cmd=eval .*?io-thread=(\d+)/g);
    assert.deepEqual(
      [...clients].map(([, thread]) => thread),
      ["0", "0", "0", "0"],
    );
  },
);

test("under scripts-stay-in-slot the same scripts are spread", needsOurs(), async (t) => {
  const { watcher } = await busyQueues(t, { "scripts-stay-in-slot": "yes" });
  await until("a move", async () => (await figure(watcher, "moved_clients")) > 0);
});

test("tagged BullMQ queues run each job once, and all copies agree", needsOurs(), async (t) => {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  const common = { threads: 3, save: "", "enable-debug-command": "yes" };
  const logging = { ...common, dir, appendonly: "yes" };
  const primary = await startZeroHop({ ...logging, "scripts-stay-in-slot": "yes" });
  const replica = await startZeroHop({ ...common, replicaof: `127.0.0.1 ${primary.port}` });
  const connection = { host: "127.0.0.1", port: primary.port };
  const JOBS = 200;
  const work = async (name: string): Promise<void> => {
    const queue = new Queue(name, { connection });
    const ran: number[] = [];
    const workers = [0, 1].map(
      () =>
        new Worker(name, async ({ data }) => void ran.push(data.n), { connection, concurrency: 5 }),
    );
    const numbers = Array.from({ length: JOBS }, (_, n) => n);
    await Promise.all(
      numbers.map((n) => queue.add("job", { n }, { priority: n % 3, delay: n % 2 })),
    );
    await until(`the jobs of ${name}`, async () => (await queue.getCompletedCount()) === JOBS);
    await Promise.all([queue, ...workers].map((part) => part.close()));
    assert.deepEqual(
      ran.sort((a, b) => a - b),
      numbers,
    );
  };
  await Promise.all(["{a}", "{b}", "{c}", "{d}"].map(work));
  const client = await primary.connect();
  // Its keys with an expiry could end between two digests.
  await client.call(
    "EVAL",
    "for _, k in ipairs(redis.call('KEYS', '*')) do redis.call('PERSIST', k) end",
    0,
  );
  assert.equal(await say(client, "WAIT", 1, 0), ":1");
  const digest = await say(client, "DEBUG", "DIGEST");
  assert.equal(await say(await replica.connect(), "DEBUG", "DIGEST"), digest);
  await Promise.all([replica.stop(), primary.stop()]);
  const restarted = await startZeroHop(logging);
  assert.equal(await say(await restarted.connect(), "DEBUG", "DIGEST"), digest);
  await restarted.stop();
});
