/** What sessions of several threads do to each other, in orders that real threads seldom take. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { TestLink, TestServer } from "../../src/server/test-server.ts";

describe("a wait that has ended while its key's shard was locked", () => {
  for (const [next, wanted] of [
    ["a", "*2\r\n$1\r\na\r\n$1\r\nx\r\n"],
    ["b", ""],
  ]) {
    test(`does not count for the next one, on key ${next}`, () => {
      const server = new TestServer();
      const [waiter, pusher] = [server.connect(), server.connect({ thread: 1 })];
      waiter.say("BLPOP a 0");
      const release = server.holdShard(server.shardOf("a"));
      pusher.say(`CLIENT UNBLOCK ${waiter.session.id}`);
      server.host.settle();
      release();
      waiter.say(`BLPOP ${next} 0`);
      // The tick takes the first wait out of its queue.
      if (next === "a") server.host.servers[0]!.tick();
      pusher.say("RPUSH a x");
      server.host.settle();
      assert.equal(waiter.link.sent, wanted);
    });
  }
});

test("CLIENT LIST and INFO show subscriptions, transactions and tracking of other threads", () => {
  const server = new TestServer();
  const [asker, other] = [server.connect(), server.connect({ thread: 1 })];
  for (const line of [
    "HELLO 3",
    "SUBSCRIBE a b",
    "CLIENT TRACKING ON",
    "GET k",
    "WATCH k",
    "MULTI",
    "PING",
  ])
    other.say(line);
  assert.match(
    asker.text("CLIENT LIST"),
    /flags=Pxt db=0 sub=2 psub=0 ssub=0 multi=1 watch=1 .* redir=0 /,
  );
  const names = [
    "pubsub_clients",
    "tracking_clients",
    "watching_clients",
    "total_watched_keys",
    "tracking_total_keys",
  ];
  const figures = (): string => names.map((name) => asker.info().get(name)).join("");
  assert.equal(figures(), "11111");
  other.link.destroy();
  server.host.settle();
  assert.equal(figures(), "00000");
});

test("an owner's port shows the key events of its own slots, the plain port all", () => {
  const server = new TestServer({ owners: 2, settings: { "notify-keyspace-events": "E$" } });
  const listeners = [0, 1, -1].map((owner) => server.connect({ owner }));
  for (const listener of listeners) listener.say("SUBSCRIBE __keyevent@0__:set");
  server.connect().say("MSET a 1 b 2");
  server.host.settle();
  assert.deepEqual(
    listeners.map(({ link }) => link.sent.match(/^[ab]\b/gm)),
    [["b"], ["a"], ["a", "b"]],
  );
});

test("with shard-owners-cross-slot, transactions, scripts and waits span slots", () => {
  const server = new TestServer({ owners: 2 });
  const client = server.connect({ owner: 0 });
  const script = ["EVAL", "return redis.call('incr', 'a')", "1", "b"];
  assert.match(client.say("BLPOP b a 0"), /^-CROSSSLOT/);
  assert.match(client.say("BLPOP a 0"), /^-MOVED/);
  assert.match(client.call(...script), /non local key/);
  assert.match(client.send("MULTI\r\nINCR a\r\nEXEC\r\n"), /-MOVED.*-EXECABORT/s);
  client.say("CONFIG SET shard-owners-cross-slot yes");
  assert.equal(client.call(...script), ":1\r\n");
  assert.match(client.send("MULTI\r\nDEL b\r\nDEL a\r\nEXEC\r\n"), /\*2\r\n:0\r\n:1\r\n$/);
  client.say("BLPOP b a 0");
  server.connect({ owner: 1 }).say("RPUSH a x");
  server.host.settle();
  assert.match(client.link.sent, /x\r\n$/);
});

describe("users", () => {
  test("protected mode lets other hosts in once there is a password", () => {
    const server = new TestServer();
    const visit = (): unknown =>
      server.host.connect(1, new TestLink("192.0.2.1:5", "192.0.2.2:6"), -1);
    assert.equal(visit(), null);
    server.connect().say("CONFIG SET requirepass secret");
    assert.notEqual(visit(), null);
  });

  test("a password does not end at a zero byte, and guessing is slowed down", () => {
    const server = new TestServer();
    server.connect().say("CONFIG SET requirepass abc\0def");
    const client = server.connect();
    assert.equal(client.send("AUTH abc\r\n".repeat(20)).match(/WRONGPASS/g)?.length, 11);
    server.advance(100);
    server.host.settle();
    assert.equal(client.link.sent.match(/WRONGPASS/g)?.length, 12);
  });

  test("SORT reads no keys that its user may not, and a user can delete itself", () => {
    const server = new TestServer({ settings: { user: "user ada on >pw ~own* +@all" } });
    const client = server.connect();
    client.say("AUTH ada pw");
    assert.match(client.say("SORT own GET secret*"), /^-ERR GET option of SORT denied/);
    assert.equal(client.say("ACL DELUSER ada"), ":1\r\n");
    assert.ok(client.session.isClosing);
  });
});
