/** A primary keeps its role only while it serves, or while no other node could. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { difference, unlinked, writersOf } from "../nodes/checks.ts";
import { breakStreams } from "../nodes/faults.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { quorum } from "./members.ts";
import { cluster } from "./shard.ts";

const TIMEOUT_MS = 1000;

function scopes(directives: Directives) {
  const stage = new Stage("proof of service");
  const all = { ...DIRECTIVES, "repl-timeout": 60, scopes: "{b}=n1|n2", ...directives };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, 2),
  );
  stage.time.run(5000);
  assert.equal(servers[0]!.ask("SET", "{b}", "old"), "OK");
  return { stage, servers, primary: servers[0]!, heirs: [servers[1]!] };
}

const MODES = {
  cluster(directives: Directives) {
    const shard = cluster(7, { "cluster-node-timeout": TIMEOUT_MS, ...directives }, 2);
    return { ...shard, heirs: [shard.replica, shard.sibling] };
  },
  quorum(directives: Directives) {
    const members = quorum(directives, 2);
    return { ...members, heirs: [members.replica, members.sibling] };
  },
  scopes,
};

function scene(mode: string, directives: Directives = {}) {
  const { heirs, primary, servers, stage } = MODES[mode as keyof typeof MODES](directives);
  stage.time.run(2 * TIMEOUT_MS);
  return {
    ...{ heirs, primary, servers, stage },
    /** A write whose reply may never come. */
    send(thread = 0) {
      const line = primary.open(thread);
      line.send([["SET", "{b}pending", 1]]);
      return line;
    },
    /** The heir that acknowledges a write within so many timeouts, and has the earlier one. */
    successor(timeouts = 3) {
      for (const endMs = stage.time.nowMs + timeouts * TIMEOUT_MS; stage.time.nowMs < endMs;) {
        stage.time.run(50);
        const [heir] = writersOf(heirs, "{b}");
        if (heir?.askWithin(100, ["SET", "{b}new", 1]) !== "OK") continue;
        assert.equal(heir.ask("GET", "{b}"), "old");
        return heir;
      }
      return assert.fail(`no successor:\n${stage.events.slice(-30).join("\n")}`);
    },
    stays(timeouts = 8) {
      for (let ms = 0; ms < timeouts * TIMEOUT_MS; ms += 100) {
        stage.time.run(100);
        assert.deepEqual(
          writersOf(heirs, "{b}").map(({ name }) => name),
          [],
        );
      }
    },
    converge() {
      const stall = () => (primary.replication("writes_stalled_by") === "none" ? null : "stalled");
      stage.until(() => stall() ?? unlinked(servers) ?? difference(primary, heirs[0]!));
      stage.time.run(TIMEOUT_MS);
      assert.equal(primary.ask("KEYS", "{b}new")?.length, 1);
    },
  };
}

/** With `appendfsync always`, the next write waits for a sync that does not return. */
function hang(server: SimServer): void {
  server.disk.state = "hung";
}

for (const mode of Object.keys(MODES)) {
  for (const needed of [0, 1]) {
    const directives = { "min-sync-replicas": needed };
    const title = `${mode}, min-sync-replicas ${needed}`;

    test(`${title}: a sync that never returns costs the role, and is not acknowledged`, () => {
      const { converge, primary, send, successor } = scene(mode, directives);
      hang(primary);
      const line = send();
      successor();
      assert.equal(primary.replication("writes_stalled_by"), "disk");
      primary.disk.state = "sound";
      converge();
      assert.deepEqual([line.values, line.isDestroyed], [[], true]);
    });

    test(`${title}: so does a write that blocks the first thread`, () => {
      const { converge, primary, send, stage, successor } = scene(mode, directives);
      const line = send();
      const hasBlocked = primary.blockInWrite(100, () => {
        const other = send(1);
        successor();
        stage.time.run(500);
        assert.deepEqual([other.values, other.isDestroyed], [[], true]);
        const refusal = mode === "cluster" ? /^-MOVED 3300 / : /^-(READONLY|MISDIR)/;
        assert.match(String(primary.ask("SET", "{b}", "x")), refusal);
      });
      assert.ok(hasBlocked);
      converge();
      assert.deepEqual([line.values, line.isDestroyed], [[], true]);
    });
  }

  test(`${mode}: syncs that keep failing cost the role`, () => {
    const { converge, primary, send, successor } = scene(mode);
    primary.disk.state = "failing";
    send();
    successor();
    assert.equal(primary.replication("writes_stalled_by"), "aof-error");
    primary.disk.state = "sound";
    converge();
  });

  test(`${mode}: so does a snapshot that cannot be written, unless writes go on`, () => {
    const { primary, stays, successor } = scene(mode, { save: "3600 1" });
    primary.ask("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
    primary.disk.refuses = (call, path) => call === "open" && path.includes("temp");
    primary.ask("BGSAVE");
    stays();
    primary.ask("CONFIG", "SET", "stop-writes-on-bgsave-error", "yes");
    successor();
  });

  const HARMLESS: Record<string, (primary: SimServer) => unknown> = {
    "CLIENT PAUSE": (primary) => primary.ask("CLIENT", "PAUSE", 60_000, "WRITE"),
    maxmemory: (primary) => primary.ask("CONFIG", "SET", "maxmemory", 1),
    "a slow disk": ({ disk }) => (disk.state = "slow"),
    "a slow command, during a sync": (primary) => {
      primary.disk.state = "slow";
      primary.askWithin(1, ["SET", "{b}x", 1]);
      primary.occupyFirstThread();
    },
    "a hung sync that no write waits for": (primary) => {
      primary.ask("CONFIG", "SET", "appendfsync", "everysec");
      hang(primary);
    },
  };
  for (const [what, begin] of Object.entries(HARMLESS)) {
    test(`${mode}: ${what} deposes nobody`, () => {
      const { primary, send, stage, stays } = scene(mode);
      begin(primary);
      const stop = stage.time.timers.every(50, () => send(1));
      stays(4);
      stop();
      assert.ok(!stage.events.some((event) => event.includes("cannot serve")));
    });
  }

  test(`${mode}: nodes whose disks all hang keep their roles`, () => {
    const { heirs, primary, send, servers, stage, stays } = scene(mode);
    const ill = mode === "cluster" ? [primary, ...heirs] : servers;
    for (const server of ill) hang(server);
    const line = send();
    stays(15);
    for (const server of ill) server.disk.state = "sound";
    stage.time.run(TIMEOUT_MS);
    assert.deepEqual(line.values, ["OK"]);
  });

  test(`${mode}: no replica takes over that lacks acknowledged writes`, () => {
    const { heirs, primary, send, stage, stays } = scene(mode);
    for (const heir of heirs) breakStreams(stage, heir);
    stage.time.run(100);
    assert.equal(primary.ask("SET", "{b}", "new"), "OK");
    hang(primary);
    send();
    stays(15);
  });
}

for (const [mode, forbidding] of [
  ["cluster", ["cluster-replica-no-failover", "yes"]],
  ["quorum", ["replica-priority", 0]],
] as const) {
  test(`${mode}: ${forbidding.join(" ")} holds`, () => {
    const { heirs, primary, send, stays, successor } = scene(mode);
    for (const heir of heirs) assert.equal(heir.ask("CONFIG", "SET", ...forbidding), "OK");
    hang(primary);
    send();
    stays(10);
    heirs[1]!.ask("CONFIG", "SET", forbidding[0], mode === "cluster" ? "no" : 100);
    assert.equal(successor(), heirs[1]);
  });

  for (const ill of [0, 1]) {
    test(`${mode}: replica ${ill} is passed over while it cannot write its snapshot`, () => {
      const { heirs, primary, send, stage, successor } = scene(mode, { save: "3600 1" });
      heirs[ill]!.disk.refuses = (call, path) => call === "open" && path.includes("temp");
      heirs[ill]!.ask("BGSAVE");
      stage.time.run(500);
      hang(primary);
      send();
      assert.equal(successor(4), heirs[1 - ill]);
    });
  }
}

test("cluster: a primary that cannot save its new claim falls silent instead", () => {
  const { converge, primary, send, stage, successor } = scene("cluster");
  hang(primary);
  primary.open(1).send([["CLUSTER", "BUMPEPOCH"]]);
  const line = send();
  successor(6);
  assert.ok(stage.events.some((event) => event.includes("falls silent")));
  primary.disk.state = "sound";
  converge();
  assert.deepEqual(line.values, []);
});

test("quorum: a winner whose thread blocks before it takes writes resigns", () => {
  const { heirs, primary, stage } = scene("quorum");
  const [first, second] = heirs as [SimServer, SimServer];
  const { files } = first.node!.servers[0]!.context;
  primary.kill();
  while (!stage.events.at(-1)!.includes("elected in epoch")) stage.time.run(0.01);
  first.occupyFirstThread();
  files.setBlockedCall(0, 1);
  primary.start();
  stage.time.run(5 * TIMEOUT_MS);
  assert.equal(writersOf([primary, second], "{b}").length, 1);
});
