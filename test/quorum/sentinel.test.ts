/** Sentinel clients follow a quorum's primary with no Sentinel running. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { until } from "../replication/support.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { line, type Member, startTrio, untilEqual, writerFirst } from "./members.ts";

const name = "shop";
const password = "pw";
const OPTIONS = { threads: 1, "quorum-name": name };

const REDIS_PY = `
import sys, time, redis
sentinels = [("127.0.0.1", int(port)) for port in sys.argv[1:]]
login = {"password": "${password}"}
client = redis.Sentinel(sentinels, sentinel_kwargs=login, **login).master_for("${name}")
for _ in sys.stdin:
    for attempt in range(600):
        try:
            print(client.incr("redis-py"), flush=True)
            break
        except redis.ConnectionError:
            time.sleep(0.1)
`;
const hasRedisPy = isLong && spawnSync("python3", ["-c", "import redis"]).status === 0;

async function primaryOf(members: readonly Member[]): Promise<Member> {
  return (await writerFirst([...members]))[0]!;
}

/** Returns a function by which each client writes once, and finds its earlier writes. */
async function startClients(
  t: TestContext,
  members: readonly Member[],
): Promise<() => Promise<void>> {
  const sentinels = members.map(({ port }) => ({ host: "127.0.0.1", port }));
  const ioredis = new Redis({
    name,
    sentinels,
    password,
    sentinelPassword: password,
    maxRetriesPerRequest: null,
  });
  const nodeRedis = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    nodeClientOptions: { password },
    sentinelClientOptions: { password },
    maxCommandRediscovers: 60,
  });
  // Both report each lost connection, and connect again by themselves.
  for (const client of [ioredis, nodeRedis]) client.on("error", () => {});
  t.after(() => Promise.all([ioredis.disconnect(), nodeRedis.destroy()]));
  await nodeRedis.connect();
  const writers: (() => Promise<unknown>)[] = [
    () => ioredis.incr("ioredis"),
    () => nodeRedis.incr("node-redis"),
  ];
  if (hasRedisPy) {
    const python = spawn("python3", ["-c", REDIS_PY, ...sentinels.map(({ port }) => `${port}`)]);
    t.after(() => python.kill("SIGKILL"));
    const lines = createInterface(python.stdout)[Symbol.asyncIterator]();
    writers.push(async () => python.stdin.write("\n") && Number((await lines.next()).value));
  } else t.diagnostic("redis-py takes part in the long form, if python3 has it");
  let count = 0;
  return async (): Promise<void> => {
    count++;
    assert.deepEqual(
      await Promise.all(writers.map((write) => write())),
      writers.map(() => count),
    );
  };
}

test("queries, events and clients through three changes of the primary", needsOurs(), async (t) => {
  const trio = await startTrio(t, OPTIONS);
  const [a, b, c] = await writerFirst(trio);
  await a.say("SET k v");
  await untilEqual(trio);

  await t.test("every member names the primary, its replicas and the other members", async () => {
    for (const member of trio) {
      for (const word of ["MASTER", "PRIMARY"]) {
        await member.untilSays(`SENTINEL GET-${word}-ADDR-BY-NAME shop`, `*2 127.0.0.1 ${a.port}`);
        const described = new RegExp(`name shop ip 127.0.0.1 port ${a.port} .* flags master link`);
        assert.match(await member.say(`SENTINEL ${word} shop`), described);
      }
      assert.match(await member.say("SENTINEL MASTERS"), /^\*1 .* num-other-sentinels 2/);
      await member.untilSays("SENTINEL REPLICAS shop", /^\*2( .* flags slave link.* ok){2}/);
    }
    const others = await b.say("SENTINEL SENTINELS shop");
    assert.ok(others.includes(`port ${c.port} runid ${await c.say("SENTINEL MYID")}`), others);
    assert.ok(!others.includes(`port ${b.port}`), others);
    assert.equal(await b.say("SENTINEL GET-MASTER-ADDR-BY-NAME other"), "*-1");
    assert.equal(await b.say("SENTINEL SLAVES other"), "-ERR No such master with that name");
  });

  const login = async (member: Member): Promise<void> => {
    member.client = await member.server.connect();
    await member.say(`AUTH ${password}`);
  };
  for (const member of trio) await member.say(`CONFIG SET requirepass ${password}`);
  const allWrite = await startClients(t, [c, b, a]);
  await allWrite();

  await t.test("FAILOVER: the old primary stays up as a replica", async () => {
    const listener = await c.server.connect();
    await line(listener, "AUTH", password);
    await line(listener, "SUBSCRIBE", "+switch-master");
    assert.equal(await a.say(`FAILOVER TO 127.0.0.1 ${b.port}`), "+OK");
    const event = (await listener.next()).raw.toString();
    assert.ok(event.includes(`shop 127.0.0.1 ${a.port} 127.0.0.1 ${b.port}`), event);
    await until("the old primary follows", async () =>
      a.server.output().includes(`following ${b.id}`),
    );
    await b.untilSays("DEL probe", ":0");
    await allWrite();
    await b.untilSays("SENTINEL REPLICAS shop", /^\*2( .* flags slave link.* ok){2}/);
  });

  await t.test("SIGTERM: the primary hands over first", async () => {
    assert.equal((await b.server.end("SIGTERM")).code, 0);
    assert.match(b.server.output(), /A replica has taken over before the shutdown/);
    await allWrite();
    b.options = { ...b.options, requirepass: password };
    await b.start();
  });

  await t.test("kill -9: the others elect", async () => {
    await Promise.all(trio.map(login));
    await untilEqual(trio);
    await (await primaryOf(trio)).kill();
    await allWrite();
  });
});

test(
  "SHUTDOWN FAILOVER hands over, and a primary without replicas just ends",
  needsOurs(),
  async (t) => {
    const [a, b, c] = await writerFirst(await startTrio(t, OPTIONS));
    await a.untilSays("SENTINEL REPLICAS shop", /^\*2( .* flags slave link.* ok){2}/);
    await a.say("SENTINEL MASTERS");
    await a.say("SET k v");
    a.say("SHUTDOWN FAILOVER").catch(() => "it has no reply");
    assert.equal((await a.server.end(undefined)).code, 0);
    assert.match(a.server.output(), /A replica has taken over before the shutdown/);
    const [heir, last] = await writerFirst([b, c]);
    assert.equal(await heir.say("GET k"), "v");
    await last.kill();
    assert.equal((await heir.server.end("SIGTERM")).code, 0);
    assert.doesNotMatch(heir.server.output(), /has taken over|it took too long/);
  },
);
