/** Stories of a cluster shard whose nodes hold data of different histories. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

const isData = (path: string) => /\.(rdb|aof|manifest)$/.test(path);

function shutDown(stage: Stage, ...servers: SimServer[]): void {
  for (const server of servers) {
    server.ask("SHUTDOWN");
    stage.until(() => (server.phase === "down" ? null : "it still runs"));
  }
}

for (const [files, directives] of Object.entries({
  "append-only files": {},
  snapshots: { appendonly: "no", save: "900 1" },
})) {
  for (const isPrimaryBack of [true, false]) {
    const whose = isPrimaryBack ? "its primary" : "a sibling";
    test(`with ${files}, a replica's abandoned history does not outrank ${whose}`, () => {
      const more = { ...directives, "cluster-replica-validity-factor": 0 };
      const { primary, replica, sibling, stage, writer } = cluster(7, more);
      primary.ask("SAVE");
      primary.ask("SET", "{b}abandoned", "x".repeat(5000));
      assert.equal(primary.ask("WAIT", 2, 0), "2");
      for (const server of [replica, sibling]) server.ask("SHUTDOWN");
      stage.time.run(200);
      primary.kill();
      sibling.disk.erase(isData);
      // The primary goes back to its snapshot.
      primary.disk.erase((path) => path.includes("appendonly"));
      for (const server of [primary, sibling]) server.start();
      assert.equal(writer().ask("SET", "{b}", "new"), "OK");
      stage.until(() => unlinked([primary, sibling]));
      assert.equal(primary.ask("WAIT", 1, 0), "1");
      shutDown(stage, sibling, primary);
      for (const server of [replica, isPrimaryBack ? primary : sibling]) server.start();
      assert.equal(writer().ask("GET", "{b}"), "new");
    });
  }

  test(`with ${files}, a replica that comes late after a shutdown needs no full sync`, () => {
    const quiet = { ...directives, "repl-ping-replica-period": 3600 };
    const { primary, replica, rest, stage, writer } = cluster(6, quiet);
    shutDown(stage, replica, primary);
    primary.start();
    assert.equal(writer().ask("SET", "{b}", "new"), "OK");
    replica.start();
    rest();
    assert.match(String(primary.ask("INFO", "stats")), /sync_full:0/);
  });
}

test("a primary that nobody can reach does not pass its old files off as the best copy", () => {
  const { primary, servers, stage, writer } = cluster(6);
  const log = [...primary.disk.files].findLast(([path]) => path.endsWith(".incr.aof"))![1];
  const { size } = log;
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  for (const server of servers.slice(1)) server.pause();
  primary.kill();
  log.truncate(size);
  primary.start();
  stage.time.run(2 * TIMEOUT_MS);
  primary.kill();
  for (const server of servers.slice(1)) server.resume();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary that has crashed without a log waits for a dead replica", () => {
  const { primary, replica, stage, writer } = cluster(6, { appendonly: "no" });
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  replica.ask("SAVE");
  for (const server of [replica, primary]) server.kill();
  primary.start();
  stage.time.run(0.8 * TIMEOUT_MS);
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a new primary whose snapshot is older than its term yields to a replica of the last", () => {
  const { primary, replica, sibling, stage, writer } = cluster(7, { appendonly: "no" });
  replica.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 2, 0), "2");
  // It never links to the new primary.
  sibling.ask("CONFIG", "SET", "masterauth", "wrong", "cluster-replica-no-failover", "yes");
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  assert.equal(writer().name, replica.name);
  sibling.ask("CONFIG", "SET", "cluster-replica-no-failover", "no");
  stage.time.run(TIMEOUT_MS);
  replica.kill();
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const isSiblingAhead of [true, false]) {
  const lagging = isSiblingAhead ? "n4" : "n7";
  test(`${lagging} does not win against a replica with more data of the same, earlier term`, () => {
    const more = { "cluster-replica-validity-factor": 0 };
    const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7, more);
    const [better, worse] = isSiblingAhead ? [sibling, replica] : [replica, sibling];
    writeWithout(worse);
    assert.equal(primary.ask("WAIT", 1, 0), "1");
    primary.ask("CONFIG", "SET", "masterauth", "wrong");
    better.ask("CLUSTER", "FAILOVER");
    stage.time.run(TIMEOUT_MS);
    assert.equal(writer().name, better.name);
    better.kill();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("the snapshot of a full sync ranks a replica after a crash", () => {
  const more = { appendonly: "no", save: "3600 1" };
  const { primary, replica, rest, writer } = cluster(6, more);
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  replica.kill();
  replica.disk.erase(isData);
  replica.start();
  rest();
  for (const server of [primary, replica]) server.kill();
  for (const server of [primary, replica]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a small snapshot that begins right after a write has its offset", () => {
  const { primary, stage, writer } = cluster(6, { appendonly: "no" });
  primary.open(0).send([["BGSAVE"], ["SET", "{b}", "saved"]]);
  stage.time.run(200);
  assert.match(primary.disk.files.get("/data/dump.rdb")!.bytes.toString(), /repl-offset/);
  primary.ask("SET", "{b}", "new");
  primary.kill();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a new primary that went on from an old snapshot does not yield to the one it replaced", () => {
  const { primary, replica, stage, writer } = cluster(6, { appendonly: "no", save: "3600 1" });
  replica.ask("SAVE");
  primary.ask("SET", "{b}abandoned", "x".repeat(5000));
  primary.ask("SAVE");
  primary.kill();
  assert.equal(writer().name, replica.name);
  replica.kill();
  replica.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  shutDown(stage, replica);
  for (const server of [primary, replica]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const then of ["restarts", "is stopped"]) {
  test(`a replica that has missed a failover and a failback loses when the primary ${then}`, () => {
    const more = { appendonly: "no", save: "3600 1" };
    const { primary, replica, sibling, stage, writer } = cluster(7, more);
    primary.ask("SAVE");
    primary.ask("SET", "{b}kept", 1);
    primary.ask("WAIT", 2, 0);
    replica.ask("SAVE");
    primary.ask("SET", "{b}abandoned", "x".repeat(5000));
    primary.ask("WAIT", 2, 0);
    sibling.ask("SAVE");
    for (const server of [sibling, replica, primary]) server.kill();
    for (const server of [replica, primary]) server.start();
    assert.equal(writer().name, replica.name);
    stage.until(() => unlinked([primary, replica]));
    primary.ask("CLUSTER", "FAILOVER");
    stage.time.run(1000);
    assert.equal(writer().name, primary.name);
    assert.equal(primary.ask("SET", "{b}", "new"), "OK");
    assert.equal(primary.ask("WAIT", 1, 0), "1");
    if (then === "restarts") {
      shutDown(stage, replica, primary);
      for (const server of [primary, replica]) server.start();
    } else primary.pause();
    sibling.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a replica stays linked to a restarted primary whose other replica is away", () => {
  const more = { appendonly: "no", "repl-ping-replica-period": 3600 };
  const { primary, replica, sibling, stage, writer } = cluster(7, more);
  for (const server of [primary, replica]) server.ask("SAVE");
  for (const server of [sibling, replica, primary]) server.kill();
  for (const server of [replica, primary]) server.start();
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  stage.until(() => unlinked([primary, replica]));
  assert.match(String(primary.ask("INFO", "stats")), /sync_full:0/);
});

test("a backup from before a rollback of the whole shard does not undo it", () => {
  const { primary, replica, rest, writer } = cluster(6, { appendonly: "no" });
  for (const server of [primary, replica]) server.ask("SAVE");
  primary.ask("SET", "{b}abandoned", "x".repeat(5000));
  primary.ask("WAIT", 1, 0);
  const { files } = replica.disk;
  const early = files.get("/data/dump.rdb")!;
  replica.ask("SAVE");
  const late = files.get("/data/dump.rdb")!;
  for (const server of [replica, primary]) server.kill();
  files.set("/data/dump.rdb", early);
  for (const server of [primary, replica]) server.start();
  rest();
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  primary.ask("SAVE");
  for (const server of [replica, primary]) server.kill();
  files.set("/data/dump.rdb", late);
  for (const server of [primary, replica]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a snapshot from before the first replica does not empty that replica", () => {
  const stage = new Stage("first replica");
  const directives = { "cluster-enabled": "yes", "failover-on-crash": "no" };
  const servers = [1, 2, 3].map((n) => new SimServer(stage, n, directives));
  const [primary, replica] = [servers[0]!, new SimServer(stage, 4, directives)];
  const all = [...servers, replica];
  found(stage, servers);
  stage.until(() => discord(servers));
  primary.ask("SET", "{b}", "saved");
  primary.ask("SAVE");
  replica.ask("CLUSTER", "MEET", primary.host, PORT);
  const id = String(primary.ask("CLUSTER", "MYID"));
  stage.until(() => (replica.ask("CLUSTER", "REPLICATE", id) === "OK" ? null : "they do not meet"));
  stage.until(() => unlinked(all) ?? discord(all));
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  primary.kill();
  primary.start();
  stage.until(() => unlinked(all) ?? discord(all));
  assert.equal(replica.ask("GET", "{b}"), "new");
});

for (const appendonly of ["yes", "no"]) {
  test(`appendonly ${appendonly}: what an emptied primary writes outranks its absent replica`, () => {
    const { primary, replica, stage, writer } = cluster(6, { appendonly, save: "3600 1" });
    primary.ask("SET", "{b}abandoned", "x".repeat(5000));
    primary.ask("WAIT", 1, 0);
    shutDown(stage, replica);
    primary.kill();
    primary.disk.erase(isData);
    primary.start();
    assert.equal(writer().ask("SET", "{b}", "new"), "OK");
    shutDown(stage, primary);
    for (const server of [replica, primary]) server.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a replica that has only begun to catch up with a new primary does not outrank a whole one", () => {
  const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7);
  writeWithout(sibling);
  assert.equal(primary.ask("WAIT", 1, 0), "1");
  primary.ask("CONFIG", "SET", "masterauth", "wrong");
  replica.ask("CLUSTER", "FAILOVER");
  stage.time.run(1000);
  assert.equal(writer().name, replica.name);
  // Its link brings the answer to PSYNC, and nothing after it.
  stage.network.readBytes = () => 1;
  sibling.ask("CONFIG", "SET", "masterauth", "");
  const isLinked = () => stage.events.at(-1)!.includes("Successful partial");
  const log = mock.method(stage, "note", (text: string) => {
    stage.events.push(text);
    if (!isLinked()) return;
    replica.cutPower();
    for (const link of stage.network.links) if (link.machine === sibling) link.reset();
    stage.network.readBytes = (waiting) => waiting;
  });
  stage.until(() => (replica.phase === "down" ? null : "it has not linked"));
  log.mock.restore();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary that was reset ranks with its new replica", () => {
  const { primary, replica, servers, stage, writer } = cluster(6);
  const others = servers.filter((server) => server !== primary && server !== replica);
  for (const server of others) server.kill();
  primary.ask("FLUSHALL");
  for (const server of [replica, primary]) assert.equal(server.ask("CLUSTER", "RESET"), "OK");
  primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  replica.ask("CLUSTER", "MEET", primary.host, PORT);
  const id = String(primary.ask("CLUSTER", "MYID"));
  stage.until(() => (replica.ask("CLUSTER", "REPLICATE", id) === "OK" ? null : "they do not meet"));
  stage.until(() => unlinked([primary, replica]));
  stage.time.run(TIMEOUT_MS);
  shutDown(stage, replica);
  assert.equal(writer().ask("SET", "{b}", "new"), "OK");
  shutDown(stage, primary);
  for (const server of [replica, primary]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a new primary whose log ends before its takeover waits for the dead one", () => {
  const { primary, replica, stage, writer } = cluster(6);
  const log = [...replica.disk.files].findLast(([path]) => path.endsWith(".incr.aof"))![1];
  const { size } = log;
  primary.ask("SET", "{b}", "new");
  primary.ask("WAIT", 1, 0);
  primary.kill();
  assert.equal(writer().name, replica.name);
  replica.kill();
  log.truncate(size);
  replica.start();
  stage.time.run(0.8 * TIMEOUT_MS);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary that joins a shard has no rank there before it has synced", () => {
  const more = { "cluster-replica-validity-factor": 0 };
  const { primary, replica, rest, sibling, stage, writer } = cluster(7, more);
  assert.equal(sibling.ask("CLUSTER", "RESET"), "OK");
  sibling.ask("CLUSTER", "MEET", primary.host, PORT);
  rest();
  sibling.ask("CONFIG", "SET", "masterauth", "wrong");
  assert.equal(sibling.ask("CLUSTER", "REPLICATE", String(primary.ask("CLUSTER", "MYID"))), "OK");
  stage.time.run(TIMEOUT_MS);
  primary.kill();
  assert.equal(writer().name, replica.name);
});

test("a deposed primary that hears of a dead successor from a third node takes no write", () => {
  const { primary, replica, servers, sibling, stage, writer } = cluster(7);
  primary.kill();
  const second = writer();
  const third = second === replica ? sibling : replica;
  stage.until(() => unlinked([second, third]));
  second.kill();
  assert.equal(writer().name, third.name);
  primary.start();
  stage.time.run(1000);
  third.kill();
  // The first primary, now a replica, tells it the successor's epoch before anybody corrects it.
  primary.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  const voters = servers.filter((server) => ![primary, second, third].includes(server));
  for (const voter of voters) voter.pause();
  stage.network.isRefused = (from, to) => from === primary && to === second;
  second.start();
  stage.time.run(300);
  for (const voter of voters) voter.resume();
  stage.time.run(3000);
  assert.equal(second.takesWrite("{b}probe"), false);
});

test("the base file after a full sync tells its generation without the part after it", () => {
  const { primary, replica, sibling, stage, writer } = cluster(7, {
    "cluster-replica-validity-factor": 0,
  });
  shutDown(stage, replica);
  replica.disk.erase(isData);
  sibling.kill();
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  replica.start();
  stage.until(() => unlinked([primary, replica]));
  stage.time.run(200);
  for (const server of [replica, primary]) server.kill();
  for (const [path, file] of replica.disk.files) if (path.endsWith(".incr.aof")) file.truncate(0);
  for (const server of [replica, sibling]) server.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});
