/** A destination ends an import, and nobody hears its claim until much later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { writersOf } from "../nodes/checks.ts";
import { PORT, type SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

/** In slots of the second primary. */
const [EARLIER, KEY] = Array.from({ length: 20 }, (_, n) => `k${n}`).filter(
  (key) => slotOf(key) > 6000 && slotOf(key) < 10_000,
) as [string, string];
const OF_THIRD = "{a}";

const idOf = (node: SimServer) => String(node.ask("CLUSTER", "MYID"));

/** Moves a key's slot up to its last step, which the result takes on a node. */
function move(key: string, from: SimServer, to: SimServer): (node: SimServer) => void {
  const set = (node: SimServer, verb: string, id: string): void =>
    assert.equal(node.askWithin(1000, ["CLUSTER", "SETSLOT", slotOf(key), verb, id]), "OK");
  const id = idOf(to);
  assert.equal(from.ask("SET", key, "old"), "OK");
  set(to, "IMPORTING", idOf(from));
  set(from, "MIGRATING", id);
  assert.equal(from.ask("MIGRATE", to.host, PORT, key, 0, 5000), "OK");
  return (node) => set(node, "NODE", id);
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
    /** As a client that follows ASK to this node does. */
    asking(node: SimServer, ...words: string[]): unknown {
      const line = node.open(0);
      line.send([["ASKING"], words]);
      stage.time.run(100);
      return line.values.at(-1);
    },
  };
}

const WAYS = ["heals", "resumes", "restarts", "reaches only the source"] as const;
const EPOCHS = ["the destination", "nobody", "the source", "both"] as const;

for (const way of WAYS) {
  for (const epoch of EPOCHS) {
    test(`a successor keeps its writes if ${epoch} took an epoch, and the old primary ${way}`, (t) => {
      const { asking, cutOff, primary, replica, rest, servers, stage } = shardWith();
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
      assert.equal(asking(replica, "SET", KEY, "new"), "OK");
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
    const outcome = isAborted ? "yields to a source that has kept the slot" : "keeps the slot";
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
      rest();
      const owner = isAborted ? source : destination;
      assert.equal(owner.ask("GET", KEY), isAborted ? "new" : "old");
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
    destination,
    successor,
    closeSlot: () =>
      assert.equal(successor.ask("CLUSTER", "SETSLOT", slotOf(OF_THIRD), "STABLE"), "OK"),
    returnAfter(ms: number): void {
      stage.time.run(ms);
      heal();
      if (isKilled) destination.start();
      stage.time.run(4 * TIMEOUT_MS);
      shard.rest();
    },
  };
}

for (const takesEpoch of [false, true]) {
  const claim = takesEpoch ? "a new epoch" : "its old epoch";
  test(`a destination with ${claim} rejoins, and outbids a successor that knows no move`, () => {
    const { closeSlot, destination, returnAfter } = replacedSource({ takesEpoch });
    // A replica that runs Redis does not inherit open slots.
    closeSlot();
    returnAfter(1.2 * TIMEOUT_MS);
    assert.equal(destination.ask("GET", OF_THIRD), "imported");
  });

  for (const isKilled of [false, true]) {
    const name = `a destination with ${claim} that ${isKilled ? "restarts" : "heals late"}`;
    const awayMs = isKilled ? 1000 : 3 * TIMEOUT_MS;

    test(`${name} keeps a slot that its source's successor still migrates`, () => {
      const { destination, returnAfter } = replacedSource({ takesEpoch, isKilled });
      returnAfter(awayMs);
      assert.equal(destination.ask("GET", OF_THIRD), "imported");
    });

    test(`${name} yields to a successor that has kept the slot`, () => {
      const { closeSlot, returnAfter, successor } = replacedSource({ takesEpoch, isKilled });
      closeSlot();
      assert.equal(successor.ask("SET", OF_THIRD, "kept"), "OK");
      returnAfter(awayMs);
      assert.equal(successor.ask("GET", OF_THIRD), "kept");
    });
  }
}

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
