/** A destination ends an import, and nobody hears its claim until much later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { writersOf } from "../nodes/checks.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { expectMark } from "./expect-mark.ts";
import { idOf, KEYS_OF_SECOND, migrate, setSlot } from "./key-moves.ts";
import { cluster, type Shard, TIMEOUT_MS } from "./shard.ts";

const [EARLIER, KEY] = KEYS_OF_SECOND;
const OF_THIRD = "{a}";

/** Moves a key's slot up to its last step, which the result takes on a node. */
function move(key: string, from: SimServer, to: SimServer): (node: SimServer) => void {
  const id = idOf(to);
  assert.equal(from.ask("SET", key, "old"), "OK");
  migrate(key, from, to);
  return (node) => setSlot(node, key, "NODE", id);
}

/** The move is open again: a client that follows ASK finds the value, and the move can end. */
function finishReopened(
  { rest, stage }: Pick<Shard, "rest" | "stage">,
  [key, value]: readonly [string, string],
  from: SimServer,
  to: SimServer,
): void {
  assert.equal(from.ask("GET", key), `-ASK ${slotOf(key)} ${to.host}:${PORT}`);
  assert.equal(asking(stage, to, "GET", key), value);
  for (const node of [to, from])
    assert.equal(node.ask("CLUSTER", "SETSLOT", slotOf(key), "NODE", idOf(to)), "OK");
  rest();
  assert.equal(to.ask("GET", key), value);
}

/** As a client that follows ASK to this node does. */
function asking(stage: Stage, node: SimServer, ...words: string[]): unknown {
  const line = node.open(0);
  line.send([["ASKING"], words]);
  stage.time.run(100);
  return line.values.at(-1);
}

function shardWith(directives = {}) {
  const shard = cluster(4, directives);
  const { servers, stage } = shard;
  const isServer = (machine: unknown): boolean => servers.includes(machine as never);
  return {
    ...shard,
    cutOff: (node: SimServer, others = servers) =>
      stage.cut((from, to) => {
        const far = from === node ? to : to === node ? from : node;
        return far !== node && isServer(far) && others.includes(far as never);
      }),
  };
}

const WAYS = ["heals", "resumes", "restarts", "reaches only the source"] as const;
const EPOCHS = ["the destination", "nobody", "the source", "both"] as const;

for (const way of WAYS) {
  for (const epoch of EPOCHS) {
    test(`a successor keeps its writes if ${epoch} took an epoch, and the old primary ${way}`, (t) => {
      const { cutOff, primary, replica, rest, servers, stage } = shardWith();
      const [source, third] = [servers[1]!, servers[2]!];
      if (epoch === "nobody" || epoch === "the source") {
        const end = move(EARLIER, source, primary);
        for (const node of [primary, source]) end(node);
        rest();
      }
      const end = move(KEY, source, primary);
      stage.time.run(50);
      const heal = cutOff(primary);
      end(primary);
      if (way === "resumes") primary.pause();
      if (way === "restarts") primary.kill();
      stage.until(() => (replica.ask("SET", "{b}", "new") === "OK" ? null : "no failover"));
      assert.equal(asking(stage, replica, "SET", KEY, "new"), "OK");
      const hasSourceEpoch = epoch === "the source" || epoch === "both";
      if (hasSourceEpoch) assert.match(String(source.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
      else expectMark(t, "a successor takes the slot that its primary claimed unheard");
      stage.time.run(TIMEOUT_MS);

      const healRest = cutOff(primary, way === "reaches only the source" ? [third, replica] : []);
      heal();
      if (way === "resumes") primary.resume();
      if (way === "restarts") primary.start();
      for (let ms = 0; ms < 4 * TIMEOUT_MS; ms += 100) {
        stage.time.run(100);
        for (const key of ["{b}", KEY]) assert(!writersOf(servers, key).includes(primary), key);
      }
      healRest();
      // A source with a newer epoch has kept the slot, and the move goes on to the successor.
      for (const node of hasSourceEpoch ? [replica, source] : [])
        assert.equal(node.ask("CLUSTER", "SETSLOT", slotOf(KEY), "NODE", idOf(replica)), "OK");
      rest();
      assert.equal(primary.replication("role"), "slave");
      for (const key of ["{b}", KEY]) assert.equal(replica.ask("GET", key), "new", key);
    });
  }
}

for (const way of ["heals", "restarts"]) {
  for (const isAborted of [false, true]) {
    const outcome = isAborted ? "yields to a source that has kept the slot" : "keeps the keys";
    test(`a destination without a replica that ${way} ${outcome}`, () => {
      const shard = shardWith({ "cluster-require-full-coverage": "no" });
      const { cutOff, rest, servers, stage } = shard;
      const [source, destination] = [servers[1]!, servers[2]!];
      const earlier = move(EARLIER, source, destination);
      for (const node of [destination, source]) earlier(node);
      rest();
      const end = move(KEY, source, destination);
      const heal = cutOff(destination);
      end(destination);
      if (way === "restarts") destination.kill();
      stage.time.run(2 * TIMEOUT_MS);
      if (isAborted) assert.equal(source.ask("CLUSTER", "SETSLOT", slotOf(KEY), "STABLE"), "OK");
      assert.match(String(source.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
      if (isAborted) assert.equal(source.ask("SET", KEY, "new"), "OK");
      heal();
      if (way === "restarts") destination.start();
      stage.time.run(2 * TIMEOUT_MS);
      if (!isAborted) return finishReopened(shard, [KEY, "old"], source, destination);
      assert.deepEqual(writersOf(servers, KEY).map(idOf), [idOf(source)]);
      assert.equal(source.ask("GET", KEY), "new");
    });
  }
}

/** The destination and its replica are cut off as the import ends, and the source fails over. */
function replacedSource({ takesEpoch = true, isKilled = false }) {
  const shard = cluster(6);
  const { servers, stage } = shard;
  const [destination, source, successor] = [servers[1]!, servers[2]!, servers[5]!];
  (takesEpoch ? source : destination).ask("CLUSTER", "BUMPEPOCH");
  stage.time.run(500);
  const end = move(OF_THIRD, source, destination);
  stage.time.run(50);
  const sideOf = (one: unknown) => [destination, servers[4]].includes(one as never);
  const isServer = (one: unknown) => servers.includes(one as never);
  const heal = stage.cut((a, b) => isServer(a) && isServer(b) && sideOf(a) !== sideOf(b));
  end(destination);
  assert.equal(destination.ask("SET", OF_THIRD, "imported"), "OK");
  if (isKilled) destination.kill();
  assert.equal(successor.ask("CLUSTER", "FAILOVER"), "OK");
  stage.until(() => (successor.replication("role") === "master" ? null : "no failover"));
  return {
    ...shard,
    destination,
    successor,
    returnAfter(ms: number): void {
      stage.time.run(ms);
      heal();
      if (isKilled) destination.start();
      stage.time.run(4 * TIMEOUT_MS);
    },
  };
}

const RETURNS = [
  { way: "rejoins", awayMs: 1.2 * TIMEOUT_MS, isKilled: false },
  { way: "heals late", awayMs: 3 * TIMEOUT_MS, isKilled: false },
  { way: "restarts", awayMs: 1000, isKilled: true },
];

for (const takesEpoch of [false, true]) {
  for (const { awayMs, isKilled, way } of RETURNS) {
    const name = `a destination with ${takesEpoch ? "a new" : "its old"} epoch that ${way}`;

    test(`${name} keeps the keys that its source's successor still migrates`, (t) => {
      const shard = replacedSource({ takesEpoch, isKilled });
      expectMark(t, "a late destination opens its import again");
      shard.returnAfter(awayMs);
      finishReopened(shard, [OF_THIRD, "imported"], shard.successor, shard.destination);
    });

    test(`${name} yields to a successor that has kept the slot, and drops no key`, () => {
      const shard = replacedSource({ takesEpoch, isKilled });
      const { destination, servers, stage, successor } = shard;
      assert.equal(successor.ask("CLUSTER", "SETSLOT", slotOf(OF_THIRD), "STABLE"), "OK");
      assert.equal(successor.ask("SET", OF_THIRD, "kept"), "OK");
      shard.returnAfter(awayMs);
      assert.deepEqual(writersOf(servers, OF_THIRD).map(idOf), [idOf(successor)]);
      assert.equal(successor.ask("GET", OF_THIRD), "kept");
      assert.equal(asking(stage, destination, "GET", OF_THIRD), "imported");
    });
  }
}

test("the replica of a late destination keeps the keys too, and goes on with the move", () => {
  const shard = replacedSource({});
  const { destination, servers, stage, successor } = shard;
  shard.returnAfter(3 * TIMEOUT_MS);
  destination.kill();
  stage.time.run(3 * TIMEOUT_MS);
  destination.start();
  stage.time.run(TIMEOUT_MS);
  finishReopened(shard, [OF_THIRD, "imported"], successor, servers[4]!);
});

test("a late destination whose only slot is the imported one stays a primary", () => {
  const shard = shardWith({ "cluster-require-full-coverage": "no" });
  const { cutOff, replica: destination, servers, stage } = shard;
  const source = servers[1]!;
  assert.equal(destination.ask("CLUSTER", "RESET"), "OK");
  for (const node of servers.slice(0, 3)) destination.ask("CLUSTER", "MEET", node.host, PORT);
  stage.time.run(TIMEOUT_MS);
  const end = move(KEY, source, destination);
  const heal = cutOff(destination);
  end(destination);
  stage.time.run(TIMEOUT_MS / 2);
  for (const node of [servers[2]!, servers[0]!, source]) {
    assert.match(String(node.ask("CLUSTER", "BUMPEPOCH")), /BUMPED/);
    stage.time.run(100);
  }
  heal();
  stage.time.run(2 * TIMEOUT_MS);
  finishReopened(shard, [KEY, "old"], source, destination);
});

test("nodes.conf has an import until its source has released the slot", () => {
  const { cutOff, primary, servers, stage } = shardWith();
  const source = servers[1]!;
  const file = () => String(primary.disk.files.get("/data/nodes.conf")!.bytes);
  const end = move(KEY, source, primary);
  const heal = cutOff(source);
  end(primary);
  stage.time.run(1000);
  assert.match(file(), RegExp(` importedFrom:${idOf(source)} ${slotOf(KEY)}\\b`));
  heal();
  stage.time.run(2 * TIMEOUT_MS);
  assert.doesNotMatch(file(), /importedFrom/);
});

test("nodes.conf has no import from a node that is forgotten", () => {
  const { primary, servers, stage } = shardWith();
  const source = servers[1]!;
  const [end, id] = [move(KEY, source, primary), idOf(source)];
  source.kill();
  end(primary);
  assert.equal(primary.ask("CLUSTER", "FORGET", id), "OK");
  stage.time.run(1000);
  assert.doesNotMatch(String(primary.disk.files.get("/data/nodes.conf")!.bytes), /importedFrom/);
});
