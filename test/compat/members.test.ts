/**
 * Stored data keeps opening: the folders that each release's clusters and quorums left. The short
 * form takes only the oldest and the newest of each scene.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ask, startNode, storedKeys, untilAll, untilLinked, untilUp } from "../cluster/nodes.ts";
import { line, planTrio, type Trio, untilEqual, writerFirst } from "../quorum/members.ts";
import { until } from "../replication/support.ts";
import { isLong, needsOurs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import type { Options, Server } from "../support/servers.ts";
import {
  checkAnswers,
  type Files,
  folder,
  LOGGED,
  restore,
  SCOPES,
  type Scene,
  scenes,
  sha1,
  storedText,
  UNFOLLOWED_SCOPE,
  viewOf,
} from "./scenes.ts";

const BUS_OFFSET = 10_000;

function testScenes(
  name: string,
  title: string,
  run: (t: TestContext, scene: Scene) => Promise<void>,
): void {
  const all = scenes(name);
  for (const [version, scene] of isLong ? all : [all[0]!, all.at(-1)!])
    test(`${version}: ${title}`, needsOurs(), (t) => run(t, scene));
}

/** Edits nodes.conf, and each record of its log, whose sum covers both texts. */
function editNodes(files: Files, edit: (text: string) => string): Files {
  const base = storedText(files, "nodes.conf");
  const edited = { ...files, "nodes.conf": { text: edit(base) } };
  if (!("nodes.conf.wal" in files)) return edited;
  const record = (before: string, text: string) => `${text.length} ${sha1(before + text)}\n${text}`;
  const log = storedText(files, "nodes.conf.wal");
  const texts = log.split(/^\d+ [\da-f]{40}\n/m).slice(1);
  assert.equal(texts.map((text) => record(base, text)).join(""), log);
  const text = texts.map((text) => record(edit(base), edit(text))).join("");
  return { ...edited, "nodes.conf.wal": { text } };
}

/** Restores the nodes' folders for free ports. Returns a function that starts one of the nodes. */
async function planCluster(t: TestContext, scene: Scene): Promise<(i: number) => Promise<Server>> {
  const ports = new Map<number, number>();
  for (const { port } of scene.nodes) ports.set(port!, await freePort(HIGHEST_WITH_BUS));
  const edit = (text: string) =>
    text.replace(/:(\d+)@\d+/g, (_, old) => {
      const port = ports.get(Number(old))!;
      return `:${port}@${port + BUS_OFFSET}`;
    });
  return (i) => {
    const { files, port } = scene.nodes[i]!;
    const dir = restore(editNodes(files, edit), folder(t));
    return startNode("ours", { ...LOGGED, ...scene.options, port: ports.get(port!)!, dir });
  };
}

testScenes("cluster", "a cluster killed during a slot migration finishes it", async (t, scene) => {
  const start = await planCluster(t, scene);
  const servers = await Promise.all([start(0), start(1), start(2)]);
  const [destination, source, replica] = servers;
  await untilUp(servers);
  await untilLinked(replica);
  const count = String(scene.keys ?? Object.keys(scene.values!).length);
  await untilAll([source], async (server) => (await storedKeys(server)) === 0);
  await untilAll([destination, replica], async (one) => (await ask(one, "DBSIZE")) === count);
  const client = await destination.connect();
  await until("the slot is served", async () => (await line(client, "EXISTS", "{a}long")) === ":1");
  for (const [key, digest] of Object.entries(scene.values ?? {}))
    assert.equal(await line(client, "DEBUG", "DIGEST-VALUE", key), `*1 +${digest}`, key);
  await checkAnswers(client, scene);
  for (const [i, server] of servers.entries())
    assert.equal(await ask(server, "CLUSTER MYID"), scene.nodes[i]!.id);
  await Promise.all(servers.map((server) => server.end("SIGKILL")));
});

testScenes("cluster-stop", "nodes remember their view and a primary's stop", async (t, scene) => {
  const start = await planCluster(t, scene);
  const stopsIn = (text: string) => text.match(/(finalRank|lastWrite):\S+ \d+/g);
  const voters = await Promise.all([start(1), start(2)]);
  for (const [i, voter] of voters.entries())
    assert.deepEqual(viewOf(await ask(voter, "CLUSTER NODES")), scene.nodes[i + 1]!.view);
  assert.equal(await ask(voters[0], "CLUSTER SAVECONFIG"), "OK");
  assert.deepEqual(
    stopsIn(readFileSync(join(voters[0].folder, "nodes.conf"), "latin1")),
    stopsIn(storedText(scene.nodes[1]!.files, "nodes.conf")),
  );
  const [primary, replica] = await Promise.all([start(0), start(3)]);
  await untilUp([primary, ...voters]);
  await untilLinked(replica);
  await checkAnswers(await primary.connect(), scene);
  await Promise.all([primary, replica, ...voters].map((server) => server.end("SIGKILL")));
});

async function restoreTrio(t: TestContext, { nodes }: Scene, options: Options): Promise<Trio> {
  const members = await planTrio(t, { ...LOGGED, ...options });
  for (const [i, member] of members.entries()) restore(nodes[i]!.files, member.dir);
  return members;
}

for (const mode of ["quorum", "scopes"]) {
  testScenes(mode, `${mode}: killed members return with their data and votes`, async (t, scene) => {
    const members = await restoreTrio(t, scene, mode === "scopes" ? { scopes: SCOPES } : {});
    await Promise.all(members.map((member) => member.start()));
    const [primary] = await writerFirst(members, "x:probe");
    assert.match(primary.server.output(), /Quorum: elected in epoch ([2-9]|\d\d)/);
    if (mode === "scopes") {
      // The scope p: was moved away from the writer that the directive names.
      for (const [owner, key] of [
        [members[2], "p:probe"],
        [members[1], "q:probe"],
      ] as const) {
        // A member that has crashed copies the scope anew. It has finished once it sees a write.
        await owner.untilSays(`SET ${key} 1`, "+OK");
        await primary.untilSays(`GET ${key}`, "1");
        await owner.untilSays(`DEL ${key}`, ":1");
      }
    }
    await untilEqual(members);
    if (scene.digest) await primary.untilSays("DEBUG DIGEST", `+${scene.digest}`);
    await checkAnswers(await primary.server.connect(), scene);
    const votes = readFileSync(join(primary.dir, "elect.meta"), "latin1");
    const before = storedText(scene.nodes[members.indexOf(primary)]!.files, "elect.meta");
    for (const kept of before.match(/"lineage":\{"id":"\w+"|"members":\[.*?\]/g) ?? [])
      assert.ok(votes.includes(kept), `${kept} is missing in\n${votes}`);
  });
}

testScenes("quorum-stop", "members wait for the last writes before a stop", async (t, scene) => {
  const [a, b, c] = await restoreTrio(t, scene, { scopes: UNFOLLOWED_SCOPE });
  b.options = { ...b.options, "scope-follow": "none" };
  await Promise.all([b.start(), c.start()]);
  await until("they wait for a", async () =>
    [b, c].some(({ server }) => /may have more data: a\b/.test(server.output())),
  );
  await a.start();
  await a.untilSays("DEL p:probe", ":0");
  await checkAnswers(await a.server.connect(), scene);
});
