/** A primary that cannot serve steps aside, and its probes say so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { until } from "../replication/support.ts";
import { faultyDisk } from "../support/faulty-disk.ts";
import { freePort } from "../support/ports.ts";
import { type RespClient, within } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { threadOf } from "../threads/support.ts";
import {
  line,
  type Member,
  planTrio,
  startTrio,
  TIMINGS,
  untilEqual,
  writerFirst,
} from "./members.ts";

const DURABLE = { appendonly: "yes", appendfsync: "always" };
const TIMEOUT_MS = Number(TIMINGS["quorum-down-after-ms"]);

async function probe(port: number, page: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/${page}`);
  return `${response.status} ${(await response.text()).trim()}`;
}

async function connectTo(member: Member, thread: number): Promise<RespClient> {
  const client = await member.server.connect();
  return (await threadOf(client)) === thread ? client : connectTo(member, thread);
}

for (const [fault, stall] of [
  ["hang", "disk"],
  ["fail", "aof-error"],
] as const) {
  test(`a primary whose syncs ${fault} is replaced, and follows once they work`, async (t) => {
    const members = await planTrio(t, DURABLE);
    const [a, b, c] = members;
    const disk = faultyDisk(t);
    const adminPort = await freePort();
    a.options["admin-port"] = adminPort;
    await Promise.all([a.start(disk.launch), b.start(), c.start()]);
    const [first] = await writerFirst(members);
    if (first !== a) await first.untilSays(`FAILOVER TO 127.0.0.1 ${a.port}`, "+OK");
    await a.untilSays("SET k kept", "+OK");
    await a.untilSays("WAIT 2 100", ":2");
    assert.equal(await probe(adminPort, "readyz/data"), "200 ok");

    disk[fault]();
    const pending = line(await a.server.connect(), "SET", "unsynced", 1).catch(() => "closed");
    const [successor] = await writerFirst([b, c]);
    assert.equal(await successor.say("GET k"), "kept");
    if (fault === "hang")
      assert.equal(await probe(adminPort, "readyz/data"), `503 stalled: ${stall}`);
    else assert.match(a.server.output(), /cannot serve writes: it cannot write its append-only/);
    assert.equal(await probe(adminPort, "livez"), "200 ok");
    disk.heal();
    assert.equal(await pending, "closed");
    await until("it is ready", async () => (await probe(adminPort, "readyz/data")) === "200 ok");
    await untilEqual(members);
  });
}

for (const threads of [1, 2]) {
  const title = `a member whose ${threads} threads hang closes new connections, so Sentinel clients go on`;
  test(title, process.platform === "linux" ? {} : { skip: "Linux only" }, async (t) => {
    const members = await planTrio(t, { appendonly: "yes", threads });
    const [a, b, c] = members;
    const disk = faultyDisk(t);
    await Promise.all([a.start(disk.launch), b.start(), c.start()]);
    const [first] = await writerFirst(members);
    if (first !== a) await first.untilSays(`FAILOVER TO 127.0.0.1 ${a.port}`, "+OK");
    await a.untilSays("SET k kept", "+OK");
    await a.untilSays("WAIT 2 100", ":2");
    const writer = await connectTo(a, threads - 1);
    disk.block();
    line(writer, "SET", "k", "lost").catch(() => {});
    await writerFirst([b, c]);
    const sentinels = members.map(({ port }) => ({ host: "127.0.0.1", port }));
    const redis = new Redis({ name: "mymaster", sentinels }).on("error", () => {});
    t.after(() => redis.disconnect());
    assert.ok(await within(redis.set("after", 1), 30_000), "the client waits for the hung member");
    disk.heal();
  });
}

test("a server on its own reports a hung disk, and goes on when it answers", async (t) => {
  const disk = faultyDisk(t);
  const adminPort = await freePort();
  const options = { ...DURABLE, "admin-port": adminPort, "quorum-down-after-ms": 1000 };
  const server = await startZeroHop(options, disk.launch);
  const client = await server.connect();
  await until("it writes", async () => (await line(client, "SET", "k", 1)) === "+OK");
  disk.hang();
  const pending = line(client, "SET", "k", 2);
  await until("a stall", async () => (await probe(adminPort, "readyz/data")).startsWith("503 st"));
  assert.equal(await probe(adminPort, "readyz"), "200 ok");
  disk.heal();
  assert.equal(await pending, "+OK");
  await until("it is ready", async () => (await probe(adminPort, "readyz/data")) === "200 ok");
  await server.end("SIGKILL");
});

test("an endless script is killed if it has only read, and costs the role otherwise", async (t) => {
  const members = await startTrio(t, { "busy-reply-threshold": 100 });
  const [primary, ...others] = await writerFirst(members);
  await primary.untilSays("SET k 1", "+OK");
  await primary.untilSays("WAIT 2 100", ":2");
  const loop = async (command: string) =>
    line(
      await primary.server.connect(),
      "EVAL",
      `redis.call('${command}', KEYS[1]) while true do end`,
      1,
      "k",
    );
  assert.match(await loop("GET"), /^-ERR Script killed/);
  assert.equal(await primary.say("INCR k"), ":2");
  const lastThread = Number(await primary.figure("threads")) - 1;
  const bystanders = [await connectTo(primary, 0), await connectTo(primary, lastThread)];
  loop("INCR").catch(() => {});
  const [successor] = await writerFirst(others);
  assert.equal(await successor.say("GET k"), "2");
  // Sentinel clients look for the new primary only when they lose their connection.
  await until("its clients are closed", async () => bystanders.every((one) => one.isClosed));
  assert.match(await primary.say("SCRIPT KILL"), /^-UNKILLABLE/);
});

test("a slow command that outlasts two timeouts deposes nobody", async (t) => {
  const [primary] = await writerFirst(await startTrio(t, { ...DURABLE, threads: 1 }));
  await primary.untilSays("WAIT 2 100", ":2");
  const epoch = await primary.figure("quorum_epoch");
  const writing = line(await primary.server.connect(), "SET", "k", 1);
  assert.equal(await primary.say(`DEBUG SLEEP ${(2.2 * TIMEOUT_MS) / 1000}`), "+OK");
  assert.equal(await writing, "+OK");
  assert.equal(await primary.say("SET k 2"), "+OK");
  assert.equal(await primary.figure("quorum_epoch"), epoch);
});
