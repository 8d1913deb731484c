/** Stories of `min-sync-replicas` in a cluster and in a quorum. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { writersOf } from "../nodes/checks.ts";
import { OF_MEMBERS } from "../nodes/faults.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { figure } from "./pair.ts";

const TIMEOUT_MS = 1000;
const SYNC = { "min-sync-replicas": 1, "repl-timeout": 60, appendonly: "yes" };

function group(stage: Stage, servers: readonly SimServer[]) {
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, "{b}").length > 0 ? null : "nobody writes"));
    return writersOf(servers, "{b}")[0]!;
  };
  const primary = writer();
  stage.until(() => (figure(primary, "sync_replicas") === "2" ? null : "replicas are missing"));
  const [holder, stale] = servers.filter((one) => one.replication("master_host") === primary.host);
  assert.equal(primary.ask("SET", "{b}", "old"), "OK");
  stage.time.run(50);
  return {
    ...{ stage, servers, primary, holder: holder!, stale: stale!, writer },
    /** Only `holder` gets the write. Then the primary dies, and the network forgets. */
    writeAndDie(): void {
      const heal = stage.cut((from, to) => from === primary && to === stale);
      assert.equal(primary.ask("SET", "{b}", "new"), "OK");
      for (const link of stage.network.links) if (link.machine === primary) link.reset();
      primary.kill();
      heal();
    },
    assertNobodyServes(): void {
      stage.time.run(4 * TIMEOUT_MS);
      assert.equal(writersOf(servers, "{b}").length, 0);
    },
  };
}

/** The first shard has two replicas and the key {b}; the others have one. */
function cluster(timeoutMs = TIMEOUT_MS) {
  const stage = new Stage("sync cluster");
  stage.network.delayMs = () => 0.2;
  const all = { ...SYNC, "cluster-enabled": "yes", "cluster-node-timeout": timeoutMs };
  const servers = Array.from({ length: 7 }, (_, n) => new SimServer(stage, n + 1, all, 1));
  found(stage, servers);
  // A voter ignores a node that it has not heard of yet.
  stage.until(() => discord(servers));
  return group(stage, servers);
}

function quorum() {
  const stage = new Stage("sync quorum");
  stage.network.delayMs = () => 0.2;
  const own = (n: number) => ({ ...DIRECTIVES, ...SYNC, "quorum-node-id": `n${n}` });
  return group(
    stage,
    [1, 2, 3].map((n) => new SimServer(stage, n, own(n), 1)),
  );
}

for (const [mode, start] of Object.entries({ cluster, quorum })) {
  test(`${mode}: nobody is elected while the only copy of a write is out of reach`, () => {
    const { assertNobodyServes, holder, stale, writeAndDie, writer } = start();
    writeAndDie();
    holder.pause();
    assertNobodyServes();
    assert.equal(stale.replication("role"), "slave");
    holder.resume();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });

  test(`${mode}: a replica that has lost its data is no witness`, () => {
    const { assertNobodyServes, holder, primary, servers, stage, writeAndDie, writer } = start();
    writeAndDie();
    OF_MEMBERS["loss of the data files"]!(holder, stage, servers);
    assertNobodyServes();
    primary.start();
    assert.equal(writer().ask("GET", "{b}"), "new");
  });

  test(`${mode}: an operator can give up the missing copies, and the log says so`, () => {
    const { holder, primary, stage, stale, writeAndDie, writer } = start();
    writeAndDie();
    OF_MEMBERS["loss of the data files"]!(holder, stage, []);
    stage.time.run(2 * TIMEOUT_MS);
    const order =
      mode === "quorum"
        ? `FAILOVER TO ${stale.host} ${PORT} FORCE TIMEOUT 1`
        : "CLUSTER FAILOVER FORCE";
    assert.equal(stale.ask(...order.split(" ")), "OK");
    assert.notEqual(writer().name, primary.name);
    assert.match(stage.events.join("\n"), /FORCE voids the promise of min-sync-replicas/);
  });
}

test("cluster: writes go on within half a second of a crash", () => {
  const { primary, stage, writer } = cluster(15_000);
  primary.kill();
  const killedMs = stage.time.nowMs;
  assert.equal(writer().ask("SET", "{b}", "new", "GET"), "old");
  assert.ok(stage.time.nowMs - killedMs < 500, `${stage.time.nowMs - killedMs} ms`);
});

test("cluster: a primary that restarts empty yields to a replica", () => {
  const { primary, servers, stage, writer } = cluster(15_000);
  for (const server of servers) server.ask("CONFIG", "SET", "failover-on-crash", "no");
  OF_MEMBERS["loss of the data files"]!(primary, stage, servers);
  assert.equal(writer().ask("GET", "{b}"), "old");
});

test("cluster: a primary that is replaced without knowing it serves no old value", () => {
  const { holder, primary, stage } = cluster();
  assert.equal(holder.ask("CLUSTER", "FAILOVER", "FORCE"), "OK");
  stage.cut((_, to) => to === primary);
  stage.until(() => (holder.ask("SET", "{b}", "new") === "OK" ? null : "it does not serve"));
  assert.match(String(primary.ask("GET", "{b}")), /^-/);
});

test("cluster: a replaced primary that completes an import follows its successor", () => {
  // Some of these pause it between recording the import and claiming the slot.
  for (const afterMs of [2, 4, 6, 8, 10]) {
    const { servers, stage } = cluster();
    const dest = servers[1]!;
    stage.until(() => discord(servers));
    stage.time.run(500);
    dest.ask("CLUSTER", "MIGRATION", "IMPORT", slotOf("{a}"), slotOf("{a}"));
    const status = (): string => String(dest.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"));
    for (let n = 0; n < 800 && !status().includes("takeover"); n++) stage.time.run(0.5);
    stage.time.run(afterMs);
    dest.pause();
    stage.time.run(3500);
    dest.resume();
    stage.time.run(2500);
    assert.equal(dest.replication("role"), "slave", `paused after ${afterMs} ms`);
  }
});

for (const when of ["known", "not yet known"]) {
  test(`cluster: no manual failover while half of the other shards are down, ${when}`, () => {
    const { holder, primary, servers, stage, writer } = cluster(15_000);
    for (const server of servers) {
      server.ask("CONFIG", "SET", "cluster-require-full-coverage", "no");
      server.ask("CONFIG", "SET", "failover-on-crash", "no");
    }
    if (when === "known") servers[1]!.kill();
    else servers[1]!.pause();
    stage.time.run(200);
    const reply = String(holder.ask("CLUSTER", "FAILOVER"));
    stage.time.run(6000);
    assert.equal(primary.ask("SET", "{b}", "new", "GET"), "old");
    assert.match(reply, when === "known" ? /^-ERR .*primaries of the other shards/ : /^OK/);
    if (when === "known") servers[1]!.start();
    else servers[1]!.resume();
    stage.until(() => (holder.ask("CLUSTER", "FAILOVER") === "OK" ? null : "it is refused"));
    stage.until(() => (writer() === holder ? null : "it has not taken over"));
  });
}

test("cluster: no hand-over at a shutdown while half of the other shards are down", () => {
  const { holder, primary, servers, stage, stale } = cluster(15_000);
  for (const server of servers) server.ask("CONFIG", "SET", "failover-on-crash", "no");
  servers[1]!.kill();
  stage.time.run(200);
  primary.ask("SHUTDOWN", "FAILOVER");
  stage.time.run(1000);
  for (const replica of [holder, stale]) assert.equal(replica.replication("role"), "slave");
  assert.match(stage.events.join("\n"), /n1: .*primaries of the other shards/);
});

test("cluster: the directive can be turned off and on while the nodes run", () => {
  const { holder, primary, servers, stage, stale, writer } = cluster();
  for (const server of servers) server.ask("CONFIG", "SET", "min-sync-replicas", 0);
  stage.time.run(500);
  const heal = stage.cut((from) => from === holder || from === stale);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  heal();
  for (const server of servers) server.ask("CONFIG", "SET", "min-sync-replicas", 1);
  stage.until(() => (figure(primary, "sync_replicas") === "2" ? null : "replicas are missing"));
  primary.kill();
  assert.equal(writer().ask("GET", "{b}"), "new");
});

test("cluster: turning the directive off ends no replica's link", () => {
  const { primary, servers, stage } = cluster();
  const syncs = (): string =>
    String(primary.ask("INFO", "stats"))
      .match(/sync_(full|partial_ok):\d+/g)!
      .join();
  const before = syncs();
  for (const server of servers) server.ask("CONFIG", "SET", "min-sync-replicas", 0);
  stage.time.run(2 * TIMEOUT_MS);
  assert.equal(syncs(), before);
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  assert.equal(Number(primary.ask("WAIT", 2, 0)), 2);
});

for (const step of ["source", "destination"]) {
  test(`cluster: the ${step} of a slot move dies once the hand-over is recorded`, () => {
    const { primary, servers, stage, writer } = cluster();
    const other = servers[1]!;
    const slot = slotOf("{b}");
    const moveTo = (dest: SimServer): void =>
      stage.until(() => {
        const reply = String(dest.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot));
        return reply.startsWith("-") ? reply : null;
      });
    if (step === "destination") {
      moveTo(other);
      stage.until(() => (writer() === other ? null : "the slot has not moved"));
    }
    const dest = step === "source" ? other : primary;
    moveTo(dest);
    const isDeciding = (): boolean =>
      String(dest.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")).includes("takeover");
    for (let i = 0; i < 20_000 && !isDeciding(); i++) stage.time.run(0.1);
    assert.ok(isDeciding());
    primary.kill();
    const successor = writer();
    assert.equal(successor.ask("SET", "{b}", "new", "GET"), "old");
    primary.start();
    stage.time.run(4 * TIMEOUT_MS);
    assert.equal(writer().ask("GET", "{b}"), "new");
  });
}

test("cluster: a script waits while the primary is without replicas for a moment", () => {
  const { primary, stage } = cluster();
  stage.time.run(3 * TIMEOUT_MS);
  const script = ["EVAL", "return redis.call('SET', KEYS[1], 'new')", 1, "{b}"];
  const loseReplicas = (): void => {
    stage.network.isRefused = (_from, to) => to === primary;
    primary.ask("CLIENT", "KILL", "TYPE", "replica");
    stage.time.run(10);
    assert.equal(figure(primary, "sync_state"), "no-replicas");
  };
  loseReplicas();
  stage.network.isRefused = () => false;
  assert.equal(primary.ask(...script), "OK");
  loseReplicas();
  assert.match(String(primary.ask(...script)), /^-NOREPLICAS/);
});
