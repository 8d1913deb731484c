/** Stories of slots and election groups that change hands at a bad moment. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../src/testing/dataset.ts";
import { unlinked, writersOf } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { discord, found } from "../worlds/cluster.ts";
import { DIRECTIVES as MEMBER } from "../worlds/quorum.ts";
import { figure } from "./pair.ts";

const SLOT = slotOf("{b}");

/** Three primaries, of which the first has 100 keys in one slot, and a spare node. */
function cluster(directives: Directives = {}) {
  const stage = new Stage("takeover");
  const all = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": 1000,
    "repl-timeout": 60,
    "repl-ping-replica-period": 10,
    rdbcompression: "no",
    ...directives,
  };
  const servers = [1, 2, 3, 4].map((number) => new SimServer(stage, number, all));
  const [first, second, , spare] = servers as [SimServer, SimServer, SimServer, SimServer];
  found(stage, servers.slice(0, 3));
  spare.ask("CLUSTER", "MEET", first.host, PORT);
  stage.until(() => unlinked(servers) ?? discord(servers));
  for (let n = 0; n < 100; n++) first.ask("SET", `{b}${n}`, "x".repeat(10_000));
  return {
    stage,
    first,
    second,
    spare,
    replicate: (of = first) => spare.ask("CLUSTER", "REPLICATE", String(of.ask("CLUSTER", "MYID"))),
    loads: () => stage.until(() => (figure(spare, "loading") === "1" ? null : "it does not load")),
    /** Waits until somebody serves the slot, who must have all its keys. */
    served(): void {
      stage.until(() => (writersOf(servers, "{b}").length === 1 ? null : "nobody serves"));
      assert.equal(writersOf(servers, "{b}")[0]!.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT), "100");
    },
  };
}

test("CLUSTER FAILOVER waits for the first full sync, though both offsets are 0", () => {
  const { replicate, served, spare, stage } = cluster({ "repl-diskless-sync-delay": 2 });
  replicate();
  stage.time.run(200);
  assert.equal(spare.ask("CLUSTER", "FAILOVER"), "OK");
  stage.time.run(4000);
  served();
  assert.equal(figure(spare, "role"), "master");
});

test("a replica takes over from a primary that dies during the load", () => {
  const { first, loads, replicate, served, stage } = cluster({ "key-load-delay": 30_000 });
  replicate();
  loads();
  for (const link of stage.network.links) if (link.remote.endsWith(`:${PORT}`)) link.reset();
  first.kill();
  served();
});

test("swapdb: an elected replica does not wait for the rest of a snapshot", () => {
  const { first, loads, replicate, served, spare, stage } = cluster({
    "repl-diskless-load": "swapdb",
  });
  replicate();
  stage.time.run(1000);
  first.ask("CONFIG", "SET", "rdb-key-save-delay", 30_000);
  first.ask("DEBUG", "CHANGE-REPL-ID");
  first.ask("CLIENT", "KILL", "TYPE", "replica");
  loads();
  first.cutPower();
  stage.time.run(6000);
  assert.equal(figure(spare, "role"), "master");
  served();
});

test("a node that writes its last snapshot takes no slot", () => {
  const { first, second, served, stage } = cluster();
  for (let n = 0; n < 200; n++) second.ask("SET", `{c}${n}`, 1);
  for (const server of [first, second]) server.ask("CONFIG", "SET", "rdb-key-save-delay", 20_000);
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(100);
  second.askWithin(10_000, ["SHUTDOWN", "SAVE"]);
  assert.equal(second.phase, "down");
  second.start();
  served();
});

test("a destination that is short of memory evicts no key that is arriving", () => {
  const { second, served, stage } = cluster();
  second.ask("CONFIG", "SET", "maxmemory", 600_000, "maxmemory-policy", "allkeys-lru");
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(2000);
  served();
});

test("a full cache evicts its own keys for an import, and so does its replica", () => {
  const { first, replicate, second, served, spare, stage } = cluster();
  replicate(second);
  stage.time.run(1000);
  const bytes = Number(figure(first, "used_memory"));
  for (let n = 0; n < bytes / 500; n++) second.ask("SET", `{c}${n}`, "x".repeat(1000));
  const maxmemory = figure(second, "used_memory");
  second.ask("CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", "allkeys-lru");
  const evicted = Number(figure(second, "evicted_keys"));
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(3000);
  assert.equal(first.storedKeys, 0);
  assert.ok(Number(figure(second, "evicted_keys")) > evicted);
  assert.equal(spare.ask("DBSIZE"), second.ask("DBSIZE"));
  served();
});

test("a cache evicts nothing for an import that is larger than its maxmemory", () => {
  const { first, second, served, stage } = cluster();
  for (let n = 0; n < 20; n++) second.ask("SET", `{c}${n}`, 1);
  const maxmemory = Math.floor(Number(figure(first, "used_memory")) * 0.7);
  second.ask("CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", "allkeys-lru");
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(3000);
  assert.match(String(second.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")), /canceled.*OOM/);
  assert.deepEqual([figure(second, "evicted_keys"), second.storedKeys], ["0", 20]);
  served();
});

test("a replica that is promoted early in an import keeps no key of it", () => {
  const { first, replicate, second, served, spare, stage } = cluster();
  replicate(second);
  stage.time.run(1000);
  first.ask("CONFIG", "SET", "rdb-key-save-delay", 30_000);
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(1000);
  assert.notEqual(spare.storedKeys, 0);
  second.kill();
  stage.time.run(3000);
  served();
  assert.equal(spare.storedKeys, 0);
});

test("CLUSTER RESET of a replica empties its log too", () => {
  const { replicate, spare, stage } = cluster({ appendonly: "yes" });
  replicate();
  stage.time.run(1000);
  spare.ask("CLUSTER", "RESET");
  stage.time.run(1000);
  spare.kill();
  spare.start();
  stage.time.run(1000);
  assert.equal(spare.ask("DBSIZE"), "0");
});

for (const order of ["RESET", "REPLICATE NO ONE"]) {
  for (const files of [{ save: "3600 1" }, { appendonly: "yes" }] as Directives[]) {
    test(`a crash right after CLUSTER ${order} revives no key: ${Object.keys(files)}`, () => {
      const { replicate, spare, stage } = cluster(files);
      replicate();
      stage.until(() => (spare.storedKeys === 100 ? null : "it has no copy"));
      stage.time.run(1000);
      assert.equal(spare.ask("CLUSTER", ...order.split(" ")), "OK");
      spare.kill();
      spare.start();
      stage.until(() => (spare.phase === "running" ? null : "it does not start"));
      assert.equal(spare.storedKeys, 0);
    });
  }

  test(`a crash within CLUSTER ${order} revives no key`, () => {
    const { replicate, spare, stage } = cluster({ save: "3600 1" });
    replicate();
    stage.until(() => (spare.storedKeys === 100 ? null : "it has no copy"));
    stage.time.run(1000);
    const { files } = spare.disk;
    const snapshot = files.get("/data/dump.rdb")!;
    // The files of the moment at which nodes.conf first has the new role.
    let crashed: typeof files | undefined;
    const set = files.set.bind(files);
    files.set = (path, file) => {
      set(path, file);
      if (path.endsWith("/nodes.conf") && file.bytes.includes("myself,master"))
        crashed ??= new Map(files).set("/data/dump.rdb", snapshot);
      return files;
    };
    assert.equal(spare.ask("CLUSTER", ...order.split(" ")), "OK");
    spare.kill();
    spare.disk.files = crashed!;
    spare.start();
    stage.time.run(2000);
    assert.equal(spare.storedKeys, 0);
    assert.doesNotMatch(spare.disk.files.get("/data/nodes.conf")!.bytes.toString(), /staleFiles/);
  });
}

test("CLUSTER REPLICATE NO ONE does not make a primary stop for a save", () => {
  const { first, served } = cluster({ save: "3600 1" });
  const saves = figure(first, "rdb_saves");
  assert.equal(first.ask("CLUSTER", "REPLICATE", "NO", "ONE"), "OK");
  assert.equal(figure(first, "rdb_saves"), saves);
  served();
});

test("quorum: files that lack a full sync do not rank like files that have it", () => {
  const stage = new Stage("takeover");
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...MEMBER, "quorum-node-id": `n${n}` }),
  );
  const [late, ...others] = servers as [SimServer, SimServer, SimServer];
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, "").length === 1 ? null : "nobody writes"));
    return writersOf(servers, "")[0]!;
  };
  stage.time.run(100);
  late.kill();
  const primary = writer();
  for (let n = 0; n < 100; n++) primary.ask("SET", n, n);
  late.directives = { ...late.directives, "rdb-key-save-delay": 100_000 };
  late.start();
  stage.until(() => (late.ask("DBSIZE") === "100" ? unlinked(others) : "it has no copy"));
  stage.time.run(1000);
  for (const server of servers) server.kill();
  for (const server of servers) if (server !== primary) server.start();
  assert.equal(writer().ask("DBSIZE"), "100");
});

test("a restart keeps the keys of a half-moved slot", () => {
  const { first, second, stage } = cluster({ appendonly: "yes" });
  second.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", String(first.ask("CLUSTER", "MYID")));
  second.ask("ASKING");
  assert.equal(second.ask("SET", "{b}moved", 1), "OK");
  second.ask("CLUSTER", "SETSLOT", SLOT, "STABLE");
  second.kill();
  second.start();
  stage.time.run(1000);
  assert.equal(second.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT), "1");
});

test("a restart drops the keys of a slot that has moved away since the snapshot", () => {
  const { first, second, served, stage } = cluster();
  first.ask("SAVE");
  second.ask("CLUSTER", "MIGRATION", "IMPORT", SLOT, SLOT);
  stage.time.run(1000);
  first.kill();
  first.start();
  stage.time.run(1000);
  assert.equal(first.storedKeys, 0);
  served();
});

for (const fault of ["kill", "cutPower"] as const) {
  test(`slots that SETSLOT has brought are still there after ${fault}`, () => {
    const { first, second, stage } = cluster();
    const [from, to] = [first, second].map((one) => String(one.ask("CLUSTER", "MYID")));
    for (let slot = 0; slot < 5; slot++) {
      second.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", from!);
      first.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", to!);
      assert.equal(second.ask("CLUSTER", "SETSLOT", slot, "NODE", to!), "OK");
    }
    assert.ok(second.disk.files.has("/data/nodes.conf.wal"));
    second[fault]();
    second.start();
    stage.until(() => (second.phase === "running" ? null : "it does not start"));
    assert.match(String(second.ask("CLUSTER", "NODES")), /myself.* connected 0-4 5461-/);
    stage.time.run(500);
    assert.ok(!second.disk.files.has("/data/nodes.conf.wal"));
    assert.match(String(second.disk.files.get("/data/nodes.conf")!.bytes), /myself.* 0-4 5461-/);
  });
}
