import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../../base/bytes.ts";
import { NODE_FAIL, NODE_NOADDR } from "../bus/packet.ts";
import { checkAlways, isAtRest } from "./test-checks.ts";
import { createCluster, NODE_TIMEOUT_MS, type SimNode, World } from "./test-world.ts";

/** Three primaries a, b, c; the first replicas d, e, f follow them in this order. */
function cluster(seed: number, replicas = 1, settings = {}): World {
  const world = new World(seed);
  checkAlways(world);
  createCluster(world, 3, replicas, settings);
  assert.ok(isAtRest(world));
  return world;
}

test("a replica takes the place of a primary that crashes, which returns as its replica", () => {
  const world = cluster(1);
  const { a, d } = world.named;
  a.crash();
  const ms = world.mustSoon("a new owner", () => d.accepts(0), 10_000);
  assert.ok(ms < NODE_TIMEOUT_MS * 1.5 + 1200, `${ms} ms`);
  assert.equal(d.follows, null);
  a.start();
  world.mustSoon("the old one follows", () => a.follows === d.id, 5000);
  assert.equal(a.state.view.myself.slotCount, 0);
  world.mustSoon("agreement", () => isAtRest(world), 5000);
});

test("a primary that is cut off stops long before its replica takes over", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = cluster(seed);
    const { nodes } = world;
    const { a } = world.named;
    world.run(world.random.below(NODE_TIMEOUT_MS));
    let [stoppedMs, startedMs] = [0, 0];
    world.check = () => {
      if (a.accepts(0)) stoppedMs = world.nowMs;
      if (startedMs === 0 && nodes.some((node) => node !== a && node.accepts(0)))
        startedMs = world.nowMs;
    };
    world.split([a], nodes.slice(1));
    world.run(5 * NODE_TIMEOUT_MS);
    assert.ok(startedMs > 0, `seed ${seed}: nobody took over`);
    assert.ok(startedMs - stoppedMs >= 500, `seed ${seed}: ${startedMs - stoppedMs} ms`);
  }
});

test("without a majority nobody is elected and nobody serves", () => {
  const world = cluster(2);
  const { nodes } = world;
  const { a, b, c, d, e, f } = world.named;
  world.split([a, d, e], [b, f]);
  world.split([a, d, e, b, f], [c]);
  world.run(10 * NODE_TIMEOUT_MS);
  assert.ok(nodes.every(({ state }) => !state.view.isOk && state.view.myself.configEpoch < 7));
  world.heal();
  world.mustSoon("agreement", () => isAtRest(world), 20_000);
});

test("a whole cluster that restarts comes back as it was", () => {
  const world = cluster(3);
  const { nodes } = world;
  const before = nodes.map((node) => node.id);
  for (const node of nodes) node.crash();
  world.run(60_000);
  for (const node of nodes) node.start();
  assert.ok(!nodes.some((node) => node.accepts(0)), "nobody knows yet whether the others live");
  world.mustSoon("agreement", () => isAtRest(world), 10_000);
  assert.deepEqual(
    nodes.map((node) => node.id),
    before,
  );
  assert.deepEqual(
    nodes.map(({ state }) => state.view.myself.isPrimary),
    [true, true, true, false, false, false],
  );
});

test("a node that comes back at another address is found", () => {
  const world = cluster(4);
  const { nodes } = world;
  const { a, b } = world.named;
  b.crash();
  Object.assign(b.settings, { tcpPort: 7100, busPort: 17_100 });
  b.start();
  const isFound = (node: SimNode): boolean => node === b || node.sees(b).busPort === 17_100;
  world.mustSoon("the new address", () => nodes.every(isFound), 5000);
  world.mustSoon("agreement", () => isAtRest(world), 10_000);
  assert.equal(a.sees(b).tcpPort, 7100);
});

test("a stranger at the address of a node is not taken for it", () => {
  const world = cluster(5);
  const { a, b, e } = world.named;
  b.crash();
  const stranger = world.add({ tcpPort: b.settings.tcpPort, busPort: b.settings.busPort });
  // It is the one that answers there.
  world.nodes.splice(world.nodes.indexOf(stranger), 1);
  world.nodes.unshift(stranger);
  world.mustSoon("the replica takes over all the same", () => e.accepts(6000), 10_000);
  assert.ok(a.sees(b).is(NODE_NOADDR) && a.sees(b).is(NODE_FAIL));
  assert.equal(stranger.state.view.nodes.all.length, 1);
});

test("a forgotten node is forgotten by all, and not learned of again", () => {
  const world = cluster(6);
  const { nodes } = world;
  const { a, d } = world.named;
  const { id } = d;
  d.crash();
  a.must((run) => run.forget(id));
  assert.equal(
    a.order((run) => run.forget(id)),
    null,
  );
  const others = nodes.filter((node) => node !== d);
  const isGone = (node: SimNode): boolean => node.state.view.nodes.find(id) === null;
  world.mustSoon("all forget it", () => others.every(isGone), 10_000);
  world.run(50_000);
  assert.ok(others.every(isGone));
});

test("two who meet one another, themselves, or again, stay as they are", () => {
  const world = cluster(7);
  const { nodes } = world;
  for (const node of nodes) {
    for (const { settings } of nodes)
      node.must((run) => run.meet("127.0.0.1", settings.tcpPort, settings.busPort));
  }
  world.run(NODE_TIMEOUT_MS + 200);
  assert.ok(nodes.every(({ state }) => state.view.nodes.all.length === nodes.length));
  assert.ok(isAtRest(world));
});

test("messages reach all nodes, or those of the shard", () => {
  const world = cluster(8);
  const { nodes } = world;
  const { a, d } = world.named;
  a.state.publish(latin1Bytes("all"), latin1Bytes("1"), false);
  d.state.publish(latin1Bytes("some"), latin1Bytes("2"), true);
  world.run(100);
  assert.deepEqual(
    nodes.map(({ delivered }) => delivered.join()),
    ["sharded some 2", "all 1", "all 1", "all 1", "all 1", "all 1"],
  );
});

test("a disk that takes nothing keeps a node from votes and claims, not from its pings", () => {
  const world = cluster(9);
  const { a, b, c, d } = world.named;
  b.isDiskBroken = true;
  c.isDiskBroken = true;
  a.crash();
  world.run(10 * NODE_TIMEOUT_MS);
  assert.ok(!d.accepts(0), "elected without durable votes");
  assert.ok(c.sees(b).isWorking && b.sees(c).isWorking);
  assert.match(
    b.order((run) => run.closeSlot(1)) ?? "",
    /^ERR error saving the cluster node config: No space/,
  );
  b.isDiskBroken = false;
  c.isDiskBroken = false;
  world.mustSoon("a new owner", () => d.accepts(0), 10 * NODE_TIMEOUT_MS);
});

test("a clock that jumps changes nothing", () => {
  const world = cluster(10);
  const { nodes } = world;
  const { a, b } = world.named;
  a.unixShiftMs = 3_600_000;
  b.unixShiftMs = -86_400_000;
  for (let i = 0; i < 100; i++) {
    world.run(100);
    assert.ok(isAtRest(world));
  }
  assert.equal(
    nodes.flatMap(({ logged }) => logged).filter((line) => line.includes("failed")).length,
    0,
  );
});

test("primaries that begin with one epoch get epochs of their own", () => {
  const world = new World(11);
  checkAlways(world);
  const nodes = Array.from({ length: 8 }, () => world.add());
  const [first] = nodes as [SimNode];
  for (const [i, node] of nodes.entries()) {
    node.must((run) => run.changeSlots([i * 2048, i * 2048 + 2047], true));
    if (i > 0)
      node.must((run) => run.meet("127.0.0.1", first.settings.tcpPort, first.settings.busPort));
  }
  const epochs = (): number[] => nodes.map(({ state }) => state.view.myself.configEpoch);
  world.mustSoon("different epochs", () => new Set(epochs()).size === 8, 20_000);
  world.mustSoon("agreement", () => isAtRest(world), 20_000);
  const before = epochs();
  world.run(10_000);
  assert.deepEqual(epochs(), before);
});

test("new primaries serve as soon as all have answered; one that restarts waits", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const world = new World(seed);
    const nodes = Array.from({ length: 8 }, () => world.add({ nodeTimeoutMs: 15_000 }));
    const [first] = nodes as [SimNode];
    for (const [i, node] of nodes.entries()) {
      node.must((run) => run.changeSlots([i * 2048, i * 2048 + 2047], true));
      node.must((run) => run.setConfigEpoch(i + 1));
      if (i > 0)
        node.must((run) => run.meet("127.0.0.1", first.settings.tcpPort, first.settings.busPort));
    }
    const hasHeardAll = ({ state }: SimNode): boolean =>
      state.view.nodes.all.filter(({ confirmedMs }) => confirmedMs > 0).length === 7;
    for (const node of nodes) {
      world.mustSoon("answers", () => hasHeardAll(node), 20_000);
      world.mustSoon(`service, seed ${seed}`, () => node.state.view.isOk, 200);
    }
    first.crash();
    first.start();
    assert.ok(world.mustSoon("service", () => first.accepts(0), 20_000) >= 2000);
  }
});
