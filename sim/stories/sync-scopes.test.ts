/** Stories of `min-sync-replicas` with scopes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { writersOf } from "../nodes/checks.ts";
import { OF_MEMBERS } from "../nodes/faults.ts";
import { type Console, PORT, SimServer } from "../nodes/server.ts";
import { Stage } from "../nodes/stage.ts";
import { DIRECTIVES } from "../worlds/quorum.ts";
import { figure } from "./pair.ts";

const TIMEOUT_MS = 1000;

function send(server: SimServer, lines: string): Console {
  const client = server.open(server.threads - 1);
  client.send(lines.split(";").map((line) => line.trim().split(" ")));
  return client;
}

/** The owner writes p:, q: and the keys outside scopes; the reader writes r:. */
function members(needed = 1) {
  const stage = new Stage("sync scopes");
  stage.network.delayMs = () => 0.2;
  const all = {
    ...DIRECTIVES,
    scopes: "=n1|n2,p:=n1|n2,q:=n1|n2,r:=n3|n2",
    "min-sync-replicas": needed,
    "repl-timeout": 60,
    "notify-keyspace-events": "KA",
  };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...all, "quorum-node-id": `n${n}` }, n === 1 ? 2 : 1),
  );
  const [owner, fallback, reader] = servers as [SimServer, SimServer, SimServer];
  const writer = (): SimServer => {
    stage.until(() => (writersOf(servers, "p:").length > 0 ? null : "nobody writes"));
    return writersOf(servers, "p:")[0]!;
  };
  for (const [server, key] of [
    [owner, "k"],
    [owner, "p:k"],
    [owner, "q:k"],
    [reader, "r:k"],
  ] as const) {
    stage.until(() => (server.ask("SET", key, "old") === "OK" ? null : `nobody writes ${key}`));
  }
  stage.until(() => (owner.ask("WAIT", 2, 100) === "2" ? null : "followers are missing"));
  stage.time.run(200);
  return {
    ...{ stage, servers, owner, fallback, reader, writer },
    isolate: () => stage.cut((from, to) => from === owner || to === owner),
    /** Only the reader gets the write. Then the owner dies, and the network forgets. */
    writeAndDie(): void {
      const heal = stage.cut((from, to) => from === owner && to === fallback);
      assert.equal(owner.ask("SET", "p:k", "new"), "OK");
      for (const link of stage.network.links) if (link.machine === owner) link.reset();
      owner.kill();
      heal();
    },
    assertNobodyServes(): void {
      stage.time.run(4 * TIMEOUT_MS);
      assert.equal(writersOf(servers, "p:").length, 0);
    },
  };
}

test("no client of the writer learns of a write before another member has it", () => {
  const { isolate, owner, stage } = members();
  const subscriber = send(owner, "SUBSCRIBE __keyspace@0__:p:k");
  stage.time.run(10);
  subscriber.values.length = 0;
  const heal = isolate();
  const observers = [
    "GET p:k",
    "MGET r:k p:k",
    "KEYS *",
    "EVAL_RO return(redis.call('GET','p:k')) 0",
  ];
  const clients = [subscriber, ...["SET p:k new", ...observers].map((one) => send(owner, one))];
  stage.time.run(300);
  for (const { values } of clients) assert.deepEqual(values, []);
  assert.equal(String(owner.askWithin(0, ["MGET", "r:k", "r:other"])), "old,");
  heal();
  stage.until(() => (clients.every(({ values }) => values.length > 0) ? null : "no reply"));
  assert.deepEqual([clients[1]!.values, clients[2]!.values], [["OK"], ["new"]]);
});

test("without enough members a write is refused before it runs", () => {
  const { fallback, owner, reader, stage } = members();
  assert.deepEqual(
    [figure(owner, "sync_state"), figure(fallback, "sync_state")],
    ["ok", "replica"],
  );
  for (const server of [fallback, reader]) server.kill();
  stage.time.run(20);
  assert.equal(figure(owner, "sync_state"), "no-replicas");
  assert.match(String(owner.ask("SET", "p:k", "new")), /^-NOREPLICAS/);
  assert.match(String(owner.ask("EVAL", "redis.call('SET','p:k','new')", 0)), /NOREPLICAS/);
  assert.match(String(owner.ask("SET", "r:k", "new")), /^-MISDIRECTED/);
  assert.equal(owner.ask("GET", "p:k"), "old");
  stage.time.run(TIMEOUT_MS);
  assert.equal(figure(owner, "sync_state"), "no-lease");
  assert.match(String(owner.ask("GET", "p:k")), /^-NOREPLICAS/);
  assert.equal(owner.ask("GET", "r:k"), "old");
});

test("a plain replica of a member follows it, and confirms nothing", () => {
  const { fallback, owner, reader, stage } = members();
  const directives = { "min-sync-replicas": 1, replicaof: `${owner.host} ${PORT}` };
  const replica = new SimServer(stage, 4, directives, 1);
  stage.until(() => (replica.ask("GET", "r:k") === "old" ? null : "it has no copy"));
  for (const server of [fallback, reader]) server.pause();
  const client = send(owner, "SET p:k new");
  stage.time.run(300);
  assert.deepEqual([replica.ask("GET", "p:k"), client.values], ["new", []]);
  reader.resume();
  stage.until(() => (client.values[0] === "OK" ? null : "no reply"));
});

test("a member does not confirm what its file could not take", () => {
  const { fallback, owner, reader, stage } = members();
  for (const { disk } of [fallback, reader]) disk.state = "full";
  const client = send(owner, "SET p:k new");
  stage.time.run(500);
  assert.deepEqual(client.values, []);
  reader.disk.state = "sound";
  stage.until(() => (owner.ask("GET", "p:k") === "new" ? null : "it stays hidden"));
});

test("the fallback waits for the only copy of a write, and gets it from a reader", () => {
  const { assertNobodyServes, fallback, reader, writeAndDie, writer } = members();
  writeAndDie();
  reader.pause();
  assertNobodyServes();
  reader.resume();
  assert.equal(writer().name, fallback.name);
  assert.equal(fallback.ask("GET", "p:k"), "new");
});

test("a member that has lost its data is no witness", () => {
  const { assertNobodyServes, owner, reader, servers, stage, writeAndDie, writer } = members();
  writeAndDie();
  OF_MEMBERS["loss of the data files"]!(reader, stage, servers);
  assertNobodyServes();
  owner.start();
  assert.equal(writer().ask("GET", "p:k"), "new");
});

test("an operator can give up the missing copies, and the log says so", () => {
  const { fallback, reader, servers, stage, writeAndDie, writer } = members();
  writeAndDie();
  OF_MEMBERS["loss of the data files"]!(reader, stage, servers);
  stage.time.run(2 * TIMEOUT_MS);
  assert.equal(fallback.ask("FAILOVER", "TO", fallback.host, PORT, "FORCE", "TIMEOUT", 1), "OK");
  assert.equal(writer().ask("GET", "p:k"), "old");
  assert.match(stage.events.join("\n"), /FORCE voids the promise of min-sync-replicas/);
});

test("a writer that is replaced closes its waiting clients, and never shows their writes", () => {
  const { fallback, isolate, owner, stage } = members();
  const heal = isolate();
  const clients = [send(owner, "SET p:k lost"), send(owner, "GET p:k")];
  stage.time.run(10);
  for (const link of stage.network.links) if (link.machine === owner) link.reset();
  stage.until(() =>
    fallback.ask("GET", "p:k") === "old" && fallback.takesWrite("p:") ? null : "no",
  );
  heal();
  for (let ms = 0; ms < 1500; ms += 2) {
    assert.notEqual(owner.askWithin(0, ["GET", "p:k"]), "lost");
    stage.time.run(2);
  }
  for (const { isDestroyed, values } of clients)
    assert.deepEqual([isDestroyed, values], [true, []]);
  assert.equal(owner.ask("GET", "p:k"), "old");
});

test("MOVE-SCOPE closes no client, and the other scopes refuse no write", () => {
  const { owner, reader, stage } = members();
  const [moving, staying] = [owner.open(1), owner.open(0)];
  const stop = stage.time.timers.every(1, () => {
    moving.send([["INCR", "p:n"]]);
    staying.send([["INCR", "q:n"]]);
  });
  stage.time.run(20);
  assert.equal(owner.ask("MOVE-SCOPE", "p:", "FROM", "n1", "TO", "n3"), "OK");
  stage.time.run(300);
  stop();
  stage.time.run(50);
  const counted = ({ values }: Console): number => values.filter((one) => Number(one) > 0).length;
  assert.deepEqual([moving.isDestroyed, staying.isDestroyed], [false, false]);
  assert.equal(counted(staying), staying.values.length);
  assert.equal(moving.values.length, staying.values.length);
  assert.equal(Number(reader.ask("INCR", "p:n")), counted(moving) + 1);
});

for (const needed of [0, 1]) {
  test(`min-sync-replicas ${needed}: a move's target dies while other scopes are busy`, () => {
    const { owner, reader, servers, stage } = members(needed);
    let count = 0;
    stage.time.timers.every(1, () => send(owner, `SET q:k ${++count}`).session?.onClose());
    owner.ask("MOVE-SCOPE", "p:", "FROM", "n1", "TO", "n3", "ASYNC");
    const { groups } = owner.node!.servers[0]!.context;
    while (groups!.isOwn(1)) stage.time.run(0.05);
    reader.kill();
    stage.time.run(3 * TIMEOUT_MS);
    const [writer] = writersOf(servers, "p:");
    assert.equal(writer?.ask("GET", "p:k"), "old", stage.events.slice(-20).join("\n"));
  });
}
