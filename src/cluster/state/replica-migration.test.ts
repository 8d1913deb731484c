import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAlways, isAtRest } from "./test-checks.ts";
import { createCluster, type SimNode, World } from "./test-world.ts";

test("a primary that has lost its replica gets one of those that have two", () => {
  const world = new World(1);
  checkAlways(world);
  createCluster(world, 3, 2);
  const { a, d, e, g } = world.named;
  d.crash();
  world.run(5000);
  assert.equal(a.state.view.myself.replicas.length, 2, "one replica is enough");
  g.crash();
  const joins = (): SimNode | undefined =>
    world.nodes.find((node) => node.isRunning && node !== a && node.follows === a.id);
  const ms = world.mustSoon("another one comes", () => joins() !== undefined, 20_000);
  assert.ok(ms > 5000, `too early: ${ms} ms`);
  world.run(20_000);
  const followers = world.nodes.filter((node) => node.isRunning && node.follows === a.id);
  assert.equal(followers.length, 1, "more than one came");
  assert.ok(e.isRunning && isAtRest(world));
});

test("nobody moves where that is not allowed", () => {
  const world = new World(2);
  createCluster(world, 3, 2, { allowReplicaMigration: false });
  const { a, d, g } = world.named;
  d.crash();
  g.crash();
  world.run(30_000);
  assert.ok(world.nodes.every((node) => !node.isRunning || node.follows !== a.id));
});

test("a replaced primary rejoins its shard, though a slot has moved on meanwhile", () => {
  for (let seed = 1; seed <= 2; seed++) {
    const world = new World(seed);
    createCluster(world, 3, 1, { allowReplicaMigration: seed % 2 === 0 });
    const { a, b, c, d, e, f } = world.named;
    a.crash();
    world.mustSoon("its replica takes over", () => d.state.view.myself.isPrimary, 20_000);
    world.run(2000);
    b.state.claimSlots([0], d.state.view.myself.configEpoch, () => {});
    world.run(2000);
    // It hears of its successor first, and loses its last slot to the other shard.
    world.split([a], [b, c, e, f]);
    a.start();
    world.run(1000);
    world.heal();
    world.mustSoon("it follows its successor", () => a.follows === d.id, 20_000);
  }
});

test("a third primary serves on, if it hears of a last slot's move from the source first", () => {
  const world = new World(3);
  createCluster(world, 3, 0);
  const { a, b, c } = world.named;
  world.cut(b, c);
  const { myself, slots } = a.state.view;
  b.state.claimSlots(slots.slotsOf(myself), myself.configEpoch, () => {});
  world.mustSoon("the source follows", () => c.sees(a).isReplica, 1000);
  assert.ok(c.state.view.isOk);
  assert.equal(c.state.view.slots.ownerOf(0), c.sees(b));
  world.heal();
  world.mustSoon("all agree", () => isAtRest(world), 20_000);
});
