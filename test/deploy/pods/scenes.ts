/** `pods.test.ts` runs this as process 1 of new namespaces: SCENE KIND ENTRY [EARLIER-ENTRY]. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "../../client/load.ts";
import { temporaryFolder } from "../../support/ports.ts";
import { deployPath } from "../files.ts";
import { ioredis, Load, nodeRedis, SOCKET_TIMEOUT_MS } from "./clients.ts";
import { PodNetwork } from "./network.ts";
import { type Kind, type Pod, StatefulSet } from "./stateful-set.ts";

const [scene, kind, entry, earlier] = process.argv.slice(2) as [string, Kind, string, string?];
const current = { entry, deploy: deployPath(".") };
const first = earlier ? { entry: earlier, deploy: join(earlier, "../../deploy") } : current;
const set = new StatefulSet(
  new PodNetwork(temporaryFolder()),
  kind,
  first,
  scene === "ipv6" ? 6 : 4,
);

async function step(what: string, load: Load, run: () => Promise<void>): Promise<void> {
  await run();
  console.log(`${what}: all ${await load.assertNoneLost()} acknowledged writes are there`);
}

async function replaceVolume(pod: Pod): Promise<void> {
  await pod.delete();
  pod.loseVolume();
  await pod.create();
  if (kind === "cluster") {
    await eventually(async () => {
      const answer = await pod.probe();
      assert.notEqual(answer, "200 ok");
      return answer.includes("a cluster exists");
    });
    const seed = set.pods.find((other) => other !== pod)!;
    await pod.zerohop("cluster", "rejoin", seed.host, pod.host, "--yes");
  }
  await pod.untilReady();
  assert.match(await pod.zerohop("cli", "dbsize"), /[13]$/);
}

async function update(): Promise<void> {
  const load = new Load(await ioredis(set));
  await load.flows();
  set.release = current;
  await step("rolling update", load, () => set.roll(() => load.flows()));
  await step("restart of all pods", load, () => set.restartAll());
  for (const role of ["slave", "master"] as const)
    await step(`lost volume of a ${role}`, load, async () => replaceVolume(await set.find(role)));
  if (kind === "cluster") await set.pods[0]!.zerohop("cluster", "check", "6379");
}

async function rotate(): Promise<void> {
  const load = new Load(await ioredis(set));
  await load.flows();
  await step("new password", load, async () => {
    for (const pod of set.pods) await pod.zerohop("cli", "acl", "setuser", "default", ">new");
    for (const pod of set.pods) await pod.zerohop("cli", "config", "set", "masterauth", "new");
    set.secret["password"] = "new";
    load.client.close();
    load.client = await ioredis(set);
    await set.roll(() => load.flows());
  });
  if (kind === "cluster") return;
  await step("new secret", load, () => rotateSecret(load));
}

/** In the worst order: the primary stops last, and returns after the election. */
async function rotateSecret(load: Load): Promise<void> {
  const cli = (...args: string[]): Promise<string[]> =>
    Promise.all(set.pods.map((pod) => pod.zerohop("cli", ...args)));
  await cli("config", "set", "min-replicas-to-write", "3");
  await eventually(async () => {
    const infos = await cli("info", "replication");
    return new Set(infos.map((info) => /master_repl_offset:\d+/.exec(info)![0])).size === 1;
  });
  set.secret["quorum-secret"] = "new too";
  const primary = await set.find("master");
  const replicas = set.pods.filter((pod) => pod !== primary);
  await Promise.all(replicas.map((pod) => pod.delete()));
  await assert.rejects(load.client.add("a", "0"), /NOREPLICAS/);
  await primary.delete();
  for (const pod of replicas) await pod.create();
  for (const pod of replicas) await pod.untilReady();
  await primary.create();
  await primary.untilReady();
}

/** node-redis's cluster client has no option for this, so the manual says to replace it. */
async function vanish(): Promise<void> {
  const idle = [await ioredis(set), await nodeRedis(set)];
  for (const client of idle) await client.add("a", "0");
  // On a busy machine, connecting may have taken several attempts.
  for (const { errors } of idle) errors.length = 0;
  const loads = [new Load(await ioredis(set))];
  await loads[0]!.flows(2 * SOCKET_TIMEOUT_MS);
  for (const client of idle) {
    await client.add("a", "0");
    assert.deepEqual(client.errors, []);
  }
  if (kind === "quorum") loads.push(new Load(idle[1]!));
  await (await set.find("master")).vanish();
  for (const load of loads) await load.flows();
  if (kind === "cluster") await new Load(await nodeRedis(set)).flows();
}

async function ipv6(): Promise<void> {
  await set.restartAll();
  for (const pod of set.pods) assert.equal(await pod.probe("livenessProbe"), "200 ok");
}

const SCENES: Record<string, () => Promise<void>> = { update, rotate, vanish, ipv6 };
try {
  await set.install();
  await SCENES[scene]!();
} catch (error) {
  for (const { log, name } of set.pods) console.error(`--- ${name}\n${log.slice(-2500)}`);
  throw error;
}
// The kernel ends the pods with process 1.
process.exit(0);
