/** A cluster and a quorum of an earlier release are upgraded node by node, under load. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { withBase } from "../../bench/gate-base.ts";
import { Ledger } from "../cluster/ledger.ts";
import {
  agreed,
  ask,
  joinCluster,
  replicate,
  startNode,
  untilAll,
  untilLinked,
} from "../cluster/nodes.ts";
import { line, listen, type Member, planTrio, untilEqual, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { needsLong, ownParts, repositoryRoot } from "../support/environment.ts";
import { documents, everyType } from "../support/every-type.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { needsHistory, RELEASES_WITH_CLUSTERS, revisionOf } from "../support/releases.ts";
import { type Launch, type Options, startZeroHop } from "../support/servers.ts";

/** The nodes also return to these releases. */
const WITH_WAY_BACK: readonly string[] = ["0.8.0", "0.9.0", "0.10.0"].map(revisionOf);
/** In these, the streams of scopes carry no messages. */
const WITHOUT_SCOPE_MESSAGES: readonly string[] = ["0.8.0", "0.9.0"].map(revisionOf);

/** Replicas first. A primary hands its role over before it stops. */
async function upgradeCluster(t: TestContext, entry: string, goesBack: boolean): Promise<void> {
  const plans: Options[] = [];
  for (let i = 0; i < 6; i++) {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    plans.push({
      ...{ dir, port: await freePort(HIGHEST_WITH_BUS), threads: 1, appendonly: "yes" },
      ...{ "cluster-enabled": "yes", "repl-diskless-sync-delay": 0 },
    });
  }
  const nodes = await Promise.all(plans.map((plan) => startZeroHop(plan, { entry })));
  await joinCluster(nodes, ["0 5000", "5001 10000", "10001 16383"]);
  for (const i of [0, 1, 2]) await replicate(nodes[i + 3]!, nodes[i]!, nodes);
  const ports = nodes.map(({ port }) => port);
  const ledgers = ["b", "c", "a"].map((key) => new Ledger(ports, key));
  t.after(() => Promise.all(ledgers.map((ledger) => ledger.stop())));
  const replace = async (i: number, launch: Launch): Promise<void> => {
    await nodes[i]!.end("SIGTERM");
    nodes[i] = await startZeroHop(plans[i], launch);
    await untilLinked(nodes[i]);
    await agreed(nodes);
    for (const ledger of ledgers) await ledger.more();
  };
  for (const i of [3, 0, 4, 1, 5, 2]) {
    if (i < 3) {
      assert.equal(await ask(nodes[i + 3]!, "CLUSTER FAILOVER"), "OK");
      await untilLinked(nodes[i]!);
    }
    await replace(i, {});
  }
  // Here SIGTERM makes each primary hand over to a replica of the release.
  for (const i of goesBack ? [0, 3, 1, 4, 2, 5] : []) await replace(i, { entry });
  for (const [i, ledger] of ledgers.entries()) await ledger.check(nodes[goesBack ? i : i + 3]!);
  for (const node of nodes) await node.end("SIGKILL");
}

/** Version 0.6.0 could not load the snapshot of a primary that has a spanning index. */
async function indexWithOldReplica(t: TestContext, entry: string): Promise<void> {
  const start = (launch = {}) => startNode("ours", { threads: 1 }, launch);
  const nodes = await Promise.all([start(), start(), start({ entry })]);
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await replicate(nodes[2], nodes[1], nodes);
  const create = "FT.CREATE i SCHEMA g TAG";
  assert.match(await ask(nodes[0], create), /^ERR The replica \S+ runs an older release/);
  assert.equal(await ask(nodes[1], "FT._DUMP"), "[]");
  await nodes[2].end("SIGKILL");
  assert.equal(await ask(nodes[0], create), "OK");
}

/** The writer goes first and hands nothing over, so that old and new members must elect. */
async function upgradeQuorum(
  t: TestContext,
  entry: string,
  scopes: string,
  goesBack: boolean,
): Promise<void> {
  const members = await planTrio(t, { appendonly: "yes", scopes });
  await Promise.all(members.map((member) => member.start({ entry })));
  const ledger = new Ledger(
    members.map(({ port }) => port),
    "x:ledger",
    1,
  );
  t.after(() => ledger.stop());
  const replace = async (member: Member, launch: Launch): Promise<void> => {
    await ledger.more();
    await member.server.end("SIGTERM");
    await member.start(launch);
    await ledger.more();
    const [writer] = await writerFirst(members, "x:probe");
    const length = Number(await ask(writer.server, "LLEN x:ledger"));
    await untilAll(
      [member.server],
      async (node) => Number(await ask(node, "LLEN x:ledger")) > length,
    );
  };
  for (const launch of goesBack ? [{}, { entry }] : [{}])
    for (const member of await writerFirst(members, "x:probe")) await replace(member, launch);
  await ledger.stop();
  await untilEqual(members);
  await ledger.check(members[0].server);
}

/** One member is of the release: the owner of all keys, or a follower. */
async function flushScopes(t: TestContext, entry: string, old: string): Promise<void> {
  const members = await planTrio(t, { scopes: "=a, x:=a" });
  await Promise.all(members.map((member) => member.start(member.id === old ? { entry } : {})));
  const [owner] = members;
  for (const request of ["SWAPDB 0 1", "FLUSHDB", "FLUSHALL"]) {
    await owner.untilSays("MSET k 1 x:k 1", "+OK");
    await untilEqual(members);
    for (const step of [request, "MSET n 1 x:n 1"]) assert.equal(await owner.say(step), "+OK");
    await untilEqual(members);
  }
}

/** One member is of the release. Each is heard once at most, and new members hear each other. */
async function publishInScopes(
  t: TestContext,
  entry: string,
  old: string,
  release: string,
): Promise<void> {
  const members = await planTrio(t, { scopes: "=a, x:=b, y:=c", threads: 1 });
  await Promise.all(members.map((member) => member.start(member.id === old ? { entry } : {})));
  const keys = ["k", "x:k", "y:k"];
  const writeAll = async (value: number): Promise<void> => {
    for (const [i, one] of members.entries()) await one.untilSays(`SET ${keys[i]} ${value}`, "+OK");
    await untilEqual(members);
  };
  await writeAll(0);
  const heard = await Promise.all(members.map((member) => listen(t, member, "news")));
  for (const member of members) await member.say(`PUBLISH news ${member.id}`);
  // A message that circles would be ahead of these writes.
  for (const value of [1, 2, 3]) await writeAll(value);
  // An old primary is heard by all. An old follower hears all through a new primary.
  const partly = old === "a" ? ["a", "abc", "abc"] : ["ac", "abc", "ac"];
  const wanted = WITHOUT_SCOPE_MESSAGES.includes(release) ? partly : ["abc", "abc", "abc"];
  await until("all have heard", async () =>
    heard.every((one, i) => one.length >= wanted[i]!.length),
  );
  assert.deepEqual(
    heard.map((one) => one.sort().join("")),
    wanted,
  );
}

/** The release is killed. Its log has a base and later writes; its snapshot has them all. */
async function openFiles(t: TestContext, entry: string): Promise<void> {
  const dir = temporaryFolder();
  t.after(() => removeFolder(dir));
  const options = { dir, threads: 1, "enable-debug-command": "yes" };
  const old = await startZeroHop({ ...options, appendonly: "yes" }, { entry });
  const client = await old.connect();
  const hasSearch = (await line(client, "FT._LIST")) === "*0";
  const write = async (prefix: string): Promise<void> => {
    const index = `FT.CREATE ${prefix} PREFIX 1 ${prefix} SCHEMA a NUMERIC`.split(" ");
    for (const words of [...everyType(prefix), ...(hasSearch ? [...documents(prefix), index] : [])])
      assert.doesNotMatch(await line(client, ...words), /^-/);
  };
  await write("base:");
  await client.call("BGREWRITEAOF");
  await untilAll([old], async (node) =>
    /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(await ask(node, "INFO persistence")),
  );
  await write("later:");
  assert.equal(await ask(old, "SAVE"), "OK");
  const digest = await ask(old, "DEBUG DIGEST");
  assert.match(digest, /^[\da-f]{40}$/);
  await old.end("SIGKILL");
  for (const appendonly of ["yes", "no"]) {
    const server = await startZeroHop({ ...options, appendonly });
    assert.equal(await ask(server, "DEBUG DIGEST"), digest, `appendonly ${appendonly}`);
    for (const index of hasSearch ? ["base:", "later:"] : []) {
      const found = await line(await server.connect(), "FT.SEARCH", index, "@a:[1 1]", "NOCONTENT");
      assert.equal(found, `*2 :1 ${index}small-hash`);
    }
    await server.end("SIGKILL");
  }
}

for (const release of ownParts(RELEASES_WITH_CLUSTERS)) {
  test(`a rolling upgrade from ${release} loses no write`, needsHistory(), (t) =>
    withBase(repositoryRoot, release, async (base) => {
      if (base.kind === "none") assert.fail(base.reason);
      const { entry } = base;
      const goesBack = WITH_WAY_BACK.includes(release);
      await t.test("of its files", (t) => openFiles(t, entry));
      await t.test("of a cluster", (t) => upgradeCluster(t, entry, goesBack));
      if (release === revisionOf("0.6.0"))
        await t.test("with an index and an old replica", (t) => indexWithOldReplica(t, entry));
      await t.test("of a quorum", (t) => upgradeQuorum(t, entry, "", goesBack));
      await t.test("of scopes", needsLong(), (t) => upgradeQuorum(t, entry, "x:=a|b", goesBack));
      for (const old of goesBack ? ["a", "b"] : [])
        await t.test(`with messages and an old ${old}`, needsLong(), (t) =>
          publishInScopes(t, entry, old, release),
        );
      await t.test("with flushes by an old owner", needsLong(), (t) => flushScopes(t, entry, "a"));
      await t.test("with flushes for an old follower", needsLong(), (t) =>
        flushScopes(t, entry, "b"),
      );
    }),
  );
}
