/**
 * Stepping aside costs something too. It ends, the server's own work never triggers it, and a
 * member tells the truth meanwhile.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldOf } from "../../src/testing/exchange.ts";
import { unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { type Directives, SimServer, STALL } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

const TIMEOUT_MS = 1000;
const THRESHOLD_MS = 100;

const MODES = {
  cluster: (directives: Directives) =>
    cluster(7, { "cluster-node-timeout": TIMEOUT_MS, ...directives }, 2),
  quorum: (directives: Directives) => quorum(directives, 2),
};

/** It stalls until it is overdue, computes so that the server notices, and stalls again. */
const stall = `redis.log(redis.LOG_WARNING, '${STALL}')`;
const SCRIPT = `redis.call('INCR', KEYS[1]) ${stall} for i = 1, 1e6 do end ${stall} return 'done'`;

for (const [mode, make] of Object.entries(MODES)) {
  for (const needed of [0, 1]) {
    test(`${mode}, min-sync-replicas ${needed}: a script costs the role only past its own limit`, () => {
      const shard = make({
        "busy-reply-threshold": THRESHOLD_MS,
        "script-failover-threshold": 10 * TIMEOUT_MS,
        "min-sync-replicas": needed,
      });
      const { primary, replica, sibling, stage, writer } = shard;
      const nodes = [primary, replica, sibling];
      const run = (timeouts: number) => {
        stage.until(() => unequalReplica(nodes));
        stage.time.run(3 * TIMEOUT_MS);
        const node = writer();
        const line = node.open(1);
        const overdue = () => stage.time.run(2 * THRESHOLD_MS);
        node.stall(line, [["EVAL", SCRIPT, 1, "{b}n"]], overdue, () =>
          stage.time.run(timeouts * TIMEOUT_MS),
        );
        stage.time.run(500);
        return String(line.values[0]);
      };
      for (const _ of [1, 2]) assert.equal(run(8), "done");
      assert.equal(writer().name, primary.name);
      assert.equal(primary.ask("GET", "{b}n"), "2");
      // A client that is closed without a reply sends its request again by itself.
      assert.match(run(20), /^-ERR .* gave up its role/);
      assert.notEqual(writer().name, primary.name);
      assert.equal(writer().ask("GET", "{b}n"), "2");
    });
  }

  for (const command of ["BGSAVE", "BGREWRITEAOF"]) {
    const stalls = (directives: Directives): boolean => {
      const all = { appendonly: "yes", appendfsync: "always", rdbcompression: "no" };
      const { primary, stage } = make({ ...all, "auto-aof-rewrite-percentage": 0, ...directives });
      primary.ask("DEBUG", "POPULATE", 400, "{b}", 60_000);
      stage.time.run(TIMEOUT_MS);
      // The snapshot takes two timeouts.
      primary.disk.limit(12_000, () => stage.time.nowMs);
      primary.ask(command);
      const stop = stage.time.timers.every(50, () => primary.open(1).send([["INCR", "{b}n"]]));
      stage.time.run(5 * TIMEOUT_MS);
      stop();
      assert.doesNotMatch(String(primary.ask("INFO", "persistence")), /in_progress:1/);
      return stage.events.some((event) => event.includes("cannot serve"));
    };
    test(`${mode}: ${command} on a disk of limited throughput deposes nobody`, () => {
      assert.equal(stalls({}), false);
      if (mode === "cluster") return;
      const name = command === "BGSAVE" ? "rdb-save" : "aof-rewrite";
      assert.equal(stalls({ [`${name}-incremental-fsync`]: "no" }), true);
    });
  }
}

/** The members that call themselves a primary, each in all three replies or in none. */
function claimants(servers: readonly SimServer[]): SimServer[] {
  return servers.filter((server) => {
    const info = fieldOf(server.askWithin(0, ["INFO", "replication"]), "role");
    const others = [["ROLE"], ["HELLO"]].map((words) => String(server.askWithin(0, words)));
    for (const reply of others) assert.equal(/\bmaster\b/.test(reply), info === "master", reply);
    return info === "master";
  });
}

test("a member says master only while it is elected: after a restart, and when it is cut off", () => {
  const { primary, replica, servers, stage } = quorum({ appendonly: "yes" });
  const watch = (ms: number, check: (claims: SimServer[]) => void): void => {
    for (const endMs = stage.time.nowMs + ms; stage.time.nowMs < endMs; stage.time.run(2))
      check(claimants(servers));
  };
  replica.kill();
  replica.start();
  watch(TIMEOUT_MS, (claims) =>
    assert.deepEqual(
      claims.map(({ name }) => name),
      [primary.name],
    ),
  );
  stage.until(() => unlinked(servers));
  stage.cut((from, to) => (from === primary) !== (to === primary));
  watch(3 * TIMEOUT_MS, (claims) => assert.ok(claims.length <= 1));
  assert.ok(
    claimants(servers)[0] === writersOf(servers, "{b}")[0] && claimants(servers).length > 0,
  );
  assert.equal(String(primary.ask("ROLE")), "slave,?,0,connect,-1");
});

test("with scopes, a member says master only while it owns some keys", () => {
  const stage = new Stage("roles");
  const all = { ...DIRECTIVES, scopes: "=n1|n2, x:=n2|n1" };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 1),
  );
  assert.equal(claimants(servers).length, 0);
  stage.time.run(5 * TIMEOUT_MS);
  assert.deepEqual(
    claimants(servers).map(({ name }) => name),
    ["n1", "n2"],
  );
  assert.equal(servers[2]!.replication("master_host"), servers[0]!.host);
});

test("a member with old files is not elected with the vote of one that has lost its folder", () => {
  const { primary, replica, servers, sibling, stage, writer } = quorum({ appendonly: "yes" });
  sibling.kill();
  assert.equal(primary.ask("SET", "{b}", "new"), "OK");
  stage.time.run(12 * TIMEOUT_MS);
  for (const server of [primary, replica]) server.kill();
  primary.disk.erase(() => true);
  for (const server of [primary, sibling]) server.start();
  stage.time.run(8 * TIMEOUT_MS);
  assert.equal(writersOf(servers, "{b}").length, 0);
  assert.match(String(sibling.ask("QUORUM", "INFO")), new RegExp(`more data: ${replica.name}`));
  replica.start();
  assert.equal(writer().ask("GET", "{b}"), "new");
});
