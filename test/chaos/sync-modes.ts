/** The deployments that `min-sync-replicas` makes a promise for, and their faults. */
import { setTimeout as delay } from "node:timers/promises";
import type { Random } from "../support/random.ts";
import { type Action, type Deployment, type Mode, type Round, TIMEOUT_MS } from "./deployment.ts";
import { commonActions } from "./faults.ts";
import { History } from "./history.ts";
import { MODES } from "./modes.ts";
import type { ChaosNode } from "./node.ts";

/** `groups` replaces those of the mode. */
export function syncMode(name: string, needed: number, groups?: Mode["groups"]): Mode {
  const mode = MODES[name]!;
  return {
    ...mode,
    groups: groups ?? mode.groups,
    operations: mode.operations.filter(({ isExclusive }) => !isExclusive),
    directivesOf: (node, nodes) => ({
      ...mode.directivesOf(node, nodes),
      threads: 2,
      "min-sync-replicas": needed,
    }),
  };
}

function partition(name: string, isOut: boolean, isIn: boolean): Action {
  return {
    name,
    async run({ deployment }, { index }) {
      const repair = deployment.network.cutOneWay(
        (from, to) => (isOut && from === index) || (isIn && to === index),
      );
      await delay(3 * TIMEOUT_MS);
      repair();
    },
  };
}

export const PARTITION: Action = partition("partition", true, true);

export function syncFaults(): Action[] {
  const names = ["kill", "restart", "stop", "cut", "reset links", "slow read"];
  const common = commonActions().filter(({ name }) => names.includes(name));
  return [...common, PARTITION, partition("mute", true, false), partition("deaf", false, true)];
}

export function newRound(
  deployment: Deployment,
  owners: ReadonlyMap<string, ChaosNode>,
  random: Random,
  note: (text: string) => void,
): Round {
  return { deployment, history: new History(TIMEOUT_MS), moves: [], note, owners, random };
}
