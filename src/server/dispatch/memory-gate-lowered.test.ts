import assert from "node:assert/strict";
import { test } from "node:test";
import { REFUSAL, tickingServer, used } from "./test-memory.ts";

/** A cache of 20,000 keys whose limit has just been lowered to a quarter. */
function lowered(policy: string) {
  const server = tickingServer({}, 0.05);
  const client = server.connect();
  for (let n = 0; n < 20_000; n++) client.call("SET", `key:${n}`, "v".repeat(100));
  const limit = Math.round(used(client) / 4);
  client.say(`CONFIG SET maxmemory-policy ${policy} maxmemory ${limit}`);
  let written = 0;
  const set = (bytes: number): string => {
    let reply = client.call("SET", `new:${written++}`, "v".repeat(bytes));
    for (; reply === ""; reply = client.link.sent) server.host.step();
    return reply;
  };
  return { server, client, limit, set };
}

test("after maxmemory is lowered, a write waits only for its own room", () => {
  const { client, limit, set } = lowered("allkeys-lru");
  let before = used(client);
  for (const bytes of [1, 1, 100, 50_000, 1]) {
    assert.equal(set(bytes), "+OK\r\n");
    const now = used(client);
    assert.ok(2 * limit < now && now <= before + limit / 100, `${now} after ${before}`);
    before = now;
  }
});

test("the eviction goes on without writes", () => {
  const { server, client, limit } = lowered("allkeys-lru");
  server.host.settle();
  assert.ok(used(client) <= limit);
});

test("with nothing to evict, a lowered limit holds at once", () => {
  for (const policy of ["noeviction", "volatile-lru"])
    assert.equal(lowered(policy).set(1), REFUSAL, policy);
});
