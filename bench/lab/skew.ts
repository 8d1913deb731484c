/** Experiment `skew`: nodes with equal shares of the slots, and unequal loads. */
import { commandCalls, info, infoNumber } from "../control.ts";
import { generate } from "../generator.ts";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { SLOT_RANGES } from "../rows/cluster.ts";
import { formatNumber } from "../table.ts";
import { hash, numbered, strings, withClient } from "./data.ts";
import { type Experiment, formatWhole, groupedBy, type Lab, type Side } from "./experiment.ts";
import { countStrays, NODE_NAMES, readMap, tagOf, withCluster } from "./nodes.ts";
import { generatorData, readsAt } from "./routing.ts";

const FULL = { spread: 30_000, tagged: 100_000, fields: 300_000, reads: 30_000 };
const SMALL = { spread: 300, tagged: 1000, fields: 3000, reads: 300 };
const MIB = 2 ** 20;

async function usedMemory({ control }: Target): Promise<number> {
  return infoNumber(await info(control, "memory"), "used_memory");
}

async function measure(lab: Lab, side: Side, nodes: readonly Target[]): Promise<string[][]> {
  const { fields, reads, spread, tagged } = lab.isSmall ? SMALL : FULL;
  const map = await readMap(nodes[0]!.control);
  const empty = await Promise.all(nodes.map(usedMemory));
  const data = SLOT_RANGES.map((range) => [generatorData(spread, range)]);
  data[0]!.push(strings(numbered(tagOf(SLOT_RANGES[0]![0]), tagged)));
  data[1]!.push(hash(`${tagOf(SLOT_RANGES[1]![0])}large`, fields));
  for (const [i, { server }] of nodes.entries())
    for (const part of data[i]!) await part.load(server.port);
  await generate({ ...readsAt(map, spread), requestsMax: reads }, undefined);
  // The generator's first key is in slot 13053, on the third node.
  await generate({ ...readsAt(map, 1), requestsMax: 3 * reads }, undefined);
  const rows: string[][] = [];
  for (const [i, node] of nodes.entries()) {
    const [first, last] = SLOT_RANGES[i]!;
    rows.push([
      NODE_NAMES[i]!,
      ["a popular tag", "a large hash", "a hot key"][i]!,
      side.name,
      formatWhole(last - first + 1),
      formatWhole((await node.control.call("DBSIZE")) as number),
      formatNumber(((await usedMemory(node)) - empty[i]!) / MIB),
      formatWhole(await commandCalls(node.control, "GET")),
    ]);
  }
  for (const [i, node] of nodes.entries()) {
    let lost = 0;
    for (const part of data[i]!) lost += await withClient(node, part.countLost);
    rows[i]!.push(
      lab.judge(side, `values lost on ${NODE_NAMES[i]}`, lost),
      lab.judge(side, `keys misrouted to ${NODE_NAMES[i]}`, await countStrays([node])),
    );
  }
  return rows;
}

export const skew: Experiment = {
  name: "skew",
  summary: "equal shares of the slots, but not of the keys, the memory or the calls",
  async run(lab) {
    const rows: string[][] = [];
    for (const side of lab.sides) {
      progress(`skew, ${side.name}`);
      const use = (nodes: readonly Target[]) => measure(lab, side, nodes);
      rows.push(...(await withCluster(side.plan, { hasReplicas: false }, use)));
    }
    const { spread, reads } = lab.isSmall ? SMALL : FULL;
    return {
      columns: ["node", "also has", "server", "slots", "keys", "MiB", "GETs", "lost", "misrouted"],
      rows: groupedBy(rows, 1),
      notes: [
        `${formatWhole(spread)} keys and ${formatWhole(reads)} reads are spread evenly; the rest is skew.`,
        "A slot is never split, so more nodes would not help: only other key names do.",
        "`zerohop cluster rebalance --by keys`, `memory` or `calls` evens out what it can.",
      ],
    };
  },
};
