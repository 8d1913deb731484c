import assert from "node:assert/strict";
import { test } from "node:test";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import { type TestClient, TestServer } from "../../server/test-server.ts";
import { HELD_LOCKS } from "../flush.ts";
import { BACKGROUND, BEFORE_REFUSAL, Compactor } from "./compactor.ts";

const MIB = 1 << 20;

function open(more = {}): { server: TestServer; client: TestClient; figure(name: string): number } {
  const settings = { "memory-chunk": String(128 * MIB), ...more };
  const server = new TestServer({ settings });
  const client = server.connect();
  return { server, client, figure: (name) => Number(client.info("memory").get(name)) / MIB };
}

test("records leave sparse spans, with their values, times and databases", () => {
  const { server, client, figure } = open();
  const value = "v".repeat(2000);
  for (let n = 0; n < 12_000; n++) {
    client.say(`SELECT ${n % 3}`);
    client.say(
      n % 7 === 0 ? `RPUSH {${n % 500}}${n} ${value}` : `SET {${n % 500}}${n} ${n}${value} EX 1000`,
    );
  }
  for (let n = 0; n < 12_000; n++) {
    client.say(`SELECT ${n % 3}`);
    if (n % 101 > 20) client.say(`DEL {${n % 500}}${n}`);
  }
  const [digest, active] = [client.say("DEBUG DIGEST"), figure("allocator_active")];
  const tick = (): void => {
    for (const thread of server.host.servers) thread.tick();
  };
  tick();
  assert.ok(
    figure("allocator_active") < active - 6,
    `${figure("allocator_active")} of ${active} MiB`,
  );
  assert.equal(client.say("DEBUG DIGEST"), digest);
  assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
});

for (const reason of [BACKGROUND, BEFORE_REFUSAL]) {
  test(`gaps close after a long script has held up a pass of reason ${reason}`, (t) => {
    const { server, client, figure } = open();
    for (let n = 0; n < 32_000; n++) client.call("SET", `${n}`, "v".repeat(1000));
    const active = figure("allocator_active");
    const { store } = server.host.servers[0]!.context;
    client.call("DEL", ...Array.from({ length: 28_000 }, (_, n) => `${n + Math.floor(n / 7)}`));
    let nowMs = store.clock.monotonicMs();
    t.mock.method(store.clock, "monotonicMs", () => nowMs);
    const compactor = new Compactor(store, HELD_LOCKS);
    const busy = { ...HELD_LOCKS, tryShard: () => false };
    for (let steps = 0; compactor.step(reason, busy) !== "idle"; steps++, nowMs += 100)
      assert.ok(steps < 10_000, "the thread never rests");
    assert.ok(figure("allocator_active") > active - 4);
    while (compactor.step(BACKGROUND) !== "idle");
    assert.ok(figure("allocator_active") < active - 15, `${figure("allocator_active")} MiB`);
  });
}

test("long values take the spans that short ones have left, not untouched ones", () => {
  const { server } = open();
  const { heap } = server.host.servers[0]!.context.store;
  const spans = Array.from({ length: 40 }, () => heap.pool.take(1));
  for (const p of spans) heap.pool.give(p, 1);
  for (let n = 0; n < 10; n++) assert.ok(spans.includes(heap.pool.take(4)), `run ${n}`);
});

test("the fields of hashes and the members of sets move together too", () => {
  const { server, client, figure } = open();
  const value = "v".repeat(5000);
  const keyOf = (n: number): string => `{${n % 8}}${n}`;
  for (let n = 0; n < 6000; n++) {
    if (n % 3 === 0) client.say(`SADD ${keyOf(n)} ${n}${value} short`);
    else
      client.say(`HSETEX ${keyOf(n)} ${n % 3 === 1 ? "EX 1000 " : ""}FIELDS 2 a ${n}${value} b 1`);
  }
  for (let n = 0; n < 6000; n++) if ((n >> 3) % 5 > 0) client.say(`DEL ${keyOf(n)}`);
  const [digest, active] = [client.say("DEBUG DIGEST"), figure("allocator_active")];
  for (const thread of server.host.servers) thread.tick();
  assert.ok(figure("allocator_active") < active - 6, `${figure("allocator_active")} of ${active}`);
  assert.equal(client.say("DEBUG DIGEST"), digest);
  assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
});

for (const policy of ["noeviction", "allkeys-lru"]) {
  test(`a write compacts rather than fail or evict, with ${policy}`, () => {
    const { server, client } = open();
    server.host.servers[0]!.context.store.control[H_SPANS_LIMIT] = 400;
    client.say(`CONFIG SET maxmemory 16mb maxmemory-policy ${policy}`);
    for (let day = 0; day < 8; day++) {
      for (let n = 0; n < 2000; n++) {
        let reply = client.call("HSET", `day:${day}`, String(n), "v".repeat(4000));
        for (; reply === ""; reply = client.link.sent) server.host.settle();
        assert.equal(reply, ":1\r\n", `field ${n} of day ${day}`);
      }
      for (let n = 0; n < 2000; n++) if (n % 16 > 0) client.say(`HDEL day:${day} ${n}`);
    }
    assert.equal(client.info("stats").get("evicted_keys"), "0");
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  });
}

test("nothing moves for the gaps that values of many sizes leave in a small heap", () => {
  const { server, client, figure } = open({ shards: "64" });
  for (let n = 0; n < 4000; n++) client.say(`SET key:${n} ${"v".repeat(1 + 1.002 ** n)}`);
  assert.ok(figure("allocator_frag_bytes") > 8, `${figure("allocator_frag_bytes")} MiB`);
  for (const thread of server.host.servers) thread.tick();
  assert.equal(client.info("stats").get("active_defrag_hits"), "0");
});
