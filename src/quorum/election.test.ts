import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../test/support/environment.ts";
import { testSeeds } from "../../test/support/random.ts";
import type { ElectionMessage } from "./message.ts";
import { type Member, type Times, World } from "./test-world.ts";

const SLOW: Times = { heartbeatMs: 200, downAfterMs: 5000, electionTimeoutMs: 3000 };
const FAST: Times = { heartbeatMs: 50, downAfterMs: 500, electionTimeoutMs: 300 };

/** A world with a writer. */
function elected(seed: number, size: number, times: Times): World {
  const world = new World(seed, size, times);
  assert.ok(world.runUntil(2 * times.downAfterMs, () => world.writer() !== undefined));
  world.run(times.downAfterMs);
  return world;
}

function forSeeds(count: number, run: (seed: number) => void): void {
  for (const seed of testSeeds(count)) {
    try {
      run(seed);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
}

test("a dead primary is replaced right after the silence that makes it count as down", () => {
  forSeeds(40, (seed) => {
    for (const times of [SLOW, FAST]) {
      const world = elected(seed, 3 + 2 * (seed % 2), times);
      const old = world.writer()!;
      old.crash();
      const promised = world.nowMs + times.downAfterMs + 3 * times.heartbeatMs + 100;
      assert.ok(world.runUntil(promised, () => world.writer() !== undefined));
      old.start();
      world.run(times.downAfterMs);
      assert.equal(old.follows, world.writer()!.id);
    }
  });
});

test("the first name wins the first election although it stalls, but not if it has died", () => {
  forSeeds(20, (seed) => {
    const world = new World(seed, 3, SLOW);
    const [first, isDead] = [world.members[0]!, seed % 2 === 0];
    world.run(SLOW.downAfterMs - 1000);
    if (isDead) first.crash();
    else first.suspend("stopped", 2000);
    assert.ok(world.runUntil(4 * SLOW.downAfterMs, () => world.writer() !== undefined));
    assert.equal(world.writer() === first, !isDead);
  });
});

test("a target takes over although its votes take longer than the election timeout", () => {
  const world = elected(1, 3, SLOW);
  const [old, target] = [world.writer()!, world.members[2]!];
  const lateMs = world.nowMs + SLOW.electionTimeoutMs + 1000;
  world.loses = (_from, _to, { verb }) => verb === "ACCEPT" && world.nowMs < lateMs;
  assert.ok(old.election!.resign());
  target.position = old.position;
  target.receive(old.id, { verb: "RESIGN", epoch: old.election!.epoch, position: target.position });
  assert.ok(world.runUntil(lateMs + SLOW.downAfterMs, () => world.writer() !== undefined));
  assert.equal(world.writer()!.id, target.id);
});

test("a member alone leads; without a majority nobody does", () => {
  const alone = elected(1, 1, FAST);
  assert.equal(alone.writer()!.id, "n1");
  const world = elected(1, 3, FAST);
  const writer = world.writer()!;
  for (const member of world.members) if (member !== writer) member.crash();
  world.run(FAST.downAfterMs);
  assert.equal(world.writer(), undefined);
  world.run(20 * FAST.downAfterMs);
  assert.equal(world.writer(), undefined);
});

test("who cannot hear the primary does not disturb it", () => {
  const world = elected(3, 3, FAST);
  const writer = world.writer()!;
  const deaf = world.members.find((member) => member !== writer)!;
  world.cut.add(`${writer.id} ${deaf.id}`);
  for (let i = 0; i < 100; i++) {
    world.run(100);
    assert.equal(world.writer(), writer);
  }
});

test("a member that stood in vain follows the primary again, which never stops writing", () => {
  const world = elected(4, 3, FAST);
  const writer = world.writer()!;
  const other = world.members.find((member) => member !== writer)!;
  // As if it had voted in elections that nobody won.
  other.election!.epoch += 5;
  assert.ok(!world.runUntil(world.nowMs + 2000, () => world.writer() !== writer));
  assert.equal(other.election!.epoch, writer.election!.epoch);
  assert.equal(other.election!.primary, writer.id);
});

test("a member that must not lead votes, and a full disk keeps one from both", () => {
  const world = elected(5, 3, FAST);
  const writer = world.writer()!;
  const [a, b] = world.members.filter((member) => member !== writer);
  a!.isEligible = false;
  world.run(1000);
  writer.crash();
  b!.isDiskBroken = true;
  world.run(3000);
  assert.equal(world.writer(), undefined);
  assert.equal(b!.election!.diskError, "No space left on device");
  b!.isDiskBroken = false;
  world.run(3000);
  assert.equal(world.writer(), b);
});

test("a primary whose lease holds votes for nobody, even if its heartbeats are lost", () => {
  const world = elected(6, 3, FAST);
  const writer = world.writer()!;
  const deaf = world.members.find((member) => member !== writer)!;
  world.loses = (_, to, { verb }) => to === deaf.id && verb === "ANNOUNCE";
  // Its data would not be the reason.
  deaf.position = { generation: 99, offset: 0 };
  deaf.follows = null;
  assert.ok(!world.runUntil(world.nowMs + 5000, () => world.writer() !== writer));
});

test("a member that has just started may have promised something, and votes for nobody", () => {
  forSeeds(20, (seed) => {
    const world = elected(seed, 3, SLOW);
    const writer = world.writer()!;
    const [a, b] = world.members.filter((member) => member !== writer);
    // `a` hears nothing of the primary until it would stand; `b` does, and forgets it.
    world.cut.add(`${writer.id} ${a!.id}`);
    world.run(SLOW.downAfterMs);
    world.cut.add(`${writer.id} ${b!.id}`);
    a!.position = b!.position;
    b!.crash();
    b!.start();
    const isReplaced = (): boolean => a!.leadsFrom !== 0 || b!.leadsFrom !== 0;
    assert.ok(!world.runUntil(world.nowMs + 4000, isReplaced));
    assert.ok(world.runUntil(world.nowMs + 5000, isReplaced));
  });
});

test("nor does it vote for a primary that it hears then, which may be one of the past", () => {
  const world = new World(7, 3, SLOW);
  const [, b, c] = world.members;
  const rank = { generation: 1, offset: 1 };
  const sent: string[] = [];
  world.loses = (from, to, { verb }) => sent.push(`${from} ${to} ${verb}`) > 0;
  b!.receive(c!.id, { verb: "ANNOUNCE", epoch: 6, sentMs: 1, rank });
  b!.receive(c!.id, { verb: "OFFER", epoch: 8, rank });
  world.run(1000);
  assert.ok(!sent.includes("n2 n3 ACCEPT"));
  world.run(SLOW.downAfterMs);
  b!.receive(c!.id, { verb: "OFFER", epoch: 90, rank });
  world.run(1000);
  assert.ok(sent.includes("n2 n3 ACCEPT"));
});

/** One fault of those that this seed has. */
function disturb(world: World, kinds: readonly number[]): void {
  const { random, members, times } = world;
  const any = members[random.below(members.length)]!;
  const victim = random.below(2) === 0 ? (world.writer() ?? any) : any;
  const most = 2 * times.downAfterMs;
  switch (kinds[random.below(kinds.length)]) {
    case 0:
      if (victim.state === "down") victim.start();
      else victim.crash();
      return;
    case 1:
      if (victim.state === "running") victim.suspend("stopped", random.below(most));
      return;
    case 2:
      if (victim.state === "running") victim.suspend("asleep", random.below(most));
      return;
    case 3:
      victim.wallJumpMs += random.below(most);
      return;
    case 4:
      world.lossPercent = random.below(60);
      world.delayMs = 1 + random.below(times.downAfterMs);
      return;
    case 5:
      victim.isDiskBroken = !victim.isDiskBroken;
      return;
    case 6:
      world.cut.clear();
      return;
    default:
      // Cut in one direction or in both.
      for (const other of members) {
        if (other === victim || random.below(3) === 0) continue;
        world.cut.add(`${victim.id} ${other.id}`);
        if (random.below(2) === 0) world.cut.add(`${other.id} ${victim.id}`);
      }
  }
}

test("whatever fails, there are never two writers, and soon one when all is well again", () => {
  const seeds = isLong ? 20_000 : 300;
  let elections = 0;
  forSeeds(seeds, (seed) => {
    const times = seed % 2 === 0 ? SLOW : FAST;
    const world = elected(seed, [3, 5, 2, 4][seed % 4]!, times);
    const kinds = [0, 1, 2, 3, 4, 5, 6, 7, 7].filter(() => world.random.below(2) === 0);
    if (kinds.length === 0) kinds.push(7, 6);
    for (let i = 0; i < 25; i++) {
      disturb(world, kinds);
      world.run(world.random.below(2 * times.downAfterMs));
    }
    world.heal();
    // Those that are stopped go on, and what was sent before arrives.
    world.run(3 * times.downAfterMs);
    const promised = world.nowMs + 2 * times.downAfterMs + times.electionTimeoutMs;
    assert.ok(world.runUntil(promised, () => world.writer() !== undefined));
    world.run(2 * times.downAfterMs);
    const writer = world.writer();
    for (const member of world.members) {
      if (member !== writer) assert.equal(member.follows, writer?.id);
    }
    elections += world.elections;
  });
  assert.ok(elections > 2 * seeds, `only ${elections} elections`);
});

test("a primary that meets another of its own epoch stops writing until the next election", () => {
  const world = elected(1, 3, FAST);
  const writer = world.writer()!;
  const { epoch } = writer.election!;
  const other = world.members.find((member) => member !== writer)!;
  writer.receive(other.id, { verb: "ANNOUNCE", epoch, sentMs: 0, rank: writer.position });
  assert.equal(world.writer(), undefined);
  assert.ok(
    world.runUntil(world.nowMs + 10 * FAST.downAfterMs, () => world.writer() !== undefined),
  );
  assert.ok(world.writer()!.election!.epoch > epoch);
});

/** The members have lost their primary, and have elected another in spite of slow disks. */
function electedOnSlowDisks(seed: number): World {
  const world = elected(seed, 3 + 2 * (seed % 2), SLOW);
  for (const member of world.members) member.diskMs = world.random.pick([0, 2000, 2000, 5000]);
  world.writer()!.crash();
  assert.ok(world.runUntil(world.nowMs + 60_000, () => world.writer() !== undefined));
  return world;
}

test("members whose disks take longer than the election timeout still elect a primary", () => {
  forSeeds(60, electedOnSlowDisks);
});

test("two candidates with slow disks do not overtake each other for ever", () => {
  // In this seed, each stands again while the other saves its vote.
  electedOnSlowDisks(190207155);
});

test("a voter with a slow disk does not split the next vote by standing at once", () => {
  for (const seed of [638, 834, 2569]) electedOnSlowDisks(seed);
});

test("a candidate that has made way replaces the winner without delay", () => {
  // In this seed, the last member's pause would delay it by 10 seconds.
  const world = electedOnSlowDisks(79);
  for (const member of world.members) member.diskMs = 0;
  const winner = world.writer()!;
  const loser = world.members.at(-1)!;
  loser.position = { ...winner.position, offset: winner.position.offset + 1 };
  winner.crash();
  const promised = world.nowMs + SLOW.downAfterMs + 3 * SLOW.heartbeatMs + 100;
  assert.ok(world.runUntil(promised, () => world.writer() === loser));
});

/** Five members. The primary has crashed, and `best` has a write that the other three lack. */
function orphaned(seed: number, afflict: (best: Member) => void) {
  const world = elected(seed, 5, FAST);
  const writer = world.writer()!;
  const best = world.random.pick(world.members.filter((member) => member !== writer));
  best.position = { ...writer.position, offset: writer.position.offset + 1 };
  afflict(best);
  writer.crash();
  return { best, world };
}

for (const [fault, afflict] of [
  ["is full", (member: Member) => (member.isDiskBroken = true)],
  ["hangs", (member: Member) => (member.diskMs = 1e9)],
] as const) {
  test(`the member with the best copy is passed over if its disk ${fault}`, () => {
    forSeeds(20, (seed) => {
      const { best, world } = orphaned(seed, afflict);
      const endMs = world.nowMs + 10 * FAST.downAfterMs;
      assert.ok(world.runUntil(endMs, () => world.writer() !== undefined));
      assert.notEqual(world.writer(), best);
    });
  });
}

test("the member with the best copy is awaited if its disk is full for two timeouts", () => {
  forSeeds(20, (seed) => {
    const { best, world } = orphaned(seed, (member) => (member.isDiskBroken = true));
    world.run(3 * FAST.downAfterMs);
    best.isDiskBroken = false;
    world.run(4 * FAST.downAfterMs);
    assert.equal(world.writer(), best);
  });
});

test("a late winner does not outrank the writes of a primary that stood again meanwhile", () => {
  const world = elected(1, 3, { ...FAST, electionTimeoutMs: 4 * FAST.downAfterMs });
  const primary = world.writer()!;
  const [late, voter] = world.members.filter((member) => member !== primary) as [Member, Member];
  const until = (isSo: () => boolean) => assert.ok(world.runUntil(world.nowMs + 5000, isSo));
  const delayed: ElectionMessage[] = [];
  let [isPrimaryHeard, isLateHeard] = [false, true];
  world.loses = (from, to, message) => {
    if (from === primary.id) return to === late.id || !isPrimaryHeard;
    if (from === late.id) return !isLateHeard;
    const isVote = message.verb === "ACCEPT" && !message.isTrial;
    return to === late.id && (isVote || delayed.length > 0) && delayed.push(message) > 0;
  };
  until(() => world.writer() === undefined);
  late.position = voter.position = primary.position;
  until(() => late.election!.phase === "candidate");
  // One heartbeat renews the lease, so the primary stands again when it hears of the new epoch.
  [isPrimaryHeard, isLateHeard] = [true, false];
  until(() => primary.mayWrite());
  [isPrimaryHeard, isLateHeard] = [false, true];
  until(() => primary.election!.phase === "candidate");
  until(() => !primary.mayWrite());
  late.position = voter.position = primary.position;
  late.follows = null;
  until(() => delayed.length > 0);
  isPrimaryHeard = true;
  const before = primary.position;
  until(() => world.acknowledged.offset > before.offset);
  const { acknowledged } = world;
  primary.crash();
  world.loses = () => false;
  for (const message of delayed) late.receive(voter.id, message);
  until(() => world.writer() !== undefined);
  assert.ok(world.writer()!.position.offset >= acknowledged.offset);
});

test("a primary that stands again does not count a voter that may have backed a rival", () => {
  const world = elected(1, 5, { ...FAST, electionTimeoutMs: 8 * FAST.downAfterMs });
  const primary = world.writer()!;
  const [late, both, loyal, last] = world.members.filter((member) => member !== primary);
  const until = (isSo: () => boolean) => assert.ok(world.runUntil(world.nowMs + 5000, isSo));
  const only = (...links: Member[][]) => {
    const isOpen = (from: string, to: string) =>
      links.some((group) => [from, to].every((id) => group.some((member) => member.id === id)));
    world.loses = (from, to) => !isOpen(from, to);
  };
  const level = () => {
    for (const member of world.members) member.position = primary.position;
  };
  only();
  until(() => world.writer() === undefined);
  level();
  only([late!, both!, last!]);
  until(() => late!.election!.phase === "candidate");
  // The rival gets one vote, while two other members renew the lease.
  for (const member of world.members) member.follows = null;
  const { epoch } = late!.election!;
  only([late!, both!], [primary, loyal!, last!]);
  until(() => both!.election!.epoch === epoch && primary.mayWrite());
  world.run(2 * FAST.heartbeatMs);
  for (const member of [loyal!, both!]) member.position = primary.position;
  only([primary, both!, loyal!]);
  world.run(FAST.downAfterMs);
  until(() => world.writer() !== undefined);
  world.run(FAST.downAfterMs);
  const { acknowledged } = world;
  // The rival's third vote comes only now.
  last!.position = late!.position;
  only([primary, both!, loyal!], [late!, last!]);
  until(() => late!.election!.phase === "leader");
  world.writer()!.crash();
  only(world.members);
  until(() => world.writer() !== undefined);
  assert.ok(world.writer()!.position.offset >= acknowledged.offset);
});
