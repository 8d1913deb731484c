/** Stories of cluster elections in which one copy is better than the others. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { MemoryFile } from "../../src/env/files/memory-disk.ts";
import { unequalReplica, writersOf } from "../nodes/checks.ts";
import { firewall } from "../nodes/faults.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";

test("a restarted primary that is about to be replaced imports no slot", () => {
  const { primary, rest, servers, stage, writer } = cluster(6, { appendonly: "no" });
  const slot = Number(primary.ask("CLUSTER", "KEYSLOT", "{a}"));
  assert.equal(writersOf(servers, "{a}")[0]!.ask("SET", "{a}", "kept"), "OK");
  assert.match(String(primary.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)), /^[0-9a-f]{40}$/);
  // It takes the import up again when it is back, without its data.
  primary.kill();
  primary.start();
  const keys = (): string => String(primary.ask("CLUSTER", "GETKEYSINSLOT", 0, 1));
  while (keys().startsWith("-LOADING")) stage.time.run(1);
  assert.match(keys(), /^-CLUSTERDOWN/);
  writer();
  rest();
  stage.until(() => (writersOf(servers, "{a}").length === 1 ? null : "nobody writes"));
  assert.equal(writersOf(servers, "{a}")[0]!.ask("GET", "{a}"), "kept");
});

test("twenty crashes in a row are each over within half a second", () => {
  const { rest, stage, writer } = cluster(6, { "cluster-node-timeout": 15_000 });
  for (let round = 0; round < 20; round++) {
    const old = writer();
    old.ask("SET", "{b}", round);
    old.ask("WAIT", 1, 0);
    old.kill();
    const killedMs = stage.time.nowMs;
    assert.equal(writer().ask("GET", "{b}"), String(round));
    assert.ok(stage.time.nowMs - killedMs < 500, `round ${round}`);
    old.start();
    rest();
  }
});

test("a client that waits in vain costs no full sync in a CLUSTER FAILOVER", () => {
  const { primary, replica, rest, sibling, stage, writer } = cluster(7);
  const waiter = primary.open(0);
  waiter.send([["INCR", "{b}n"], ...Array.from({ length: 500 }, () => ["WAIT", 3, 1])]);
  stage.time.run(10);
  replica.ask("CLUSTER", "FAILOVER");
  stage.time.run(1000);
  assert.equal(writer().name, replica.name);
  rest();
  assert.match(String(replica.ask("INFO", "stats")), /sync_full:0/);
  assert.equal(sibling.replication("master_host"), replica.host);
});

for (const restarts of [false, true]) {
  const then = restarts ? ", also after another restart" : "";
  test(`data of a later primary outranks that of the present one's earlier term${then}`, () => {
    const { primary, replica, sibling, stage, writer } = cluster(7);
    sibling.kill();
    replica.ask("CLUSTER", "FAILOVER");
    stage.time.run(1000);
    assert.equal(replica.ask("SET", "{b}", "new"), "OK");
    stage.time.run(1000);
    stage.until(() => unequalReplica([primary, replica]));
    replica.kill();
    assert.equal(writer().name, primary.name);
    primary.kill();
    primary.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
    for (let round = restarts ? 0 : 1; round < 2; round++) {
      for (const server of [sibling, replica]) server.kill();
      for (const server of [sibling, replica]) server.start();
      stage.time.run(500);
    }
    primary.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a replica whose link was down does not replace a primary that restarts", () => {
  const { primary, stage, writeWithout, replica, writer } = cluster(6);
  writeWithout(replica);
  primary.kill();
  stage.time.run(TIMEOUT_MS / 2);
  primary.start();
  assert.equal(writer().name, primary.name);
  assert.equal(primary.ask("GET", "{b}"), "new");
});

test("a primary that is back with more data before the votes are cast stays", () => {
  const { primary, replica, stage, writeWithout, writer } = cluster(6);
  writeWithout(replica);
  primary.kill();
  while (!stage.events.some((event) => event.includes("has failed"))) stage.time.run(10);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a replica that was stopped, and finds both links closed, does not stand at once", () => {
  const { primary, stage, replica, writer } = cluster(6);
  replica.pause();
  primary.ask("CLIENT", "KILL", "TYPE", "replica");
  primary.ask("SET", "{b}", "new");
  primary.kill();
  replica.resume();
  stage.time.run(TIMEOUT_MS / 2);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a replica whose socket was full at the crash does not stand at once", () => {
  const { primary, stage, replica, writer } = cluster(6);
  const link = [...stage.network.links].find(
    ({ machine, remote }) => machine === replica && remote === `${primary.host}:${PORT}`,
  )!;
  link.pause();
  for (let n = 0; n < 4; n++) primary.ask("SET", "{b}big", "x".repeat(1 << 20));
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  primary.kill();
  link.resume();
  stage.time.run(TIMEOUT_MS / 2);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const end of ["kill", "SHUTDOWN"]) {
  test(`a node that has just met another still knows it after a ${end}`, () => {
    for (let phaseMs = 0; phaseMs < 100; phaseMs += 20) {
      const stage = new Stage("meeting");
      const [one, other] = [1, 2].map((n) => new SimServer(stage, n, { "cluster-enabled": "yes" }));
      stage.time.run(500 + phaseMs);
      const id = String(other!.ask("CLUSTER", "MYID"));
      one!.ask("CLUSTER", "SET-CONFIG-EPOCH", 1);
      one!.ask("CLUSTER", "MEET", other!.host, PORT);
      while (!String(one!.ask("CLUSTER", "NODES")).includes(id)) stage.time.run(1);
      if (end === "kill") stage.time.run(20);
      else one!.ask("SHUTDOWN");
      one!.kill();
      one!.start();
      stage.time.run(100);
      assert.match(String(one!.ask("CLUSTER", "NODES")), new RegExp(id));
    }
  });
}

for (const [what, begin, end] of [
  ["is busy", "pause", "resume"],
  ["has lost its power", "cutPower", "start"],
] as const) {
  test(`the election waits for the better replica, which ${what}`, () => {
    const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7);
    writeWithout(replica);
    assert.equal(String(primary.askWithin(5000, ["WAITAOF", 0, 1, 0])), "1,1");
    sibling[begin]();
    primary.kill();
    stage.time.run(2000);
    sibling[end]();
    assert.equal(writer().name, sibling.name);
    assert.equal(sibling.ask("GET", "{b}"), "new");
  });
}

test("a primary that is back while the election is delayed takes no write", () => {
  const quiet = { "repl-ping-replica-period": 3600, "repl-timeout": 7200 };
  const { primary, replica, servers, sibling, stage, writer } = cluster(7, quiet);
  const repair = stage.cut((a, b) => a === primary || b === primary);
  while (!stage.events.some((event) => event.includes("has failed"))) stage.time.run(10);
  stage.time.run(100);
  // They cannot ask for votes without saving the epoch.
  for (const { disk } of [replica, sibling]) disk.state = "full";
  repair();
  stage.time.run(1.5 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  for (const { disk } of [replica, sibling]) disk.state = "sound";
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a replica that was stopped does not win with the votes from before", () => {
  const { primary, replica, stage, writeWithout, writer } = cluster(6);
  writeWithout(replica);
  primary.kill();
  while (!stage.events.some((event) => event.includes("votes for"))) stage.time.run(0.05);
  replica.pause();
  primary.start();
  assert.equal(writer().ask("SET", "{b}", "newer"), "OK");
  replica.resume();
  stage.time.run(TIMEOUT_MS);
  assert.equal(writer().ask("GET", "{b}"), "newer");
});

test("a primary that has yielded is not replaced by a replica that has lost its data since", () => {
  const more = { appendonly: "no", "cluster-replica-validity-factor": 0 };
  const { primary, replica, sibling, stage, writer } = cluster(7, more);
  primary.ask("SAVE");
  primary.ask("SET", "{b}later", 1);
  primary.ask("WAIT", 2, 0);
  stage.time.run(TIMEOUT_MS);
  for (const server of [primary, replica, sibling]) server.pause();
  primary.kill();
  primary.start();
  for (const server of [replica, sibling]) server.resume();
  while (!stage.events.some((event) => event.includes("it takes over"))) stage.time.run(10);
  stage.time.run(50);
  for (const server of [sibling, replica]) server.kill();
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("the better replica wins though it has missed a new epoch of its primary", () => {
  const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7);
  writeWithout(replica);
  assert.equal(String(primary.askWithin(5000, ["WAITAOF", 0, 1, 0])), "1,1");
  sibling.kill();
  assert.match(String(primary.ask("CLUSTER", "BUMPEPOCH")), /^BUMPED/);
  stage.time.run(500);
  primary.pause();
  sibling.start();
  const stoppedMs = stage.time.nowMs;
  assert.equal(writer().ask("GET", "{b}"), "new");
  assert.ok(stage.time.nowMs - stoppedMs < 3 * TIMEOUT_MS);
});

test("the old primary does not hear of a win that is not on the winner's disk", () => {
  const { primary, replica, rest, stage, writer } = cluster(6);
  primary.kill();
  while (!stage.events.some((event) => event.includes("votes for"))) stage.time.run(0.05);
  replica.disk.state = "full";
  primary.start();
  stage.time.run(1000);
  replica.kill();
  replica.disk.state = "sound";
  replica.start();
  rest();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a dead sibling does not delay the election", () => {
  const { primary, replica, sibling, stage, writer } = cluster(7);
  sibling.kill();
  primary.kill();
  const killedMs = stage.time.nowMs;
  assert.equal(writer().name, replica.name);
  assert.ok(stage.time.nowMs - killedMs < 500);
});

test("a replica that alone finds the primary's ports closed gets no votes", () => {
  const { primary, replica, servers, stage } = cluster(6);
  firewall(stage, primary, replica);
  stage.time.run(2 * TIMEOUT_MS);
  assert.match(stage.events.join("\n"), /no proof yet/);
  assert.equal(String(writersOf(servers, "{b}").map(({ name }) => name)), primary.name);
});

test("a replica that has asked in vain does not get the votes when the primary crashes later", () => {
  const { primary, replica, stage, writer } = cluster(6);
  const repair = firewall(stage, primary, replica);
  stage.time.run(500);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  primary.kill();
  repair();
  stage.time.run(1000);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a primary without files that restarts at once leaves the shard to its replica", () => {
  const { primary, rest, servers, stage, writer } = cluster(6, { appendonly: "no" });
  for (let round = 0; round < 3; round++) {
    const old = writer();
    old.kill();
    old.start();
    assert.equal(writer().ask("GET", "{b}"), "old");
    rest();
  }
  stage.until(() => unequalReplica(servers));
  assert.equal(primary.ask("DBSIZE"), "1");
});

test("a new primary that loses its files leaves the shard to the old one", () => {
  const { primary, replica, writer } = cluster(6);
  primary.kill();
  assert.equal(writer().name, replica.name);
  replica.kill();
  replica.disk.erase((path) => path.includes("appendonly"));
  replica.start();
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a primary that was replaced sets its files aside, and says where", () => {
  const { primary, replica, rest, stage, writeWithout, writer } = cluster(6);
  writeWithout(replica);
  primary.kill();
  assert.equal(writer().ask("GET", "{b}"), "old");
  primary.start();
  rest();
  assert.match(stage.events.join("\n"), /n1: .* set aside in \/data\/discarded/);
  primary.kill();
  primary.directives = { appendonly: "yes", dir: "/data/discarded" };
  primary.start();
  stage.until(() => (primary.ask("GET", "{b}") === "new" ? null : "the write is gone"));
});

test("files that were set aside stay if later ones cannot be linked", () => {
  const { primary, replica, rest, stage, writeWithout, writer } = cluster(6);
  const { disk } = primary;
  const earlier = new MemoryFile();
  earlier.append(Buffer.from("earlier"));
  disk.files.set("/data/discarded/dump.rdb", earlier);
  let links = 0;
  disk.refuses = (call) => call === "link" && ++links === 2;
  writeWithout(replica);
  primary.kill();
  writer();
  primary.start();
  rest();
  assert.match(stage.events.join("\n"), /n1: .* not set aside/);
  const kept = [...disk.files.keys()].filter((path) => path.includes("discarded"));
  assert.deepEqual(kept, ["/data/discarded/dump.rdb"]);
  assert.equal(disk.files.get(kept[0]!), earlier);
});

test("CLIENT UNPAUSE does not end the pause of a manual failover", () => {
  const { primary, replica, servers, stage } = cluster(6);
  for (const voter of servers.slice(1, 3)) voter.pause();
  replica.ask("CLUSTER", "FAILOVER");
  stage.time.run(500);
  assert.equal(primary.ask("CLIENT", "UNPAUSE"), "OK");
  assert.equal(primary.askWithin(200, ["SET", "{b}", "new"]), undefined);
});

test("a node knows its offset after a kill, a restart and a rewrite", () => {
  const { primary, rest, stage } = cluster(6, { "repl-ping-replica-period": 3600 });
  for (const request of [["PUBLISH", "news", 1], ["SET", "{b}", 1], ["BGREWRITEAOF"], ["PING"]]) {
    primary.ask(...request);
    primary.ask("INCR", "{b}n");
    primary.ask("WAIT", 1, 0);
    stage.time.run(500);
    const offset = primary.replication("master_repl_offset");
    primary.kill();
    primary.start();
    stage.until(() => (primary.phase === "running" ? null : "it loads"));
    assert.equal(primary.replication("master_repl_offset"), offset);
    assert.match(
      primary.disk.files.get(lastPart(primary))!.bytes.toString(),
      /#ZH-LOG \d+\r\n(#ZH-GEN [\d ]+\r\n)+$/,
    );
    rest();
  }
});

for (const wasStarted of [false, true]) {
  test(`a node ${wasStarted ? "that never joined a cluster" : "without nodes.conf"} claims the slots of a backup`, () => {
    const stage = new Stage("backup");
    const server = new SimServer(stage, 1, {});
    const restart = (directives: Directives): void => {
      server.kill();
      server.directives = directives;
      server.start();
      stage.time.run(3000);
    };
    stage.time.run(500);
    const clustered = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
    if (wasStarted) restart(clustered);
    restart({});
    server.ask("MSET", "{a}", 1, "{b}", 2, "{b}2", 3);
    assert.equal(server.ask("SAVE"), "OK");
    restart(clustered);
    assert.match(String(server.ask("CLUSTER", "NODES")), / connected 3300 15495\n$/);
    assert.equal(server.ask("GET", "{b}"), "2");
    // Once it has slots, nodes.conf decides.
    assert.equal(server.ask("CLUSTER", "DELSLOTS", 3300), "OK");
    restart(clustered);
    assert.match(String(server.ask("CLUSTER", "NODES")), / connected 15495\n$/);
    assert.equal(server.ask("DBSIZE"), "3");
  });
}

function lastPart({ disk }: SimServer): string {
  return [...disk.files.keys()].findLast((path) => path.endsWith(".incr.aof"))!;
}

test("a late message from before an election does not lead a replica back to the old primary", () => {
  const { primary, replica, sibling, stage, writer } = cluster(7);
  sibling.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  const bus = `${replica.host}:${PORT + 10_000}`;
  const link = [...stage.network.links].find(
    (one) => one.machine === sibling && one.remote === bus,
  )!;
  const pongs = mock.method(link.peer, "write");
  link.pause();
  while (pongs.mock.callCount() === 0) stage.time.run(5);
  primary.kill();
  assert.equal(writer().name, replica.name);
  stage.time.run(100);
  assert.equal(sibling.replication("master_host"), replica.host);
  link.resume();
  stage.time.run(100);
  assert.equal(sibling.replication("master_host"), replica.host);
});

test("a snapshot that FLUSHALL has written outranks an older one", () => {
  const { primary, replica, stage, writer } = cluster(6, { appendonly: "no", save: "900 1" });
  assert.equal(replica.ask("SAVE"), "OK");
  replica.kill();
  assert.equal(primary.ask("FLUSHALL"), "OK");
  primary.kill();
  for (const server of [primary, replica]) server.start();
  stage.time.run(100);
  assert.equal(writer().ask("DBSIZE"), "0");
});

test("keys that expire as a primary restarts do not make up for the writes that it lost", () => {
  const directives = { appendonly: "no", "failover-on-crash": "no" };
  const { primary, replica, stage, writer } = cluster(6, directives);
  for (let n = 0; n < 20; n++) primary.ask("SET", `{b}short-lived:${n}`, 1, "PX", 500);
  primary.ask("SAVE");
  primary.ask("SET", "{b}", "new");
  assert.equal(primary.ask("WAIT", 1, 100), "1");
  primary.kill();
  replica.pause();
  stage.time.run(600);
  primary.start();
  stage.time.run(1000);
  replica.resume();
  stage.time.run(1000);
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a restarted primary that is cut off does not give up on a replica that has more", () => {
  const directives = { appendonly: "no", save: "", "failover-on-crash": "no" };
  const { primary, replica, stage, writer } = cluster(6, directives);
  primary.kill();
  primary.start();
  while (!stage.events.some((event) => event.includes("it takes over"))) stage.time.run(1);
  const heal = stage.cut((...ends) => ends.includes(primary) || ends.includes(replica));
  stage.time.run(3 * TIMEOUT_MS);
  heal();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

for (const [timeouts, value] of [
  [3, "old"],
  [14, null],
] as const) {
  test(`an emptied primary that alone cannot reach its replica for ${timeouts} timeouts has ${value}`, () => {
    const directives = { appendonly: "no", save: "", "failover-on-crash": "no" };
    const { primary, replica, stage, writer } = cluster(6, directives);
    const heal = stage.cut((...ends) => ends.includes(primary) && ends.includes(replica));
    primary.kill();
    primary.start();
    stage.time.run(timeouts * TIMEOUT_MS);
    heal();
    assert.equal(writer().ask("GET", "{b}"), value);
    const warnings = stage.events.filter((event) => event.includes("goes on without it"));
    assert.equal(warnings.length, value === null ? 1 : 0);
  });
}

test("a replica's data does not grow too old while it waits for a better one that cannot win", () => {
  const directives = { "cluster-replica-validity-factor": 5, "repl-ping-replica-period": 1 };
  const { primary, replica, sibling, stage, writeWithout, writer } = cluster(7, directives);
  writeWithout(replica);
  stage.time.run(10);
  stage.cut((...ends) => ends.includes(sibling) && !ends.includes(replica));
  stage.time.run(2 * TIMEOUT_MS);
  primary.kill();
  stage.time.run(60_000);
  assert.equal(writer().name, replica.name);
});

test("an emptied primary does not give up on its replica before it could serve itself", () => {
  const directives = { appendonly: "no", save: "", "failover-on-crash": "no" };
  const { primary, replica, stage, writer } = cluster(6, directives);
  const awaitEvent = (pattern: RegExp): void =>
    stage.until(() => (stage.events.some((one) => pattern.test(one)) ? null : `no ${pattern}`));
  primary.kill();
  primary.start();
  awaitEvent(/has data that this node lost/);
  const heal = stage.cut((...ends) => ends.includes(replica));
  awaitEvent(/primaries cannot reach it/);
  stage.time.run(1500);
  heal();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("a winner that restarts empty waits for a sibling that it still lists under the old primary", () => {
  const directives = { appendonly: "no", save: "", "failover-on-crash": "no" };
  const { primary, replica, sibling, stage, writer } = cluster(7, directives);
  const heal = stage.cut((from, to) => from === sibling && to === replica);
  assert.equal(replica.ask("CLUSTER", "FAILOVER"), "OK");
  stage.time.run(500);
  assert.equal(writer().name, replica.name);
  for (const server of [primary, replica]) server.kill();
  primary.disk.erase((path) => path.endsWith(".rdb"));
  for (const server of [primary, replica]) server.start();
  stage.time.run(700);
  heal();
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("CLUSTER SHARDS does not list a replaced primary as online", () => {
  const { primary, replica, servers, writer } = cluster(4);
  primary.kill();
  assert.equal(writer(), replica);
  for (const node of servers.slice(1)) {
    const shards = String(node.ask("CLUSTER", "SHARDS"));
    assert.doesNotMatch(String(node.ask("CLUSTER", "NODES")), /fail/);
    assert.equal(shards.match(/role,master,replication-offset,\d+,health,online/g)?.length, 3);
  }
});
