/** What must hold in a `World` after every event, whatever fails. */
import { enableVerifying } from "../../base/assert.ts";
import { decode } from "../bus/codec.ts";
import type { SimNode, World } from "./test-world.ts";

/** Slots that are looked at: one of each of three equal shares. */
export const SAMPLES: readonly number[] = [0, 6000, 12_000];

/**
 * Turns on the checks of `invariants.ts`, and adds those that take several nodes:
 *
 * - No two nodes take writes to a slot at the same time.
 * - A voter votes for one candidate in an epoch, and its disk knows before the candidate does.
 * - Nobody hears of a claim that its claimant's disk does not know.
 * - A node's current epoch never falls while it runs.
 */
export function checkAlways(world: World): void {
  enableVerifying();
  const votes = new Map<string, string>();
  const epochs = new Map<SimNode, { state: unknown; epoch: number }>();
  world.onMessage = (to, message) => checkMessage(world, to, message, votes);
  world.check = () => {
    for (const slot of SAMPLES) {
      const writers = world.nodes.filter((node) => node.accepts(slot));
      if (writers.length > 1) world.fail(`slot ${slot} is written on ${names(writers)}`);
    }
    for (const node of world.nodes) {
      const { state } = node;
      const { currentEpoch } = state.view;
      const last = epochs.get(node);
      if (last?.state === state && currentEpoch < last.epoch)
        world.fail(`${node.name}'s epoch fell`);
      epochs.set(node, { state, epoch: currentEpoch });
    }
  };
}

function checkMessage(
  world: World,
  to: SimNode,
  message: Uint8Array,
  votes: Map<string, string>,
): void {
  const { header, body } = decode(message)!;
  const sender = world.nodes.find(({ id }) => id === header.sender)!;
  if (body.kind === "auth-ack") {
    const vote = `${sender.name} in epoch ${header.currentEpoch}`;
    if ((votes.get(vote) ?? to.id) !== to.id) world.fail(`two votes of ${vote}`);
    votes.set(vote, to.id);
    if (sender.diskVote < header.currentEpoch) world.fail(`the vote of ${vote} is not durable`);
  }
  if (header.replicaOf === "" && header.configEpoch > sender.diskClaim) {
    world.fail(`${sender.name}'s claim of epoch ${header.configEpoch} is not durable`);
  }
}

/** Whether all slots are served, and all agree on who owns them. */
export function isAtRest(world: World): boolean {
  const isServed = (slot: number): boolean => world.nodes.some((node) => node.accepts(slot));
  const isUp = world.nodes.every(({ state }) => state.view.isOk);
  if (!isUp || !SAMPLES.every(isServed)) return false;
  const owners = world.nodes.map(({ state: { view } }) =>
    [...view.slots.ranges()].map(([first, last, { id }]) => `${first}-${last} ${id}`).join(),
  );
  return new Set(owners).size === 1;
}

function names(nodes: readonly SimNode[]): string {
  return nodes
    .map(({ name, state }) => `${name} (epoch ${state.view.myself.configEpoch})`)
    .join(", ");
}
