/** Shard owners together with replicas, a quorum and scopes. `src/config` tests the refusals. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Cluster } from "ioredis";
import { follow, until } from "../replication/support.ts";
import { type Server, startZeroHop } from "../support/servers.ts";
import { tool } from "../tool/driver.ts";
import { line, type Member, startTrio, untilEqual, writerFirst } from "./members.ts";

const OWNERS = { "shard-owners": 2 };
/** Of the key "foo", which the second of two owners has. */
const SLOT = 12182;

function clusterClient(t: TestContext, servers: readonly Server[]): Cluster {
  const seeds = servers.map(({ ownerPorts }) => ({ host: "127.0.0.1", port: ownerPorts[0]! }));
  const client = new Cluster(seeds, {
    maxRedirections: 600,
    retryDelayOnMoved: 100,
    slotsRefreshTimeout: 20_000,
  });
  // It reports each lost connection, and these tests kill servers.
  client.on("error", () => {});
  t.after(() => client.disconnect());
  return client;
}

async function write(client: Cluster, prefix: string): Promise<void> {
  for (let i = 0; i < 20; i++) await client.set(`${prefix}${i}`, i);
}

function movedTo(server: Server): string {
  return `-MOVED ${SLOT} 127.0.0.1:${server.ownerPorts[1]}`;
}

test("owners of a replica are replicas of the primary's owners, if there are as many", async (t) => {
  const start = async (owners: number): Promise<Server> => {
    const server = await startZeroHop({
      "shard-owners": owners,
      threads: 2,
      save: "",
      "repl-diskless-sync-delay": 0,
    });
    t.after(() => server.end("SIGKILL"));
    return server;
  };
  const [first, second, odd] = await Promise.all([start(2), start(2), start(1)]);
  const primary = await first.connectTo(first.ownerPorts[1]!);
  const replica = await second.connectTo(second.ownerPorts[1]!);
  await follow(replica, first);
  await follow(await odd.connect(), first);
  await line(primary, "SET", "foo", "v");
  assert.equal(await line(primary, "WAIT", 2, 0), ":2");

  for (const name of ["PUBLISH", "SPUBLISH"])
    assert.equal(await line(replica, name, "foo", "unheard"), movedTo(first));

  const [id, replicaId] = [
    await line(primary, "CLUSTER", "MYID"),
    await line(replica, "CLUSTER", "MYID"),
  ];
  assert.equal(
    await line(primary, "CLUSTER", "REPLICAS", id),
    `*1 ${replicaId} 127.0.0.1:${second.ownerPorts[1]}@0 slave ${id} 0 0 2 connected`,
  );
  assert.match(await line(primary, "CLUSTER", "INFO"), /cluster_known_nodes:4/);
  for (const view of ["SLOTS", "SHARDS"]) {
    assert.equal(await line(replica, "CLUSTER", view), await line(primary, "CLUSTER", view));
  }
  assert.equal(await line(replica, "GET", "foo"), movedTo(first));
  await line(replica, "READONLY");
  assert.equal(await line(replica, "GET", "foo"), "v");
  assert.equal(await line(replica, "SET", "foo", "w"), movedTo(first));
  assert.match(await line(await odd.connectTo(odd.ownerPorts[0]!), "DEL", "foo"), /^-READONLY/);

  const client = clusterClient(t, [first]);
  await write(client, "before");
  // The pause holds up the handshake, so the next write meets a replica that knows no owners yet.
  await line(replica, "CLIENT", "PAUSE", 500, "ALL");
  assert.equal(await line(primary, "FAILOVER", "TO", "127.0.0.1", second.port), "+OK");
  await until("it follows", async () => (await line(primary, "ROLE")).includes("slave"));
  assert.equal(await line(primary, "SET", "foo", "w"), movedTo(second));
  await write(client, "after");
  assert.equal(await line(await second.connect(), "DBSIZE"), ":41");
});

test("after an election a cluster client goes on, and the old owners answer MOVED", async (t) => {
  const [old, b, c] = await writerFirst(await startTrio(t, OWNERS));
  await old.untilSays("WAIT 2 100", ":2");
  const client = clusterClient(t, [old.server]);
  await write(client, "before");
  await old.untilSays("WAIT 2 100", ":2");
  await old.kill();
  await write(client, "after");
  const [next] = await writerFirst([b, c]);
  await old.start();
  const owner = await old.server.connectTo(old.server.ownerPorts[1]!);
  await until(
    "it leads to the new owner",
    async () => (await line(owner, "DEL", "foo")) === movedTo(next.server),
  );
  await untilEqual([old, b, c]);
  assert.equal(await old.say("DBSIZE"), ":40");
});

test("every member's map names all members that are up, and passes the tool's check", async (t) => {
  const members = await writerFirst(await startTrio(t, { ...OWNERS, threads: 1 }));
  const untilNamed = async (up: readonly Member[]): Promise<void> => {
    const wanted = up.flatMap(({ server }) => server.ownerPorts).sort();
    for (const member of up)
      await until(`${member.id} names ${wanted}`, async () => {
        const ports = (await member.say("CLUSTER NODES")).match(/\d+(?=@0)/g) ?? [];
        return ports.sort().join() === wanted.join();
      });
  };
  await untilNamed(members);
  for (const { server } of members) {
    const { code, text } = await tool(`check 127.0.0.1:${server.ownerPorts[0]}`);
    assert.equal(code, 0, text);
  }
  await members[2].kill();
  await untilNamed(members.slice(0, 2));
});

test("with scopes each member's owners are a cluster that writes that member's scopes", async (t) => {
  const [a, b, c] = await startTrio(t, { ...OWNERS, scopes: "bill:=a|b" });
  await writerFirst([a], "bill:probe");
  await write(clusterClient(t, [a.server]), "bill:before");
  await untilEqual([a, b, c]);
  await a.untilSays("WAIT 2 100", ":2");
  const client = clusterClient(t, [b.server]);
  await assert.rejects(client.set("bill:k", 1), { message: `MISDIRECTED writer is ${a.address}` });
  await a.kill();
  await writerFirst([b], "bill:probe");
  await write(client, "bill:after");
  await untilEqual([b, c]);
  assert.equal(await b.say("DBSIZE"), ":40");
});

for (const scopes of ["", "=a, bill:=a"]) {
  test(`a flush on an owner's port spares the other slots on all members (scopes "${scopes}")`, async (t) => {
    const members = await startTrio(t, { ...OWNERS, scopes });
    const [writer] = await writerFirst(members);
    await writerFirst([writer], "bill:probe");
    const owner = await writer.server.connectTo(writer.server.ownerPorts[0]!);
    for (const flush of ["FLUSHDB", "FLUSHALL"]) {
      assert.equal(await writer.say("DEBUG POPULATE 22000 bill"), "+OK");
      await writer.say("MSET foo 1 bar 1");
      await writer.untilSays("WAIT 2 100", ":2");
      // The second one finds no keys.
      for (let n = 0; n < 2; n++) assert.equal(await line(owner, flush), "+OK");
      await writer.untilSays("WAIT 2 100", ":2");
      for (const member of members) assert.equal(await member.say("MGET foo bar"), "*2 1 $-1");
      await untilEqual(members);
    }
    assert.doesNotMatch(writer.server.output(), /needs a new copy/);
  });
}
