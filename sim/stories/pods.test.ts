/** Members and nodes that lose their volumes or change their addresses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { saveFile } from "../../src/env/files/save-file.ts";
import { metaText, metaValues } from "../../src/topology/meta-text.ts";
import { difference, unlinked, writersOf } from "../nodes/checks.ts";
import { DOMAIN } from "../nodes/dns.ts";
import { clusterPods, lackOf, loseVolume, type Pods, quorumPods } from "../nodes/pods.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { runVerb } from "../nodes/tool.ts";
import { discord, found } from "../worlds/cluster.ts";
import { expectMark } from "./expect-mark.ts";
import { figure } from "./pair.ts";

const FOREVER = Number.POSITIVE_INFINITY;
const SCOPES = { scopes: "p:=n1|n2" };

function writer({ servers, stage }: Pods): SimServer {
  stage.until(() => (writersOf(servers, "k").length > 0 ? null : "nobody writes"));
  return writersOf(servers, "k")[0]!;
}

/** Writes, and expects the value on all running members long before `repl-timeout`. */
function assertCopied(pods: Pods, value: string): void {
  assert.equal(writer(pods).askWithin(5000, ["SET", "k", value]), "OK");
  pods.stage.time.run(3000);
  for (const server of pods.servers.filter(({ phase }) => phase !== "down"))
    assert.equal(server.ask("GET", "k"), value, server.name);
}

/** `a` is the primary, and all have the key `k`. */
function trio(directives: Directives = {}) {
  const stage = new Stage("pods");
  stage.network.delayMs = () => 0.2;
  const pods = quorumPods(stage, directives);
  const [a, b, c] = pods.servers as [SimServer, SimServer, SimServer];
  pods.untilReady();
  assertCopied(pods, "old");
  assert.equal(writer(pods), a);
  return { stage, pods, a, b, c };
}

function renew(pods: Pods, ...servers: SimServer[]): void {
  pods.kill(...servers);
  for (const server of servers) loseVolume(server);
  for (const server of servers) pods.start(server);
}

function restart(pods: Pods, ...servers: SimServer[]): void {
  pods.stop(...servers);
  for (const server of servers) pods.start(server);
}

/** Makes `elect.meta` as 0.7.0 wrote it. */
function removeLineage({ disk }: SimServer): void {
  const [view, path] = [disk.view((run) => run()), "/data/elect.meta"];
  const read = view.readText(path);
  assert.ok(read.ok);
  const values = metaValues(read.file) as Map<string, string>;
  for (const [key, text] of values)
    values.set(key, JSON.stringify({ ...JSON.parse(text), lineage: undefined }));
  saveFile(view, path, metaText(values), assert.ifError);
}

for (const variant of ["same epoch", "later epoch", "files of 0.7.0", "scopes", "never stopped"]) {
  for (const kept of ["old", "new"]) {
    test(`data stays out of a quorum founded anew (${variant}), and the operator keeps the ${kept}`, () => {
      const { stage, pods, a, b, c } = trio(variant === "scopes" ? SCOPES : {});
      for (let i = 0; i < (variant === "later epoch" ? 4 : 0); i++) {
        restart(pods, writer(pods));
        pods.untilReady();
      }
      const heal = stage.cut((from, to) => from === a || to === a);
      if (variant !== "never stopped") pods.kill(a);
      if (variant === "files of 0.7.0") removeLineage(a);
      renew(pods, b, c);
      stage.time.run(3000);
      assert.equal(writer(pods).ask("SET", "k", "new"), "OK");
      assert.match(lackOf(b)!, /new quorum/);
      heal();
      if (variant !== "never stopped") pods.start(a);
      const assertApart = (): void => {
        stage.time.run(4000);
        assert.deepEqual(
          [a, b, c].map((one) => one.ask("GET", "k")),
          ["old", "new", "new"],
        );
        assert.match(lackOf(a)!, /unrelated data/);
        assert.match(figure(a, "quorum_wait"), /n2, n3 have unrelated.*To keep.*To give it up/);
        assert.notEqual(writer(pods), a);
      };
      assertApart();
      restart(pods, a, b, c);
      assertApart();
      stage.dns.freeze(2000);
      renew(pods, ...(kept === "old" ? [b, c] : [a]));
      pods.untilReady();
      for (const server of pods.servers) assert.equal(server.ask("GET", "k"), kept);
    });
  }
}

test("data stays out of a new quorum that has no keys yet", () => {
  const { stage, pods, a, b, c } = trio();
  pods.kill(a);
  renew(pods, b, c);
  writer(pods);
  pods.start(a);
  stage.time.run(4000);
  assert.equal(a.ask("GET", "k"), "old");
});

test("a member without keys joins a quorum founded anew", () => {
  const { stage, pods, a, b, c } = trio();
  a.ask("DEL", "k");
  pods.kill(a);
  renew(pods, b, c);
  assertCopied(pods, "new");
  pods.start(a);
  pods.untilReady();
  // The other part of `/readyz/copy`.
  stage.until(() => (String(a.ask("GET", "k")).startsWith("-LOADING") ? "it is loading" : null));
  assert.equal(a.ask("GET", "k"), "new");
});

test("a member whose elect.meta was removed joins again", () => {
  const { pods, c } = trio();
  pods.kill(c);
  c.disk.erase((path) => path.endsWith("elect.meta"));
  pods.start(c);
  assertCopied(pods, "new");
  assert.equal(lackOf(c), null);
});

test("an empty member is ready once it has its copy, and stays so when the others fail", () => {
  const { stage, pods, a, b, c } = trio();
  stage.dns.isDown = true;
  renew(pods, c);
  stage.time.run(3000);
  assert.equal(lackOf(c), "noquorum");
  stage.dns.isDown = false;
  pods.untilReady();
  assert.equal(c.ask("GET", "k"), "old");
  pods.kill(a, b);
  stage.time.run(3000);
  assert.equal(lackOf(c), null);
});

test("a member with other settings is not advised to force an election", () => {
  const { stage, pods, c } = trio();
  pods.kill(c);
  c.disk.erase((path) => !path.endsWith("elect.meta"));
  c.directives = { ...c.directives, "quorum-heartbeat-ms": 50 };
  pods.start(c);
  stage.time.run(4000);
  assert.match(figure(c, "quorum_wait"), /may still take writes: n1, n2/);
  assert.ok(!stage.events.some((event) => event.includes("FORCE")));
});

for (const [what, directives] of Object.entries({ "a quorum": {}, scopes: SCOPES })) {
  test(`${what}: members copy each other while DNS keeps their old addresses`, () => {
    const { stage, pods, a, b, c } = trio(directives);
    for (const moved of [c, a]) {
      stage.dns.freeze(FOREVER);
      restart(pods, moved);
      assertCopied(pods, `${moved.name} has moved`);
    }
    b.ask("FAILOVER", "TO", `n1.${DOMAIN}`, PORT);
    stage.time.run(2000);
    assert.equal(writer(pods), a);
    assertCopied(pods, "it leads");
  });

  test(`${what}: a failover needs no DNS`, () => {
    const { stage, pods, a } = trio(directives);
    stage.dns.isDown = true;
    pods.kill(a);
    assertCopied(pods, "new");
  });

  test(`${what}: followers do not copy a stranger that has the primary's name`, () => {
    const { stage, pods, a, b, c } = trio(directives);
    const own = { "quorum-peers": `n1@10.0.0.9:${PORT}`, "quorum-secret": "another" };
    const scopes = directives === SCOPES ? "p:=n1" : "";
    const stranger = new SimServer(stage, 9, { ...a.directives, ...own, scopes });
    stage.until(() => (stranger.ask("SET", "foreign", 1) === "OK" ? null : "it does not lead"));
    stage.dns.records.set(`n1.${DOMAIN}`, stranger.host);
    for (const link of stage.network.links) if (link.machine === a) link.reset();
    assertCopied(pods, "new");
    for (const server of [b, c]) assert.equal(server.ask("EXISTS", "foreign"), "0");
    assert.ok(stage.events.some((event) => event.includes("is not the elected member")));
  });

  test(`${what}: followers accept a primary that has changed its replication ID`, () => {
    const { stage, pods, a } = trio(directives);
    a.ask("DEBUG", "CHANGE-REPL-ID");
    for (const link of stage.network.links) if (link.machine === a) link.reset();
    assertCopied(pods, "new");
  });
}

test("a plain replica leaves a silent address once DNS has a new one", () => {
  const stage = new Stage("pods");
  const name = `primary.${DOMAIN}`;
  stage.dns.records.set(name, "10.0.0.9");
  stage.dns.vacant.add("10.0.0.9");
  const primary = new SimServer(stage, 1, {});
  const replica = new SimServer(stage, 2, { replicaof: `${name} ${PORT}`, "repl-timeout": 60 });
  stage.time.run(500);
  stage.dns.records.set(name, primary.host);
  stage.time.run(2000);
  assert.equal(replica.replication("master_link_status"), "up");
});

const FILES = {
  "an AOF": {},
  "an RDB file": { appendonly: "no", save: "3600 1" },
  "min-sync-replicas": { "min-sync-replicas": 1 },
};

for (const [what, directives] of Object.entries(FILES)) {
  test(`with ${what}, clean restarts need no full sync`, () => {
    const { stage, pods, a, b, c } = trio(directives);
    const before = stage.events.length;
    for (const key of ["expires", "stays"]) a.ask("SET", key, 1, "PX", 1500);
    a.ask("HSETEX", "hash", "PX", 1500, "FIELDS", 1, "stays", 1);
    pods.stop(c);
    assert.equal(a.ask("PERSIST", "stays"), "1");
    assert.deepEqual(a.ask("HPERSIST", "hash", "FIELDS", 1, "stays"), ["1"]);
    stage.time.run(2000);
    pods.start(c);
    for (const [round, servers] of [[], [b], [a], [a, b, c]].entries()) {
      restart(pods, ...servers);
      assertCopied(pods, `round ${round}`);
      assert.equal(difference(a, b) ?? difference(a, c), null);
    }
    assert.deepEqual(
      stage.events.slice(before).filter((event) => event.includes("Full resync")),
      [],
    );
  });
}

test("a restarted member with writes that the primary lacks takes a full copy", () => {
  const { stage, pods, a, b } = trio();
  const heal = stage.cut((from, to) => from === a || to === a);
  assert.equal(a.ask("SET", "lost", 1), "OK");
  pods.stop(a);
  assertCopied(pods, "longer than the lost write".repeat(100));
  heal();
  pods.start(a);
  assertCopied(pods, "new");
  assert.equal(difference(a, b), null);
  assert.equal(a.ask("EXISTS", "lost"), "0");
});

function cluster(): Pods {
  const stage = new Stage("pods");
  const pods = clusterPods(stage);
  pods.untilReady();
  found(stage, pods.servers);
  stage.until(() => unlinked(pods.servers) ?? discord(pods.servers));
  return pods;
}

for (const addresses of ["new", "rotated"]) {
  test(`a cluster heals after a restart at ${addresses} addresses`, () => {
    const pods = cluster();
    const { servers, stage } = pods;
    const hosts = servers.map(({ host }) => host);
    stage.dns.freeze(15_000);
    pods.stop(...servers);
    for (const [i, server] of servers.entries())
      pods.start(server, addresses === "new" ? undefined : hosts.at(i - 1));
    stage.until(() => unlinked(servers) ?? discord(servers));
    for (const server of servers)
      assert.match(
        String(server.ask("CLUSTER", "NODES")),
        new RegExp(` ${server.host}:\\S+ myself`),
      );
  });
}

test("empty nodes are not ready while their peers have a cluster, or are silent", () => {
  const pods = cluster();
  const empty = pods.servers.slice(4);
  renew(pods, ...empty);
  pods.stage.time.run(3000);
  for (const server of empty) assert.match(lackOf(server)!, /a cluster exists/);
  pods.kill(...pods.servers.slice(0, 4));
  pods.stage.time.run(5000);
  for (const server of empty) assert.match(lackOf(server)!, /waiting to hear/);
});

test("a shard's nodes become ready while another shard is down", () => {
  const pods = cluster();
  const { servers, stage } = pods;
  pods.kill(servers[2]!, servers[5]!);
  stage.time.run(3000);
  for (const server of [servers[3]!, servers[0]!]) {
    pods.kill(server);
    pods.start(server);
    pods.untilReady([server]);
    assert.match(String(server.ask("CLUSTER", "INFO")), /cluster_state:fail/);
  }
});

test("rejoin waits for the failover of a crashed primary, and can be repeated", async () => {
  const pods = cluster();
  const { servers, stage } = pods;
  const [empty, other] = servers as [SimServer, SimServer];
  const rejoin = (...nodes: SimServer[]): Promise<string> =>
    runVerb(stage, ["rejoin", ...nodes.map(({ host }) => `${host}:${PORT}`)]);
  empty.ask("SET", "{b}", "kept");
  servers[3]!.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  renew(pods, empty);
  stage.time.run(3000);
  assert.match(await rejoin(empty, other), /Name a node of the cluster first/);
  assert.match(await rejoin(other, empty), /Wait for the failover/);
  servers[3]!.ask("CONFIG", "SET", "cluster-replica-no-failover", "no");
  stage.time.run(3000);
  for (let i = 0; i < 2; i++) {
    assert.equal(await rejoin(other, empty), "");
    stage.until(() => unlinked(servers) ?? discord(servers));
  }
  assert.equal(empty.ask("DBSIZE"), "1");
});

test("rejoin works through a node that heard the lost replica before its primary", async (t) => {
  const pods = cluster();
  const { servers, stage } = pods;
  const [primary, lost] = [servers[0]!, servers[3]!];
  const seed = new SimServer(stage, 99, { "cluster-enabled": "yes" });
  const heal = stage.cut((...ends) => ends.includes(seed) && ends.includes(primary));
  stage.until(() => (seed.ask("PING") === "PONG" ? null : "it has not started"));
  seed.ask("CLUSTER", "MEET", lost.host, PORT);
  stage.time.run(3000);
  renew(pods, lost);
  expectMark(t, "a replica gets the shard that its primary announces");
  heal();
  stage.time.run(20_000);
  const addresses = [seed, lost].map(({ host }) => `${host}:${PORT}`);
  assert.equal(await runVerb(stage, ["rejoin", ...addresses]), "");
});

test("rejoin names the way back for a node whose whole shard was given up", async () => {
  const pods = cluster();
  const { servers, stage } = pods;
  renew(pods, servers[0]!, servers[3]!);
  const [empty, seed] = servers.map(({ host }) => `${host}:${PORT}`) as [string, string];
  stage.time.run(5000);
  assert.equal(await runVerb(stage, ["fix", seed, "--force"]), "");
  assert.match(await runVerb(stage, ["rejoin", seed, empty]), /Add it as a new node/);
  assert.equal(await runVerb(stage, ["add", seed, empty]), "");
});

for (const restarts of [false, true]) {
  test(`a member that stays out${restarts ? ", and restarts," : ""} blocks no election`, () => {
    const { stage, pods, a, b, c } = trio();
    const named = (server: SimServer): string =>
      String(server.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"));
    pods.kill(a);
    renew(pods, b, c);
    assertCopied(pods, "new");
    pods.start(a);
    stage.time.run(3000);
    const primary = writer(pods);
    const follower = primary === b ? c : b;
    pods.kill(follower);
    loseVolume(follower);
    // Longer than the primary trusts its own knowledge of who is ahead.
    stage.time.run(15_000);
    if (restarts) restart(pods, a);
    pods.start(follower);
    stage.time.run(500);
    for (const server of [a, follower]) assert.match(named(server), /^-(IDONTKNOW|NOQUORUM) /);
    stage.time.run(4000);
    assert.equal(String(writersOf(pods.servers, "k").map(({ name }) => name)), primary.name);
    assert.deepEqual([a.ask("GET", "k"), follower.ask("GET", "k")], ["old", "new"]);
    assert.match(named(a), /^-NOQUORUM /);
    assert.equal(named(follower), named(primary));
  });
}
