/** Experiment `routing`: what it costs a client to use, or to ignore, the map of the slots. */
import type { SlotRange } from "../../src/base/slot-ranges.ts";
import { SLOTS } from "../../src/limits.ts";
import { Control, info } from "../control.ts";
import { GENERATOR_REQUESTS_MAX, type GeneratorPlan, generate, type Load } from "../generator.ts";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { SLOT_RANGES } from "../rows/cluster.ts";
import { inTurns, median } from "../stats.ts";
import { formatNumber } from "../table.ts";
import { keyPrefix, paddedKey, valueText } from "../workload.ts";
import { type Data, strings, VALUE_BYTES, withClient } from "./data.ts";
import { type Experiment, formatWhole, type Lab, type Side } from "./experiment.ts";
import { planOf, readMap, type Shard, slotOf, withCluster, withNodes } from "./nodes.ts";

const CLIENTS = 50;
const KEYS = 10_000;
const OWNERS = SLOT_RANGES.length;

type Way = { readonly name: string; readonly plan: GeneratorPlan };
type Sample = Load & { readonly redirects: number };

/** Closed-loop reads of the generator's first `keys` keys, at the ports of `map`. */
export function readsAt(map: readonly Shard[], keys: number, usesMap = true): GeneratorPlan {
  return {
    ports: map.map(({ port }) => port),
    routing: { ranges: map.map(({ first, last }) => [first, last]), usesMap },
    command: "GET",
    pipeline: 1,
    valueBytes: VALUE_BYTES,
    keys,
    connections: CLIENTS,
    firstConnection: 0,
    warmupSeconds: 0,
    seconds: 60,
    requestsMax: GENERATOR_REQUESTS_MAX,
    seed: 1,
  };
}

/** Those of the generator's first `count` keys that are in these slots. */
export function generatorData(count: number, [first, last]: SlotRange): Data {
  const keys = Array.from({ length: count }, (_, i) => paddedKey(keyPrefix("GET"), i));
  const own = keys.filter((key) => first <= slotOf(key) && slotOf(key) <= last);
  return strings(own, () => valueText(VALUE_BYTES));
}

/** By the servers' own count. */
async function countRedirects(processes: readonly Target[]): Promise<number> {
  let count = 0;
  for (const { control } of processes) {
    const line = (await info(control, "errorstats")).get("errorstat_MOVED");
    count += Number(/count=(\d+)/.exec(line ?? "")?.[1] ?? 0);
  }
  return count;
}

/** `cluster` has the processes behind `map`. */
async function measure(
  lab: Lab,
  side: Side,
  plain: Target,
  cluster: readonly Target[],
  map: readonly Shard[],
): Promise<string[][]> {
  const data = generatorData(KEYS, [0, SLOTS - 1]);
  for (const { first, last, port } of map) await generatorData(KEYS, [first, last]).load(port);
  if (!cluster.includes(plain)) await data.load(plain.server.port);
  const where = side.isOurs ? "owners' ports" : `cluster of ${OWNERS}`;
  const direct = { ...readsAt(map, KEYS), ports: [plain.server.port], routing: undefined };
  const ways: Way[] = [
    { name: "plain port", plan: direct },
    { name: where, plan: readsAt(map, KEYS) },
    { name: `${where}, ignoring the map`, plan: readsAt(map, KEYS, false) },
  ];
  const time = { warmupSeconds: lab.isSmall ? 0 : 0.3, seconds: lab.isSmall ? 0.1 : 0.7 };
  const processes = [...new Set([plain, ...cluster])];
  const sample = async ({ name, plan }: Way): Promise<Sample> => {
    progress(`routing, ${side.name}: ${name}`);
    const before = await countRedirects(processes);
    const load = await generate({ ...plan, ...time }, undefined);
    return { ...load, redirects: (await countRedirects(processes)) - before };
  };
  if (side.isOurs && !lab.isSmall) await inTurns(ways, 1, sample);
  const samples = await inTurns(ways, lab.isSmall ? 1 : 3, sample);
  const rows: string[][] = [];
  for (const [i, { name }] of ways.entries()) {
    const own = samples[i]!;
    const sum = (pick: (one: Sample) => number): number => own.reduce((n, one) => n + pick(one), 0);
    const lost = await withClient(i === 0 ? plain : cluster[0]!, data.countLost);
    rows.push([
      side.name,
      name,
      formatWhole(median(own.map(({ perSecond }) => perSecond))),
      formatNumber(median(own.map(({ histogram }) => histogram.percentileNs(0.99) / 1e6))),
      (sum((one) => one.redirects) / sum((one) => one.answered)).toFixed(2),
      lab.judge(side, `${name}: keys lost`, lost),
      lab.judge(
        side,
        `${name}: requests misrouted`,
        sum((one) => one.misrouted),
      ),
    ]);
  }
  return rows;
}

function onOwners(lab: Lab, side: Side): Promise<string[][]> {
  const plan = { ...planOf(side, "--shard-owners", `${OWNERS}`), morePorts: OWNERS };
  return withNodes([plan], async (nodes) => {
    const owner = await Control.connect(nodes[0]!.server.port + 1);
    const map = await readMap(owner).finally(() => owner.close());
    return measure(lab, side, nodes[0]!, nodes, map);
  });
}

function onProcesses(lab: Lab, side: Side): Promise<string[][]> {
  return withNodes([side.plan], ([plain]) =>
    withCluster(side.plan, { hasReplicas: false }, async (nodes) =>
      measure(lab, side, plain!, nodes, await readMap(nodes[0]!.control)),
    ),
  );
}

export const routing: Experiment = {
  name: "routing",
  summary: "the plain port, the owners' ports, and a client that ignores the map",
  async run(lab) {
    const rows: string[][] = [];
    for (const side of lab.sides)
      rows.push(...(await (side.isOurs ? onOwners : onProcesses)(lab, side)));
    return {
      columns: ["server", "clients use", "GET/s", "p99 ms", "MOVED/GET", "lost", "misrouted"],
      rows,
      notes: [
        `${CLIENTS} clients each send one GET at a time. ZeroHop is one process with ${OWNERS} shard owners.`,
        "Any of its threads reads any key, so the plain port has no hop for the owners' ports to save.",
        "A client that ignores the map asks one port first, and pays a round trip for each MOVED.",
        "The load generator is one thread, and may be the limit.",
      ],
    };
  },
};
