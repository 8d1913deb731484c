/** A cluster and a quorum of the last release are upgraded node by node, under load. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Ledger } from "../cluster/ledger.ts";
import { agreed, ask, joinCluster, replicate, untilAll, untilLinked } from "../cluster/nodes.ts";
import { type Member, planTrio, untilEqual, writerFirst } from "../quorum/members.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { LAST_RELEASE, needsHistory, withLastRelease } from "../support/releases.ts";
import { type Options, runZeroHop, type Server, startZeroHop } from "../support/servers.ts";

async function check(t: TestContext, ledger: Ledger, node: Server): Promise<void> {
  await ledger.check(node);
  t.diagnostic(`${ledger.acknowledged.size} acknowledged writes, none lost`);
}

/** Replicas first. A primary hands its role over before it stops. */
async function upgradeCluster(t: TestContext, entry: string): Promise<void> {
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
  const replace = async (i: number): Promise<void> => {
    await nodes[i]!.end("SIGTERM");
    nodes[i] = await startZeroHop(plans[i]);
    await untilLinked(nodes[i]);
    await agreed(nodes);
    for (const ledger of ledgers) await ledger.more();
  };
  for (const i of [3, 0, 4, 1, 5, 2]) {
    if (i < 3) {
      assert.equal(await ask(nodes[i + 3]!, "CLUSTER FAILOVER"), "OK");
      await untilLinked(nodes[i]!);
    }
    await replace(i);
    if (i < 3) {
      const { code, stdout } = await runZeroHop(["cluster", "check", String(ports[i])]);
      assert.equal(code, 0, stdout);
    }
  }
  for (const [i, ledger] of ledgers.entries()) await check(t, ledger, nodes[i + 3]!);
  for (const node of nodes) await node.end("SIGKILL");
}

/** The writer goes first, so that its role passes between old and new members. */
async function upgradeQuorum(t: TestContext, entry: string): Promise<void> {
  const members = await planTrio(t, { appendonly: "yes" });
  await Promise.all(members.map((member) => member.start({ entry })));
  const ledger = new Ledger(
    members.map(({ port }) => port),
    "x:ledger",
  );
  t.after(() => ledger.stop());
  const replace = async (member: Member): Promise<void> => {
    await ledger.more();
    await member.server.end("SIGTERM");
    await member.start();
    await ledger.more();
    const [writer] = await writerFirst(members, "x:probe");
    const length = Number(await ask(writer.server, "LLEN x:ledger"));
    await untilAll(
      [member.server],
      async (node) => Number(await ask(node, "LLEN x:ledger")) > length,
    );
  };
  for (const member of await writerFirst(members, "x:probe")) await replace(member);
  await ledger.stop();
  await untilEqual(members);
  await check(t, ledger, members[0].server);
}

async function upgradeScopes(t: TestContext, entry: string): Promise<void> {
  const members = await planTrio(t, { appendonly: "yes", scopes: "x:=a|b, y:=b|c" });
  await Promise.all(members.map((member) => member.start({ entry })));
  const ports = members.map(({ port }) => port);
  const keys = ["x:ledger", "y:ledger", "unscoped"];
  const ledgers = keys.map((key) => new Ledger(ports, key));
  t.after(() => Promise.all(ledgers.map((ledger) => ledger.stop())));
  for (const member of members) {
    for (const ledger of ledgers) await ledger.more();
    await member.server.end("SIGTERM");
    await member.start();
    for (const ledger of ledgers) await ledger.more();
    for (const key of keys) {
      const length = async (node: Server): Promise<number> =>
        Number(await ask(node, `LLEN ${key}`));
      const before = Math.max(...(await Promise.all(members.map(({ server }) => length(server)))));
      await untilAll([member.server], async (node) => (await length(node)) > (before || 0));
    }
  }
  for (const ledger of ledgers) await ledger.stop();
  await untilEqual(members);
  for (const ledger of ledgers) await check(t, ledger, members[0].server);
}

test(`a rolling upgrade from ${LAST_RELEASE} loses no write`, needsHistory(), (t) =>
  withLastRelease(async (entry) => {
    await t.test("of a cluster", (t) => upgradeCluster(t, entry));
    await t.test("of a quorum", (t) => upgradeQuorum(t, entry));
    await t.test("of scopes", (t) => upgradeScopes(t, entry));
  }),
);
