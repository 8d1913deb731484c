/** A primary takes an epoch that nobody hears of, and returns after it has been replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Role } from "../../src/cluster/state/role.ts";
import { cluster } from "./shard.ts";

const STORIES = [
  { name: "the winner's epoch, after a crash", crashes: true, epochs: 1, collides: false },
  { name: "the winner's epoch, after a cut", crashes: false, epochs: 1, collides: false },
  { name: "another shard's epoch, after a crash", crashes: true, epochs: 1, collides: true },
  { name: "another shard's epoch, after a cut", crashes: false, epochs: 1, collides: true },
  { name: "a greater epoch, after a crash", crashes: true, epochs: 3, collides: false },
  { name: "a greater epoch, after a cut", crashes: false, epochs: 3, collides: false },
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

for (const { collides, crashes, epochs, name } of STORIES) {
  test(`a successor keeps its writes when the old primary returns with ${name}`, (t) => {
    const { old, rest, rival, stage, writer } = scene();
    const heal = stage.cut((from, to) => (from === old) !== (to === old));
    const { claim } = Role.prototype;
    const { mock } = t.mock.method(Role.prototype, "claim", function (this: Role) {
      for (let n = 0; n < epochs; n++) claim.call(this, true);
    });
    assert.match(String(old.ask("CLUSTER", "BUMPEPOCH")), /^BUMPED/);
    mock.restore();
    stage.time.run(50);
    if (crashes) old.kill();
    if (collides) rival.ask("CLUSTER", "BUMPEPOCH");
    stage.time.run(4000);
    assert.equal(writer().ask("SET", "{b}", "new"), "OK");
    // The rival is the first that it hears.
    const healOthers = stage.cut((...ends) => ends.includes(old) && !ends.includes(rival));
    heal();
    if (crashes) old.start();
    if (collides) stage.time.run(600);
    healOthers();
    stage.time.run(5000);
    rest();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}
