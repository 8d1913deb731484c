/** What is published on a scope's owner is heard once on every member that follows it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { unlinked } from "../nodes/checks.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { expectMark } from "./expect-mark.ts";
import { feedsOf, keepOut, scoped } from "./scoped.ts";

/** Returns a function that lists the messages so far. */
function listen(server: SimServer): () => string[] {
  const line = server.open(server.threads - 1);
  line.send([
    ["SUBSCRIBE", "news"],
    ["SSUBSCRIBE", "news"],
  ]);
  const pushes = line.values as string[][];
  return () => pushes.filter(([kind]) => kind!.endsWith("message")).map((push) => push[2]!);
}

function writeAndPublish(server: SimServer, key: string, message: string): void {
  for (const words of [["MULTI"], ["SET", key, message], ["PUBLISH", "news", message]])
    server.ask(...words);
  assert.equal((server.ask("EXEC") as string[])[0], "OK");
}

/** Publishes in every way, and returns the messages. */
function publishAll(server: SimServer, key: string, tag: string): string[] {
  const script = "redis.call('SET', KEYS[1], 1) redis.call('publish', 'news', ARGV[1])";
  server.ask("publish", "news", `${tag} plain`);
  server.ask("spublish", "news", `${tag} shard`);
  writeAndPublish(server, key, `${tag} multi`);
  server.ask("EVAL", script, 1, key, `${tag} script`);
  return ["plain", "shard", "multi", "script"].map((way) => `${tag} ${way}`);
}

for (const [name, scopes] of Object.entries({ "a primary": "", "a scope's owner": "p:=n1|n2" })) {
  test(`${name} that replays its append-only file publishes nothing, and shows no command`, () => {
    const { servers, stage } = scoped(scopes, { appendonly: "yes" });
    const [member] = servers;
    publishAll(member, "p:k", "old");
    member.kill();
    member.start();
    const [heard, monitor] = [listen(member), member.open(0)];
    monitor.send([["MONITOR"]]);
    assert.match(String(member.ask("GET", "p:k")), /^-LOADING/);
    stage.until(() => (member.ask("GET", "p:k") === "1" ? null : "it is loading"));
    assert.deepEqual(heard(), []);
    assert.doesNotMatch(String(monitor.values), /"SET"/);
  });
}

for (const sync of [0, 1]) {
  test(`members that own several scopes are heard once, with min-sync-replicas ${sync}`, (t) => {
    expectMark(t, "two followers get one frame");
    const scopes = "p:=n2|n3, q:=n2|n1, r:=n1|n2, s:=n3|n1";
    const { servers, stage } = scoped(scopes, { "min-sync-replicas": sync }, 2);
    const ears = servers.map(listen);
    const sent: string[] = [];
    for (const [i, key] of ["r:1", "q:1", "s:1"].entries()) {
      sent.push(...publishAll(servers[i]!, key, key));
      stage.time.run(50);
    }
    stage.time.run(1500);
    for (const heard of ears) assert.deepEqual(heard(), sent);
  });
}

test("a plain replica of any member hears a writer once, and a reader's message stays there", () => {
  const { servers, stage } = scoped("p:=n2|n3");
  const [, writer, reader] = servers;
  const replicas = servers.map(
    ({ host }, i) => new SimServer(stage, 4 + i, { replicaof: `${host} ${PORT}` }, 1),
  );
  stage.until(() => unlinked(replicas));
  const ears = [...servers, ...replicas].map(listen);
  const sent = publishAll(writer, "p:1", "p");
  stage.time.run(50);
  reader.ask("PUBLISH", "news", "local");
  stage.time.run(1500);
  assert.deepEqual(
    ears.map((heard) => heard()),
    [sent, sent, [...sent, "local"], sent, sent, [...sent, "local"]],
  );
});

test("a member hears the owners that it follows, and no others", () => {
  const { servers, stage, untilWrites } = scoped("p:=n2|n1");
  const [primary, writer, reader] = servers;
  reader.kill();
  reader.directives = { ...reader.directives, "scope-follow": "n2", "replica-priority": 0 };
  untilWrites(writer, "p:");
  reader.start();
  stage.time.run(1000);
  const heard = listen(reader);
  publishAll(primary, "x", "primary");
  const sent = publishAll(writer, "p:1", "writer");
  stage.time.run(1500);
  assert.deepEqual(heard(), sent);
});

test("a group that catches up repeats no message, and the others go on meanwhile", (t) => {
  expectMark(t, "a stream goes back for a group");
  const { servers, stage } = scoped("p:=n2|n3, q:=n2|n3");
  const [reader, writer] = servers;
  const heard = listen(reader);
  const held = keepOut(t, stage, 2);
  writer.ask("INCR", "q:n");
  writer.ask("INCR", "p:n");
  writeAndPublish(writer, "p:1", "first");
  stage.time.run(20);
  assert.deepEqual([heard(), reader.ask("MGET", "p:n", "q:n")], [["first"], ["1", null]]);
  assert.equal(writer.ask("WAIT", 2, 50), "0");
  held.restore();
  assert.equal(writer.ask("WAIT", 2, 0), "2");
  writeAndPublish(writer, "q:1", "second");
  stage.time.run(20);
  assert.deepEqual(reader.ask("MGET", "p:n", "q:n", "q:1"), ["1", "1", "second"]);
  assert.deepEqual(heard(), ["first", "second"]);
});

test("no message is lost or doubled while scopes and the primary change hands", () => {
  const { servers, stage } = scoped("p:=n2|n3, q:=n2|n1");
  const [n1, n2, n3] = servers;
  const ears = servers.map(listen);
  const lines = servers.flatMap((server) => ["p:", "q:", ""].map((key) => ({ server, key })));
  const script =
    "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', ARGV[1]) return ARGV[1]";
  const consoles = new Map(lines.map((line) => [line, [line.server.open(0)]]));
  let count = 0;
  const publishFor = (ms: number): void => {
    for (let step = 0; step < ms; step++) {
      for (const [{ key, server }, used] of consoles) {
        if (used.at(-1)!.isEnded) used.push(server.open(0));
        used.at(-1)!.send([["EVAL", script, 1, `${key}k`, `m${count++}`]]);
      }
      stage.time.run(1);
    }
  };
  for (const [server, order] of [
    [n2, "MOVE-SCOPE p: FROM n2 TO n3 ASYNC"],
    [n2, "MOVE-SCOPE q: FROM n2 TO n1 ASYNC"],
    [n1, `FAILOVER TO ${n3.host} ${PORT}`],
    [n3, "MOVE-SCOPE p: FROM n3 TO n1 ASYNC"],
  ] as const) {
    assert.doesNotMatch(String(server.ask(...order.split(" "))), /^-/);
    publishFor(50);
    stage.time.run(300);
  }
  assert.deepEqual(
    [n1.takesWrite("p:"), n1.takesWrite("q:"), n3.takesWrite("x")],
    [true, true, true],
  );
  const sent = [...consoles.values()].flat().flatMap(({ values }) => values as string[]);
  const acknowledged = sent.filter((reply) => reply.startsWith("m")).sort();
  assert.ok(acknowledged.length > 300);
  for (const heard of ears) assert.deepEqual(heard().sort(), acknowledged);
});

test("a fallback is heard once, and so is the writer after its return", () => {
  const { servers, stage, untilWrites } = scoped("p:=n2|n3");
  const [primary, writer, fallback] = servers;
  const ears = [primary, fallback].map(listen);
  const sent = publishAll(writer, "p:1", "before");
  stage.time.run(50);
  writer.kill();
  untilWrites(fallback, "p:");
  sent.push(...publishAll(fallback, "p:1", "fallback"));
  writer.start();
  untilWrites(writer, "p:");
  sent.push(...publishAll(writer, "p:1", "back"));
  stage.time.run(1500);
  for (const heard of ears) assert.deepEqual(heard(), sent);
});

test("a member is heard once through its restarts", () => {
  const { servers, stage, untilWrites } = scoped("p:=n2, q:=n2");
  const [reader, writer] = servers;
  const heard = listen(reader);
  const sent = Array.from({ length: 4 }, (_, n) => `start ${n}`);
  for (const message of sent) {
    writer.ask("PUBLISH", "news", message);
    stage.time.run(100);
    writer.kill();
    writer.start();
    untilWrites(writer, "p:");
    stage.time.run(1500);
  }
  assert.deepEqual(heard(), sent);
});

test("a link that breaks loses no message, and none comes early", (t) => {
  const { servers, stage } = scoped("p:=n1|n2, q:=n1|n2");
  const [owner, , reader] = servers;
  const heard = listen(reader);
  for (const feed of feedsOf(t, stage)) feed.close();
  writeAndPublish(owner, "q:k", "news");
  for (let step = 0; step < 50_000 && heard().length === 0; step++) stage.time.run(0.05);
  assert.equal(reader.askWithin(0, ["GET", "q:k"]), "news");
  stage.time.run(1500);
  assert.deepEqual(heard(), ["news"]);
});
