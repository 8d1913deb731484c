/** Stories in which the files must hold a whole dataset, whatever the operator does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHeaps } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure, pair } from "./pair.ts";

const LOGGED = { appendonly: "yes", appendfsync: "always" };

/** The replica had one key, and is a third into the three seconds that its load takes. */
function loading(directives: Directives) {
  const story = pair({ ...directives, "repl-timeout": 60 });
  const { follow, reach, replica, stage } = story;
  replica.ask("SET", "old", 1);
  replica.ask("SAVE");
  replica.ask("SET", "old", 2);
  replica.ask("CONFIG", "SET", "key-load-delay", 10_000);
  follow();
  reach(replica, "loading", "1");
  stage.time.run(1000);
  return story;
}

for (const [name, value] of [
  ["save", "1 1"],
  ["appendonly", "yes"],
] as const) {
  test(`${name}: no file is made of half a full sync`, () => {
    const { replica, restart, stage } = loading({});
    replica.ask("CONFIG", "SET", name, value);
    stage.time.run(1500);
    restart(replica, { [name]: value });
    assert.equal(replica.ask("DBSIZE"), "1");
  });
}

/** The primary's snapshot has a database that the replica lacks. */
function failedLoad(directives: Directives) {
  const story = pair(directives);
  const { follow, primary, replica, restart, stage } = story;
  restart(replica, { databases: 1 });
  replica.ask("SET", "old", 1);
  replica.ask("SAVE");
  replica.ask("SET", "old", 2);
  primary.ask("MOVE", "key:1", 1);
  follow();
  stage.until(() => (replica.ask("DBSIZE") === "0" ? null : "the load has not failed"));
  primary.kill();
  stage.time.run(3000);
  return story;
}

test("a replica that is promoted after a failed load logs what it has, not what it had", () => {
  const { replica, restart, stage } = failedLoad(LOGGED);
  replica.ask("REPLICAOF", "NO", "ONE");
  assert.equal(replica.ask("RPUSH", "old", "a"), "1");
  stage.time.run(1000);
  restart(replica);
  assert.deepEqual(replica.ask("LRANGE", "old", 0, -1), ["a"]);
});

test("a failed load leaves the old data in the files", () => {
  for (const directives of [LOGGED, { save: "2 1" }]) {
    const { replica, restart } = failedLoad(directives);
    replica.ask("SHUTDOWN");
    assert.equal(replica.phase, "down");
    restart(replica);
    assert.deepEqual(replica.ask("KEYS", "*"), ["old"]);
  }
});

test("a shutdown right after a full sync keeps what that has brought", () => {
  const { follow, replica, restart, stage } = pair(LOGGED);
  follow();
  while (replica.replication("master_link_status") !== "up") stage.time.run(1);
  replica.ask("SHUTDOWN");
  assert.equal(replica.phase, "down");
  restart(replica);
  assert.equal(replica.ask("DBSIZE"), "300");
});

test("always: a replica that is promoted right after a full sync loses no acknowledged write", () => {
  const { follow, level, replica, restart } = pair(LOGGED);
  replica.ask("CONFIG", "SET", "rdb-key-save-delay", 5000);
  follow();
  level();
  replica.ask("REPLICAOF", "NO", "ONE");
  assert.equal(replica.askWithin(5000, ["SET", "new", 1]), "OK");
  restart(replica);
  assert.equal(replica.ask("DBSIZE"), "301");
});

test("a shutdown right after `appendonly yes` writes the log, or is refused", () => {
  const { primary, restart } = pair();
  primary.disk.state = "full";
  primary.ask("CONFIG", "SET", "appendonly", "yes");
  assert.match(String(primary.ask("SHUTDOWN")), /Errors trying to SHUTDOWN/);
  primary.disk.state = "sound";
  primary.ask("SHUTDOWN");
  assert.equal(primary.phase, "down");
  restart(primary, LOGGED);
  assert.equal(primary.ask("DBSIZE"), "300");
});

test("a log that is turned off and on again on a slow disk goes on", () => {
  const { follow, level, primary, reach, restart, stage } = pair({
    appendonly: "yes",
    appendfsync: "no",
  });
  follow();
  level();
  const { delayMs } = primary.disk;
  primary.disk.delayMs = () => 1000;
  primary.ask("CONFIG", "SET", "appendonly", "no");
  reach(primary, "aof_enabled", "0");
  primary.disk.delayMs = delayMs;
  primary.ask("CONFIG", "SET", "appendonly", "yes");
  stage.time.run(3000);
  primary.ask("SET", "new", 1);
  stage.time.run(1000);
  restart(primary);
  assert.equal(primary.ask("GET", "new"), "1");
});

test("a new log does not write into the files of an earlier one", () => {
  const { reach, replica, restart } = pair(LOGGED);
  replica.ask("SET", "old", 1);
  restart(replica, { appendonly: "no", "rdb-key-save-delay": 1e6 });
  replica.ask("DEBUG", "POPULATE", 100);
  replica.ask("CONFIG", "SET", "appendonly", "yes");
  reach(replica, "aof_enabled", "1");
  replica.ask("SET", "new", 1);
  restart(replica, LOGGED);
  assert.deepEqual(replica.ask("KEYS", "*"), ["old"]);
});

test("a rewrite that SWAPDB has ended begins again", () => {
  const { primary, reach, slow, stage } = pair(LOGGED);
  const before = Number(figure(primary, "aof_rewrites"));
  slow(2);
  primary.ask("BGREWRITEAOF");
  stage.time.run(200);
  primary.ask("SWAPDB", 0, 1);
  reach(primary, "aof_rewrites", String(before + 1));
});

test("a BGSAVE that is slow to sync does not replace the snapshot of a shutdown", () => {
  const { replica: server, restart, stage } = pair();
  // Each file takes an append, a sync and a rename.
  const delays = [1, 100];
  server.disk.delayMs = () => delays.shift() ?? 1;
  server.ask("BGSAVE");
  stage.time.run(10);
  server.ask("SET", "new", 1);
  // The first base holds the shutdown up behind its snapshot.
  server.ask("DEBUG", "PAUSE-CRON", 1);
  server.ask("CONFIG", "SET", "appendonly", "yes");
  server.ask("SHUTDOWN", "SAVE");
  restart(server);
  assert.equal(server.ask("GET", "new"), "1");
});

for (const policy of ["noeviction", "allkeys-lru"]) {
  test(`${policy}: limits for clients hold neither for the log nor for a primary's stream`, () => {
    const { follow, level, primary, replica, restart } = pair(LOGGED);
    const limits = {
      maxmemory: 1 << 20,
      "maxmemory-policy": policy,
      "proto-max-bulk-len": 1 << 20,
    };
    restart(replica, limits);
    follow();
    level();
    primary.ask("SET", "big", "x".repeat(2 << 20));
    primary.ask("APPEND", "big", "y");
    primary.ask("SETBIT", "big", 12 << 20, 1);
    level();
    restart(primary, limits);
    // Only what is evicted after the load is logged as gone.
    primary.ask("CONFIG", "SET", "maxmemory", 0);
    primary.ask("SET", "last", 1);
    const digest = primary.ask("DEBUG", "DIGEST");
    restart(primary, { maxmemory: 0, "proto-max-bulk-len": 1 << 29 });
    assert.equal(primary.ask("DEBUG", "DIGEST"), digest);
  });
}

test("replicas hear of a key that was past its time at a DEBUG RELOAD", () => {
  const { follow, level, primary, replica, stage } = pair();
  follow();
  level();
  primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  primary.ask("SET", "old", 1, "PX", 10);
  stage.time.run(100);
  primary.ask("DEBUG", "RELOAD");
  primary.ask("INCR", "old");
  stage.time.run(100);
  assert.equal(replica.ask("GET", "old"), "1");
});

test("a restarted primary takes no write before it logs for its replicas again", () => {
  const { follow, level, primary, restart, stage } = pair();
  follow();
  level();
  primary.ask("SHUTDOWN", "SAVE");
  const replies: unknown[] = [];
  // Stands in for a client of another thread, which does not wait for the end of this turn.
  stage.note = (text) => {
    if (text.includes("backlog created")) replies.push(primary.askWithin(0, ["SET", "new", 1]));
  };
  restart(primary);
  assert.match(String(replies), /^-LOADING/);
  level();
});

test("writes go on after a failed BGSAVE once the disk has room, though nothing has changed", () => {
  const { replica: server, stage } = pair({ save: "3600 1" });
  server.disk.state = "full";
  server.ask("BGSAVE");
  stage.time.run(100);
  assert.match(String(server.ask("SET", "key", 1)), /^-MISCONF/);
  server.disk.state = "sound";
  stage.time.run(7000);
  assert.equal(server.ask("SET", "key", 1), "OK");
});

test("DEBUG loads neither a log that lacks writes, nor in the middle of a full sync", () => {
  const { replica: server } = pair({ appendonly: "yes" });
  server.disk.state = "full";
  server.ask("SET", "key", 1);
  assert.match(String(server.ask("DEBUG", "LOADAOF")), /^-ERR/);
  assert.equal(server.ask("GET", "key"), "1");
  assert.match(String(loading({}).replica.ask("DEBUG", "RELOAD")), /^-ERR/);
});

test("INFO says loading until commands are served, which client libraries rely on", () => {
  const { replica, stage } = pair();
  replica.kill();
  replica.directives = LOGGED;
  replica.start();
  assert.equal(figure(replica, "loading"), "1");
  while (figure(replica, "loading") === "1") stage.time.run(0.1);
  assert.equal(replica.ask("PING"), "PONG");
});

test("with save points, flushed keys stay away after a crash, on a replica too", () => {
  const { follow, level, primary, replica, restart, stage } = pair({ save: "900 1" });
  follow();
  level();
  for (const server of [primary, replica]) server.ask("SAVE");
  primary.ask("FLUSHALL");
  assert.equal(figure(primary, "rdb_changes_since_last_save"), "0");
  stage.until(() => (replica.ask("DBSIZE") === "0" ? null : "the replica has keys"));
  primary.kill();
  for (const server of [replica, primary]) {
    restart(server);
    assert.equal(server.ask("DBSIZE"), "0");
  }
});

test("a snapshot that FLUSHALL overtakes does not bring the keys back", () => {
  const { primary, reach, restart, slow, stage } = pair({ save: "900 1" });
  slow(10);
  primary.ask("BGSAVE");
  stage.time.run(1000);
  assert.equal(figure(primary, "rdb_bgsave_in_progress"), "1");
  primary.ask("FLUSHALL");
  reach(primary, "rdb_bgsave_in_progress", "0");
  assert.equal(figure(primary, "rdb_last_bgsave_status"), "ok");
  restart(primary);
  assert.equal(primary.ask("DBSIZE"), "0");
});

test("a snapshot that ends within a value leaves no memory behind", () => {
  const { primary } = pair();
  primary.ask("FLUSHALL");
  primary.ask("RPUSH", "list", ...Array.from({ length: 100 }, () => "x".repeat(200)));
  assert.equal(primary.ask("SAVE"), "OK");
  const file = primary.disk.files.get("/data/dump.rdb")!;
  file.truncate(file.size - 1000);
  assert.match(String(primary.ask("DEBUG", "RELOAD", "NOSAVE")), /^-ERR/);
  checkHeaps([primary]);
});

for (const hasWritten of [true, false]) {
  const what = hasWritten ? "rewrites its log for" : "keeps its log without";
  test(`a promoted replica ${what} writes of its own`, () => {
    const { follow, level, primary, replica, restart, stage } = pair({
      appendonly: "yes",
    });
    follow();
    level();
    primary.ask("SET", "own", 1);
    level();
    stage.time.run(500);
    const setReadOnly = (value: string) => ["CONFIG", "SET", "replica-read-only", value];
    const own = hasWritten ? ["APPEND", "own", 2] : ["PING"];
    replica.open(0).send([setReadOnly("no"), own, setReadOnly("yes")]);
    stage.time.run(50);
    replica.ask("CONFIG", "SET", "rdb-key-save-delay", 1000);
    const rewrites = figure(replica, "aof_rewrites");
    replica.ask("REPLICAOF", "NO", "ONE");
    assert.equal(replica.ask("APPEND", "own", 3), hasWritten ? "3" : "2");
    assert.equal(figure(replica, "aof_rewrites") !== rewrites, hasWritten);
    restart(replica);
    assert.equal(replica.ask("GET", "own"), hasWritten ? "123" : "13");
  });
}

test("a whole replica of a member with scopes has a FLUSHALL in its snapshot", () => {
  const stage = new Stage("flush");
  const member = { "quorum-node-id": "n1", "quorum-peers": `n1@10.0.0.1:${PORT}`, scopes: "x:=n1" };
  const owner = new SimServer(stage, 1, member);
  const replica = new SimServer(stage, 2, { save: "900 1" });
  stage.time.run(6000);
  assert.equal(owner.ask("SET", "x:gone", "v"), "OK");
  replica.ask("REPLICAOF", owner.host, PORT);
  stage.time.run(500);
  const isSaved = (): boolean => replica.disk.files.get("/data/dump.rdb")!.bytes.includes("x:gone");
  assert(isSaved());
  owner.ask("FLUSHALL");
  stage.time.run(50);
  assert(!isSaved());
});
