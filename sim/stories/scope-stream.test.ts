/** One stream carries all the scopes that a member follows from an owner. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Feed } from "../../src/replication/filtered/feed.ts";
import { ScopeFeed } from "../../src/replication/filtered/scope-feed.ts";
import { Sieve } from "../../src/replication/filtered/sieve.ts";
import { difference } from "../nodes/checks.ts";
import { expectMark } from "./expect-mark.ts";
import { feedsOf, keepOut, scoped } from "./scoped.ts";

type Sending = { send(line: string, commands?: Uint8Array): void };

for (const sync of [0, 1]) {
  test(`a write is parsed once and sent once, with 12 scopes and min-sync-replicas ${sync}`, (t) => {
    const scopes = Array.from({ length: 12 }, (_, n) => `s${n}:=n1|n2`).join();
    const { servers, stage } = scoped(scopes, { "min-sync-replicas": sync });
    const [owner] = servers;
    assert.equal(feedsOf(t, stage).length, 2);
    const sifts = t.mock.method(Sieve.prototype, "sift").mock;
    const sends = t.mock.method(Feed.prototype as unknown as Sending, "send").mock;
    const requests = t.mock.method(ScopeFeed.prototype, "request").mock;
    for (let n = 0; n < 20; n++) assert.equal(owner.ask("SET", `s${n % 12}:k`, n), "OK");
    assert.equal(sifts.callCount(), 20);
    assert.equal(sends.calls.filter(({ arguments: [line] }) => line !== "").length, 2 * 20);
    assert.ok(requests.callCount() <= 2 * 20 + 2, `${requests.callCount()} acknowledgements`);
  });
}

test("a transaction over two scopes reaches a follower whole", () => {
  const { servers, stage } = scoped("p:=n1|n2, q:=n1|n2");
  const [owner, , reader] = servers;
  stage.network.readBytes = (waiting) => Math.min(waiting, 7);
  owner.open(0).send([["MULTI"], ["SET", "p:k", 1], ["SET", "q:k", 1], ["EXEC"]]);
  const seen = new Set<string>();
  for (let step = 0; step < 2000; step++) {
    seen.add(String(reader.askWithin(0, ["MGET", "p:k", "q:k"])));
    stage.time.run(0.05);
  }
  assert.deepEqual([...seen], [",", "1,1"]);
});

test("a follower takes no more of a scope from an owner that was replaced", (t) => {
  expectMark(t, "a follower skips the changes of a group that has left");
  const { servers, stage, untilWrites } = scoped("p:=n1|n2, q:=n1|n2");
  const [owner, fallback, reader] = servers;
  // The owner hears no LEAVE, and goes on sending what it now gets from the new owner.
  const { request } = ScopeFeed.prototype;
  t.mock.method(ScopeFeed.prototype, "request", function (this: ScopeFeed, text: string) {
    if (!text.startsWith("LEAVE")) request.call(this, text);
  });
  for (const feed of feedsOf(t, stage)) t.mock.method(feed.joined.get(1)!, "close", () => {});
  assert.equal(owner.ask("MOVE-SCOPE", "p:", "FROM", "n1", "TO", "n2"), "OK");
  untilWrites(fallback, "p:");
  for (let n = 0; n < 5; n++) {
    fallback.ask("INCR", "p:n");
    owner.ask("INCR", "q:n");
  }
  stage.time.run(100);
  for (const one of servers) assert.deepEqual(one.ask("MGET", "p:n", "q:n"), ["5", "5"]);
  assert.equal(difference(owner, reader), null);
});

test("a write that fails on a follower costs it the copy of that scope alone", (t) => {
  expectMark(t, "a frame that fails costs only its own groups their copies");
  const { servers, stage } = scoped("p:=n1|n2, q:=n1|n2");
  const [owner, , reader] = servers;
  owner.ask("MSET", "p:text", "a", "q:n", 1);
  const { mock } = t.mock.method(Feed.prototype as unknown as Sending, "send");
  const incr = Buffer.from("*2\r\n$4\r\nINCR\r\n$6\r\np:text\r\n");
  const { id } = owner.node!.servers[0]!.context.replication;
  const feed = feedsOf(t, stage).find(({ name }) => name === "n3")!;
  (feed as unknown as Sending).send(`+AT ${incr.length} ${id} ${feed.offset} 0 1`, incr);
  stage.time.run(20);
  owner.ask("INCR", "q:n");
  assert.equal(owner.ask("WAIT", 2, 0), "2");
  assert.equal(difference(owner, reader), null);
  const copies = mock.calls.filter(({ arguments: [line] }) => line === "+COPY");
  assert.deepEqual(
    copies.map((call) => (call.this as Feed).name.slice(0, 5)),
    ["n3/1/"],
  );
});

test("other scopes reach a follower while it copies one, whose later writes outgrow the backlog", (t) => {
  const { servers, stage } = scoped("p:=n1|n2, q:=n1|n2", { "repl-backlog-size": 16_384 });
  const [owner, , reader] = servers;
  const { mock } = t.mock.method(Feed.prototype as unknown as Sending, "send");
  const countCopies = (): number =>
    mock.calls.filter(({ arguments: [line] }) => line === "+COPY").length;
  const outgrowBacklog = (): void => {
    for (let n = 0; n < 12; n++) owner.ask("APPEND", "p:large", "v".repeat(200_000));
  };
  const held = keepOut(t, stage, 1);
  owner.ask("DEBUG", "POPULATE", 200, "p:key");
  outgrowBacklog();
  owner.ask("CONFIG", "SET", "rdb-key-save-delay", 5000);
  held.restore();
  stage.until(() => (countCopies() > 0 ? null : "no copy has begun"));
  outgrowBacklog();
  owner.ask("SET", "q:k", "during");
  stage.time.run(20);
  assert.deepEqual(reader.ask("MGET", "q:k", "p:key:0"), ["during", null]);
  assert.equal(owner.askWithin(10_000, ["WAIT", 2, 0]), "2");
  for (const one of servers.slice(1)) assert.equal(difference(owner, one), null);
  assert.equal(countCopies(), 2);
});
