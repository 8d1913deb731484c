/** Stories of members that restart with other prefixes in `scopes`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryFile } from "../../src/env/files/memory-disk.ts";
import { isLong } from "../../test/support/environment.ts";
import { testSeeds } from "../../test/support/random.ts";
import { writersOf } from "../nodes/checks.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";

const KEYS = ["k", "x:k", "y:k", "y:a:k", "z:k"];
const X = "x:=n1|n2";
const LAYOUTS = ["", X, `${X},y:=n2|n3`, `${X},y:a:=n3|n1`, "y:=n3|n2,z:=n2|n1", "=n2|n3"];

function quorum(seed: string, scopes: string, more: Directives = {}) {
  const stage = new Stage(seed);
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...DIRECTIVES, ...more, "quorum-node-id": `n${n}`, scopes }),
  );
  const counts = new Map<string, number>();
  const writer = (key: string): SimServer => {
    stage.until(() => (writersOf(servers, key).length === 1 ? null : `nobody writes ${key}`));
    return writersOf(servers, key)[0]!;
  };
  /** Increments a counter, which must have every increment so far. */
  const count = (key: string): void => {
    const wanted = String((counts.get(key) ?? 0) + 1);
    stage.until(() => {
      const reply = String(writer(key).ask("INCR", key));
      if (reply.startsWith("-")) return reply;
      assert.equal(reply, wanted, `${key}, seed ${seed}\n${stage.events.slice(-40).join("\n")}`);
      return null;
    });
    counts.set(key, Number(wanted));
  };
  const restart = (next: string, some = servers): void => {
    stage.note(`=== scopes "${next}"`);
    for (const server of servers) server.kill();
    for (const server of servers) server.directives = { ...server.directives, scopes: next };
    for (const server of some) server.start();
  };
  return { count, restart, servers, stage, writer };
}

function putFile({ disk }: SimServer, name: string, bytes: Uint8Array): void {
  const file = new MemoryFile();
  file.append(bytes);
  disk.files.set(name, file);
}

test("an added scope begins with the latest copy, not with that of its writer", () => {
  for (const before of ["", X]) {
    const { count, restart, servers } = quorum("add", before);
    count("y:k");
    servers[2]!.kill();
    count("y:k");
    restart(`${X},y:=n3|n2`);
    count("y:k");
  }
});

for (const next of [X, ""]) {
  test(`with scopes "${next}", the primary gets a removed scope that it did not follow`, () => {
    const { count, restart, stage } = quorum("remove", `${X},y:=n2|n3`, {
      "scope-follow": "none",
    });
    for (const key of KEYS) count(key);
    stage.time.run(100);
    restart(next);
    for (const key of KEYS) count(key);
  });
}

test("the first election waits for every member, unless an operator gives one up", () => {
  const { count, restart, servers, stage } = quorum("wait", `${X},y:=n2|n3`);
  for (const key of KEYS) count(key);
  stage.time.run(500);
  const living = servers.slice(0, 2);
  restart(X, living);
  stage.time.run(5000);
  assert.equal(writersOf(servers, "y:k").length, 0);
  assert.match(stage.events.join("\n"), /waiting to hear what n3 had before/);
  count("x:k");
  for (const server of living)
    assert.equal(server.ask("FAILOVER", "TO", server.host, PORT, "FORCE", "TIMEOUT", 1), "OK");
  for (const key of KEYS) count(key);
});

test("a change that is taken back before that election loses nothing", () => {
  const before = `${X},y:=n3|n2`;
  const { count, restart, servers, stage } = quorum("back", before, { "scope-follow": "none" });
  for (const key of KEYS) count(key);
  stage.time.run(500);
  servers[1]!.kill();
  count("y:k");
  restart(X, [servers[0]!, servers[2]!]);
  count("x:k");
  stage.time.run(1000);
  restart(before);
  for (const key of KEYS) count(key);
});

for (const last of [`${X},z:=n2|n1`, `${X},y:=n3|n2`]) {
  test(`files that have missed a change do not count at the next, to "${last}"`, () => {
    const { count, restart, servers, stage } = quorum("missed", `${X},y:=n3|n2`);
    const stale = servers[2]!;
    for (const key of KEYS) count(key);
    stage.time.run(500);
    stale.kill();
    const files = [...stale.disk.files].filter(([name]) => !name.endsWith(".meta"));
    const copies = files.map(([name, { bytes }]) => [name, Buffer.from(bytes)] as const);
    restart(X);
    for (const key of KEYS) count(key);
    stage.time.run(500);
    restart(last, servers.slice(0, 2));
    stale.disk.erase((name) => !name.endsWith(".meta"));
    for (const [name, bytes] of copies) putFile(stale, name, bytes);
    stale.start();
    for (const key of KEYS) count(key);
  });
}

test("a quorum that is restored from a snapshot keeps what it writes afterwards", () => {
  const more = { appendonly: "no", save: "900 1" };
  const old = quorum("backup", "", more);
  for (let round = 0; round < 3; round++) {
    old.count("old");
    old.stage.time.run(200);
    const primary = old.writer("old");
    primary.kill();
    old.writer("old");
    primary.start();
    old.stage.time.run(1000);
  }
  old.writer("old").ask("SAVE");
  const { bytes } = old.writer("old").disk.files.get("/data/dump.rdb")!;
  const { count, servers, stage, writer } = quorum("restore", "", more);
  const first = servers[0]!;
  first.kill();
  putFile(first, "/data/dump.rdb", bytes);
  first.start();
  count("k");
  stage.time.run(500);
  first.kill();
  first.start();
  count("k");
  assert.equal(writer("old").ask("GET", "old"), "3");
});

test("a scope returns to its writer when the member that it was moved to is taken off", () => {
  const { count, restart, servers, stage, writer } = quorum("gone", X);
  count("x:k");
  assert.equal(writer("x:k").ask("MOVE-SCOPE", "x:", "FROM", "n1", "TO", "n3"), "OK");
  count("x:k");
  stage.time.run(500);
  const peers = String(DIRECTIVES["quorum-peers"]).replace("n3@", "n4@");
  for (const server of servers) server.directives = { ...server.directives, "quorum-peers": peers };
  restart(X, servers.slice(0, 2));
  stage.time.run(5000);
  count("x:k");
  assert.equal(writer("x:k"), servers[0]);
});

for (const [name, more] of Object.entries({ "": {}, "sync, ": { "min-sync-replicas": 1 } })) {
  test(`${name}no write is lost through any changes of the prefixes, with lag and crashes`, () => {
    for (const seed of testSeeds(isLong ? 100 : 4)) {
      const { count, restart, servers, stage } = quorum(`prefixes ${seed}`, X, {
        ...more,
        "scope-follow": seed % 2 === 0 && name === "" ? "none" : "all",
      });
      const { random, time } = stage;
      for (let round = 0; round < 4; round++) {
        for (const key of KEYS) count(key);
        time.run(3000);
        // The last writes stay on their writers.
        const repair =
          name === ""
            ? stage.cut((from, to) => servers.includes(to as SimServer) && from !== to)
            : () => {};
        for (const key of KEYS) count(key);
        restart(random.pick(LAYOUTS));
        repair();
        // Somebody, or everybody, crashes in the middle of it.
        time.run(random.below(1500));
        const victims = random.chance(0.3) ? servers : [random.pick(servers)];
        for (const server of victims) server.kill();
        for (const server of victims) server.start();
        // The operator may change it again before all have their copies.
        if (!random.chance(0.5)) continue;
        stage.until(() => (writersOf(servers, "k").length > 0 ? null : "nobody writes"));
        time.run(random.below(30));
        restart(random.pick(LAYOUTS));
      }
      for (const key of KEYS) count(key);
    }
  });
}

for (const isWritten of [true, false]) {
  test(`a member that ran alone ${isWritten ? "sets its writes" : "sets nothing"} aside`, () => {
    const { count, servers, stage } = quorum("alone", X);
    count("x:k");
    stage.time.run(100);
    const member = servers[2]!;
    const { directives } = member;
    const runWith = (next: Directives): void => {
      member.kill();
      member.directives = next;
      member.start();
      stage.time.run(1000);
    };
    runWith({ appendonly: "yes" });
    if (isWritten) member.ask("SET", "x:alone", 1);
    runWith({ appendonly: "yes" });
    runWith(directives);
    count("x:k");
    runWith({ dir: "/data/discarded", dbfilename: "single-server.rdb" });
    assert.deepEqual(member.ask("KEYS", "x:alone"), isWritten ? ["x:alone"] : []);
    assert.equal(member.ask("EXISTS", "x:k"), isWritten ? "1" : "0");
  });
}

test("a member that loses a scope within a MIGRATE keeps what the new owner has", () => {
  const { count, servers, stage, writer } = quorum("migrate", X);
  const target = new SimServer(stage, 4, {});
  count("x:k");
  stage.time.run(500);
  target.pause();
  const line = servers[0]!.open(0);
  line.send([["MIGRATE", target.host, PORT, "x:k", 0, 60_000]]);
  servers[0]!.open(0).send([["MOVE-SCOPE", "x:", "FROM", "n1", "TO", "n3"]]);
  stage.time.run(3000);
  target.resume();
  stage.time.run(3000);
  assert.match(String(line.values), /^-READONLY/);
  assert.equal(writer("x:k"), servers[2]);
  assert.deepEqual(
    servers.map((server) => server.ask("DBSIZE")),
    ["1", "1", "1"],
  );
});

for (const scopes of ["", X]) {
  for (const last of ["PING", "BGREWRITEAOF"]) {
    test(`writes made alone and a ${last} do not outrank those of members, scopes "${scopes}"`, () => {
      const { count, servers, stage, writer } = quorum("alone", scopes);
      for (const key of KEYS) count(key);
      stage.time.run(100);
      const member = servers.findLast((server) => server !== writer("k"))!;
      const { directives } = member;
      const shutDown = (): void => {
        member.open(0).send([["SHUTDOWN"]]);
        stage.until(() => (member.phase === "running" ? "it still runs" : null));
      };
      shutDown();
      for (const key of KEYS) count(key);
      member.directives = { appendonly: "yes" };
      member.start();
      stage.time.run(500);
      assert.equal(member.ask("SET", "alone", "x".repeat(100_000)), "OK");
      member.ask(last);
      stage.time.run(500);
      shutDown();
      for (const server of servers) if (server !== member) server.kill();
      member.directives = directives;
      for (const server of servers) server.start();
      for (const key of KEYS) count(key);
    });
  }
}

test("votes and moves follow CONFIG SET dir", () => {
  const { count, servers, stage } = quorum("dir", X, { "enable-protected-configs": "yes" });
  const member = servers[0]!;
  count("x:k");
  member.askWithin(5000, ["MOVE-SCOPE", "x:", "FROM", "n1", "TO", "n3"]);
  stage.time.run(1000);
  const text = (path: string) => member.disk.view((run) => run()).readText(path);
  assert.equal(member.ask("CONFIG", "SET", "dir", "/other"), "OK");
  stage.time.run(1000);
  for (const name of ["elect.meta", "scopes.meta"]) {
    assert.ok(text(`/data/${name}`).ok);
    assert.deepEqual(text(`/other/${name}`), text(`/data/${name}`));
  }
});
