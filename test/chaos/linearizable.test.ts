/** Histories of real clients through faults and moves, judged by Porcupine. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { Deployment } from "./deployment.ts";
import { ownerTerm, Registers } from "./registers.ts";
import { newRound, PARTITION, syncFaults, syncMode } from "./sync-modes.ts";

const seed = testSeed(1);
const ROUNDS = Number(process.env["ZEROHOP_ROUNDS"] ?? (isLong ? 20 : 2));
/** A run without `min-sync-replicas` ends at its first violation. */
const ROUNDS_TO_FIND = 20;
const CLIENTS = 4;
const CALM_MS = 700;
const GROUPS = {
  cluster: [
    [0, 3, 4],
    [1, 5],
    [2, 6],
  ],
  quorum: [[0, 1, 2]],
  scopes: [[0, 1, 2]],
};

/** Each round has registers of its own. */
function pairsOf({ mode }: Deployment, round: number): string[] {
  return mode.lanes.map((lane) => `${lane}${round}`);
}

/** A fault of a primary, and beside it an operation and perhaps a fault of one of its replicas. */
async function round(
  deployment: Deployment,
  registers: Registers,
  number: number,
  random: Random,
  say: (line: string) => void,
): Promise<void> {
  const { mode, nodes } = deployment;
  const owners = await deployment.settle();
  const lane = mode.lanes[0]!;
  const owner = owners.get(lane)!;
  const peer = random.pick(deployment.peersOf(owner));
  let isOver = false;
  const clients = pairsOf(deployment, number).flatMap((pair) =>
    Array.from({ length: CLIENTS }, () =>
      registers.run(pair, nodes, new Random(random.u32()), () => isOver),
    ),
  );
  const plan = [
    { action: number === 1 ? PARTITION : random.pick(syncFaults()), node: owner },
    ...(number > 1 ? [{ action: random.pick(mode.operations), node: peer }] : []),
    ...(number > 1 && random.chance(0.5)
      ? [{ action: random.pick(syncFaults()), node: peer }]
      : []),
  ];
  try {
    await Promise.all(
      plan.map(async ({ action, node }) => {
        const own = newRound(deployment, owners, new Random(random.u32()), say);
        await delay(CALM_MS + own.random.below(CALM_MS));
        say(`round ${number}: ${action.name} (${node.name})`);
        await action.run(own, node);
      }),
    );
    await deployment.settle();
    await delay(CALM_MS);
  } finally {
    isOver = true;
    await Promise.all(clients);
  }
}

async function verdicts(
  t: TestContext,
  mode: keyof typeof GROUPS,
  needed: number,
): Promise<string[]> {
  const random = new Random(`${mode} ${seed}`);
  const say = (line: string): void => t.diagnostic(line);
  const deployment = new Deployment(syncMode(mode, needed, GROUPS[mode]), say);
  const registers = new Registers(mode === "scopes" ? ownerTerm : undefined);
  let found: string[] = [];
  try {
    await deployment.start(random);
    for (let number = 1; number <= (needed === 0 ? ROUNDS_TO_FIND : ROUNDS); number++) {
      await round(deployment, registers, number, random, say);
      found = registers.verdicts(pairsOf(deployment, number));
      assert.ok(found.length > 0, `round ${number} has no history`);
      if (found.some((line) => !line.endsWith(" Ok"))) break;
    }
  } finally {
    await deployment.stop(false);
  }
  say(`${registers.finished.length} operations, ${registers.unknown.length} without an answer`);
  assert.ok(registers.finished.length > 0, "no operation has finished");
  return found.filter((line) => !line.endsWith(" Ok"));
}

for (const mode of ["cluster", "quorum", "scopes"] as const) {
  describe(`${mode} (${seedText(seed)})`, needs("go"), () => {
    test(`${mode} with min-sync-replicas: every history is linearizable`, async (t) => {
      assert.deepEqual(await verdicts(t, mode, 1), []);
    });

    test(`${mode} without it: the same run finds a violation`, async (t) => {
      assert.match(String(await verdicts(t, mode, 0)), /Illegal/);
    });
  });
}
