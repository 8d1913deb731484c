/**
 * The owner of an election group ends at a moment when its stream does not reach its healthy
 * followers.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";

const SCOPES: Directives = { scopes: "=n1|n2, x:=n1|n2" };

function begin(directives: Directives) {
  const stage = new Stage("followers");
  const all = { ...QUORUM, appendfsync: "everysec", ...directives };
  const members = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1),
  );
  const writer = (): SimServer => {
    const find = () => members.find((one) => one.phase === "running" && one.takesWrite("x:probe"));
    stage.until(() => (find() === undefined ? "nobody writes" : null));
    return find()!;
  };
  stage.time.run(2500);
  const owner = writer();
  assert.equal(owner.ask("SET", "x:n", 0), "OK");
  assert.equal(owner.ask("WAIT", 2, 0), "2");
  return { stage, owner, followers: members.filter((one) => one !== owner), writer };
}

function fill(owner: SimServer, keys: number): void {
  const pairs = Array.from({ length: keys }, (_, n) => [`x:${n}`, "v"]);
  assert.equal(owner.ask("MSET", ...pairs.flat()), "OK");
}

const HAND_OVERS = {
  FAILOVER: [{}, (to: SimServer) => ["FAILOVER", "TO", to.host, PORT]],
  "MOVE-SCOPE": [SCOPES, () => ["MOVE-SCOPE", "x:", "FROM", "n1", "TO", "n2", "ASYNC"]],
} as const;

for (const [name, [directives, request]] of Object.entries(HAND_OVERS)) {
  test(`the first write after ${name} outlives the new owner`, () => {
    const { followers, owner, stage, writer } = begin(directives);
    const target = followers[0]!;
    stage.network.delayMs = () => 5;
    owner.ask(...request(target));
    for (let steps = 0; target.ask("INCR", "x:n") !== "1"; steps++) {
      assert.ok(steps < 5000, "the hand-over has run into its timeout");
      stage.time.run(0.1);
    }
    target.kill();
    assert.equal(writer().ask("GET", "x:n"), "1");
  });

  test(`${name} completes even if no member can follow the new owner`, () => {
    const { followers, owner, stage } = begin(directives);
    for (const one of [owner, followers[1]!]) one.ask("CONFIG", "SET", "masterauth", "wrong");
    owner.ask(...request(followers[0]!));
    stage.time.run(1400);
    assert.equal(followers[0]!.ask("INCR", "x:n"), "1");
    assert.equal(followers[0]!.ask("WAIT", 1, 10), "0");
  });
}

for (const request of [["FLUSHDB"], ["FLUSHALL"], ["SWAPDB", 0, 1]]) {
  test(`a large ${request[0]} during a snapshot outlives the owner`, () => {
    const { owner, stage, writer } = begin({ ...SCOPES, "rdb-key-save-delay": 10 });
    fill(owner, 10_001);
    assert.equal(owner.ask("WAIT", 2, 0), "2");
    owner.ask("BGSAVE");
    stage.time.run(20);
    assert.equal(owner.ask(...request), "OK");
    assert.equal(owner.ask("SET", "x:n", 1), "OK");
    owner.kill();
    assert.equal(writer().ask("GET", "x:n"), "1");
    assert.equal(writer().ask("EXISTS", "x:0"), "0");
  });
}

test("a follower that stands still does not hold up a large flush", () => {
  const { followers, owner } = begin(SCOPES);
  fill(owner, 10_001);
  assert.equal(owner.ask("WAIT", 2, 0), "2");
  followers[1]!.pause();
  assert.equal(owner.askWithin(5, ["FLUSHALL"]), "OK");
});

test("a large SWAPDB is answered at once, and outlives the owner", () => {
  const { owner, writer } = begin({ ...SCOPES, "rdb-key-save-delay": 300 });
  fill(owner, 10_001);
  assert.equal(owner.ask("WAIT", 2, 0), "2");
  assert.equal(owner.askWithin(5, ["SWAPDB", 0, 1]), "OK");
  owner.kill();
  assert.equal(writer().ask("EXISTS", "x:0"), "0");
});

test("SHUTDOWN of a scope's owner waits for followers that lag", () => {
  const { owner, stage, writer } = begin({ scopes: "=n2|n3, x:=n1|n2" });
  const value = "x".repeat(500_000);
  const repair = stage.cut((from) => from === owner);
  for (let n = 1; n <= 10; n++) assert.equal(owner.ask("RPUSH", "x:list", value), String(n));
  owner.open(0).send([["SHUTDOWN"]]);
  stage.time.run(300);
  repair();
  stage.time.run(1000);
  assert.equal(owner.phase, "down");
  assert.equal(writer().ask("LLEN", "x:list"), "10");
});

test("SHUTDOWN of a scope's owner lets a follower finish its copy", () => {
  const { followers, owner, stage, writer } = begin({ ...SCOPES, "rdb-key-save-delay": 1000 });
  for (const one of followers) one.kill();
  fill(owner, 1000);
  for (const one of followers) one.start();
  stage.time.run(700);
  assert.deepEqual(
    followers.map((one) => one.ask("DBSIZE")),
    ["1", "1"],
  );
  owner.open(0).send([["SHUTDOWN"]]);
  stage.until(() => (owner.phase === "down" ? null : "it still runs"));
  assert.equal(writer().ask("EXISTS", "x:999"), "1");
});

test("members that shut down together do not wait for each other's timeout", () => {
  const { followers, owner, stage } = begin({ scopes: "=n2|n3, x:=n1|n2, y:=n3" });
  const members = [owner, ...followers];
  for (const [i, key] of ["x:k", "k", "y:k"].entries())
    members[i]!.open(0).send([["SET", key, "v".repeat(500_000)], ["SHUTDOWN"]]);
  stage.time.run(1000);
  assert.deepEqual(
    members.map(({ phase }) => phase),
    ["down", "down", "down"],
  );
});

test("at a shutdown, the followers of a scope do not stand in for a whole replica", () => {
  const { owner, stage } = begin(SCOPES);
  const replica = new SimServer(stage, 4, { replicaof: `${owner.host} ${PORT}` });
  stage.until(() => (replica.ask("GET", "x:n") === "0" ? null : "it has no copy"));
  const repair = stage.cut((_, to) => to === replica);
  owner.ask("SET", "x:n", "v".repeat(2_000_000));
  owner.open(0).send([["SHUTDOWN"]]);
  stage.time.run(500);
  repair();
  stage.time.run(1000);
  assert.equal(replica.ask("STRLEN", "x:n"), "2000000");
});

test("DEBUG POPULATE writes nothing unless the member owns all of its keys", () => {
  const { followers, owner } = begin({ scopes: "=n1, x:=n1, key:7=n2" });
  assert.match(String(followers[0]!.ask("DEBUG", "POPULATE", 3, "x")), /^-MISDIRECTED/);
  assert.equal(followers[0]!.ask("EXISTS", "x:0"), "0");
  assert.match(String(owner.ask("DEBUG", "POPULATE", 8)), /^-MISDIRECTED/);
  assert.equal(owner.ask("EXISTS", "key:0"), "0");
  assert.equal(owner.ask("DEBUG", "POPULATE", 7), "OK");
});
