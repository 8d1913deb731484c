/** Experiment `cache`: how long a client's cache serves a value after it was overwritten. */
import { createRequire } from "node:module";
import { setTimeout as delay } from "node:timers/promises";
import { ClusterClient } from "../../src/client/routing/cluster-client.ts";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { HOST, moveSlot, SLOT_RANGES } from "../rows/cluster.ts";
import { until } from "../rows/until.ts";
import { withClient } from "./data.ts";
import { type Experiment, formatWhole, groupedBy, type Lab, type Side } from "./experiment.ts";
import { FAULTS } from "./faults.ts";
import { planOf, tagOf, withCluster } from "./nodes.ts";

/** The default of `maxStaleMs`. */
const BOUND_MS = 1000;
const KEYS_PER_NODE = 30;
const READ_GAP_MS = 50;
const KEYS_PER_MIGRATE = 100;
/** Each key has a slot of its own. */
const SLOTS: readonly number[] = SLOT_RANGES.flatMap(([first]) =>
  Array.from({ length: KEYS_PER_NODE }, (_, i) => first + i),
);

type Reader = { get(key: string): Promise<unknown>; close(): void };
type Event = { readonly name: string; run(): Promise<unknown> };

const READERS: Readonly<Record<string, (port: number) => Promise<Reader>>> = {
  ClusterClient: (port) => ClusterClient.connect(HOST, port, { clientSideCache: true }),
  async "node-redis"(port) {
    // It stays out of the lab's bundle.
    const { createCluster } = createRequire(import.meta.url)("redis") as typeof import("redis");
    const rootNodes = [{ url: `redis://${HOST}:${port}` }];
    const cluster = createCluster({ rootNodes, RESP: 3, clientSideCache: {} });
    await cluster.on("error", () => {}).connect();
    return { get: (key) => cluster.get(key), close: () => cluster.destroy() };
  },
};

function watchMsOf({ isSmall }: Lab): number {
  return isSmall ? 2000 : 8000;
}

/** Reads every key again and again, and notes how long ago the old values were overwritten. */
class Tally {
  reads = 0;
  stalestMs = 0;
  /** The keys that were stale beyond the bound. */
  readonly late: Set<string> = new Set();
  readonly stop: () => void;

  constructor(reader: Reader, keys: readonly string[], overwrittenMs: ReadonlyMap<string, number>) {
    const waiting = new Set<string>();
    const read = async (key: string): Promise<void> => {
      const staleMs = performance.now() - (overwrittenMs.get(key) ?? Infinity);
      waiting.add(key);
      const value = await reader.get(key).catch(() => undefined);
      waiting.delete(key);
      if (value !== undefined) this.reads++;
      if (value !== "old") return;
      this.stalestMs = Math.max(this.stalestMs, staleMs);
      if (staleMs > BOUND_MS) this.late.add(key);
    };
    const timer = setInterval(() => {
      for (const key of keys) if (!waiting.has(key)) void read(key);
    }, READ_GAP_MS);
    this.stop = () => {
      clearInterval(timer);
      reader.close();
    };
  }
}

async function measure(lab: Lab, side: Side, event: Event, seed: Target): Promise<string[][]> {
  progress(`cache, ${side.name}: ${event.name}`);
  const keys = SLOTS.map((slot) => `${tagOf(slot)}${event.name}`);
  const overwrittenMs = new Map<string, number>();
  const tallies = new Map<string, Tally>();
  try {
    await withClient(seed, async (writer) => {
      await Promise.all(keys.map((key) => writer.set(key, "old")));
      // A killed primary leaves its successor without a replica.
      await writer.callAll("WAIT", 1, 1000);
      for (const [name, open] of Object.entries(READERS))
        tallies.set(name, new Tally(await open(seed.server.port), keys, overwrittenMs));
      await until("the caches are warm", async () =>
        tallies.values().every(({ reads }) => reads >= 3 * keys.length),
      );
      await event.run();
      const overwrite = async (key: string): Promise<void> => {
        await until("a write succeeds", () => writer.set(key, "new").then(Boolean, () => false));
        overwrittenMs.set(key, performance.now());
      };
      await Promise.all(keys.map(overwrite));
      await delay(watchMsOf(lab));
    });
  } finally {
    for (const tally of tallies.values()) tally.stop();
  }
  return [...tallies].map(([name, { late, reads, stalestMs }]) => [
    ...[event.name, side.name, name, formatWhole(reads), formatWhole(stalestMs)],
    name === "ClusterClient"
      ? lab.judge(side, `${event.name}: keys that were stale for too long`, late.size)
      : formatWhole(late.size),
  ]);
}

function onSide(lab: Lab, side: Side): Promise<string[][]> {
  const plan = planOf(side, "--cluster-node-timeout", lab.isSmall ? "2000" : "5000");
  return withCluster(plan, { hasReplicas: true }, async (nodes, ids) => {
    const reshard = async (): Promise<void> => {
      for (const slot of SLOTS.slice(0, KEYS_PER_NODE / 2))
        await moveSlot(nodes, ids, slot, KEYS_PER_MIGRATE);
    };
    const faults = FAULTS.filter(({ signal }) => signal !== "SIGTERM").map(
      ({ name, signal }, i): Event => ({
        name,
        run: async () => nodes[i + 1]!.server.signal(signal),
      }),
    );
    const rows: string[][] = [];
    for (const event of [{ name: "reshard", run: reshard }, ...faults])
      rows.push(...(await measure(lab, side, event, nodes[0]!)));
    return rows;
  });
}

export const cache: Experiment = {
  name: "cache",
  summary: "the stalest read of two clients' caches through a reshard, a kill and a freeze",
  isOnRequest: true,
  async run(lab) {
    const rows: string[][] = [];
    for (const side of lab.sides) rows.push(...(await onSide(lab, side)));
    return {
      columns: ["event", "server", "client", "reads", "stalest ms", "keys over 1 s"],
      rows: groupedBy(rows, 1),
      notes: [
        `After each event, another client overwrites all ${SLOTS.length} keys. Both caches have their default settings.`,
        `A read is as stale as the time since that write's reply. The reads end ${watchMsOf(lab) / 1000} s after the last write.`,
      ],
    };
  },
};
