/** Serving a client that waits for several keys, while another thread holds the shard of one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestServer } from "../test-server.ts";

function world() {
  const server = new TestServer();
  assert.notEqual(server.shardOf("a"), server.shardOf("b"));
  assert.notEqual(server.shardOf("a"), server.shardOf("c"));
  return { server, waiter: server.connect(), feeder: server.connect({ thread: 1 }) };
}

test("a busy shard does not delay the pop from the first key that was fed", () => {
  const { server, waiter, feeder } = world();
  waiter.say("BLPOP a b c 0");
  const release = server.holdShard(server.shardOf("a"));
  for (const line of ["MULTI", "RPUSH c 1", "RPUSH b 2", "EXEC"]) feeder.say(line);
  server.host.settle();
  assert.equal(waiter.link.sent, "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
  release();
  assert.equal(feeder.say("LLEN c"), ":1\r\n");
  assert.equal(feeder.say("DEBUG HEAP-CHECK"), "+OK\r\n");
});

test("each stream keeps its ID, and a tracked one that is left out is invalidated", () => {
  const { server, waiter, feeder } = world();
  waiter.say("HELLO 3");
  waiter.say("CLIENT TRACKING ON");
  waiter.say("XREAD BLOCK 0 STREAMS a b 9 1");
  const release = server.holdShard(server.shardOf("a"));
  feeder.say("XADD b 2 f v");
  release();
  const invalidation = (key: string): string => `>2 $10 invalidate *1 $1 ${key} `;
  const reply = "%1 $1 b *1 *2 $3 2-0 *2 $1 f $1 v ";
  assert.equal(
    waiter.link.sent.replaceAll("\r\n", " "),
    invalidation("b") + reply + invalidation("a"),
  );
});

test("a feeder with NOLOOP hears of the move that it sets off", () => {
  const { waiter, feeder } = world();
  for (const line of ["HELLO 3", "CLIENT TRACKING ON NOLOOP", "LLEN b"]) feeder.say(line);
  waiter.say("BLMOVE a b LEFT LEFT 0");
  assert.match(feeder.say("RPUSH a 1"), /invalidate\r\n\*1\r\n\$1\r\nb\r\n/);
});
