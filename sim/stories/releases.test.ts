/** Stories of the end of a key-by-key move: see `src/cluster/state/releases.ts`. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterNode } from "../../src/cluster/state/node.ts";
import { slotOf } from "../../src/testing/dataset.ts";
import { writersOf } from "../nodes/checks.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { discord } from "../worlds/cluster.ts";
import { expectMark } from "./expect-mark.ts";
import { idOf, KEYS_OF_SECOND, migrate, moveSlot, override, setSlot } from "./key-moves.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In a slot of the third primary. */
const KEY = "{a}";
const SLOT = slotOf(KEY);

/** The key has moved from the third primary to the second, and the move lacks SETSLOT NODE. */
function moving(directives = {}) {
  const shard = cluster(6, directives);
  const { servers, stage } = shard;
  const [third, destination, source, , heir, successor] = servers as SimServer[] as Six;
  const id = idOf(destination);
  assert.equal(source.ask("SET", KEY, "moved"), "OK");
  migrate(KEY, source, destination);
  stage.time.run(50);
  const patiently = (node: SimServer, ...words: string[]): string =>
    String(node.askWithin(TIMEOUT_MS + 200, ["CLUSTER", "SETSLOT", SLOT, ...words]));
  return {
    ...{ ...shard, third, destination, source, heir, successor, patiently },
    end: (node: SimServer): string => patiently(node, "NODE", id),
    cutOff: (side: readonly unknown[], others: readonly unknown[] = servers) =>
      stage.cut(
        (a, b) =>
          side.includes(a) !== side.includes(b) && others.includes(side.includes(a) ? b : a),
      ),
    /** Follows redirects, as a client does. */
    read(first: SimServer): string {
      let [node, reply] = [first, "-"];
      for (let hops = 0; hops < 4 && reply.startsWith("-"); hops++) {
        if (reply.startsWith("-ASK")) node.ask("ASKING");
        reply = String(node.ask("GET", KEY));
        node = servers.find(({ host }) => reply.endsWith(` ${host}:${PORT}`)) ?? node;
      }
      return reply;
    },
  };
}

type Six = [SimServer, SimServer, SimServer, SimServer, SimServer, SimServer];

function epochOf(node: SimServer): number {
  return Number(/current_epoch:(\d+)/.exec(String(node.ask("CLUSTER", "INFO")))![1]);
}

function awaitPromotion(stage: Stage, node: SimServer): void {
  stage.until(() => (node.replication("role") === "master" ? null : "no failover"));
}

function filesAside({ disk }: SimServer): string[] {
  return [...disk.files.keys()].filter((path) => path.includes("discarded"));
}

for (const order of ["destination", "source", "destination source", "source destination"]) {
  test(`a move ends with one epoch and no file if SETSLOT NODE goes to: ${order}`, () => {
    const scene = moving();
    const { destination, rest, servers, source } = scene;
    const before = epochOf(source);
    for (const name of order.split(" "))
      assert.equal(scene.end(name === "source" ? source : destination), "OK");
    assert.equal(destination.ask("GET", KEY), "moved");
    rest();
    assert.equal(epochOf(source), before + 1);
    assert.deepEqual(servers.flatMap(filesAside), []);
    for (const { disk } of servers) {
      scene.stage.time.run(200);
      assert.doesNotMatch(String(disk.files.get("/data/nodes.conf")!.bytes), /unclaimed|primary/);
    }
  });
}

test("a destination whose replica has won while the source was slow takes no epoch", () => {
  const { destination, heir, rest, source, stage, successor, third } = moving();
  const own = KEYS_OF_SECOND[0];
  successor.pause();
  destination.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", idOf(destination)]]);
  stage.time.run(50);
  const isPair = (a: unknown, b: unknown) =>
    [a, b].includes(destination) && [a, b].includes(source);
  const healSource = stage.cut(isPair);
  // It learns the election's epoch from the third primary, but not who has won.
  const healRest = stage.cut(
    (a, b) => !isPair(a, b) && (a === destination || (b === destination && a !== third)),
  );
  successor.resume();
  stage.time.run(50);
  assert.equal(heir.ask("CLUSTER", "FAILOVER", "FORCE"), "OK");
  stage.time.run(2600);
  assert.equal(heir.ask("SET", own, "new"), "OK");
  healSource();
  stage.time.run(1500);
  healRest();
  stage.time.run(3 * TIMEOUT_MS);
  assert.equal(heir.ask("GET", own), "new");
  setSlot(heir, KEY, "NODE", idOf(heir));
  rest();
  assert.equal(heir.ask("GET", KEY), "moved");
});

for (const [name, missing] of [
  ["source", /node \w+ has not answered/],
  ["successor", /node \w+ has not answered/],
  ["heir", /replica \w+ has not confirmed/],
] as const) {
  test(`a destination names what it lacks while the ${name} is cut off, and the key is found`, () => {
    const scene = moving();
    const { destination, source, third } = scene;
    const heal = scene.cutOff([scene[name]], [name === "successor" ? source : destination]);
    assert.match(scene.end(destination), missing);
    assert.equal(scene.read(third), "moved");
    heal();
    scene.stage.time.run(2 * TIMEOUT_MS);
    assert.equal(scene.end(destination), "OK");
    scene.rest();
    assert.equal(destination.ask("GET", KEY), "moved");
  });
}

test("a source keeps a slot that has keys, or whose move is called off", () => {
  const { destination, end, source } = moving();
  setSlot(source, KEY, "STABLE");
  assert.match(end(destination), /is not migrating it/);
  assert.equal(source.ask("SET", `${KEY}new`, "kept"), "OK");
  setSlot(source, KEY, "MIGRATING", idOf(destination));
  assert.match(end(destination), /still has keys/);
  assert.equal(source.ask("GET", `${KEY}new`), "kept");
});

for (const name of ["source", "successor", "third", "destination"] as const) {
  test(`a released slot stays open through a restart of the ${name}`, () => {
    const scene = moving();
    const { destination, heir, source, stage } = scene;
    heir.pause();
    destination.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", idOf(destination)]]);
    stage.time.run(50);
    source.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(200);
    scene[name].kill();
    scene[name].start();
    stage.time.run(2500);
    if (name !== "destination") assert.equal(scene.read(scene[name]), "moved");
    heir.resume();
    scene.rest();
    assert.equal(destination.ask("GET", KEY), "moved");
  });
}

test("a successor does not take a released slot, and leads clients to its keys", () => {
  const scene = moving();
  const { destination, heir, source, stage, successor, third } = scene;
  const heal = scene.cutOff([destination], [heir]);
  destination.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", idOf(destination)]]);
  stage.time.run(50);
  source.kill();
  awaitPromotion(stage, successor);
  stage.time.run(1500);
  assert.equal(successor.ask("GET", KEY), `-ASK ${SLOT} ${destination.host}:${PORT}`);
  assert.equal(scene.read(third), "moved");
  heal();
  source.start();
  scene.rest();
  assert.equal(destination.ask("GET", KEY), "moved");
});

test("a replica that restarts during a move goes on with it as a successor", () => {
  const { read, source, stage, successor, third } = moving({
    "cluster-replica-validity-factor": 0,
  });
  for (const node of [source, successor]) node.kill();
  successor.start();
  awaitPromotion(stage, successor);
  stage.time.run(2 * TIMEOUT_MS);
  assert.equal(read(third), "moved");
});

test("a failed replica does not hold a move up, and does not take the slot later", (t) => {
  expectMark(t, "a release takes an epoch if a replica has failed");
  const scene = moving({ "cluster-replica-validity-factor": 0 });
  const { destination, source, stage, successor } = scene;
  successor.kill();
  stage.time.run(500);
  assert.equal(scene.end(destination), "OK");
  source.kill();
  successor.start();
  awaitPromotion(stage, successor);
  source.start();
  scene.rest();
  assert.equal(destination.ask("GET", KEY), "moved");
});

for (const words of ["STABLE", "NODE"]) {
  test(`SETSLOT ${words} takes a release back only with the destination's consent`, (t) => {
    expectMark(t, "a source takes a release back");
    const { cutOff, destination, end, patiently, rest, servers, source, stage } = moving();
    const takeBack = (): string =>
      words === "NODE" ? patiently(source, words, idOf(source)) : patiently(source, words);
    setSlot(destination, KEY, "STABLE");
    assert.equal(end(source), "OK");
    const heal = cutOff([destination], [source]);
    assert.match(takeBack(), /has not answered/);
    assert.match(String(source.ask("SET", KEY, "new")), /^-ASK/);
    heal();
    stage.time.run(2 * TIMEOUT_MS);
    assert.equal(takeBack(), "OK");
    rest();
    assert.deepEqual(writersOf(servers, KEY).map(idOf), [idOf(source)]);
  });
}

test("a source claims a released slot again once its destination is forgotten", () => {
  const { destination, end, source, stage, third } = moving({
    "cluster-require-full-coverage": "no",
  });
  const id = idOf(destination);
  setSlot(destination, KEY, "STABLE");
  assert.equal(end(source), "OK");
  assert.equal(source.ask("CLUSTER", "FORGET", id), "OK");
  stage.time.run(500);
  assert.equal(source.ask("SET", KEY, "new"), "OK");
  assert.doesNotMatch(String(third.disk.files.get("/data/nodes.conf")!.bytes), /unclaimed/);
});

test("an operator can take a slot whose source is gone", () => {
  const scene = moving({ "cluster-require-full-coverage": "no" });
  const { destination, source, successor } = scene;
  for (const node of [successor, source]) node.kill();
  assert.match(scene.end(destination), /has not answered/);
  override(destination, KEY);
  assert.equal(destination.ask("GET", KEY), "moved");
});

test("a primary that gives its last slot away keeps the keys that it is importing", () => {
  const { replica: fresh, servers, stage } = cluster(4);
  const [first, second] = KEYS_OF_SECOND;
  const source = servers[1]!;
  assert.equal(fresh.ask("CLUSTER", "RESET"), "OK");
  for (const { host } of servers.slice(0, 3)) fresh.ask("CLUSTER", "MEET", host, PORT);
  stage.time.run(TIMEOUT_MS);
  for (const key of KEYS_OF_SECOND) {
    assert.equal(source.ask("SET", key, "kept"), "OK");
    migrate(key, source, fresh);
  }
  setSlot(fresh, first, "NODE", idOf(fresh));
  stage.time.run(50);
  migrate(first, fresh, source);
  setSlot(source, first, "NODE", idOf(source));
  stage.time.run(500);
  setSlot(fresh, second, "NODE", idOf(fresh));
  assert.equal(fresh.ask("GET", second), "kept");
});

test("a successor asks the source for a slot that its primary has claimed unheard", () => {
  const { cutOff, destination, heir, rest, stage } = moving();
  const heal = cutOff([destination]);
  override(destination, KEY);
  awaitPromotion(stage, heir);
  heal();
  rest();
  assert.equal(heir.ask("GET", KEY), "moved");
});

/** The node looks like Redis to the others. */
function hideRule(t: TestContext, node: SimServer): void {
  const id = idOf(node);
  const own = Object.getOwnPropertyDescriptor(ClusterNode.prototype, "hasReleaseRule")!;
  Object.defineProperty(ClusterNode.prototype, "hasReleaseRule", {
    get(this: ClusterNode): boolean {
      return this.id !== id && own.get!.call(this);
    },
  });
  t.after(() => Object.defineProperty(ClusterNode.prototype, "hasReleaseRule", own));
}

test("a node takes no epoch while it migrates a slot to one that claims without asking", (t) => {
  expectMark(t, "no new epoch while a destination may claim without asking");
  const { destination, patiently, rest, source, third } = moving();
  hideRule(t, destination);
  migrate("{b}", third, source);
  third.ask("CLUSTER", "BUMPEPOCH");
  const end = () =>
    source.askWithin(2 * TIMEOUT_MS, ["CLUSTER", "SETSLOT", slotOf("{b}"), "NODE", idOf(source)]);
  assert.match(String(end()), RegExp(`slot ${SLOT} is still migrating`));
  assert.equal(patiently(destination, "NODE", idOf(destination)), "OK");
  assert.equal(end(), "OK");
  rest();
  assert.deepEqual([destination.ask("GET", KEY), source.ask("GET", "{b}")], ["moved", "old"]);
});

for (const then of ["goes on", "restarts", "fails over"]) {
  test(`a destination that ${then} claims a slot once a source that cannot be asked drops it`, (t) => {
    const { cutOff, destination, end, heir, servers, source, stage, third } = moving();
    hideRule(t, source);
    const heal = cutOff([destination, heir], [source]);
    assert.equal(end(destination), "OK");
    assert.equal(destination.ask("SET", KEY, "served"), "OK");
    stage.time.run(200);
    assert.equal(third.ask("GET", KEY), `-MOVED ${SLOT} ${source.host}:${PORT}`);
    if (then === "restarts") {
      destination.kill();
      destination.start();
    } else if (then === "fails over") heir.ask("CLUSTER", "FAILOVER");
    stage.time.run(500);
    heal();
    stage.until(() => discord(servers));
    assert.equal(writersOf(servers, KEY)[0]!.ask("GET", KEY), "served");
  });
}

test("an import opens again if a source that cannot be asked still has keys", (t) => {
  const { destination, end, read, source, stage } = moving();
  hideRule(t, source);
  setSlot(source, KEY, "STABLE");
  assert.equal(source.ask("SET", KEY, "kept"), "OK");
  assert.equal(end(destination), "OK");
  stage.time.run(500);
  assert.match(String(destination.ask("CLUSTER", "NODES")), RegExp(`\\[${SLOT}-<-`));
  assert.equal(read(destination), "kept");
});

test("a source that has missed the claim votes for the destination's replica", () => {
  const { cutOff, destination, heir, read, source, stage, third } = moving();
  heir.pause();
  destination.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", idOf(destination)]]);
  stage.time.run(50);
  cutOff([destination], [source]);
  heir.resume();
  stage.time.run(200);
  destination.kill();
  awaitPromotion(stage, heir);
  stage.time.run(TIMEOUT_MS);
  assert.equal(read(third), "moved");
});

test("a destination votes for the replica of a source that cannot be asked", (t) => {
  const { destination, end, read, source, stage, successor, third } = moving();
  hideRule(t, source);
  source.kill();
  assert.equal(end(destination), "OK");
  awaitPromotion(stage, successor);
  stage.time.run(TIMEOUT_MS);
  assert.equal(read(third), "moved");
});

test("a served slot is claimed if the source's successor knows of no move", (t) => {
  const { cutOff, destination, end, read, source, stage, successor, third } = moving();
  hideRule(t, source);
  setSlot(source, KEY, "STABLE");
  cutOff([destination], [source]);
  assert.equal(end(destination), "OK");
  source.kill();
  assert.equal(successor.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK");
  stage.time.run(TIMEOUT_MS);
  assert.equal(read(third), "moved");
});

for (const name of ["heir", "successor"] as const) {
  test(`a move does not wait for the ${name} once that is reset`, () => {
    const scene = moving();
    assert.equal(scene[name].ask("CLUSTER", "RESET", "SOFT"), "OK");
    scene.stage.time.run(TIMEOUT_MS);
    assert.equal(scene.end(scene.destination), "OK");
    assert.equal(scene.read(scene.third), "moved");
  });
}

/** Two replicas become a shard without slots. */
function foundShard(stage: Stage, primary: SimServer, replica: SimServer): void {
  const order = (node: SimServer, ...words: string[]): void => {
    assert.equal(node.ask("CLUSTER", "REPLICATE", ...words), "OK");
    stage.time.run(TIMEOUT_MS);
  };
  for (const node of [primary, replica]) order(node, "NO", "ONE");
  order(replica, idOf(primary));
}

for (const name of ["former", "later"] as const) {
  for (const kind of ["answers", "cannot be asked"]) {
    test(`the ${name} primary of an empty shard gets a slot from a source that ${kind}`, (t) => {
      const { primary: source, servers, stage } = cluster(6);
      const shard = { former: servers[4]!, later: servers[5]! };
      const { former, later, [name]: destination } = shard;
      foundShard(stage, former, later);
      assert.equal(later.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK");
      stage.time.run(TIMEOUT_MS);
      migrate("{b}", source, destination);
      if (kind !== "answers") hideRule(t, source);
      const heal = stage.cut((a, b) => kind !== "answers" && a === destination && b === source);
      setSlot(destination, "{b}", "NODE", idOf(destination));
      stage.time.run(TIMEOUT_MS * 0.6);
      heal();
      stage.time.run(2 * TIMEOUT_MS);
      assert.deepEqual(writersOf(servers, "{b}").map(idOf), [idOf(destination)]);
      assert.equal(destination.ask("GET", "{b}"), "old");
    });
  }
}

test("a served slot is claimed if its source fails over with no other slot", (t) => {
  const { primary: destination, servers, stage } = cluster(6);
  const [source, successor] = [servers[4]!, servers[5]!];
  foundShard(stage, source, successor);
  moveSlot("{b}", destination, source);
  stage.time.run(TIMEOUT_MS);
  migrate("{b}", source, destination);
  stage.time.run(50);
  hideRule(t, source);
  source.kill();
  setSlot(destination, "{b}", "NODE", idOf(destination));
  stage.time.run(3 * TIMEOUT_MS);
  assert.equal(
    servers[1]!.ask("GET", "{b}"),
    `-MOVED ${slotOf("{b}")} ${destination.host}:${PORT}`,
  );
  assert.equal(destination.ask("GET", "{b}"), "old");
});
