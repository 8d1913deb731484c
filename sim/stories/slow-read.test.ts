/** Stories of a replica whose stream waits for the lock of a slow read on another thread. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { firewall } from "../nodes/faults.ts";
import { type Directives, PORT, SimServer, SLOW_READ } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { peersOf, DIRECTIVES as QUORUM } from "../worlds/quorum.ts";
import { expectMark } from "./expect-mark.ts";

const KEY = "{b}";
const SLOT = slotOf(KEY);
/** In a cluster: of the same shard as `KEY`, and of the next one. */
const [NEIGHBOR, OTHER] = ["{f}", "{c}"];
const WRITES = 20;
const READ = ["EVAL_RO", SLOW_READ, 1, KEY];

/** The primary acknowledges writes and dies; `meanwhile` runs before the replica's read ends. */
function crashBeside(primary: SimServer, replica: SimServer, meanwhile: () => void): void {
  replica.stall(replica.open(1), [["READONLY"], READ], () => {
    for (let n = 1; n <= WRITES; n++) assert.equal(primary.ask("INCR", KEY), String(n));
    primary.kill();
    meanwhile();
  });
}

function pair() {
  const stage = new Stage("slow read");
  const primary = new SimServer(stage, 1, {}, 2);
  const directives = { replicaof: `${primary.host} ${PORT}`, appendonly: "yes" };
  const replica = new SimServer(stage, 2, directives, 2);
  stage.until(() => unlinked([primary, replica]));
  stage.time.run(1000);
  return { primary, replica, stage };
}

function quorum(more: Directives, numbers = [1, 2, 3]) {
  const directives = { ...more, "quorum-peers": peersOf(numbers) };
  const stage = new Stage("slow read");
  const servers = numbers.map(
    (n) => new SimServer(stage, n, { ...QUORUM, ...directives, "quorum-node-id": `n${n}` }, 2),
  );
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, KEY).length === 1 ? null : "nobody writes"));
    return writersOf(servers, KEY)[0]!;
  };
  return { servers, stage, writer };
}

for (const ms of [100, 70_000]) {
  test(`a replica applies what it has received after a read of ${ms} ms`, () => {
    const { primary, replica, stage } = pair();
    crashBeside(primary, replica, () => stage.time.run(ms));
    stage.time.run(200);
    assert.equal(replica.ask("GET", KEY), String(WRITES));
    assert.match(String(replica.ask("INFO", "replication")), /master_link_status:down/);
  });
}

test("REPLICAOF NO ONE waits for what has been received", () => {
  const { primary, replica, stage } = pair();
  const operator = replica.open(0);
  crashBeside(primary, replica, () => {
    stage.time.run(100);
    operator.send([
      ["REPLICAOF", "NO", "ONE"],
      ["INCR", KEY],
    ]);
    stage.time.run(100);
  });
  stage.time.run(200);
  assert.deepEqual(operator.values, ["OK", String(WRITES + 1)]);
});

test("SHUTDOWN of a replica keeps what has been received", () => {
  const { primary, replica, stage } = pair();
  crashBeside(primary, replica, () => {
    stage.time.run(100);
    replica.open(0).send([["SHUTDOWN"]]);
    stage.time.run(100);
  });
  stage.until(() => (replica.phase === "running" ? "it still runs" : null));
  replica.start();
  stage.time.run(1000);
  assert.equal(replica.ask("GET", KEY), String(WRITES));
});

test("SHUTDOWN ABORT of a replica keeps what has been received", () => {
  const { primary, replica, stage } = pair();
  const operator = replica.open(0);
  crashBeside(primary, replica, () => {
    stage.time.run(100);
    replica.open(0).send([["SHUTDOWN"]]);
    stage.time.run(100);
    operator.send([["SHUTDOWN", "ABORT"]]);
    stage.time.run(100);
  });
  stage.time.run(500);
  assert.deepEqual(operator.values, ["OK"]);
  assert.equal(replica.ask("GET", KEY), String(WRITES));
});

test("a forced FAILOVER promotes the replica with all it has received", () => {
  const { primary, replica, stage } = pair();
  replica.stall(replica.open(1), [READ], () => {
    for (let n = 1; n <= WRITES; n++) primary.ask("INCR", KEY);
    primary.ask("FAILOVER", "TO", replica.host, PORT, "FORCE", "TIMEOUT", 100);
    stage.time.run(1000);
  });
  stage.time.run(1000);
  assert.equal(replica.ask("INCR", KEY), String(WRITES + 1));
});

test("of two REPLICAOF the later one holds, though the first has to wait", () => {
  const { primary, replica, stage } = pair();
  replica.stall(replica.open(1), [READ], () => {
    primary.ask("INCR", KEY);
    stage.time.run(100);
    replica.open(0).send([["REPLICAOF", "NO", "ONE"]]);
    stage.time.run(100);
    replica.open(0).send([["REPLICAOF", primary.host, PORT]]);
    stage.time.run(100);
  });
  stage.time.run(1000);
  assert.match(String(replica.ask("INFO", "replication")), /role:slave/);
});

for (const [name, scopes] of Object.entries({ quorum: {}, scope: { scopes: `${KEY}=n1|n3` } })) {
  test(`a ${name} does not elect a member with less than a slow one has received`, () => {
    const { servers, stage, writer } = quorum(scopes);
    const primary = writer();
    stage.time.run(3000);
    const [slow, other] = servers.filter((server) => server !== primary);
    slow!.stall(slow!.open(1), [READ], () => {
      primary.ask("INCR", KEY);
      stage.time.run(200);
      other!.kill();
      assert.equal(primary.ask("INCR", KEY), "2");
      primary.kill();
      other!.start();
      stage.time.run(8000);
    });
    assert.equal(writer().ask("GET", KEY), "2");
  });
}

const DELAYS: Record<string, (server: SimServer, meanwhile: () => void) => void> = {
  "a slow read": (server, meanwhile) => server.stall(server.open(1), [READ], meanwhile),
  "a busy first thread"(server, meanwhile) {
    const end = server.occupyFirstThread();
    meanwhile();
    end();
  },
};

for (const [name, scopes] of Object.entries({ quorum: {}, scope: { scopes: `${KEY}=n1|n3` } })) {
  for (const [cause, delay] of Object.entries(DELAYS)) {
    /** Only a delayed member has the last write, and the others are a majority without it. */
    const crash = (meanwhile: (world: ReturnType<typeof quorum>) => void): SimServer => {
      const world = quorum({ ...scopes, "repl-timeout": 15 }, [1, 2, 3, 4, 5]);
      const { servers, stage, writer } = world;
      const primary = writer();
      stage.time.run(3000);
      const [slow, ...others] = servers.filter((server) => server !== primary);
      delay(slow!, () => {
        primary.ask("INCR", KEY);
        stage.time.run(200);
        for (const other of others) firewall(stage, primary, other);
        assert.equal(primary.ask("INCR", KEY), "2");
        primary.kill();
        stage.time.run(5000);
        meanwhile(world);
      });
      return writer();
    };

    test(`a ${name} of five waits for the best copy behind ${cause}`, () => {
      assert.equal(crash(() => {}).ask("GET", KEY), "2");
    });

    test(`a ${name} of five gives up on ${cause} after repl-timeout`, (t) => {
      expectMark(t, "a busy member stops holding up the election");
      crash(({ servers, stage }) => {
        stage.time.run(15_000);
        assert.equal(writersOf(servers, KEY).length, 1);
      });
    });
  }
}

function cluster(more: Directives = {}, length = 6) {
  const stage = new Stage("slow read");
  const directives = { "cluster-enabled": "yes", "cluster-node-timeout": 1000, ...more };
  const servers = Array.from({ length }, (_, n) => new SimServer(stage, n + 1, directives, 2));
  found(stage, servers);
  stage.until(() => unlinked(servers) ?? discord(servers));
  return { servers, stage };
}

for (const ms of [500, 8000]) {
  test(`a primary that restarts empty waits for a replica's read of ${ms} ms`, () => {
    // Without PINGs, and with a transaction first, the replica's offset stays 0.
    const quiet = { "repl-ping-replica-period": 600, "repl-timeout": 3600, save: "" };
    const { servers, stage } = cluster(quiet);
    const [primary, replica] = [servers[0]!, servers[3]!];
    replica.stall(replica.open(1), [["READONLY"], READ], () => {
      const writer = primary.open(0);
      writer.send([["MULTI"], ["SET", KEY, WRITES], ["SET", "{b}2", 1], ["EXEC"]]);
      stage.time.run(10);
      assert.deepEqual(writer.values.at(-1), ["OK", "OK"]);
      primary.kill();
      primary.start();
      stage.time.run(ms);
    });
    stage.until(() => (writersOf(servers, KEY).length === 1 ? null : "nobody writes"));
    assert.equal(writersOf(servers, KEY)[0]!.ask("GET", KEY), String(WRITES));
  });
}

for (const [seconds, value] of [
  [60, "new"],
  [6, "old"],
] as const) {
  test(`with repl-timeout ${seconds}, a primary with an old snapshot and a busy replica has ${value}`, () => {
    const { servers, stage } = cluster({ appendonly: "no", "repl-timeout": seconds, save: "" });
    const [primary, replica] = [servers[0]!, servers[3]!];
    primary.ask("SET", KEY, "old");
    assert.equal(primary.ask("WAIT", 1, 0), "1");
    replica.stall(replica.open(1), [["READONLY"], READ], () => {
      primary.ask("SET", KEY, "old");
      assert.equal(primary.ask("SAVE"), "OK");
      assert.equal(primary.ask("SET", KEY, "new"), "OK");
      primary.kill();
      primary.start();
      stage.time.run(10_000);
    });
    stage.until(() => (writersOf(servers, KEY).length === 1 ? null : "nobody writes"));
    assert.equal(writersOf(servers, KEY)[0]!.ask("GET", KEY), value);
  });
}

test("CLUSTER FAILOVER goes on after a read that outlasts the period of PINGs", () => {
  const { servers, stage } = cluster();
  const [primary, replica] = [servers[0]!, servers[3]!];
  replica.stall(replica.open(1), [["READONLY"], READ], () => {
    primary.ask("INCR", KEY);
    replica.open(0).send([["CLUSTER", "FAILOVER"]]);
    stage.time.run(2500);
  });
  stage.time.run(1000);
  assert.equal(replica.ask("INCR", KEY), "2");
  stage.until(() => unlinked(servers));
  assert.match(String(replica.ask("INFO", "stats")), /sync_full:0/);
});

for (const ms of [500, 8000]) {
  test(`a cluster's replica is promoted with all it has received, after a read of ${ms} ms`, () => {
    const { servers, stage } = cluster();
    crashBeside(servers[0]!, servers[3]!, () => stage.time.run(ms));
    stage.until(() => (writersOf(servers, KEY).length === 1 ? null : "nobody writes"));
    assert.equal(writersOf(servers, KEY)[0]!.ask("GET", KEY), String(WRITES));
  });

  test(`a quorum elects with all that was received, after a read of ${ms} ms`, () => {
    const { servers, stage, writer } = quorum({});
    const primary = writer();
    stage.until(() => unlinked(servers) ?? unequalReplica(servers));
    const [slow, other] = servers.filter((server) => server !== primary);
    other!.stall(other!.open(1), [READ], () => {
      crashBeside(primary, slow!, () => stage.time.run(ms));
    });
    assert.equal(writer().ask("GET", KEY), String(WRITES));
  });
}

for (const [early, late] of [
  [3, 6],
  [6, 3],
] as const) {
  test(`n${late + 1} does not stand for election while a read holds up its stream`, () => {
    const { servers, stage } = cluster({ appendonly: "yes" }, 7);
    const [first, last] = [servers[early]!, servers[late]!];
    last.stall(last.open(1), [["READONLY"], READ], () => {
      crashBeside(servers[0]!, first, () => stage.time.run(4000));
      assert.doesNotMatch(stage.events.join("\n"), /has won the election/);
      last.kill();
    });
    last.start();
    stage.until(() => (writersOf(servers, KEY).length === 1 ? null : "nobody writes"));
    assert.equal(writersOf(servers, KEY)[0], first);
    assert.equal(first.ask("GET", KEY), String(WRITES));
  });
}

function importSlot(dest: SimServer): void {
  assert.match(String(dest.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT)), /^\w{40}$/);
}

test("a replica that takes over within an import drops the keys that it has yet to apply", () => {
  const { servers, stage } = cluster();
  const [source, dest, replica] = [servers[0]!, servers[1]!, servers[4]!];
  source.ask("SET", KEY, 1);
  // More than the replica applies in one turn.
  for (let n = 0; n < 300; n++) source.ask("SET", `${KEY}${n}`, "x".repeat(10_000));
  dest.ask("SET", OTHER, 1);
  stage.time.run(100);
  replica.stall(replica.open(1), [["READONLY"], ["EVAL_RO", SLOW_READ, 1, OTHER]], () => {
    dest.ask("INCR", OTHER);
    importSlot(dest);
    stage.time.run(500);
    dest.kill();
    replica.open(0).send([["CLUSTER", "FAILOVER", "TAKEOVER"]]);
    stage.time.run(100);
  });
  stage.time.run(3000);
  assert.equal(replica.ask("GET", OTHER), "2");
  assert.equal(replica.storedKeys, 1);
  assert.equal(source.ask("GET", KEY), "1");
});

test("a slot leaves a promoted replica only with what that has yet to apply", () => {
  const { servers, stage } = cluster();
  const [primary, dest, replica] = [servers[0]!, servers[1]!, servers[3]!];
  replica.stall(replica.open(1), [["READONLY"], ["EVAL_RO", SLOW_READ, 1, NEIGHBOR]], () => {
    primary.ask("INCR", NEIGHBOR);
    for (let n = 1; n <= WRITES; n++) primary.ask("INCR", KEY);
    primary.kill();
    replica.open(0).send([["CLUSTER", "FAILOVER", "TAKEOVER"]]);
    stage.time.run(500);
    importSlot(dest);
    stage.time.run(3000);
  });
  stage.until(() => (writersOf(servers, KEY)[0] === dest ? null : "the slot has not moved"));
  assert.equal(dest.ask("GET", KEY), String(WRITES));
});

test("a promoted replica imports a slot only after what it has yet to apply", () => {
  const { servers, stage } = cluster();
  const [source, primary, replica] = [servers[0]!, servers[1]!, servers[4]!];
  source.ask("SET", KEY, 1);
  replica.stall(replica.open(1), [["READONLY"], ["EVAL_RO", SLOW_READ, 1, OTHER]], () => {
    primary.ask("INCR", OTHER);
    primary.ask("FLUSHALL");
    primary.kill();
    replica.open(0).send([["CLUSTER", "FAILOVER", "TAKEOVER"]]);
    stage.time.run(500);
    importSlot(replica);
    stage.time.run(3000);
  });
  stage.until(() => (writersOf(servers, KEY)[0] === replica ? null : "the slot has not moved"));
  assert.equal(replica.ask("GET", KEY), "1");
});
