/** FLUSHDB, FLUSHALL and SWAPDB reach the followers of scopes through their streams. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ScopeFeed } from "../../src/replication/filtered/scope-feed.ts";
import { checkHeaps } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES as QUORUM } from "../worlds/quorum.ts";
import { keepOut } from "./scoped.ts";

const REQUESTS = ["FLUSHDB", "FLUSHALL", "SWAPDB 0 1"];

function say(server: SimServer, lines: string): void {
  for (const line of lines.split("; "))
    assert.doesNotMatch(String(server.ask(...line.split(" ")) ?? "-"), /^-/, line);
}

function digest(server: SimServer): unknown {
  return server.ask("DEBUG", "DIGEST");
}

/** Both scopes have keys in database 0, in database 1, and in both. */
function begin(keys: number, directives: Directives = {}) {
  const stage = new Stage("scope flushes");
  const all = { ...QUORUM, appendfsync: "everysec", scopes: "=n1|n2, x:=n1|n2", ...directives };
  const member = (n: number): SimServer =>
    new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1);
  const [owner, follower, reader] = [member(1), member(2), member(3)];
  stage.time.run(2500);
  for (const x of ["x:", ""]) {
    say(owner, `SELECT 1; SET ${x}one 1 EX 900; SETRANGE ${x}both 100000 v; SET ${x}both\0~0 1`);
    say(owner, `SELECT 0; HSET ${x}both f ${"v".repeat(200)}; HEXPIRE ${x}both 900 FIELDS 1 f`);
    say(owner, `DEBUG POPULATE ${keys / 2} ${x}key`);
  }
  const level = (): void => {
    assert.equal(owner.ask("WAIT", 2, 0), "2");
    for (const one of [follower, reader]) assert.equal(digest(one), digest(owner));
  };
  level();
  const hasCopied = (): boolean => stage.events.some((event) => event.includes("needs a new copy"));
  return { stage, owner, follower, reader, level, hasCopied };
}

function logOf({ disk }: SimServer) {
  return [...disk.files].findLast(([path]) => path.endsWith(".incr.aof"))![1];
}

for (const request of REQUESTS) {
  const call = (line: string): string => `redis.call('${line.replaceAll(" ", "','")}');`;
  const steps = ["INCR x:a", "INCR a", request, "INCR x:b", "INCR b"];
  const forms = {
    "by itself": steps.join("; "),
    "in a transaction": `MULTI; ${steps.join("; ")}; EXEC`,
    "in a script": `EVAL ${steps.map(call).join("")}return(1) 0`,
  };
  for (const [form, lines] of Object.entries(forms)) {
    test(`a large ${request} ${form} reaches a follower, its file and its replica without a copy`, () => {
      const { follower, hasCopied, level, owner, reader, stage } = begin(10_002);
      const replica = new SimServer(stage, 4, { replicaof: `${follower.host} ${PORT}` });
      stage.until(() => (replica.ask("EXISTS", "both") === "1" ? null : "it has no copy"));
      const before = logOf(follower).size;
      say(owner, lines);
      level();
      assert(!hasCopied());
      stage.time.run(500);
      assert(logOf(follower).size < before + 1000, "it went key by key");
      const wanted = digest(owner);
      assert.equal(digest(replica), wanted);
      checkHeaps([follower, replica]);
      for (const one of [owner, reader, follower]) one.kill();
      follower.start();
      stage.time.run(500);
      assert.equal(digest(follower), wanted);
    });
  }

  test(`a write after a large ${request} outlives the owner, though no copy can be stored`, () => {
    const { follower, owner, reader, stage } = begin(10_002);
    for (const { disk } of [follower, reader]) disk.refuses = (_, path) => path.includes(".copy");
    say(owner, `${request}; SET x:n 1`);
    owner.kill();
    stage.until(() => (follower.takesWrite("x:probe") ? null : "nobody writes"));
    assert.deepEqual(follower.ask("MGET", "x:n", "x:key:0"), ["1", null]);
  });

  test(`${request} spares the keys of a group that lags, and of one that is ahead`, (t) => {
    const { follower, level, owner, stage } = begin(10);
    const held = keepOut(t, stage, 0);
    const flushes = Array.from({ length: 5 }, () => request.split(" "));
    owner.open(0).send([...flushes, ["SET", "x:n", 1]]);
    stage.time.run(1500);
    assert.deepEqual(follower.ask("MGET", "x:n", "x:key:0", "key:0"), ["1", null, "value:0"]);
    held.restore();
    say(owner, "SET n 1");
    level();
  });

  test(`a follower whose file ends within a ${request} has the keys from before it`, (t) => {
    const { follower, owner, reader, stage } = begin(10_002);
    const [wanted, before] = [digest(owner), logOf(follower).size];
    keepOut(t, stage, 0);
    owner.open(0).send([request.split(" ")]);
    stage.time.run(1500);
    assert.notEqual(digest(follower), wanted);
    for (const one of [owner, reader, follower]) one.kill();
    logOf(follower).truncate((before + logOf(follower).size) >> 1);
    follower.start();
    stage.time.run(500);
    assert.equal(digest(follower), wanted);
  });

  test(`a follower's rewrite goes on through a ${request} in a transaction`, () => {
    const { follower, level, owner, reader, stage } = begin(500);
    say(follower, "CONFIG SET rdb-key-save-delay 1000; BGREWRITEAOF");
    stage.time.run(200);
    say(owner, `MULTI; ${request}; INCR x:n; EXEC`);
    level();
    stage.time.run(2000);
    assert.match(String(follower.ask("INFO", "persistence")), /aof_last_bgrewrite_status:ok/);
    const wanted = digest(owner);
    for (const one of [owner, reader, follower]) one.kill();
    follower.start();
    stage.time.run(500);
    assert.equal(digest(follower), wanted);
  });
}

for (const replicas of [0, 1]) {
  test(`followers agree after random flushes, swaps and lost links (min-sync-replicas ${replicas})`, (t) => {
    const begun = t.mock.method(ScopeFeed.prototype, "begin").mock;
    const scopes = "=n1|n2, x:=n1|n2, y:=n1|n2";
    const { follower, hasCopied, level, owner, stage } = begin(10, {
      scopes,
      "min-sync-replicas": replicas,
    });
    const { random } = stage;
    const request = (): (string | number)[] => {
      if (random.chance(0.2)) return ["SELECT", random.below(3)];
      if (random.chance(0.2)) return ["SWAPDB", random.below(3), random.below(3)];
      if (random.chance(0.05)) return [random.pick(["FLUSHDB", "FLUSHALL"])];
      return ["RPUSH", random.pick(["", "x:", "y:"]) + random.below(3), random.below(1000)];
    };
    const line = owner.open(0);
    for (let round = 0; round < 20; round++) {
      for (let n = 0; n < 10; n++) {
        const some = Array.from({ length: 4 }, request);
        line.send(random.chance(0.3) ? [["MULTI"], ...some, ["EXEC"]] : some);
        stage.time.run(random.float() * 2);
        const feed = random.pick(begun.calls.slice(-2)).this as ScopeFeed;
        if (random.chance(0.05)) feed.close();
        else if (random.chance(0.1)) feed.joined.get(random.below(3))?.close();
      }
      stage.time.run(500);
      level();
    }
    assert(!hasCopied());
    checkHeaps([follower]);
  });
}
