/** Random faults and orders. ZEROHOP_LONG=1 tries a thousand seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../test/support/environment.ts";
import { Random, seedText, testSeeds } from "../../../test/support/random.ts";
import { checkAlways, isAtRest } from "./test-checks.ts";
import { createCluster, type SimNode, World } from "./test-world.ts";

const SEEDS = isLong ? 1000 : 10;
const FAULTS = 12;

/** One fault or order. Nodes that crash start again by themselves; later steps heal cuts. */
function disturb(world: World, random: Random): void {
  const one = random.pick(world.nodes);
  const other = random.pick(world.nodes);
  switch (random.below(8)) {
    case 0:
      if (one !== other) world.cut(one, other);
      break;
    case 1: {
      const side = random.shuffled(world.nodes).slice(random.below(3) + 1);
      world.split(
        side,
        world.nodes.filter((node) => !side.includes(node)),
      );
      break;
    }
    case 2:
    case 3:
      world.heal();
      break;
    case 4:
      // Refused by primaries, and by replicas without a connection to theirs.
      if (one.isRunning)
        one.state.order(
          (run) => run.failover("default"),
          () => {},
        );
      break;
    case 5:
      one.isDiskBroken = !one.isDiskBroken;
      break;
    default:
      if (!one.isRunning) break;
      one.crash();
      world.after(random.below(8000), () => one.start());
  }
}

function takeovers(nodes: readonly SimNode[]): number {
  const lines = nodes.flatMap(({ logged }) => logged);
  return lines.filter((line) => line.includes("taken over")).length;
}

test("no slot has two writers, and all agree once everything works again", () => {
  let count = 0;
  for (const seed of testSeeds(SEEDS, 1000)) {
    const random = new Random(seed);
    const world = new World(seed);
    try {
      checkAlways(world);
      createCluster(world, 3 + random.below(3), 1 + random.below(2));
      world.slowWrites = random.pick([0, 0.1, 0.5]);
      for (let fault = 0; fault < FAULTS; fault++) {
        disturb(world, random);
        world.run(random.below(6000));
      }
      world.heal();
      for (const node of world.nodes) node.isDiskBroken = false;
      world.run(8000);
      world.mustSoon("agreement", () => isAtRest(world), 60_000);
    } catch (error) {
      throw new Error(seedText(seed), { cause: error });
    }
    count += takeovers(world.nodes);
  }
  assert.ok(count >= SEEDS / 4, `only ${count} takeovers in ${SEEDS} runs`);
});

test("a replica does not chase two nodes that seem to replicate each other", (t) => {
  const world = new World(1);
  createCluster(world, 3, 1);
  const { role, view } = world.nodes[3]!.state;
  const [one, other] = [0, 1].map((i) => view.nodes.find(world.nodes[i]!.id)!);
  const follow = t.mock.method(role, "follow");
  for (const i of [0, 1]) world.nodes[i]!.crash();
  view.nodes.attach(one!, other!);
  view.nodes.attach(other!, one!);
  world.run(10_000);
  assert.equal(follow.mock.callCount(), 0);
});
