/** Experiment `moves`: what clients notice while data moves to another node. */
import { setTimeout as delay } from "node:timers/promises";
import { slotsIn } from "../../src/base/slot-ranges.ts";
import { prepare } from "../application/setups.ts";
import { FIXED_RATE, FLAT_OUT, type SendTraffic, withTraffic } from "../application/traffic.ts";
import type { Target } from "../measure.ts";
import { progress } from "../row.ts";
import { moveSlot, SLOT_RANGES, STAYING_TAG } from "../rows/cluster.ts";
import { until } from "../rows/until.ts";
import { formatNumber } from "../table.ts";
import {
  collections,
  type Data,
  ELEMENT_BYTES,
  HASH,
  hash,
  LIST,
  numbered,
  SET,
  SORTED_SET,
  STREAM,
  strings,
  VALUE_BYTES,
  withClient,
} from "./data.ts";
import { type Experiment, formatWhole, groupedBy, type Lab, type Side } from "./experiment.ts";
import { untilWritable, witness } from "./ledger.ts";
import { countStrays, ownerIn, planOf, readMap, tagOf, withCluster, withQuorum } from "./nodes.ts";

const FULL = {
  ...{ slotKeys: 10_000, slots: 1000, keysPerSlot: 50, fields: 500_000, scope: 200_000 },
  ...{ mixedSlots: 300, queue: 100_000, rate: FIXED_RATE },
};
const SMALL = {
  ...{ slotKeys: 200, slots: 10, keysPerSlot: 10, fields: 2000, scope: 500 },
  ...{ mixedSlots: 4, queue: 2500, rate: 200 },
};
const MIXED = [HASH, SET, SORTED_SET, LIST, STREAM];
const MIXED_ELEMENTS = 10;
const QUEUE = [LIST, SORTED_SET, STREAM];
const REPLICA_WAIT_MS = "60000";
const KEYS_PER_MIGRATE = 100;
const WRITERS = 4;
/** Otherwise the first move would be charged with V8's compiling of the traffic's commands. */
const WARM_UP_MS = 5000;
const SCOPE = "billing:";

/** Data that goes from the first node to the second. */
type Move = {
  readonly what: string;
  readonly how: string;
  readonly data: Data;
  /** Hashes that move with the data, and are written meanwhile. */
  readonly written: readonly string[];
  run(): Promise<unknown>;
  countMisrouted(): Promise<number>;
};

type Cargo = Pick<Move, "what" | "data" | "written"> & { first: number; last: number };

function keysIn(
  what: string,
  first: number,
  slots: number,
  keysPerSlot: number,
  dataOf: (keys: readonly string[]) => Data = strings,
): Cargo {
  const last = first + slots - 1;
  const keys = slotsIn([[first, last]]).flatMap((slot) => numbered(tagOf(slot), keysPerSlot));
  const written = numbered("ledger", WRITERS).map(
    (name, i) => tagOf(first + Math.floor((i * slots) / WRITERS)) + name,
  );
  return { what, first, last, data: dataOf(keys), written };
}

/** Takes up to 1,303 slots from `first` on. */
function cargoFrom(first: number, { isSmall }: Lab): Cargo[] {
  const { fields, keysPerSlot, mixedSlots, queue, slotKeys, slots } = isSmall ? SMALL : FULL;
  const mixed = (keys: readonly string[]): Data => collections(keys, MIXED, MIXED_ELEMENTS);
  const large = `${tagOf(first + 1)}large`;
  return [
    keysIn("one slot", first, 1, slotKeys),
    keysIn("many slots", first + 3, slots, keysPerSlot),
    {
      ...{ what: "a large hash", first: first + 1, last: first + 1 },
      ...{ data: hash(large, fields), written: Array<string>(WRITERS).fill(large) },
    },
    keysIn("mixed types", first + 3 + slots, mixedSlots, keysPerSlot, mixed),
    keysIn("a queue", first + 2, 1, QUEUE.length, (keys) => collections(keys, QUEUE, queue)),
  ];
}

function clusterMoves(lab: Lab, side: Side, nodes: readonly Target[], ids: readonly string[]) {
  const [source, destination] = nodes as [Target, Target];
  const countMisrouted = (): Promise<number> => countStrays(nodes);
  // The source's replica would otherwise still be loading the data during the move.
  const replicated = ({ load, countLost }: Data): Data => ({
    countLost,
    async load(port) {
      await load(port);
      await source.control.call("SET", `${STAYING_TAG}loaded`, "");
      if ((await source.control.call("WAIT", "1", REPLICA_WAIT_MS)) !== 1)
        throw new Error("the source's replica has not received the data");
    },
  });
  const byKey = cargoFrom(0, lab).map(
    ({ first, last, ...cargo }): Move => ({
      ...{ ...cargo, data: replicated(cargo.data), how: "key by key", countMisrouted },
      async run() {
        for (let slot = first; slot <= last; slot++)
          await moveSlot(nodes, ids, slot, KEYS_PER_MIGRATE);
      },
    }),
  );
  const atomic = (side.hasAtomicMigration ? cargoFrom(1500, lab) : []).map(
    ({ first, last, ...cargo }): Move => ({
      ...{ ...cargo, data: replicated(cargo.data), how: "atomically", countMisrouted },
      async run() {
        await destination.control.call("CLUSTER", "MIGRATION", "IMPORT", `${first}`, `${last}`);
        await until("the slots have moved", async () => {
          return ownerIn(await readMap(source.control), last) === destination.server.port;
        });
      },
    }),
  );
  return [...byKey, ...atomic];
}

function scopeMove({ isSmall }: Lab, members: readonly Target[]): Move {
  const [source, destination, other] = members as [Target, Target, Target];
  const isMisrouted = ({ control }: Target): Promise<boolean> =>
    control.call("SET", `${SCOPE}probe`, "").then(
      () => true,
      ({ message }: Error) => !message.endsWith(`:${destination.server.port}`),
    );
  return {
    what: "a scope",
    how: "MOVE-SCOPE",
    data: strings(numbered(SCOPE, (isSmall ? SMALL : FULL).scope)),
    written: numbered(`${SCOPE}ledger`, WRITERS),
    run: () => source.control.call("MOVE-SCOPE", SCOPE, "FROM", "A", "TO", "B"),
    countMisrouted: async () =>
      Number(await isMisrouted(source)) + Number(await isMisrouted(other)),
  };
}

/** One row for each move. `send` is the traffic on the first node's other keys. */
async function measure(
  lab: Lab,
  side: Side,
  [source, destination]: readonly Target[],
  send: SendTraffic,
  moves: readonly Move[],
): Promise<string[][]> {
  const { rate } = lab.isSmall ? SMALL : FULL;
  const to = await prepare(source!);
  if (!lab.isSmall) await send(to, FLAT_OUT, () => delay(side.isOurs ? WARM_UP_MS : 1000));
  const rows: string[][] = [];
  for (const { countMisrouted, data, how, run, what, written } of moves) {
    progress(`moves, ${side.name}: ${what} ${how}`.trimEnd());
    await data.load(to.port);
    let [seconds, p99Ms] = [0, 0];
    const timed = async (): Promise<void> => {
      const beganMs = performance.now();
      await run();
      seconds = (performance.now() - beganMs) / 1000;
    };
    const writes = await withClient(source!, (client) =>
      witness(client, written, async () => ({ p99Ms } = await send(to, rate, timed))),
    );
    const lost = writes.lost + (await withClient(destination!, data.countLost));
    rows.push([
      ...[what, how, side.name],
      ...[seconds, p99Ms, writes.longestWaitMs].map(formatNumber),
      formatWhole(writes.errors),
      lab.judge(side, `${what} ${how}: values lost or doubled`, lost),
      lab.judge(side, `${what} ${how}: keys misrouted`, await countMisrouted()),
    ]);
  }
  return rows;
}

/** The row to compare the others with. */
function noMove({ isSmall }: Lab, nodes: readonly Target[]): Move {
  return {
    ...{ what: "nothing", how: "", data: strings([]) },
    written: numbered(`${STAYING_TAG}ledger`, WRITERS),
    run: () => delay(isSmall ? 100 : 1000),
    countMisrouted: () => countStrays(nodes),
  };
}

function inCluster(lab: Lab, side: Side, send: SendTraffic): Promise<string[][]> {
  return withCluster(side.plan, { hasReplicas: true }, (all, ids) => {
    const nodes = all.slice(0, SLOT_RANGES.length);
    const moves = [noMove(lab, nodes), ...clusterMoves(lab, side, nodes, ids)];
    return measure(lab, side, nodes, send, moves);
  });
}

function inQuorum(lab: Lab, side: Side, send: SendTraffic): Promise<string[][]> {
  const scopes = `${SCOPE}=A, ${STAYING_TAG}=A`;
  return withQuorum(planOf(side, "--scopes", scopes, "--scope-follow", "none"), 3, async (all) => {
    await withClient(all[0]!, async (client) => {
      for (const prefix of [SCOPE, STAYING_TAG]) await untilWritable(client, prefix);
    });
    return measure(lab, side, all, send, [scopeMove(lab, all)]);
  });
}

export const moves: Experiment = {
  name: "moves",
  summary: "errors, p99 and duration while slots, large keys and a scope move",
  async run(lab) {
    const rows: string[][] = [];
    await withTraffic({ prefix: STAYING_TAG, smoke: lab.isSmall }, async (send) => {
      for (const side of lab.sides) rows.push(...(await inCluster(lab, side, send)));
      rows.push(...(await inQuorum(lab, lab.sides[0]!, send)));
    });
    const sizes = lab.isSmall ? SMALL : FULL;
    const { fields, keysPerSlot, mixedSlots, queue, rate, scope, slotKeys, slots } = sizes;
    return {
      columns: [
        ...["what moves", "how", "server", "seconds", "p99 ms", "longest wait ms"],
        ...["errors", "lost", "misrouted"],
      ],
      rows: groupedBy(rows, 2),
      notes: [
        "Each of the three primaries has a replica.",
        `One slot has ${formatWhole(slotKeys)} keys. Many slots are ${formatWhole(slots)}, with ${keysPerSlot} keys each.`,
        `The hash has ${formatWhole(fields)} fields, and the scope ${formatWhole(scope)} keys. Values have ${VALUE_BYTES} bytes.`,
        `Mixed types are ${mixedSlots} slots of ${keysPerSlot} hashes, sets, sorted sets, lists and streams, with ${MIXED_ELEMENTS} elements each.`,
        `The queue is a list, a sorted set and a stream of ${formatWhole(queue)} elements each. Elements have ${ELEMENT_BYTES} bytes.`,
        "The scope goes to a member without a copy. Redis has no scopes.",
        `The p99 is of an application's ${formatWhole(rate)} requests a second for other keys of the source.`,
        `The longest wait and the errors are those of ${WRITERS} writers to the data that moves.`,
        ...lab.sides.flatMap(({ hasAtomicMigration, name }) =>
          hasAtomicMigration ? [] : [`${name} cannot move slots atomically: that needs 8.4.`],
        ),
      ],
    };
  },
};
