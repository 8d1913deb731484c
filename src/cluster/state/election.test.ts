import assert from "node:assert/strict";
import { test } from "node:test";
import { decode } from "../bus/codec.ts";
import { checkAlways, isAtRest, SAMPLES } from "./test-checks.ts";
import { createCluster, NODE_TIMEOUT_MS, World } from "./test-world.ts";

function cluster(seed: number, replicas: number, settings = {}): World {
  const world = new World(seed);
  checkAlways(world);
  createCluster(world, 3, replicas, settings);
  return world;
}

/** Counts what is asked for and given, by epoch. */
function countVotes(world: World): { asked: Set<string>; given: string[] } {
  const seen = { asked: new Set<string>(), given: [] as string[] };
  const check = world.onMessage;
  world.onMessage = (to, message) => {
    check(to, message);
    const { header, body } = decode(message)!;
    if (body.kind === "auth-req") seen.asked.add(`${header.sender} ${header.currentEpoch}`);
    if (body.kind === "auth-ack") seen.given.push(`${to.id} ${header.currentEpoch}`);
  };
  return seen;
}

test("two candidates of one epoch share the votes, and one wins in the end", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const world = cluster(seed, 2);
    const { a, d, g } = world.named;
    const { asked, given } = countVotes(world);
    a.crash();
    // With FORCE both stand at once, in the same epoch.
    for (const node of [d, g]) {
      node.state.order(
        (run) => run.failover("force"),
        () => {},
      );
    }
    world.run(1000);
    const epochs = new Set([...asked].map((text) => text.split(" ")[1]));
    assert.deepEqual([asked.size, epochs.size], [2, 1]);
    world.mustSoon("one wins", () => d.accepts(0) !== g.accepts(0), 20 * NODE_TIMEOUT_MS);
    if (new Set(given).size === 1) continue;
    a.start();
    world.mustSoon("agreement", () => isAtRest(world), 20_000);
    return;
  }
  assert.fail("no seed had two candidates with a vote each");
});

test("the replica with more of the data wins", () => {
  for (let seed = 21; seed <= 24; seed++) {
    const world = cluster(seed, 2);
    const { a, d, g } = world.named;
    d.offset = 1000;
    g.offset = 1001;
    world.run(2 * NODE_TIMEOUT_MS);
    a.crash();
    world.mustSoon("a new owner", () => g.accepts(0) || d.accepts(0), 20_000);
    assert.ok(g.accepts(0), `seed ${seed}`);
  }
});

test("a replica with old data never stands, unless it is told to", () => {
  const world = cluster(31, 1);
  const { a, d } = world.named;
  d.silenceMs = 10_000 + NODE_TIMEOUT_MS * 11 + 1;
  a.crash();
  world.run(20 * NODE_TIMEOUT_MS);
  assert.ok(!d.accepts(0));
  assert.equal(d.state.election.obstacle, "old-data");
  d.must((run) => run.failover("force"));
  world.mustSoon("it takes over", () => d.accepts(0), 2000);
});

test("with two of three primaries gone nobody is elected, and it says why (redis#6424)", () => {
  const world = cluster(33, 1);
  const { a, b, d } = world.named;
  a.crash();
  b.crash();
  world.run(5 * NODE_TIMEOUT_MS);
  assert.ok(!d.accepts(0));
  assert.equal(d.state.election.obstacle, "no-majority");
});

test("a replica that must not stand leaves it to its sibling", () => {
  const world = cluster(32, 2);
  const { a, d, g } = world.named;
  Object.assign(d.settings, { replicaNoFailover: true });
  d.offset = 1000;
  world.run(2 * NODE_TIMEOUT_MS);
  a.crash();
  const ms = world.mustSoon("the sibling takes over", () => g.accepts(0), 20_000);
  assert.ok(ms < NODE_TIMEOUT_MS * 1.5 + 1200, `it waited for the other: ${ms} ms`);
});

test("a voter that crashes after its vote does not vote again in that epoch", () => {
  const world = cluster(33, 2);
  const { nodes } = world;
  const { a, b, c } = world.named;
  const { given } = countVotes(world);
  a.crash();
  world.mustSoon("a vote", () => given.length > 0, 20_000);
  for (const voter of [b, c]) {
    voter.crash();
    voter.start();
  }
  world.mustSoon("a new owner", () => nodes.some((node) => node.accepts(0)), 60_000);
  a.start();
  world.mustSoon("agreement", () => isAtRest(world), 20_000);
});

test("a winner that was just cut off stops serving as soon as it compares copies", () => {
  const world = cluster(1, 2);
  const { b, d } = world.named;
  const { view } = d.state;
  world.split(
    [d],
    world.nodes.filter((node) => node !== d),
  );
  world.mustSoon("it misses the majority", () => !view.isOk, 20_000);
  world.heal();
  world.mustSoon("it is back", () => view.isOk && view.myself.primary!.outbound !== null, 20_000);
  d.must((run) => run.failover("default"));
  world.mustSoon("it takes over", () => view.myself.isPrimary, 1000);
  assert.ok(view.isOk);
  d.state.claimSlots([SAMPLES[1]!], b.state.view.myself.configEpoch, () => {});
  assert.equal(view.recovery, "waiting");
  assert.equal(view.isOk, false);
  world.mustSoon("it serves again", () => view.isOk, 2 * NODE_TIMEOUT_MS);
});

test("a candidate that wins with slow votes, and cannot save that, keeps its primary from serving", (t) => {
  const world = cluster(41, 1);
  const { a, d } = world.named;
  // Each vote arrives after the voters' usual wait for its outcome.
  const { gotVote } = d.state.election;
  t.mock.method(d.state.election, "gotVote", (...all: Parameters<typeof gotVote>) =>
    world.after(1800, () => d.state.enter(() => gotVote.apply(d.state.election, all))),
  );
  world.split([a], world.nodes.slice(1));
  const { check } = world;
  world.check = () => {
    d.isDiskBroken = d.state.view.myself.isPrimary;
    check();
  };
  world.mustSoon("it wins", () => d.isDiskBroken, 60_000);
  world.check = check;
  t.mock.restoreAll();
  world.heal();
  world.run(4 * NODE_TIMEOUT_MS);
  assert.ok(!a.accepts(0) || a.state.view.myself.configEpoch > d.state.view.myself.configEpoch);
  d.isDiskBroken = false;
  world.mustSoon("agreement", () => isAtRest(world), 60_000);
});

for (const nodeTimeoutMs of [5000, 15_000]) {
  const cutOff = (seed: number): World => {
    const world = cluster(seed, 1 + (seed % 2), { nodeTimeoutMs });
    world.run(nodeTimeoutMs + world.random.below(nodeTimeoutMs));
    world.split(world.nodes.slice(0, 1), world.nodes.slice(1));
    return world;
  };

  test(`a silent primary is replaced within a second of a timeout of ${nodeTimeoutMs} ms`, () => {
    for (let seed = 1; seed <= 6; seed++) {
      const world = cutOff(seed);
      const isReplaced = (): boolean => world.nodes.slice(1).some((node) => node.accepts(0));
      world.mustSoon("a new owner", isReplaced, nodeTimeoutMs + 900);
    }
  });

  test(`a silence just below a timeout of ${nodeTimeoutMs} ms causes no election`, () => {
    for (let seed = 1; seed <= 4; seed++) {
      const world = cutOff(seed);
      const { asked } = countVotes(world);
      world.run(nodeTimeoutMs - 300);
      world.heal();
      world.run(nodeTimeoutMs);
      assert.equal(asked.size, 0);
    }
  });
}
