/** Stories of a replica with an append-only file whose own clients write to it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Follower } from "../../src/replication/follower.ts";
import type { Request } from "../../src/testing/exchange.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { figure } from "./pair.ts";
import { cluster } from "./shard.ts";

function writable(threads: number, directives: Directives = {}) {
  const stage = new Stage("writable");
  const own = { appendonly: "yes", "replica-read-only": "no", ...directives };
  const primary = new SimServer(stage, 1, {}, 1);
  const replica = new SimServer(stage, 2, own, threads);
  stage.time.run(100);
  primary.ask("SET", "k", "v");
  replica.ask("REPLICAOF", primary.host, PORT);
  stage.until(() => (figure(replica, "master_link_status") === "up" ? null : "no link"));
  stage.time.run(500);
  return {
    ...{ stage, primary, replica },
    /** Returns the replies in the instant in which the last one has come. */
    write(...requests: Request[]): unknown[] {
      const line = replica.open(threads - 1);
      line.send(requests);
      for (let n = 0; n < 20_000 && line.values.length < requests.length; n++) stage.time.run(0.05);
      return line.values;
    },
    restart(isPowerCut = false): void {
      if (isPowerCut) replica.cutPower();
      else replica.kill();
      replica.start();
      stage.until(() => (replica.phase === "running" ? null : "it does not start"));
    },
  };
}

for (const threads of [1, 2]) {
  test(`${threads} threads: a key that a replica has deleted stays so after its promotion`, () => {
    const { replica, restart, write } = writable(threads);
    replica.ask("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
    assert.deepEqual(write(["SET", "own", 1], ["DEL", "k"]), ["OK", "1"]);
    assert.equal(replica.ask("REPLICAOF", "NO", "ONE"), "OK");
    restart();
    assert.deepEqual(replica.ask("MGET", "k", "own"), [null, "1"]);
  });

  test(`${threads} threads: with appendfsync always, a replica's own write outlives a power cut`, () => {
    const directives = { appendfsync: "always", "replica-read-only": "yes" };
    const { replica, restart, write } = writable(threads, directives);
    const allow = ["CONFIG", "SET", "replica-read-only", "no"];
    assert.deepEqual(write(allow, ["DEL", "k"]), ["OK", "1"]);
    restart(true);
    assert.equal(replica.ask("EXISTS", "k"), "0");
  });
}

test("the file has own writes in their order with the stream, through rewrites", () => {
  const { primary, replica, restart, stage } = writable(2);
  const { random } = stage;
  const lines = [primary.open(0), replica.open(0), replica.open(1)];
  for (let n = 0; n < 1500; n++) {
    const append = ["APPEND", "log", n % 300 === 0 ? "x".repeat(70_000) : `${n} `];
    const select = ["SELECT", random.below(2)];
    const steps = [[append], [append, append], [select], [["MULTI"], append, select, ["EXEC"]]];
    random.pick(lines).send(random.pick(steps));
    if (n % 200 === 0 && n < 1200) lines[1]!.send([["BGREWRITEAOF"]]);
    if (n % 200 < 150) stage.time.run(random.pick([0, 0, 0.02, 0.3, 3]));
  }
  stage.time.run(300);
  assert(Number(figure(replica, "aof_rewrites")) > 2);
  assert.equal(figure(replica, "master_repl_offset"), figure(primary, "master_repl_offset"));
  assert.equal(figure(primary, "sync_full"), "1");
  const digest = replica.ask("DEBUG", "DIGEST");
  restart();
  assert.equal(replica.ask("DEBUG", "DIGEST"), digest);
});

test("a replica does not acknowledge an own write that its file cannot take", () => {
  const { replica, write } = writable(1);
  replica.disk.state = "full";
  assert.deepEqual(write(["DEL", "k"]), []);
});

test("an own write between two commands of one piece of the stream keeps its place", () => {
  const { primary, replica, restart, stage } = writable(2);
  const other = replica.open(1);
  const { dispatcher } = replica.node!.servers[0]!;
  const execute = dispatcher.execute.bind(dispatcher);
  dispatcher.execute = (session, args, reply) => {
    if (session.isApplying && args.is(0, "MULTI")) other.send([["APPEND", "k", "2"]]);
    return execute(session, args, reply);
  };
  const append = (text: string): Request => ["APPEND", "k", text];
  primary.open(0).send([append("1"), ["MULTI"], append("3"), ["SELECT", 1], append("x"), ["EXEC"]]);
  stage.time.run(100);
  assert.equal(replica.ask("GET", "k"), "v123");
  const digest = replica.ask("DEBUG", "DIGEST");
  restart();
  assert.equal(replica.ask("DEBUG", "DIGEST"), digest);
});

for (const threads of [1, 2]) {
  test(`${threads} threads: a pop that the primary's push has served is in the file, after it`, () => {
    const { primary, replica, restart, stage } = writable(threads);
    const push = (item: string): Request => ["RPUSH", "from", item];
    const streams = [[push("a")], [["MULTI"], push("b"), push("c"), ["EXEC"], ["LPOP", "from"]]];
    const line = replica.open(threads - 1);
    for (const stream of streams) {
      line.send([["BLMOVE", "from", "to", "LEFT", "RIGHT", 0]]);
      stage.time.run(10);
      primary.open(0).send(stream);
      stage.time.run(10);
    }
    assert.deepEqual(line.values, ["a", "b"]);
    restart();
    assert.deepEqual(replica.ask("LRANGE", "to", 0, -1), ["a", "b"]);
    assert.equal(replica.ask("EXISTS", "from"), "0");
  });
}

test("own writes are kept when appendonly is turned off and on again at once", () => {
  const { replica, restart, stage, write } = writable(2);
  const turn = (how: string): Request => ["CONFIG", "SET", "appendonly", how];
  write(turn("no"), ["SET", "own", 1], ["DEL", "k"], turn("yes"));
  stage.time.run(1000);
  restart();
  assert.deepEqual(replica.ask("MGET", "k", "own"), [null, "1"]);
});

test("an own write that is larger than the ring stays in front of the stream", () => {
  const { primary, replica, restart, stage } = writable(2);
  const other = replica.open(1);
  const { dispatcher } = replica.node!.servers[0]!;
  const execute = dispatcher.execute.bind(dispatcher);
  dispatcher.execute = (session, args, reply) => {
    if (session.isApplying && args.is(0, "SET")) other.send([["SET", "k", "x".repeat(9 << 20)]]);
    return execute(session, args, reply);
  };
  primary.ask("SET", "k", "last");
  stage.time.run(100);
  assert.deepEqual(other.values, ["OK"]);
  assert.equal(replica.ask("STRLEN", "k"), "4");
  restart();
  assert.equal(replica.ask("STRLEN", "k"), "4");
});

test("a large own write keeps its place if the link is given up while it is logged", (t) => {
  const { primary, replica, restart, stage } = writable(2, { appendfsync: "always" });
  const other = replica.open(1);
  const { dispatcher } = replica.node!.servers[0]!;
  const execute = dispatcher.execute.bind(dispatcher);
  const stream = t.mock.method(Follower.prototype, "stream");
  dispatcher.execute = (session, args, reply) => {
    if (session.isApplying && args.is(0, "SET")) {
      stage.time.after(0, () => (stream.mock.calls[0]!.this as Follower).reconnect());
      other.send([["SET", "k", "x".repeat(9 << 20)]]);
    }
    return execute(session, args, reply);
  };
  primary.open(0).send([
    ["SET", "k", "last"],
    ["APPEND", "k", "1"],
  ]);
  stage.time.run(500);
  assert.deepEqual(other.values, ["OK"]);
  assert.equal(replica.ask("APPEND", "k", "2"), "6");
  assert.equal(figure(primary, "sync_partial_ok"), "1");
  restart(true);
  assert.equal(replica.ask("GETRANGE", "k", 0, 9), "last12");
});

test("with min-sync-replicas, a replica's own write waits for its file alone", () => {
  const { replica, restart, write } = writable(2, {
    "min-sync-replicas": 1,
    appendfsync: "always",
  });
  assert.deepEqual(write(["SET", "own", 1], ["DEL", "k"]), ["OK", "1"]);
  restart(true);
  assert.deepEqual(replica.ask("MGET", "k", "own"), [null, "1"]);
});

test("a write that no replica has confirmed is not acknowledged along with an own write", () => {
  const { primary, replica, stage } = writable(1);
  primary.ask("CONFIG", "SET", "min-sync-replicas", 1, "replica-read-only", "no");
  stage.time.run(1100);
  stage.cut(() => true);
  const line = primary.open(0);
  line.send([["SET", "k", "unconfirmed"]]);
  primary.open(0).send([
    ["REPLICAOF", replica.host, PORT],
    ["SET", "own", 1],
  ]);
  stage.time.run(500);
  assert.deepEqual(line.values, []);
  assert(line.isDestroyed);
  assert.equal(primary.ask("SET", "own", 2), "OK");
});

const SHARD: Directives = { "replica-read-only": "no", "cluster-node-timeout": 1000 };

function reboot(stage: Stage, server: SimServer): void {
  server.kill();
  server.start();
  stage.until(() => (server.phase === "running" ? null : "it does not start"));
}

test("a cluster replica has its own library in its file, where it adds nothing to the offset", () => {
  const { primary, replica, stage } = cluster(6, SHARD, 1);
  const library = "#!lua name=own\nredis.register_function('f', function() return 1 end)";
  assert.equal(replica.ask("FUNCTION", "LOAD", library), "own");
  primary.ask("SET", "{b}", "new");
  stage.time.run(10);
  const offset = figure(replica, "master_repl_offset");
  replica.kill();
  primary.kill();
  reboot(stage, replica);
  assert.match(String(replica.ask("FUNCTION", "LIST")), /own/);
  assert.equal(figure(replica, "master_repl_offset"), offset);
});

for (const [flush, files] of Object.entries({
  FLUSHDB: {},
  FLUSHALL: { appendonly: "no", save: "900 1" },
})) {
  test(`a cluster replica keeps its own ${flush}, and those files win no election`, () => {
    const { primary, replica, rest, stage, writer } = cluster(6, { ...SHARD, ...files }, 1);
    primary.ask("SAVE");
    assert.equal(replica.ask(flush), "OK");
    replica.kill();
    primary.kill();
    for (let n = 0; n < 2; n++) {
      reboot(stage, replica);
      assert.equal(replica.ask("DBSIZE"), "0");
      assert.equal(figure(replica, "master_repl_offset"), "0");
    }
    primary.start();
    assert.equal(writer().ask("GET", "{b}"), "old");
    rest();
    stage.time.run(200);
    replica.kill();
    primary.kill();
    reboot(stage, replica);
    assert.notEqual(figure(replica, "master_repl_offset"), "0");
  });
}

test("a flushed cluster replica replaces only a primary that stays away", () => {
  const { primary, replica, stage, writer } = cluster(6, SHARD, 1);
  assert.equal(replica.ask("FLUSHALL"), "OK");
  primary.kill();
  stage.time.run(500);
  primary.start();
  assert.equal(writer().ask("GET", "{b}"), "old");
  primary.kill();
  assert.equal(writer().name, replica.name);
});

test("nobody resumes the stream of a flushed replica that was promoted", () => {
  const { primary, replica, stage, writer } = cluster(6, SHARD, 1);
  assert.equal(replica.ask("FLUSHALL"), "OK");
  assert.equal(replica.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK");
  stage.time.run(10_000);
  assert.equal(writer().name, replica.name);
  assert.equal(primary.ask("DBSIZE"), replica.ask("DBSIZE"));
});

for (const needed of [0, 1]) {
  test(`min-sync-replicas ${needed}: a flushed cluster replica does not outrank a sibling`, () => {
    const shard = cluster(7, { ...SHARD, "min-sync-replicas": needed }, 1);
    const { primary, replica, sibling, stage, writeWithout, writer } = shard;
    stage.until(() => (primary.ask("SET", "{b}kept", 1) === "OK" ? null : "it takes no write"));
    stage.time.run(500);
    writeWithout(sibling);
    stage.time.run(10);
    assert.equal(replica.ask("FLUSHDB"), "OK");
    primary.kill();
    stage.time.run(4000);
    sibling.ask("CONFIG", "SET", "masterauth", "");
    primary.start();
    stage.time.run(1000);
    assert.equal(writer().ask("GET", "{b}kept"), "1");
  });
}
