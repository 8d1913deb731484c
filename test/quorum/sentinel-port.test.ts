/** `sentinel-port`, the events of a quorum, and the probes of a member that has restarted. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { freePort, removeFolder, reservePortBlock } from "../support/ports.ts";
import type { RespClient } from "../support/resp.ts";
import { textsOf } from "../support/resp-parser.ts";
import { line, Member, type Trio, untilEqual, writerFirst } from "./members.ts";

const DISTANCE = 3;
const name = "mymaster";

async function startMembers(t: TestContext): Promise<Trio> {
  const { first, release } = await reservePortBlock(2 * DISTANCE);
  await release();
  const members: Member[] = [];
  for (const [n, id] of ["a", "b", "c"].entries())
    members.push(new Member(id, first + n, await freePort()));
  const peers = members.map((one) => `${one.id}@${one.address}@${one.quorumPort}`).join();
  for (const member of members) {
    const ports = { "sentinel-port": member.port + DISTANCE, "admin-port": "auto" };
    member.options = { threads: 1, appendonly: "yes", "quorum-peers": peers, ...ports };
  }
  t.after(async () => {
    await Promise.all(members.map((member) => member.kill()));
    for (const { dir } of members) removeFolder(dir);
  });
  await Promise.all(members.map((member) => member.start()));
  const trio = await writerFirst(members as Trio);
  const [a] = trio;
  await a.say("SET k v");
  await untilEqual(trio);
  await a.untilSays(`SENTINEL REPLICAS ${name}`, /^\*2( .* flags slave link.* ok){2}/);
  return trio;
}

function sentinelOf(member: Member): Promise<RespClient> {
  return member.server.connectTo(member.port + DISTANCE);
}

/** Reads the messages of `PSUBSCRIBE *` up to one that begins like this. */
async function untilEvent(listener: RespClient, start: string): Promise<void> {
  for (;;) {
    const [, , channel, message] = textsOf((await listener.next(start)).reply);
    assert.match(channel!, /^[+-]/);
    if (`${channel} ${message}`.startsWith(start)) return;
  }
}

async function probe({ server }: Member, page: string): Promise<string> {
  return (await fetch(`http://${server.listeners.get("admin")}${page}`)).text();
}

/** `asker` is connected to the second member. */
async function queries(t: TestContext, [a, b, c]: Trio, asker: RespClient): Promise<void> {
  await t.test("the port presents itself as a Sentinel, and serves no data", async () => {
    const info = await line(asker, "INFO");
    assert.match(info, /redis_mode:sentinel/);
    assert.match(info, new RegExp(`master0:name=${name},status=ok,address=${a.address},`));
    assert.doesNotMatch(info, /role:/);
    assert.equal(await line(asker, "ROLE"), `*2 sentinel *1 ${name}`);
    assert.match(await line(asker, "GET", "k"), /^-ERR unknown command 'GET'/);
    const others = await line(asker, "SENTINEL", "SENTINELS", name);
    for (const { port } of [a, c]) assert.ok(others.includes(`port ${port + DISTANCE} `), others);
    assert.match(await line(asker, "SENTINEL", "CKQUORUM", name), /^\+OK 3 usable/);
    assert.match(await b.say("INFO server"), /redis_mode:standalone/);
  });

  await t.test("nobody can forge an event", async () => {
    assert.match(await line(asker, "PUBLISH", "+switch-master", "x"), /^-ERR unknown command/);
    assert.match(await a.say("PUBLISH +switch-master x"), /^-ERR .* reserved/);
    const script = "return redis.call('PUBLISH', '+sdown', 'x')";
    assert.match(await line(a.client, "EVAL", script, 0), /^-ERR .* reserved/);
    // `untilEvent` fails if this reaches the port.
    assert.match(await b.say("PUBLISH news x"), /^:/);
  });
}

test("a quorum as three Sentinels", needsOurs(), async (t) => {
  const trio = await startMembers(t);
  const [a, b, c] = trio;
  const asker = await sentinelOf(b);
  const listener = await sentinelOf(b);
  await listener.call("PSUBSCRIBE", "*");

  await queries(t, trio, asker);

  const sentinels = [b, a, c].map(({ port }) => ({ host: "127.0.0.1", port: port + DISTANCE }));
  const ioredis = new Redis({ name, sentinels, maxRetriesPerRequest: null });
  const nodeRedis = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    maxCommandRediscovers: 60,
  });
  for (const client of [ioredis, nodeRedis]) client.on("error", () => {});
  t.after(() => Promise.all([ioredis.disconnect(), nodeRedis.destroy()]));
  await nodeRedis.connect();
  const bothWrite = async (): Promise<void> =>
    assert.deepEqual([await ioredis.set("k", "1"), await nodeRedis.set("k", "2")], ["OK", "OK"]);

  await t.test("a frozen replica is reported down, and up again", async () => {
    await c.server.freeze();
    await untilEvent(listener, `+sdown slave ${c.address} `);
    await bothWrite();
    c.server.child.kill("SIGCONT");
    await untilEvent(listener, `-sdown slave ${c.address} `);
  });

  await t.test("a replica passes SENTINEL FAILOVER on to the primary", async () => {
    await untilEqual(trio);
    assert.equal(await line(asker, "SENTINEL", "FAILOVER", name), "+OK");
    await untilEvent(listener, `+switch-master ${name} 127.0.0.1 ${a.port} `);
    // It closes its connections as it steps down.
    await until("the old primary follows", async () => {
      a.client = await a.server.connect();
      return (await a.say("INFO replication").catch(() => "")).includes("master_link_status:up");
    });
  });

  const [heir] = await writerFirst([b, c]);

  await t.test("there is an address all through the election after a kill", async () => {
    await untilEqual(trio);
    await heir.kill();
    const client = await sentinelOf(a);
    await until("another primary", async () => {
      const address = await line(client, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name);
      assert.match(address, /^\*2 127\.0\.0\.1 \d+$/);
      return !address.endsWith(` ${heir.port}`);
    });
    await writerFirst(trio.filter((member) => member !== heir));
    await bothWrite();
  });

  await t.test("a restarted member is not ready until it has caught up", async () => {
    const rest = trio.filter((member) => member !== heir);
    for (const { server } of rest) await server.freeze();
    await heir.start();
    for (const page of ["/readyz", "/readyz/data"])
      assert.equal(await probe(heir, page), "noquorum\n");
    assert.match(await heir.say(`SENTINEL CKQUORUM ${name}`), /^-NOQUORUM 1 /);
    for (const { server } of rest) server.child.kill("SIGCONT");
    for (const member of trio)
      await until("ready", async () => (await probe(member, "/readyz/data")) === "ok\n");
    assert.equal(await probe(heir, "/readyz"), "ok\n");
  });
});
