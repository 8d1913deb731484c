/** Planned stops of the members of a quorum, and of the nodes of a cluster's shard. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { breakStreams } from "../nodes/faults.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { quorum } from "./members.ts";
import { cluster, TIMEOUT_MS } from "./shard.ts";
import { exited, stop } from "./stopping.ts";

const FENCED = "-NOREPLICAS primary lost quorum; writes fenced";
const AT_RISK = /leaving although (.*)\. If a majority is stopped now, an election may lose/;

function risksIn({ events }: Stage): string[] {
  return events.flatMap((event) => AT_RISK.exec(event)?.[1] ?? []);
}

test("writes go on while a majority stays, and stop with the stop that ends it", () => {
  const { primary, replica, sibling, stage, writer } = quorum();
  assert.ok(stop(stage, replica) < 100);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  assert.ok(stop(stage, sibling) < 100);
  assert.equal(primary.ask("SET", "{b}", "lost"), FENCED);
  assert.ok(stop(stage, primary, "FAILOVER") < 100);
  replica.start();
  sibling.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
  assert.deepEqual(risksIn(stage), []);
});

test("writes resume when a stopped member is back", () => {
  const { primary, replica, sibling, stage } = quorum();
  stop(stage, replica);
  stop(stage, sibling);
  replica.start();
  stage.time.run(800);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
});

for (const leaver of ["sibling", "primary"] as const) {
  test(`the ${leaver} waits until a lagging member has the last writes`, () => {
    const members = quorum();
    const { primary, replica, sibling, stage, writer } = members;
    stop(stage, replica);
    const mend = breakStreams(stage, sibling);
    assert.equal(primary.ask("SET", "{b}", "new"), "OK");
    members[leaver].open(0).send([["SHUTDOWN"]]);
    stage.time.run(2000);
    assert.equal(members[leaver].phase, "running");
    assert.equal(primary.takesWrite("{b}probe"), false);
    mend();
    exited(stage, members[leaver]);
    stop(stage, leaver === "primary" ? sibling : primary);
    replica.start();
    sibling.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("a member that cannot get the last writes exits in time, and then waits for their owner", () => {
  const { primary, replica, servers, sibling, stage, writer } = quorum({ "shutdown-timeout": 2 });
  stop(stage, replica);
  const mend = breakStreams(stage, sibling);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  assert.ok(stop(stage, sibling) < 2500);
  assert.deepEqual(risksIn(stage), ["shutdown-timeout has passed"]);
  stop(stage, primary);
  mend();
  replica.start();
  sibling.start();
  stage.time.run(5000);
  assert.equal(writersOf(servers, "{b}").length, 0);
  assert.match(String(sibling.ask("INFO", "quorum")), new RegExp(`more data: ${primary.name}`));
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a member that does not follow a scope votes for no copy that lacks its last writes", () => {
  const { servers, stage, writer } = quorum({ scopes: "{b}=n1|n2" });
  const [owner, fallback, bystander] = servers as [SimServer, SimServer, SimServer];
  stop(stage, bystander);
  bystander.directives = { ...bystander.directives, "scope-follow": "none" };
  bystander.start();
  stage.time.run(1000);
  stop(stage, fallback);
  assert.equal(owner.ask("SET", "{b}", "new"), "OK");
  assert.ok(stop(stage, bystander) < 200);
  stop(stage, owner);
  fallback.start();
  bystander.start();
  stage.time.run(5000);
  assert.equal(writersOf(servers, "{b}").length, 0);
  owner.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a member that is stopped while it loads keeps the last writes from being given up", () => {
  const { primary, replica, sibling, stage, writer } = quorum();
  stop(stage, sibling);
  sibling.start();
  sibling.occupyFirstThread();
  stage.time.run(500);
  stop(stage, replica);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  assert.equal(sibling.phase, "loading");
  sibling.terminate();
  assert.ok(exited(stage, sibling) < 200);
  stop(stage, primary);
  replica.start();
  sibling.start();
  stage.time.run(5000);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("a member that is released does not count while it saves its files", () => {
  const { primary, replica, sibling, stage } = quorum();
  stop(stage, replica);
  sibling.disk.state = "slow";
  sibling.open(0).send([["SHUTDOWN"]]);
  stage.time.run(5);
  for (let ms = 0; ms < 2000; ms += 2) {
    assert.equal(primary.takesWrite("{b}probe"), false, `a write after ${ms} ms`);
    stage.time.run(2);
  }
  assert.ok(sibling.hasExited);
});

test("a member is not released on the old promise of one that has fallen silent", () => {
  const { primary, replica, sibling, stage } = quorum();
  sibling.pause();
  stop(stage, replica);
  assert.equal(primary.takesWrite("{b}probe"), false);
});

test("a member that shuts down ends a hand-over to itself", () => {
  const { primary, replica, stage } = quorum();
  breakStreams(stage, replica);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  assert.equal(primary.ask("FAILOVER", "TO", replica.host, PORT), "OK");
  stage.time.run(50);
  assert.ok(stop(stage, replica) < 200);
  assert.equal(primary.ask("SET", "{b}", "newer"), "OK");
});

test("a member that has resigned stays until its successor is elected", () => {
  const { primary, replica, sibling, stage, writer } = quorum();
  stop(stage, sibling);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  stage.time.run(50);
  replica.disk.state = "hung";
  assert.equal(primary.ask("FAILOVER", "TO", replica.host, PORT), "OK");
  stage.time.run(100);
  primary.open(0).send([["SHUTDOWN"]]);
  stage.time.run(200);
  assert.equal(primary.phase, "running");
  replica.disk.state = "sound";
  exited(stage, primary);
  assert.deepEqual(risksIn(stage), []);
  sibling.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("SHUTDOWN ABORT gives the primary its majority back", () => {
  const { primary, replica, sibling, stage } = quorum();
  stop(stage, replica);
  breakStreams(stage, sibling);
  primary.ask("SET", "{b}", "new");
  sibling.open(0).send([["SHUTDOWN"]]);
  stage.time.run(100);
  assert.equal(primary.ask("SET", "{b}", "newer"), FENCED);
  assert.equal(sibling.ask("SHUTDOWN", "ABORT"), "OK");
  stage.time.run(300);
  assert.equal(primary.ask("SET", "{b}", "newer"), "OK");
  stage.time.run(15_000);
  assert.equal(sibling.phase, "running");
  assert.deepEqual(risksIn(stage), []);
});

test("a member whose primary does not answer exits after a timeout, and says what is at risk", () => {
  const { primary, replica, stage } = quorum();
  primary.pause();
  assert.ok(stop(stage, replica) < 1500);
  assert.match(risksIn(stage).join(), new RegExp(`^${primary.name} (does not answer|cannot be)`));
});

test("SHUTDOWN NOW does not wait, but still stops the writes", () => {
  const { primary, replica, sibling, stage } = quorum();
  stop(stage, replica);
  breakStreams(stage, sibling);
  primary.ask("SET", "{b}", "new");
  assert.ok(stop(stage, sibling, "NOW") < 100);
  assert.equal(primary.ask("SET", "{b}", "newer"), FENCED);
});

/** The replica is stopped and misses a write. With this setting, it stands however old it is. */
function staleShard(): ReturnType<typeof cluster> {
  const shard = cluster(6, { "cluster-replica-validity-factor": 0 }, 1);
  stop(shard.stage, shard.replica, "FAILOVER");
  assert.equal(shard.primary.ask("SET", "{b}", "new"), "OK");
  return shard;
}

/** The replica was down during the shutdown, so only the voters can tell it why it loses. */
function assertExplained(stage: Stage, replica: SimServer): void {
  for (let n = 0; n < 10; n++) {
    assert.match(String(replica.ask("CLUSTER", "INFO")), /obstacle:last-writes/);
    stage.time.run(TIMEOUT_MS / 2);
  }
  const warnings = stage.events.filter((event) => /cannot take over/.test(event));
  assert.equal(warnings.length, 1, warnings.join("\n"));
  assert.match(warnings[0]!, /shut down.*validity-factor.*Start the missing.*fix --force/);
}

test("a restarted replica replaces a primary that was shut down only if it is forced", () => {
  const { primary, replica, stage, writer } = staleShard();
  stage.time.run(3 * TIMEOUT_MS);
  assert.equal(primary.ask("SET", "{b}", "newer"), "OK");
  stop(stage, primary, "FAILOVER");
  replica.start();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(replica.replication("role"), "slave");
  assertExplained(stage, replica);
  assert.equal(replica.ask("CLUSTER", "FAILOVER", "FORCE"), "OK");
  assert.equal(writer().name, replica.name);
});

test("voters that were down during the primary's shutdown refuse a restarted replica too", () => {
  const { primary, replica, servers, stage, writer } = staleShard();
  const voters = servers.slice(1, 3);
  for (const server of [...servers.slice(4), ...voters, primary]) stop(stage, server);
  for (const server of [...voters, replica]) server.start();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(replica.replication("role"), "slave");
  assertExplained(stage, replica);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
  assert.doesNotMatch(String(replica.ask("CLUSTER", "INFO")), /obstacle/);
});

test("voters keep a primary's final rank across their own restarts", () => {
  const shard = cluster(6, { "cluster-replica-validity-factor": 0 }, 1);
  const { primary, replica, servers, stage, writer } = shard;
  // After a crash, the replica does not say that it has restarted.
  replica.kill();
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  const voters = servers.slice(1, 3);
  for (const server of [...servers.slice(4), primary, ...voters]) stop(stage, server);
  for (const server of [...voters, replica]) server.start();
  stage.time.run(4 * TIMEOUT_MS);
  assert.equal(replica.replication("role"), "slave");
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("voters that were down do not take an earlier shutdown's rank for the primary's last", () => {
  const shard = cluster(4, { "cluster-replica-validity-factor": 0 }, 1);
  const { primary, replica, servers, stage, writer } = shard;
  const voters = servers.slice(1, 3);
  stop(stage, replica);
  stage.time.run(2 * TIMEOUT_MS);
  stop(stage, primary);
  primary.start();
  // The voters renew its lease, and stop before its first write.
  stage.time.run(500);
  for (const server of voters) stop(stage, server);
  stage.until(() => (primary.ask("SET", "{b}", "new") === "OK" ? null : "it takes no write"));
  stop(stage, primary);
  for (const server of [...voters, replica]) server.start();
  stage.time.run(6 * TIMEOUT_MS);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

for (const how of ["crashes", "stops with NOSAVE"]) {
  test(`a restarted replica still replaces a primary that ${how}`, () => {
    const { primary, replica, stage, writer } = staleShard();
    if (how === "crashes") primary.kill();
    else stop(stage, primary, "NOSAVE");
    replica.start();
    assert.equal(writer().name, replica.name);
  });
}

test("a running replica replaces a primary that was shut down only if it has the last write", () => {
  const { primary, replica, rest, stage, writer, writeWithout } = cluster(6, {}, 1);
  writeWithout(replica);
  stop(stage, primary, "FAILOVER");
  stage.time.run(3 * TIMEOUT_MS);
  assert.match(String(replica.ask("CLUSTER", "INFO")), /obstacle:last-writes/);
  replica.ask("CONFIG", "SET", "masterauth", "");
  primary.start();
  rest();
  stop(stage, primary);
  assert.equal(writer().name, replica.name);
  assert.equal(replica.ask("GET", "{b}"), "new");
});

test("a writer that is stopped just after its fallback has got the first key hands over", () => {
  const stage = new Stage("early stop");
  const all = { ...DIRECTIVES, scopes: "p:=n1|n2", "quorum-heartbeat-ms": 200 };
  const [writer, fallback] = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1),
  ) as [SimServer, SimServer];
  stage.until(() => (writer.ask("SET", "p:k", 1) === "OK" ? null : "nobody writes"));
  stage.time.run(3000);
  fallback.kill();
  fallback.disk.erase(() => true);
  fallback.start();
  while (fallback.askWithin(0, ["GET", "p:k"]) !== "1") stage.time.run(1);
  writer.terminate();
  stage.until(() => (fallback.takesWrite("p:") ? null : "the fallback does not write"));
  assert.equal(stage.elections.at(-1)!.cause, "hand-over");
});
