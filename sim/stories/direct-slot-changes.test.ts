/** Serving threads run a reshard's SETSLOT commands, and the main thread hears of them later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../src/base/random.ts";
import { slotOf } from "../../src/testing/dataset.ts";
import { isLong } from "../../test/support/environment.ts";
import { testSeeds } from "../../test/support/random.ts";
import { unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { expectMark } from "./expect-mark.ts";

const SETTINGS = { "cluster-enabled": "yes", appendonly: "yes", appendfsync: "always" };
/** In slots of the first node. */
const KEYS = Array.from({ length: 60 }, (_, n) => `k${n}`).filter((key) => slotOf(key) < 5000);

const idOf = (node: SimServer) => String(node.ask("CLUSTER", "MYID"));

/** Three primaries, and a node that has not joined them. */
function cluster(seed: string) {
  const stage = new Stage(seed);
  stage.network.delayMs = () => 0.2;
  const [first, second, third, spare] = [1, 2, 3, 4].map((n) => new SimServer(stage, n, SETTINGS));
  const servers = [first!, second!, third!];
  const rest = () => stage.until(() => unlinked(servers) ?? discord(servers));
  found(stage, servers);
  rest();
  for (const key of KEYS) first!.ask("SET", key, key);
  const ok = (node: SimServer, ...words: (string | number)[]) =>
    assert.equal(node.ask(...words), "OK", words.join(" "));
  return {
    ...{ stage, servers, rest, ok, first: first!, second: second!, spare: spare! },
    /** The steps of redis-cli. Each returns the node that it has asked. */
    steps(key: string, from: SimServer, to: SimServer): (() => SimServer)[] {
      const set = (node: SimServer, verb: string, named: SimServer) => () => {
        ok(node, "CLUSTER", "SETSLOT", slotOf(key), verb, idOf(named));
        return node;
      };
      const migrate = () => {
        ok(from, "MIGRATE", to.host, PORT, key, 0, 5000);
        return from;
      };
      const others = servers.filter((node) => node !== from && node !== to);
      const ends = [to, from, ...others].map((node) => set(node, "NODE", to));
      return [set(to, "IMPORTING", from), set(from, "MIGRATING", to), migrate, ...ends];
    },
    restart(node: SimServer, fault: "kill" | "cutPower") {
      node[fault]();
      node.start();
      stage.until(() => (/state:ok/.test(String(node.ask("CLUSTER", "INFO"))) ? null : "down"));
    },
  };
}

/** Whether the node lists the slot as its own. */
function owns(node: SimServer, slot: number): boolean {
  const line = /myself.* connected(.*)/.exec(String(node.ask("CLUSTER", "NODES")))![1]!;
  return [...line.matchAll(/ (\d+)(?:-(\d+))?/g)].some(
    ([, first, last = first]) => Number(first) <= slot && slot <= Number(last),
  );
}

for (const seed of testSeeds(isLong ? 60 : 4, 0)) {
  test(`no acknowledged step of a reshard is lost in a crash: seed ${seed}`, (t) => {
    const { first, rest, restart, servers, stage, steps } = cluster(`direct ${seed}`);
    const random = new Random(seed);
    const owners = new Map(KEYS.map((key) => [key, first]));
    expectMark(t, "a serving thread claims an imported slot");
    for (let to = servers[1]!, n = 0; n < 60; n++) {
      if (random.chance(0.1)) to = random.pick(servers);
      const key = random.pick(KEYS);
      const from = owners.get(key)!;
      if (from === to) continue;
      steps(key, from, to).forEach((step, i) => {
        const asked = step();
        if (random.chance(0.05)) stage.time.run(random.below(150));
        if (!random.chance(0.06)) return;
        restart(asked, "kill");
        if (i === 2) assert.match(String(from.ask("GET", key)), /^-ASK /);
        if (i >= 3) assert.equal(owns(asked, slotOf(key)), asked === to);
      });
      owners.set(key, to);
      assert.equal(to.ask("GET", key), key);
    }
    rest();
    for (const [key, owner] of owners) assert.equal(owner.ask("GET", key), key);
    for (const node of servers) assert.doesNotMatch(String(node.ask("CLUSTER", "NODES")), /\[/);
  });
}

test("an acknowledged claim survives a power cut", (t) => {
  const { first, restart, second, steps } = cluster("power");
  expectMark(t, "a serving thread claims an imported slot");
  for (let n = 0; n + 3 <= KEYS.length; n += 3) {
    const moves = KEYS.slice(n, n + 3).map((key) => steps(key, first, second));
    const after = moves[2]!.splice(4);
    for (const step of moves.flat()) step();
    restart(second, "cutPower");
    assert(owns(second, slotOf(KEYS[n + 2]!)));
    for (const step of after) step();
  }
});

test("a step that cannot be logged is refused, and later ones are kept", () => {
  const { first, ok, restart, second, stage, steps } = cluster("full");
  for (const step of KEYS.slice(0, 2).flatMap((key) => steps(key, first, second))) step();
  const [from, slot] = [idOf(first), slotOf(KEYS[2]!)];
  second.disk.state = "full";
  const reply = second.askWithin(3000, ["CLUSTER", "SETSLOT", slot, "IMPORTING", from]);
  assert.match(String(reply), /error saving/);
  second.disk.state = "sound";
  stage.time.run(1500);
  for (const one of [1, 2]) ok(second, "CLUSTER", "SETSLOT", one, "IMPORTING", from);
  restart(second, "kill");
  assert.match(String(second.ask("CLUSTER", "NODES")), /\[1-<-\w+\] \[2-<-\w+\]/);
  assert(owns(second, slotOf(KEYS[1]!)));
});

test("a source that still has a key keeps the slot", () => {
  const { first, second, steps } = cluster("kept");
  for (const step of steps(KEYS[0]!, first, second)) step();
  for (const step of steps(KEYS[1]!, first, second).slice(0, 2)) step();
  const reply = first.ask("CLUSTER", "SETSLOT", slotOf(KEYS[1]!), "NODE", idOf(second));
  assert.match(String(reply), /still hold keys/);
  assert.equal(first.ask("GET", KEYS[1]!), KEYS[1]);
});

test("a replica inherits the slot that its primary has opened just before it died", () => {
  const { first, ok, rest, second, servers, spare, stage, steps } = cluster("heir");
  ok(spare, "CLUSTER", "MEET", second.host, PORT);
  servers.push(spare);
  rest();
  ok(spare, "CLUSTER", "REPLICATE", idOf(second));
  rest();
  servers.pop();
  const moves = KEYS.slice(0, 3).map((key) => steps(key, first, second));
  moves[2]!.splice(3);
  for (const step of moves.flat()) step();
  second.kill();
  stage.until(() => (spare.replication("role") === "master" ? null : "no failover"));
  assert.match(String(spare.ask("CLUSTER", "NODES")), RegExp(`\\[${slotOf(KEYS[2]!)}-<-`));
});

for (const isRestarted of [false, true]) {
  test(`a source that has not heard of a claim costs the slot no key: ${isRestarted}`, (t) => {
    const { first, rest, restart, second, stage, steps } = cluster("stale");
    if (isRestarted) expectMark(t, "a late destination opens its import again");
    else expectMark(t, "a destination outbids its unaware source");
    for (const step of steps(KEYS[0]!, first, second)) step();
    rest();
    for (const step of steps(KEYS[1]!, first, second).slice(0, 4)) step();
    if (isRestarted) second.kill();
    assert.match(String(first.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
    if (isRestarted) restart(second, "kill");
    stage.time.run(1000);
    if (isRestarted) for (const step of steps(KEYS[1]!, first, second).slice(3)) step();
    rest();
    assert.equal(second.ask("GET", KEYS[1]!), KEYS[1]);
  });
}

test("a source that imports its slot again at once gets it", () => {
  const { first, ok, rest, second, stage, steps } = cluster("again");
  for (const step of steps(KEYS[0]!, first, second)) step();
  for (const step of steps(KEYS[1]!, first, second).slice(0, 5)) step();
  // As `redis-cli --cluster fix` does, without MIGRATING.
  const [opens, , ...others] = steps(KEYS[1]!, second, first);
  for (const step of [opens!, ...others.slice(0, 2)]) step();
  stage.time.run(1000);
  rest();
  assert.equal(first.ask("GET", KEYS[1]!), KEYS[1]);
  ok(first, "SET", KEYS[1]!, "new");
});

test("a shard subscriber hears that its slot has left, however short its stay", () => {
  const { first, second, stage, steps } = cluster("channel");
  for (const step of steps(KEYS[0]!, first, second)) step();
  for (const key of KEYS.slice(1, 6)) {
    for (const step of steps(key, first, second)) step();
    const line = second.open(0);
    line.send([["SSUBSCRIBE", key]]);
    stage.time.run(1);
    // The source is told first, as nothing forbids.
    const [opens, leaves, ...others] = steps(key, second, first);
    for (const step of [opens!, leaves!, others[0]!, others[2]!, others[1]!]) step();
    stage.time.run(500);
    assert.deepEqual(line.values.at(-1), ["sunsubscribe", key, "0"]);
  }
});
