/** HOTKEYS compared with Redis 8.8; SHUTDOWN SAFE and SETSLOT's TIMEOUT with Valkey 9.1. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import { freePort } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { itemsOf, show, textOf } from "../support/resp-parser.ts";
import {
  type Options,
  type Server,
  startReference,
  startValkey,
  startZeroHop,
} from "../support/servers.ts";
import { splitArguments } from "./script.ts";

type Start = (options?: Options) => Promise<Server>;
const startOurs: Start = (options) => startZeroHop({ threads: 2, ...options });

async function say(client: RespClient, line: string): Promise<string> {
  return show((await client.call(...splitArguments(line))).reply);
}

async function started(t: TestContext, start: Start, options: Options = {}): Promise<Server> {
  const server = await start(options);
  t.after(() => server.stop());
  return server;
}

async function startedNode(t: TestContext, start: Start): Promise<[Server, RespClient, number]> {
  const busPort = await freePort();
  const options = {
    "cluster-enabled": "yes",
    "cluster-port": busPort,
    "repl-diskless-sync-delay": 0,
  };
  const server = await started(t, start, options);
  return [server, await server.connect(), busPort];
}

async function compare(reference: Start, run: (start: Start) => Promise<unknown>): Promise<void> {
  const [theirs, ours] = await Promise.all([run(reference), run(startOurs)]);
  assert.deepEqual(ours, theirs);
}

/** The names of the fields, and the values that do not depend on time or chance. */
async function report(client: RespClient): Promise<string[]> {
  const items = itemsOf(itemsOf((await client.call("HOTKEYS", "GET")).reply)[0]!);
  return items.flatMap((item, i) => {
    if (i % 2 === 1) return [];
    const isExact = /^(tracking-active|sample-ratio|selected-slots|by-net-bytes)$/.test(
      textOf(item),
    );
    return `${textOf(item)} ${isExact ? show(items[i + 1]!) : ""}`;
  });
}

async function hotKeys(client: RespClient, lines: string): Promise<string[]> {
  const replies: string[] = [];
  for (const line of lines.trim().split(/\s*[,\n]\s*/)) {
    const call = `HOTKEYS ${line.replace("+", "START METRICS")}`;
    replies.push(line, ...(line === "GET" ? await report(client) : [await say(client, call)]));
  }
  return replies;
}

test("HOTKEYS tracks the calls of all connections", needs("redis-8"), (t) =>
  compare(startReference, async (start) => {
    const server = await started(t, start);
    const [client, other] = [await server.connect(), await server.connect()];
    const found = await hotKeys(
      client,
      `STOP, RESET, START, START x 1 CPU, + 1, + 0 CPU, + 3 CPU NET CPU, + 2 CPU, + 2 CPU CPU, + 1 x
      + 1 CPU COUNT 0, + 1 CPU COUNT 65, + 1 CPU COUNT, + 1 CPU DURATION 0, + 1 CPU SAMPLE 0
      + 1 CPU SLOTS 1 1, + 1 CPU x, + 1 CPU SAMPLE 9, GET, STOP
      + 2 CPU NET COUNT 3, + 1 CPU, RESET`,
    );
    for (const line of ["MSET a 1 b 2", "GET a", "GET c"]) await say(client, line);
    for (const line of ["GET a", `SET long ${"x".repeat(500)}`]) await say(other, line);
    found.push(...(await hotKeys(client, "GET, STOP, STOP")));
    await say(other, "GET long");
    found.push(...(await hotKeys(other, "GET, RESET, + 1 NET DURATION 1")));
    await until("the time is over", async () => (await report(client))[0]!.endsWith(":0"));
    return [...found, ...(await hotKeys(client, "STOP, RESET"))];
  }),
);

test("HOTKEYS tracks selected slots", needs("redis-8"), (t) =>
  compare(startReference, async (start) => {
    const [, client] = await startedNode(t, start);
    await say(client, "CONFIG SET cluster-require-full-coverage no");
    await say(client, "CLUSTER ADDSLOTSRANGE 0 16000");
    await until("it serves", async () => (await say(client, "GET a")) === "$nil");
    const found = await hotKeys(
      client,
      `+ 1 NET SLOTS 0 1, + 1 NET SLOTS 2 1, + 1 NET SLOTS 1 x, + 1 NET SLOTS 1 16384
      + 1 NET SLOTS 2 1 1, + 1 NET SLOTS 1 16001, + 1 NET SLOTS 1 1 SLOTS 1 2, + 1 NET, GET, STOP
      + 1 CPU SLOTS 1 1 SAMPLE 2, GET, STOP, + 1 NET SLOTS 3 15495 2 1`,
    );
    for (const line of ["SET a 1", "SET b 1"]) await say(client, line);
    return [...found, ...(await report(client))];
  }),
);

test("a hot key is found among many, and RESET brings the samples back", async (t) => {
  const client = await (await started(t, startOurs)).connect();
  await say(client, "HOTKEYS START METRICS 1 NET COUNT 1");
  await client.pipeline(
    Array.from({ length: 10_000 }, (_, i) => ["GET", i % 50 === 49 ? "hot" : i]),
  );
  for (const line of ["MULTI", "GET hot", "EXEC"]) await say(client, line);
  assert.match((await report(client)).at(-1)!, /^by-net-bytes .*"hot" :\d{4}\b/);
  await hotKeys(client, "STOP, RESET");
  assert.equal((await report(client)).at(-1), "by-calls ");
});

test("SHUTDOWN SAFE is refused while a node has slots", needs("valkey-9"), (t) =>
  compare(startValkey, async (start) => {
    const found: string[] = [];
    for (const isForced of [false, true]) {
      const server = await start({ "cluster-enabled": "yes", "cluster-port": await freePort() });
      t.after(() => server.end("SIGKILL"));
      const client = await server.connect();
      for (const line of ["CLUSTER ADDSLOTS 1", "SHUTDOWN SAFE", "SHUTDOWN SAFE ABORT", "PING"])
        found.push(await say(client, line));
      if (!isForced) found.push(await say(client, "CLUSTER DELSLOTS 1"));
      client.sendRaw(`SHUTDOWN SAFE${isForced ? " FORCE" : ""}\r\n`);
      assert.equal((await server.end(undefined)).code, 0);
    }
    return found;
  }),
);

test("CLUSTER SETSLOT with TIMEOUT waits for the replicas", needs("valkey-9"), (t) =>
  compare(startValkey, async (start) => {
    const [[primary, client, busPort], [replica, follower]] = await Promise.all([
      startedNode(t, start),
      startedNode(t, start),
    ]);
    const id = textOf((await client.call("CLUSTER", "MYID")).reply);
    await say(client, "CLUSTER ADDSLOTSRANGE 0 16383");
    await say(follower, `CLUSTER MEET 127.0.0.1 ${primary.port} ${busPort}`);
    await until(
      "it follows",
      async () => (await say(follower, `CLUSTER REPLICATE ${id}`)) === "+OK",
    );
    await until("it takes writes", async () => (await say(client, "SET a 1")) === "+OK");
    await until("it is copied", async () => (await say(client, "WAIT 1 100")) === ":1");
    await until("it is known", async () => (await say(client, "CLUSTER NODES")).includes("slave"));
    const found = [await say(client, "CLUSTER SETSLOT 1 STABLE TIMEOUT 0")];
    await replica.freeze();
    try {
      await say(client, "SET a 2");
      found.push(await say(client, "CLUSTER SETSLOT 1 STABLE TIMEOUT 50"));
    } finally {
      process.kill(replica.pid, "SIGCONT");
    }
    return [...found, await say(client, `CLUSTER SETSLOT 1 NODE ${id} TIMEOUT 20000`)];
  }),
);
