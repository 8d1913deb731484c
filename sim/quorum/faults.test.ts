/** Elections and hand-overs under faults that a seed draws. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { Election } from "../../src/quorum/election.ts";
import { Lease } from "../../src/quorum/lease.ts";
import { NO_ANSWER } from "../../src/quorum/message.ts";
import { NOTHING } from "../../src/replication/rank.ts";
import { isLong } from "../../test/support/environment.ts";
import { testSeeds } from "../../test/support/random.ts";
import { type Box, Caller, type Directives, DOWN_AFTER_MS, Group } from "./group.ts";
import { Traffic } from "./traffic.ts";

const SEEDS = isLong ? 400 : 12;
const FAULTS = ["kill", "restart", "stopped", "asleep", "deaf", "mute", "apart", "full"] as const;

type Run = (group: Group, traffic: Traffic) => void;

function withGroup(seed: number, size: number, directives: Directives, run: Run): Traffic {
  const group = new Group(seed, [..."abcde".slice(0, size)], directives);
  // Only the writer and its fallback can be elected for a scope, so WAIT must include both.
  const traffic =
    "scopes" in directives
      ? new Traffic(group, ["x:list", "y:list", "list"], size - 1)
      : new Traffic(group, ["list"], 1);
  group.explain(`seed ${seed}`, () => {
    traffic.settle();
    run(group, traffic);
  });
  return traffic;
}

function forSeeds(run: Run): void {
  let changes = 0;
  for (const seed of testSeeds(SEEDS)) {
    const directives = {
      ...(seed % 2 === 0 && { scopes: "x:=a|b, y:=b|c" }),
      ...(seed % 3 === 0 && { appendonly: "yes" }),
    };
    changes += withGroup(seed, seed % 10 === 4 ? 5 : 3, directives, run).changesOfWriter;
  }
  assert.ok(changes > 2 * SEEDS, `only ${changes} changes of a writer`);
}

function strike(group: Group, traffic: Traffic): void {
  const { boxes, random } = group;
  const box = (random.chance(0.7) && random.pick(traffic.lists).writer) || random.pick(boxes);
  const fault = random.pick(FAULTS);
  group.note(`${box.host}, ${box.state}: ${fault}`);
  if (box.state === "down") restart(box);
  else if (box.state !== "running") box.wake(() => traffic.round());
  else if (fault === "stopped" || fault === "asleep") box.suspend(fault);
  else if (fault === "full") box.disk.state = box.disk.state === "full" ? "sound" : "full";
  else if (fault === "kill") box.kill();
  else if (fault === "restart") restart(box);
  else {
    for (const { host } of boxes.filter(() => random.chance(0.8))) {
      if (fault !== "deaf") group.cut(box.host, host);
      if (fault !== "mute") group.cut(host, box.host);
    }
  }
}

function restart(box: Box): void {
  box.kill();
  box.disk.state = "sound";
  box.start();
}

function handOver(group: Group, traffic: Traffic): void {
  const { key, writer } = group.random.pick(traffic.lists);
  if (writer?.state !== "running") return;
  const to = group.random.pick(group.boxes.filter((box) => box !== writer)).host;
  const command =
    key === "list"
      ? `FAILOVER TO ${to} 6379 TIMEOUT 1000`
      : `MOVE-SCOPE ${key.slice(0, 2)} FROM ${writer.host} TO ${to} ASYNC`;
  group.note(`${writer.host}> ${command}`);
  writer.say(command);
}

const storm: Run = (group, traffic) => {
  const { random } = group;
  const slowestMs = random.pick([1, 10, 60]);
  group.network.delayMs = () => 0.1 + slowestMs * random.float() ** 4;
  for (let i = 0; i < 20; i++) {
    if (random.chance(0.3)) group.repairNetwork();
    if (random.chance(0.3)) handOver(group, traffic);
    else strike(group, traffic);
    // The next fault comes during a hand-over, during the vote, or after both.
    traffic.run(random.pick([0, DOWN_AFTER_MS, 2 * DOWN_AFTER_MS]) + random.below(80));
  }
  traffic.settle();
  traffic.check(null);
};

test("whatever fails, a key never has two writers, and all members end up equal", () => {
  forSeeds(storm);
});

test("a planted fault is found: leases that last too long", (t) => {
  const leases = Lease.prototype as unknown as { extend(sentMs: number): void };
  const { extend } = leases;
  leases.extend = function (sentMs) {
    extend.call(this, sentMs + DOWN_AFTER_MS);
  };
  t.after(() => Object.assign(leases, { extend }));
  assert.throws(() => {
    for (let seed = 1; seed <= 100; seed++) withGroup(seed, 3, {}, storm);
  }, /both write/);
});

test("a write that WAIT has confirmed outlives the failure of any one member", () => {
  forSeeds((group, traffic) => {
    for (let i = 0; i < 5; i++) {
      traffic.run(50, 2);
      strike(group, traffic);
      traffic.run(group.random.below(4 * DOWN_AFTER_MS));
      traffic.settle();
    }
    assert.ok(traffic.lists.every(({ confirmed }) => confirmed.length > 10));
    traffic.check("confirmed");
  });
});

test("planned hand-overs lose no write at all", () => {
  forSeeds((group, traffic) => {
    for (let i = 0; i < 8; i++) {
      handOver(group, traffic);
      traffic.run(group.random.below(120), 2);
    }
    traffic.settle();
    traffic.check("accepted");
  });
});

test("a move ends on one side, whenever its source or its target dies", () => {
  const owners = new Set<string>();
  for (let atMs = 0; atMs < 50; atMs += SEEDS > 100 ? 0.25 : 2) {
    for (const victim of [0, 2]) {
      withGroup(1, 3, { scopes: "x:=a|b" }, (group, traffic) => {
        group.boxes[0]!.say("MOVE-SCOPE x: FROM a TO c ASYNC");
        traffic.run(atMs, 1);
        group.note(`member ${victim} dies after ${atMs} ms`);
        group.boxes[victim]!.kill();
        traffic.run(3 * DOWN_AFTER_MS, 100);
        traffic.settle();
        traffic.check("confirmed");
        const { host } = traffic.lists[0]!.writer!;
        for (const box of group.boxes)
          assert.match(
            box.say("SCOPE LIST"),
            new RegExp(`writer ${host} .*owner ${host} .*stable`),
          );
        owners.add(`${victim} ${host}`);
      });
    }
  }
  assert.deepEqual([...owners].sort(), ["0 a", "0 c", "2 a", "2 c"]);
});

/** Returns a function that lets member a hear c in a higher epoch, for each group that it owns. */
function higherEpoch(group: Group): () => void {
  const ticks = mock.method(Election.prototype, "tick");
  group.scheduler.run(DOWN_AFTER_MS);
  const elections = new Set(ticks.mock.calls.map((call) => call.this as Election));
  mock.reset();
  return () => {
    for (const election of elections) {
      if (election.phase !== "leader" || election.primary !== "a") continue;
      const about = { answers: NO_ANSWER, rank: NOTHING, isEligible: true };
      election.heard("c", { verb: "HB", epoch: election.epoch + 1, ...about });
    }
  };
}

test("a busy owner goes on writing while a member in a higher epoch makes it stand again", () => {
  for (const directives of [{}, { scopes: "x:=a|b" }]) {
    withGroup(1, 3, directives, (group, traffic) => {
      const turnUp = higherEpoch(group);
      traffic.run(20, 1);
      turnUp();
      for (let ms = 0; ms < 2 * DOWN_AFTER_MS; ms++) {
        traffic.run(1);
        assert.equal(traffic.lists[0]!.writer?.host, "a", `after ${ms} ms`);
      }
      traffic.settle();
      traffic.check("accepted");
    });
  }
});

for (const [command, directives] of [
  ["FAILOVER TO b 6379", {}],
  ["MOVE-SCOPE x: FROM a TO b ASYNC", { scopes: "x:=a|b" }],
] as const) {
  test(`${command} ends in time, whenever a member in a higher epoch turns up`, () => {
    for (let atMs = -1; atMs < 25; atMs += isLong ? 0.25 : 1) {
      withGroup(1, 3, directives, (group, traffic) => {
        const turnUp = higherEpoch(group);
        if (atMs < 0) turnUp();
        group.boxes[0]!.say(command);
        traffic.run(Math.max(0, atMs), 1);
        group.note(`c turns up after ${atMs} ms`);
        turnUp();
        traffic.run(DOWN_AFTER_MS / 2);
        assert.equal(traffic.lists[0]!.writer?.host, "b");
        traffic.settle();
        traffic.check("accepted");
      });
    }
  });
}

test("a move is answered although its source is cut off and cannot save its new vote", () => {
  for (let atMs = 0; atMs < 25; atMs += isLong ? 0.25 : 1) {
    withGroup(1, 3, { scopes: "x:=a|b" }, (group) => {
      const turnUp = higherEpoch(group);
      const source = group.boxes[0]!;
      const caller = new Caller(source.node);
      caller.send("MOVE-SCOPE x: FROM a TO b");
      group.scheduler.run(atMs);
      source.disk.state = "full";
      for (const other of "bc") group.cut(other, "a");
      turnUp();
      group.scheduler.run(4 * DOWN_AFTER_MS);
      assert.notEqual(caller.take(), "", `the faults came after ${atMs} ms`);
    });
  }
});
