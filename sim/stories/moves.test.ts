/** Stories of failovers in the middle of slot moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { unlinked, writersOf } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";

/** Of the first shard, and of the second. */
const [KEY, OTHER] = ["{b}", "{c}"];
const SLOT = slotOf(KEY);

function cluster(more: Record<string, string | number> = {}) {
  const stage = new Stage("moves");
  const directives = { "cluster-enabled": "yes", "cluster-node-timeout": 1000, appendonly: "yes" };
  const servers = [1, 2, 3, 4, 5, 6].map(
    (n) => new SimServer(stage, n, { ...directives, ...more }),
  );
  found(stage, servers);
  stage.until(() => unlinked(servers) ?? discord(servers));
  stage.time.run(500);
  const [source, dest, , sourceReplica, destReplica] = servers;
  const writer = (key: string): SimServer => {
    stage.until(() => (writersOf(servers, key).length === 1 ? null : `nobody writes ${key}`));
    return writersOf(servers, key)[0]!;
  };
  const nodes = {
    source: source!,
    dest: dest!,
    sourceReplica: sourceReplica!,
    destReplica: destReplica!,
  };
  return { ...nodes, servers, stage, writer };
}

const idOf = (server: SimServer): string => String(server.ask("CLUSTER", "MYID"));
const count = (server: SimServer) => server.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT);
const importSlot = (dest: SimServer) => dest.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);

/** Lets time pass in small steps until the last task of this server is in that state. */
function untilState({ time }: Stage, server: SimServer, state: string): void {
  for (let n = 0; n < 20_000; n++) {
    const status = String(server.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"));
    if (/state,([\w-]+)/.exec(status)?.[1] === state) return;
    time.run(0.1);
  }
  assert.fail(`the task never was in the state ${state}`);
}

for (const victim of ["source", "dest"] as const) {
  test(`a move key by key goes on after a failover of its ${victim}`, () => {
    const all = cluster();
    const { dest, source, stage } = all;
    // An import that is over must not count against the keys of a later move.
    for (const to of [dest, source]) {
      importSlot(to);
      untilState(stage, to, "completed");
      stage.time.run(200);
    }
    source.ask("RPUSH", `${KEY}moved`, "old");
    source.ask("SET", `${KEY}stays`, 1);
    assert.equal(dest.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", idOf(source)), "OK");
    assert.equal(source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", idOf(dest)), "OK");
    assert.equal(source.ask("MIGRATE", dest.host, 6379, `${KEY}moved`, 0, 1000), "OK");
    all[victim].kill();
    stage.time.run(3000);
    const [from, to] = victim === "source" ? [all.sourceReplica, dest] : [source, all.destReplica];
    assert.equal(from.ask("RPUSH", `${KEY}moved`, "new"), `-ASK ${SLOT} ${to.host}:6379`);
    assert.match(String(to.ask("CLUSTER", "NODES")), new RegExp(`\\[${SLOT}-<-${idOf(from)}]`));
    to.ask("ASKING");
    assert.deepEqual(to.ask("LRANGE", `${KEY}moved`, 0, -1), ["old"]);
    assert.equal(from.ask("GET", `${KEY}stays`), "1");
  });
}

function openSlot({ dest, source }: { dest: SimServer; source: SimServer }): void {
  source.ask("SET", KEY, 1);
  assert.equal(dest.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", idOf(source)), "OK");
  assert.equal(source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", idOf(dest)), "OK");
}

test("a replica keeps the keys of a slot that its primary died claiming", () => {
  const all = cluster();
  const { dest, destReplica, source, stage } = all;
  openSlot(all);
  assert.equal(source.ask("MIGRATE", dest.host, 6379, KEY, 0, 1000), "OK");
  const id = idOf(dest);
  dest.disk.state = "slow";
  dest.open(0).send([["CLUSTER", "SETSLOT", SLOT, "NODE", id]]);
  stage.time.run(15);
  dest.kill();
  stage.time.run(3000);
  assert.equal(destReplica.replication("role"), "master");
  assert.equal(count(destReplica), "1");
});

for (const order of ["CLUSTER FAILOVER", "SHUTDOWN"]) {
  test(`${order} waits for a MIGRATE under way`, () => {
    const all = cluster();
    const { dest, source, sourceReplica, stage } = all;
    openSlot(all);
    dest.pause();
    source.open(0).send([["MIGRATE", dest.host, 6379, KEY, 0, 5000]]);
    stage.time.run(20);
    (order === "SHUTDOWN" ? source : sourceReplica).open(0).send([order.split(" ")]);
    stage.time.run(200);
    dest.resume();
    stage.time.run(3000);
    assert.equal(sourceReplica.replication("role"), "master");
    assert.deepEqual([count(sourceReplica), count(dest)], ["0", "1"]);
  });
}

test("an import ends with the source's successor, which has not heard of the release", () => {
  const all = cluster();
  const { dest, source, sourceReplica, stage, writer } = all;
  openSlot(all);
  assert.equal(source.ask("MIGRATE", dest.host, 6379, KEY, 0, 1000), "OK");
  stage.time.run(50);
  // With the newest epoch already, the destination takes no other for its claim.
  dest.ask("CLUSTER", "BUMPEPOCH");
  stage.time.run(100);
  const repair = stage.cut((_from, to) => to === sourceReplica);
  const line = dest.open(0);
  line.send([["CLUSTER", "SETSLOT", SLOT, "NODE", idOf(dest)]]);
  stage.time.run(100);
  assert.deepEqual(line.values, []);
  sourceReplica.ask("CLUSTER", "FAILOVER", "TAKEOVER");
  stage.time.run(100);
  repair();
  stage.time.run(3000);
  assert.deepEqual(line.values, ["OK"]);
  assert.equal(writer(KEY).ask("GET", KEY), "1");
});

test("a replica drops the keys of a slot that its primary died giving away", () => {
  const { dest, source, sourceReplica, stage, writer } = cluster();
  source.ask("SET", KEY, 1);
  importSlot(dest);
  // The state lasts as long as one sync.
  dest.disk.state = "slow";
  untilState(stage, dest, "takeover");
  dest.disk.state = "sound";
  source.kill();
  stage.time.run(3000);
  assert.equal(writer(KEY), dest);
  assert.equal(sourceReplica.replication("role"), "master");
  assert.equal(sourceReplica.storedKeys, 0);
});

test("a node that has missed a move and a failover does not take the slot from its owner", () => {
  const { dest, servers, source, sourceReplica, stage, writer } = cluster();
  const absent = servers[5]!;
  const part = (other: SimServer) =>
    stage.cut((from, to) => [from, to].includes(absent) && [from, to].includes(other));
  source.ask("SET", KEY, 1);
  absent.kill();
  importSlot(dest);
  untilState(stage, dest, "completed");
  stage.time.run(200);
  sourceReplica.ask("CLUSTER", "FAILOVER");
  stage.until(() => (source.replication("role") === "slave" ? null : "no failover"));
  // It hears of the failover from the old primary, then from the owner, and then from the others.
  const repairs = [dest, ...servers.slice(2, 5)].map(part);
  absent.start();
  for (const repair of repairs) {
    stage.time.run(300);
    repair();
  }
  stage.time.run(1000);
  assert.equal(count(dest), "1");
  assert.equal(writer(KEY), dest);
  stage.until(() => discord(servers));
});

test("a restarted node that has heard only the source of a move leaves the slot to its owner", () => {
  const { dest, servers, source, stage, writer } = cluster();
  const absent = servers[5]!;
  const part = (other: SimServer) =>
    stage.cut((from, to) => [from, to].includes(absent) && [from, to].includes(other));
  source.ask("SET", KEY, 1);
  absent.kill();
  importSlot(dest);
  untilState(stage, dest, "completed");
  stage.time.run(200);
  source.ask("CLUSTER", "BUMPEPOCH");
  const repairs = [dest, ...servers.slice(2, 5)].map(part);
  absent.start();
  stage.time.run(300);
  absent.kill();
  // Its file has the source's new epoch, and now it hears the owner first.
  repairs.push(part(source));
  absent.start();
  for (const repair of repairs) {
    repair();
    stage.time.run(300);
  }
  stage.time.run(1000);
  assert.equal(count(dest), "1");
  assert.equal(writer(KEY), dest);
  stage.until(() => discord(servers));
});

test("a move outlasts a stall of its source that is longer than repl-backlog-ttl", () => {
  const all = cluster({ appendonly: "no", "cluster-node-timeout": 5000, "repl-backlog-ttl": 1 });
  const { dest, destReplica, source, sourceReplica, stage } = all;
  sourceReplica.kill();
  source.ask("SET", KEY, "old");
  destReplica.pause();
  importSlot(dest);
  stage.time.run(300);
  source.pause();
  stage.time.run(1300);
  source.resume();
  stage.time.run(300);
  assert.equal(source.ask("SET", KEY, "new"), "OK");
  destReplica.resume();
  untilState(stage, dest, "completed");
  assert.equal(dest.ask("GET", KEY), "new");
});

test("a replica takes no slots", () => {
  const { dest, sourceReplica } = cluster();
  sourceReplica.ask("CLUSTER", "DELSLOTS", SLOT);
  assert.match(String(sourceReplica.ask("CLUSTER", "ADDSLOTS", SLOT)), /^-ERR .*masters/);
  assert.equal(sourceReplica.ask("CLUSTER", "REPLICATE", idOf(dest)), "OK");
});

test("a replica that takes over without the news of a move still has the keys", () => {
  const { dest, servers, source, sourceReplica, stage, writer } = cluster();
  source.ask("SET", KEY, 1);
  stage.time.run(50);
  importSlot(dest);
  untilState(stage, dest, "takeover");
  // Its disk holds up the promotion, and the announcement.
  sourceReplica.disk.state = "slow";
  const others = servers.filter((one) => one !== source);
  const repair = stage.cut(
    (from, to) => to === sourceReplica && others.includes(from as SimServer),
  );
  sourceReplica.open(0).send([["CLUSTER", "FAILOVER", "TAKEOVER"]]);
  stage.time.run(20);
  sourceReplica.open(0).send([["CLUSTER", "BUMPEPOCH"]]);
  stage.time.run(600);
  sourceReplica.disk.state = "sound";
  repair();
  stage.time.run(3000);
  assert.equal(writer(KEY).ask("GET", KEY), "1");
});

for (const side of ["dest", "source"] as const) {
  test(`CLUSTER FAILOVER of an import's ${side} loses no write, whenever it comes`, () => {
    const timed = cluster();
    const beganMs = timed.stage.time.nowMs;
    importSlot(timed.dest);
    untilState(timed.stage, timed.dest, "completed");
    const tookMs = timed.stage.time.nowMs - beganMs;
    for (let afterMs = 0; afterMs < tookMs; afterMs += tookMs / 16) {
      const all = cluster();
      const { dest, servers, stage, writer } = all;
      const counts = new Map([KEY, OTHER].map((key) => [key, 0]));
      const lines = servers.flatMap((server) =>
        [KEY, OTHER].map((key) => {
          const line = server.open(0);
          line.onReply = () => {
            const acknowledged = line.values.splice(0).filter((value) => Number(value) > 0);
            counts.set(key, counts.get(key)! + acknowledged.length);
          };
          return () => line.isDestroyed || line.send([["INCR", key]]);
        }),
      );
      const stop = stage.time.timers.every(2, () => lines.map((send) => send()));
      stage.time.run(10);
      dest.open(0).send([["CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT]]);
      stage.time.run(afterMs);
      all[`${side}Replica`].open(0).send([["CLUSTER", "FAILOVER"]]);
      stage.time.run(400);
      stop();
      stage.time.run(6000);
      for (const [key, acknowledged] of counts)
        assert.ok(
          Number(writer(key).ask("GET", key)) >= acknowledged,
          `${key} after ${afterMs} ms`,
        );
    }
  });
}

/** Opens the slot with a list that goes in pieces, and returns its length. */
function openWithLarge(all: ReturnType<typeof cluster>): string {
  const words = Array.from({ length: 1000 }, (_, n) => `${n}`.padEnd(100));
  for (let n = 0; n < 5; n++) all.source.ask("RPUSH", `${KEY}large`, ...words);
  openSlot(all);
  all.stage.time.run(200);
  return "5000";
}

function asking(server: SimServer, ...words: (string | number)[]) {
  server.ask("ASKING");
  return server.ask(...words);
}

test("half of a large value is never under its key, and does not stay", () => {
  const all = cluster();
  const { dest, source, sourceReplica, stage } = all;
  const length = openWithLarge(all);
  source.open(0).send([["MIGRATE", dest.host, 6379, `${KEY}large`, 0, 1000]]);
  for (let n = 0; n < 1000 && count(dest) === "0"; n++) stage.time.run(0.1);
  assert.equal(count(dest), "1");
  source.kill();
  stage.time.run(3000);
  assert.equal(sourceReplica.ask("LLEN", `${KEY}large`), length);
  assert.equal(sourceReplica.ask("DEL", `${KEY}large`), "1");
  assert.equal(asking(dest, "RPUSH", `${KEY}large`, "new"), "1");
  const [copy] = dest.ask("KEYS", "*:migrating:*") as string[];
  assert.ok(Number(asking(dest, "TTL", copy!)) > 0);
});

for (const denied of [null, "-eval", "-rename", "-multi", "-unlink"]) {
  test(`a large value arrives whole where the target's user has ${denied ?? "all rights"}`, () => {
    const all = cluster();
    const { dest, source } = all;
    const length = openWithLarge(all);
    // Without RESTORE-RENAME, a script renames the copy.
    const rules = denied === null ? ["+@all"] : ["+@all", "-restore-rename", denied];
    dest.ask("ACL", "SETUSER", "mover", "on", ">secret", "~*", ...rules);
    const migrate = ["MIGRATE", dest.host, 6379, `${KEY}large`, 0, 1000];
    assert.equal(source.ask(...migrate, "AUTH2", "mover", "secret"), "OK");
    assert.equal(asking(dest, "LLEN", `${KEY}large`), length);
    assert.equal(asking(dest, "TTL", `${KEY}large`), "-1");
    assert.equal(count(dest), "1");
    const wasWhole = String(dest.ask("INFO", "commandstats")).includes("restore-asking");
    assert.equal(wasWhole, denied !== null);
  });
}

test("in an importing slot, a transaction on one missing key is not refused", () => {
  const all = cluster();
  openSlot(all);
  const line = all.dest.open(0);
  const twice = (other: string) => [
    ["ASKING"],
    ["MULTI"],
    ["INCR", KEY],
    ["INCR", other],
    ["EXEC"],
  ];
  line.send([...twice(`${KEY}other`), ...twice(KEY)]);
  all.stage.time.run(50);
  assert.match(String(line.values[4]), /^-TRYAGAIN/);
  assert.deepEqual(line.values[9], ["1", "2"]);
});

for (const key of [KEY, `${KEY}large`]) {
  test(`a source that is demoted within the MIGRATE of ${key} keeps what its primary has`, () => {
    const all = cluster();
    const { dest, source, sourceReplica, stage } = all;
    openWithLarge(all);
    dest.pause();
    const line = source.open(0);
    line.send([["MIGRATE", dest.host, 6379, key, 0, 5000]]);
    stage.time.run(20);
    sourceReplica.ask("CLUSTER", "FAILOVER", "TAKEOVER");
    stage.time.run(300);
    dest.resume();
    stage.time.run(1000);
    assert.deepEqual([count(sourceReplica), count(source)], ["2", "2"]);
    assert.match(String(line.values), /^-READONLY/);
    assert.equal(count(dest), key === KEY ? "1" : "0");
  });
}

test("a waiting XREADGROUP follows its stream to the destination", () => {
  const all = cluster();
  const { dest, source, stage } = all;
  const stream = `${KEY}stream`;
  source.ask("XGROUP", "CREATE", stream, "group", "$", "MKSTREAM");
  const line = source.open(0);
  line.send([["XREADGROUP", "GROUP", "group", "reader", "BLOCK", 0, "STREAMS", stream, ">"]]);
  openSlot(all);
  stage.time.run(500);
  assert.deepEqual(line.values, []);
  assert.equal(source.ask("MIGRATE", dest.host, 6379, stream, 0, 1000), "OK");
  stage.time.run(500);
  assert.deepEqual(line.values, [`-ASK ${SLOT} ${dest.host}:6379`]);
});

/** Stops the destination while the source holds the slot for it. */
function holdSlot({ dest, source, stage }: ReturnType<typeof cluster>): void {
  importSlot(dest);
  untilState(stage, source, "handoff");
  dest.pause();
}

test("a waiting XREADGROUP claims nothing while its slot is handed over", () => {
  const all = cluster();
  const { dest, source, stage } = all;
  const read = ["XREADGROUP", "GROUP", "group"];
  source.ask("XADD", KEY, "1-1", "field", "value");
  source.ask("XGROUP", "CREATE", KEY, "group", 0);
  source.ask(...read, "first", "STREAMS", KEY, ">");
  const line = source.open(0);
  line.send([[...read, "second", "BLOCK", 0, "CLAIM", 400, "STREAMS", KEY, ">"]]);
  holdSlot(all);
  stage.time.run(600);
  dest.resume();
  stage.time.run(1000);
  assert.deepEqual(line.values, [`-MOVED ${SLOT} ${dest.host}:6379`]);
});

test("a MIGRATE does not succeed once its slot is handed over with the key", () => {
  const all = cluster();
  const { dest, source, stage } = all;
  const target = new SimServer(stage, 7, {});
  source.ask("SET", KEY, 1);
  target.pause();
  const line = source.open(0);
  line.send([["MIGRATE", target.host, 6379, KEY, 0, 5000]]);
  importSlot(dest);
  untilState(stage, dest, "completed");
  target.resume();
  stage.time.run(500);
  assert.match(String(line.values), /^-READONLY/);
  assert.equal(dest.ask("GET", KEY), "1");
});

/** A primary whose MIGRATE waits for its target. */
function migrating() {
  const stage = new Stage("moves");
  const [primary, target] = [new SimServer(stage, 1, {}), new SimServer(stage, 2, {})];
  const replica = new SimServer(stage, 3, { replicaof: `${primary.host} 6379` });
  stage.until(() => unlinked([primary, replica]));
  primary.ask("SET", KEY, 1);
  target.pause();
  const line = primary.open(0);
  line.send([["MIGRATE", target.host, 6379, KEY, 0, 60_000]]);
  stage.time.run(50);
  return { line, primary, replica, stage, target };
}

test("a MIGRATE deletes nothing after the last write of a FAILOVER", () => {
  const { line, primary, replica, stage, target } = migrating();
  replica.pause();
  primary.ask("SET", OTHER, 1);
  primary.ask("FAILOVER");
  stage.time.run(50);
  target.resume();
  stage.time.run(50);
  assert.match(String(line.values), /^-READONLY/);
  assert.equal(primary.ask("GET", KEY), "1");
});

test("a MIGRATE does not go on after its server was a replica for a while", () => {
  const { line, primary, replica, stage, target } = migrating();
  replica.ask("REPLICAOF", "NO", "ONE");
  primary.ask("SET", OTHER, 1);
  primary.ask("REPLICAOF", replica.host, 6379);
  stage.until(() => unlinked([replica, primary]));
  primary.ask("REPLICAOF", "NO", "ONE");
  target.resume();
  stage.time.run(500);
  assert.match(String(line.values), /^-READONLY/);
  assert.equal(primary.ask("GET", KEY), "1");
});

for (const side of ["source", "dest"] as const) {
  test(`the ${side} of an open slot replays commands with several keys`, () => {
    const all = cluster();
    const { dest, source, stage } = all;
    openWithLarge(all);
    source.ask("CLUSTER", "SETSLOT", SLOT, "STABLE");
    source.ask("MSET", `${KEY}a`, 1, `${KEY}b`, 2);
    openSlot(all);
    assert.equal(source.ask("MIGRATE", dest.host, 6379, `${KEY}large`, 0, 1000), "OK");
    all[side].kill();
    all[side].disk.state = "slow";
    all[side].start();
    stage.time.run(3000);
    assert.equal(count(all[side]), side === "source" ? "3" : "1");
  });
}

for (const then of ["is elected", "is linked again", "loses its power"]) {
  test(`a move waits for a cut-off replica of the destination until that ${then}`, () => {
    const { dest, destReplica, source, stage, writer } = cluster();
    source.ask("SET", KEY, "old");
    const heal = stage.cut((...ends) => ends.includes(dest) && ends.includes(destReplica));
    importSlot(dest);
    stage.time.run(6000);
    assert.equal(writer(KEY).name, source.name);
    if (then === "is elected") dest.kill();
    else if (then === "is linked again") heal();
    else destReplica.cutPower();
    // The replica is silent, so it may stand until its data is too old.
    stage.time.run(then === "loses its power" ? 20_000 : 10_000);
    assert.equal(writer(KEY).name, (then === "is elected" ? source : dest).name);
    assert.equal(writer(KEY).ask("GET", KEY), "old");
  });
}

test("a move waits for a failed replica of the destination that may yet be elected", () => {
  const { dest, destReplica, source, stage, writer } = cluster();
  source.ask("SET", KEY, "old");
  destReplica.pause();
  stage.until(() => (/slave,fail /.test(String(dest.ask("CLUSTER", "NODES"))) ? null : "no FAIL"));
  dest.ask("CLIENT", "KILL", "TYPE", "replica");
  importSlot(dest);
  stage.time.run(2000);
  dest.kill();
  destReplica.resume();
  stage.until(() => (destReplica.replication("role") === "master" ? null : "no election"));
  stage.time.run(2000);
  assert.equal(writer(KEY).ask("GET", KEY), "old");
});

test("an online replica that cannot be elected does not count in place of a cut-off one", () => {
  const { dest, destReplica, source, stage, writer } = cluster();
  const outsider = new SimServer(stage, 7, { replicaof: `${dest.host} ${PORT}` });
  stage.until(() => (outsider.replication("master_link_status") === "up" ? null : "no link"));
  source.ask("SET", KEY, "old");
  stage.cut((...ends) => ends.includes(dest) && ends.includes(destReplica));
  importSlot(dest);
  stage.time.run(6000);
  dest.kill();
  stage.time.run(10_000);
  assert.equal(writer(KEY).ask("GET", KEY), "old");
});

test("an import tells that its source cannot save the task, and goes on once it can", () => {
  const { dest, source, stage, writer } = cluster({ appendonly: "no" });
  source.ask("SET", KEY, 1);
  source.disk.state = "failing";
  importSlot(dest);
  for (let n = 0; n < 5; n++) {
    stage.time.run(2000);
    const status = String(dest.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"));
    assert.match(status, /last_error,the source: ERR error saving the migration/);
  }
  assert.equal(writer(KEY), source);
  source.disk.state = "sound";
  stage.time.run(6000);
  assert.equal(writer(KEY), dest);
  assert.equal(count(dest), "1");
});
