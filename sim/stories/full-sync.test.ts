/** Stories of snapshots that are slow, broken off or not needed any more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHeaps } from "../nodes/checks.ts";
import { figure, pair } from "./pair.ts";

for (const way of ["on-empty-db", "swapdb"]) {
  test(`${way}: a full sync needs no disk on either end`, () => {
    const { follow, level, primary, replica } = pair({ "repl-diskless-load": way });
    primary.disk.state = "full";
    replica.disk.state = "full";
    follow();
    level();
    assert.equal(figure(primary, "sync_full"), "1");
  });

  test(`${way}: a sync that breaks off within a value leaves nothing of it`, () => {
    const { follow, primary, reach, replica, stage } = pair({ "repl-diskless-load": way });
    primary.ask("FLUSHALL");
    for (let n = 0; n < 100; n++) primary.ask("SET", `key${n}`, n);
    const fields = Array.from({ length: 8000 }, (_, n) => String(n).padEnd(500));
    primary.ask("HSET", "hash", ...fields);
    if (way === "swapdb") replica.ask("SET", "old", 1);
    follow();
    while (!(Number(figure(replica, "loading_loaded_bytes")) > 0)) stage.time.run(0.5);
    primary.cutPower();
    reach(replica, "loading", "0");
    assert.deepEqual(replica.ask("KEYS", "*"), way === "swapdb" ? ["old"] : []);
    checkHeaps([replica]);
  });
}

test("swapdb: a replica serves its old data until the new is whole", () => {
  const { follow, level, primary, reach, replica, slow } = pair({
    "repl-diskless-load": "swapdb",
    "repl-backlog-size": 16384,
  });
  follow();
  level();
  replica.pause();
  primary.ask("CLIENT", "KILL", "TYPE", "replica");
  primary.ask("SET", "new", "x".repeat(5 << 20));
  slow(5);
  replica.resume();
  reach(replica, "async_loading", "1");
  assert.equal(figure(replica, "loading"), "0");
  assert.equal(replica.ask("DBSIZE"), "300");
  assert.equal(replica.ask("FCALL", "f", 0), "1");
  assert.match(String(replica.ask("REPLICAOF", "NO", "ONE")), /^-LOADING/);
  level();
});

test("a replica that takes nothing of its snapshot is closed, and frees the next snapshot", () => {
  const { follow, level, primary, reach, replica, slow, stage } = pair();
  slow(1);
  follow();
  reach(replica, "master_sync_in_progress", "1");
  const repair = stage.cut(() => true);
  assert.equal(primary.askWithin(10_000, ["SAVE"]), "OK");
  assert.ok(stage.events.some((event) => event.includes("timedout replica (full sync)")));
  repair();
  level();
});

test("a snapshot for replicas ends with the last of them, and leaves no file", () => {
  for (const diskless of ["yes", "no"]) {
    const { follow, primary, reach, replica, slow } = pair({ "repl-diskless-sync": diskless });
    slow(1000);
    follow();
    reach(replica, "master_sync_in_progress", "1");
    assert.equal(figure(primary, "rdb_bgsave_in_progress"), "1");
    replica.ask("REPLICAOF", "NO", "ONE");
    reach(primary, "rdb_bgsave_in_progress", "0");
    assert.deepEqual([...primary.disk.files.keys(), ...replica.disk.files.keys()], []);
  }
});

test("a sync that stalls while too many changed keys are kept is tried again through a file", () => {
  const { follow, level, primary, reach, replica, slow, stage } = pair({
    "snapshot-copy-limit": 50_000,
  });
  slow(1);
  follow();
  reach(replica, "master_sync_in_progress", "1");
  const repair = stage.cut(() => true);
  stage.time.run(300);
  primary.ask("DEL", ...Array.from({ length: 300 }, (_, n) => `key:${n}`));
  reach(primary, "rdb_bgsave_in_progress", "0");
  repair();
  level();
  assert.ok(stage.events.some((event) => event.includes("target: disk")));
});

test("a replica saves what a full sync without a file has brought", () => {
  const { follow, level, reach, replica } = pair({ save: "1 1", "repl-diskless-load": "swapdb" });
  follow();
  level();
  reach(replica, "rdb_saves", "1");
});

test("a snapshot goes on through SWAPDB", () => {
  const { primary, reach, slow, stage } = pair({ save: "900 1" });
  slow(5);
  primary.ask("BGSAVE");
  stage.time.run(10);
  primary.ask("SWAPDB", 0, 1);
  reach(primary, "rdb_saves", "1");
  assert.equal(primary.ask("SET", "key", 1), "OK");
});

test("a shutdown waits for the first base of the log", () => {
  const { primary, reach, slow, stage } = pair();
  slow(5);
  primary.ask("CONFIG", "SET", "appendonly", "yes");
  reach(primary, "aof_enabled", "1");
  primary.askWithin(5000, ["SHUTDOWN"]);
  assert.equal(primary.phase, "down");
  primary.directives = { appendonly: "yes" };
  primary.start();
  stage.time.run(1000);
  assert.equal(primary.ask("DBSIZE"), "300");
});

test("a shutdown lets a full sync end", () => {
  const { follow, primary, reach, replica, slow, stage } = pair({});
  slow(1);
  follow();
  reach(replica, "master_sync_in_progress", "1");
  primary.askWithin(10_000, ["SHUTDOWN"]);
  assert.equal(primary.phase, "down");
  stage.time.run(1000);
  assert.equal(replica.ask("DBSIZE"), "300");
});

for (const files of [{ save: "3600 1" }, { save: "", appendonly: "yes" }] as const) {
  test(`a replica that shuts down keeps the snapshot it loads: ${Object.keys(files)}`, () => {
    const { follow, primary, reach, replica, stage } = pair(files);
    replica.ask("CONFIG", "SET", "key-load-delay", 1000);
    follow();
    reach(replica, "loading", "1");
    primary.kill();
    replica.askWithin(5000, ["SHUTDOWN"]);
    assert.equal(replica.phase, "down");
    replica.start();
    stage.time.run(1000);
    assert.equal(replica.ask("DBSIZE"), "300");
  });
}

test("a shutdown gives up on the snapshot of a replica that is cut off", () => {
  const directives = { "repl-timeout": 600, "shutdown-timeout": 3 };
  const { follow, primary, reach, replica, slow, stage } = pair(directives);
  slow(1);
  follow();
  reach(replica, "master_sync_in_progress", "1");
  stage.cut(() => true);
  stage.time.run(1000);
  primary.askWithin(5000, ["SHUTDOWN", "SAVE"]);
  assert.equal(primary.phase, "down");
  assert.deepEqual([...primary.disk.files.keys()], ["/data/dump.rdb"]);
});

test("a writable replica expires what its clients wrote, and counts what fails for it", () => {
  const { follow, level, primary, replica, stage } = pair({ "replica-read-only": "no" });
  follow();
  level();
  primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  replica.ask("SET", "own", "text", "PX", 500);
  replica.ask("HSET", "hash", "field", 1);
  replica.ask("HPEXPIRE", "hash", 500, "FIELDS", 1, "field");
  primary.ask("PFADD", "theirs", 1);
  primary.ask("PEXPIRE", "theirs", 500);
  primary.ask("INCR", "own");
  stage.time.run(200);
  assert.equal(replica.ask("DBSIZE"), "303");
  assert.equal(replica.ask("PFCOUNT", "theirs"), "1");
  stage.time.run(1000);
  assert.equal(replica.ask("DBSIZE"), "301");
  assert.equal(figure(replica, "unexpected_error_replies"), "1");
});

for (const [name, directives] of Object.entries({
  "save points": { save: "3600 1" },
  "a snapshot": { save: "" },
  "a snapshot of known size": { save: "", "repl-diskless-sync": "no" },
})) {
  test(`a replica with ${name} has the data of its full sync once its link is up`, () => {
    const { follow, primary, replica, restart, stage } = pair(directives);
    replica.ask("SET", "old", 1);
    if (directives.save === "") replica.ask("SAVE");
    replica.ask("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
    replica.ask("BGSAVE");
    follow();
    while (figure(replica, "master_link_status") !== "up") stage.time.run(0.2);
    const keys = primary.ask("DBSIZE");
    primary.kill();
    replica.cutPower();
    restart(replica);
    assert.equal(replica.ask("DBSIZE"), keys);
    assert.equal(replica.ask("EXISTS", "old"), "0");
  });
}

test("a replica without persistence restarts with the data of its full sync", () => {
  const { follow, level, replica, restart } = pair({ save: "" });
  follow();
  level();
  restart(replica);
  assert.equal(replica.ask("DBSIZE"), "300");
});

test("so does a primary that has sent it through a file", () => {
  const { follow, level, primary, reach, restart } = pair({ save: "", "repl-diskless-sync": "no" });
  follow();
  level();
  reach(primary, "rdb_bgsave_in_progress", "0");
  restart(primary);
  assert.equal(primary.ask("DBSIZE"), "300");
});

test("with rdb-del-sync-files and no save points, a full sync leaves no file", () => {
  const directives = { save: "", "rdb-del-sync-files": "yes", "repl-diskless-sync": "no" };
  const { follow, level, primary, replica } = pair(directives);
  follow();
  level();
  assert.deepEqual([...primary.disk.files.keys(), ...replica.disk.files.keys()], []);
});
