/** Runs drawn faults under the oracle, and has the faults that every deployment can get. */
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterClient } from "../../src/entries/client.ts";
import { startCluster } from "../../src/entries/testing.ts";
import { until } from "../support/owners.ts";
import { Random, seedText } from "../support/random.ts";
import { KEYS, MAX_STALE_MS, Oracle } from "./oracle.ts";

export type Scene = {
  readonly random: Random;
  readonly oracle: Oracle;
  readonly operator: ClusterClient;
  /** A drawn key, whose node the fault should hit. */
  readonly key: string;
};
export type Faults = Readonly<Record<string, (scene: Scene) => Promise<unknown>>>;
export type World = { readonly ports: readonly number[]; readonly faults: Faults };

/** Long enough for a stale entry to show. */
export function dwell(): Promise<void> {
  return delay(2 * MAX_STALE_MS);
}

async function withSetting({ key, operator }: Scene, name: string, value: number, back: number) {
  await operator.call(key, "CONFIG", "SET", name, value);
  await delay(150);
  await operator.call(key, "CONFIG", "SET", name, back);
}

const COMMON: Faults = {
  flush: ({ operator }) => operator.flushall(),
  async eviction(scene) {
    await scene.operator.call(scene.key, "CONFIG", "SET", "maxmemory-policy", "allkeys-random");
    await withSetting(scene, "maxmemory", 1, 0);
  },
  "full tracking table": (scene) => withSetting(scene, "tracking-table-max-keys", 1, 1_000_000),
  "closed connections": ({ key, operator }) =>
    operator.call(key, "CLIENT", "KILL", "TYPE", "normal"),
};

/** Each round has every fault once, in a drawn order. Rejects if a read was stale. */
export async function runDrawn(
  t: TestContext,
  seed: number,
  world: World,
  rounds = 1,
): Promise<void> {
  const random = new Random(seed);
  const oracle = new Oracle(new Random(seed + 1));
  const faults = { ...COMMON, ...world.faults };
  const story: string[] = [];
  t.diagnostic(seedText(seed));
  try {
    const operator = await oracle.start(world.ports);
    for (let round = 0; round < rounds; round++)
      for (const name of random.shuffled(Object.keys(faults))) {
        await dwell();
        const key = KEYS[random.below(KEYS.length)]!;
        story.push(`${name} (${key}) at ${Math.round(performance.now())}`);
        // An earlier fault may have left a dead connection, on which only a read is repeated.
        await operator.call(key, "EXISTS", key);
        await faults[name]!({ random, oracle, operator, key });
      }
    await dwell();
  } finally {
    await oracle.stop();
  }
  t.diagnostic(oracle.assertFresh(story.join(", ")));
}

export async function kitCluster(t: TestContext): Promise<World> {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const otherPrimary = ({ key, random }: Scene) =>
    random.shuffled(cluster.nodes.filter((n) => n.isPrimary && n !== cluster.primaryOf(key)))[0]!;
  const replaced = async (): Promise<void> => {
    await cluster.settled();
    await dwell();
  };
  const faults: Faults = {
    async "move by key"(scene) {
      const to = otherPrimary(scene);
      await cluster.move(scene.key, to, "migrating");
      await dwell();
      await cluster.move(scene.key, to);
    },
    async "atomic move"(scene) {
      const { key, operator } = scene;
      const [to, slot] = [otherPrimary(scene), await operator.callAny("CLUSTER", "KEYSLOT", key)];
      await to.store!.callAsync("CLUSTER", "MIGRATION", "IMPORT", slot as number, slot as number);
      await until("the slot has moved", () => cluster.primaryOf(key) === to);
      await cluster.settled();
    },
    failover: ({ key }) => cluster.failover(cluster.replicasOf(key)[0]!),
    async kill({ key }) {
      const victim = cluster.primaryOf(key);
      await victim.kill();
      await replaced();
      await victim.restart();
      await cluster.settled();
    },
    async freeze({ key, oracle }) {
      const victim = cluster.primaryOf(key);
      victim.pause();
      await oracle.whileFrozen(victim.port, replaced);
      victim.resume();
      await cluster.settled();
    },
    async cut({ key }) {
      cluster.partition([cluster.primaryOf(key)]);
      await replaced();
      cluster.heal();
      await cluster.settled();
    },
  };
  return { ports: cluster.seeds.map(({ port }) => port), faults };
}
