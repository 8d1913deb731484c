/** A primary takes an epoch that nobody hears of, and returns after it has been replaced. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Role } from "../../src/cluster/state/role.ts";
import type { SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { cluster } from "./shard.ts";

/** A winner skips one epoch, so it takes two to match it. */
const STORIES = [
  { name: "the winner's epoch, after a crash", crashes: true, epochs: 2, collides: false },
  { name: "the winner's epoch, after a cut", crashes: false, epochs: 2, collides: false },
  { name: "another shard's epoch, after a crash", crashes: true, epochs: 1, collides: true },
  { name: "another shard's epoch, after a cut", crashes: false, epochs: 1, collides: true },
  { name: "a greater epoch, after a crash", crashes: true, epochs: 5, collides: false },
  { name: "a greater epoch, after a cut", crashes: false, epochs: 5, collides: false },
];

/** The primary of {b} has the smallest ID that its shard offers, so it would win a tie. */
function scene() {
  const shard = cluster(6, { "cluster-node-timeout": 1000 }, 1);
  const { primary, replica, rest, servers, stage, writer } = shard;
  const byId = servers.toSorted((a, b) =>
    String(a.ask("CLUSTER", "MYID")) < String(b.ask("CLUSTER", "MYID")) ? -1 : 1,
  );
  if (byId.indexOf(replica) < byId.indexOf(primary)) replica.ask("CLUSTER", "FAILOVER");
  stage.time.run(3000);
  const [newest, rival] = byId.filter((one) => one === servers[1] || one === servers[2]);
  newest!.ask("CLUSTER", "BUMPEPOCH");
  stage.time.run(200);
  rest();
  return { ...shard, old: writer(), rival: rival! };
}

function takeEpochs(t: TestContext, old: SimServer, epochs: number) {
  const { claim } = Role.prototype;
  const { mock } = t.mock.method(Role.prototype, "claim", function (this: Role) {
    for (let n = 0; n < epochs; n++) claim.call(this, true);
  });
  assert.match(String(old.ask("CLUSTER", "BUMPEPOCH")), /^BUMPED/);
  mock.restore();
}

for (const { collides, crashes, epochs, name } of STORIES) {
  test(`a successor keeps its writes when the old primary returns with ${name}`, (t) => {
    const { old, rest, rival, stage, writer } = scene();
    const heal = stage.cut((from, to) => (from === old) !== (to === old));
    takeEpochs(t, old, epochs);
    stage.time.run(50);
    if (crashes) old.kill();
    if (collides) rival.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(4000);
    assert.equal(writer().ask("SET", "{b}", "new"), "OK");
    if (collides) expectMark(t, "a returning primary takes no new epoch");
    else if (epochs === 2) expectMark(t, "data, not the ID, decides a collision");
    const failovers = (): number => stage.elections.filter((one) => one.cause === "failure").length;
    const before = failovers();
    // The rival is the first that it hears.
    const healOthers = stage.cut((...ends) => ends.includes(old) && !ends.includes(rival));
    heal();
    if (crashes) old.start();
    if (collides) stage.time.run(600);
    healOthers();
    stage.time.run(5000);
    rest();
    if (epochs <= 2) assert.equal(failovers(), before, "a collision has deposed the successor");
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a restarted primary waits while its successor cannot save a new epoch", (t) => {
  const { old, rest, stage, writer } = scene();
  const heal = stage.cut((from, to) => (from === old) !== (to === old));
  takeEpochs(t, old, 2);
  stage.time.run(50);
  old.kill();
  stage.time.run(4000);
  const successor = writer();
  assert.equal(successor.ask("SET", "{b}", "new"), "OK");
  successor.disk.refuses = (_call, path) => path.includes("nodes.conf");
  expectMark(t, "a restarted primary waits for its successor");
  heal();
  old.start();
  for (let ms = 0; ms < 5000; ms += 50) {
    stage.time.run(50);
    assert(!old.takesWrite("{b}probe"), `the old primary writes after ${ms} ms`);
  }
  successor.disk.refuses = () => false;
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

/** The old primary is cut off with a greater epoch, and its successor has taken a write. */
function replaced(t: TestContext) {
  const shard = scene();
  const { old, stage, writer } = shard;
  const isolate = (one: SimServer) => stage.cut((from, to) => (from === one) !== (to === one));
  const heal = isolate(old);
  takeEpochs(t, old, 5);
  stage.time.run(4000);
  const successor = writer();
  assert.equal(successor.ask("SET", "{b}", "new"), "OK");
  return { ...shard, heal, isolate, successor };
}

test("a successor that has restarted keeps its writes", (t) => {
  const { heal, rest, stage, successor, writer } = replaced(t);
  successor.kill();
  successor.start();
  heal();
  stage.time.run(5000);
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a successor that has lost its lease keeps its writes", (t) => {
  const { heal, isolate, rest, stage, successor, writer } = replaced(t);
  const healSuccessor = isolate(successor);
  stage.time.run(1500);
  heal();
  healSuccessor();
  stage.time.run(5000);
  rest();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a successor serves again if the old primary deposes it and then crashes", (t) => {
  const { heal, old, stage, successor, writer } = replaced(t);
  heal();
  stage.until(() => (String(successor.ask("ROLE")).startsWith("slave") ? null : "not deposed"));
  old.kill();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary with an unheard epoch serves again if nobody has replaced it", (t) => {
  const { old, primary, replica, rest, stage, writer } = scene();
  const shard: unknown[] = [primary, replica];
  const heal = stage.cut((from, to) => shard.includes(from) !== shard.includes(to));
  takeEpochs(t, old, 1);
  stage.time.run(4000);
  heal();
  stage.time.run(4000);
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  rest();
  stage.time.run(100);
  old.kill();
  assert.equal(writer().ask("GET", "{b}"), "new");
});
