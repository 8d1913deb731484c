import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import type { TestClient, TestServer } from "../test-server.ts";
import { newServer, REFUSAL, tickingServer, used } from "./test-memory.ts";

describe("where the heap has only so many spans", () => {
  const SPANS = 100;

  function limit(server: TestServer): void {
    const control = server.host.servers[0]?.context.store.control as Int32Array;
    control[H_SPANS_LIMIT] = SPANS;
  }

  /** Sets keys of two sizes until one is refused. Returns how many. */
  function fillSpans(client: TestClient): number {
    for (let n = 0; n < 100_000; n++) {
      const reply = client.call("SET", `key:${n}`, "v".repeat(n % 3 === 0 ? 300 : 10));
      if (reply === "+OK\r\n") continue;
      assert.equal(reply, REFUSAL);
      return n;
    }
    throw new Error("it is never full");
  }

  test("what was flushed is no longer in the way", () => {
    const server = newServer({});
    limit(server);
    const client = server.connect();
    for (const value of ["v", "v".repeat(200_000)]) {
      const keys = fillSpans(client);
      assert.ok(keys > 10_000, `${keys}`);
      assert.equal(client.call("FLUSHALL"), "+OK\r\n");
      assert.equal(client.call("SET", "key", value), "+OK\r\n");
      assert.equal(client.call("MSET", "a", value, "b", value), "+OK\r\n");
      assert.equal(client.say("FLUSHALL"), "+OK\r\n");
      server.advance(1000);
    }
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  });

  test("a copy of a collection that does not fit is refused, and not tried for ever", () => {
    const server = newServer({});
    limit(server);
    const client = server.connect();
    for (let n = 0; n < 3000; n++) client.call("HSET", "from", `short:${n}`, "v");
    for (let n = 0; n < 30; n++) client.call("HSET", "from", `long:${n}`, "v".repeat(120_000));
    const db = server.host.servers[0]!.context.store.databases[0]!;
    let tries = 0;
    const drop = db.dropUnlinked.bind(db);
    db.dropUnlinked = (shard, head) => {
      assert.ok(++tries < 10, "it is tried again and again");
      drop(shard, head);
    };
    client.call("COPY", "from", "to");
    server.host.settle();
    assert.equal(client.link.sent, REFUSAL);
    assert.ok(tries > 0);
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  });

  test("a cache evicts before they run out, although its values change their size", () => {
    const server = newServer({});
    server.host.servers[0]!.context.store.control[H_SPANS_LIMIT] = 1000;
    const client = server.connect();
    client.say("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-random");
    for (const size of [16_384, 3000, 100_000, 1_100_000]) {
      for (let n = 0; n * size < 100e6; n++) {
        let reply = client.call("SET", `${size}:${n}`, "v".repeat(size));
        for (; reply === ""; reply = client.link.sent) server.host.settle();
        assert.equal(reply, "+OK\r\n", `value ${n} of ${size} bytes`);
      }
      const touched = server.host.servers[0]!.context.store.heap.pool.touchedSpans();
      assert.ok(touched <= 1000, `${touched} spans take RAM`);
      assert.ok(used(client) > 20e6, `only ${used(client)} bytes are left`);
    }
  });

  test("who comes before all of it is freed waits for it", () => {
    const server = tickingServer({}, 0.01);
    limit(server);
    const client = server.connect();
    fillSpans(client);
    client.say("FLUSHALL");
    const long = server.connect();
    assert.equal(client.call("SET", "key", "value"), "");
    assert.equal(long.call("SET", "long", "v".repeat(500_000)), "");
    server.host.settle();
    assert.equal(client.link.sent, "+OK\r\n");
    assert.equal(long.link.sent, "+OK\r\n");
    assert.equal(client.say("GET key"), "$5\r\nvalue\r\n");
    assert.equal(client.say("STRLEN long"), ":500000\r\n");
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  });

  test("what deleted keys left within spans is used by commands with one key", () => {
    const server = newServer({});
    limit(server);
    const client = server.connect();
    const keys = fillSpans(client);
    assert.equal(client.call("SET", "more", "v".repeat(3000)), REFUSAL);
    for (let n = 0; n < keys; n += 2) assert.equal(client.say(`DEL key:${n}`), ":1\r\n");
    server.slowTick();
    const before = used(client);
    let taken = 0;
    while (client.call("SET", `new:${taken}`, "v".repeat(10)) === "+OK\r\n") taken++;
    assert.ok(taken > keys / 5, `${taken} of ${keys}`);
    assert.ok(used(client) > before);
    assert.equal(client.call("MSET", "one", "1", "two", "2"), REFUSAL);
    assert.equal(client.say("EXISTS one two"), ":0\r\n");
    // What takes no reservation has the last spans to itself.
    for (let n = 0; n < taken; n += 10) assert.equal(client.say(`EXPIRE new:${n} 1000`), ":1\r\n");
    for (let n = 1; n < keys; n += 2) {
      const size = n % 3 === 0 ? 300 : 10;
      assert.equal(client.say(`STRLEN key:${n}`), `:${size}\r\n`);
    }
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
  });
});

describe("a block that only compaction has room for", () => {
  const COPY = "return redis.call('SET', KEYS[1], redis.call('GET', KEYS[2]))";
  for (const requests of [
    [["BITOP", "NOT", "new", "bits"]],
    [["BF.RESERVE", "new", "0.01", "2200000"]],
    [["EVAL", COPY, "2", "new", "bits"]],
    [["MULTI"], ["INCR", "n"], ["BITOP", "NOT", "new", "bits"], ["EXEC"]],
  ]) {
    test(`is made for ${requests.map(([name]) => name)}`, () => {
      const server = newServer({ "memory-chunk": String(64 << 20) });
      const { control, heap } = server.host.servers[0]!.context.store;
      control[H_SPANS_LIMIT] = 400;
      // As with `node:ffi`, the spans that compaction frees need not be adjacent.
      Object.defineProperty(heap.pool, "canDiscard", { value: true });
      const client = server.connect();
      client.say("SETRANGE bits 3000000 x");
      let keys = 0;
      while (client.call("SET", `{a}${keys}`, "v".repeat(4000)) === "+OK\r\n") keys++;
      for (let n = 0; n < keys; n += 2) client.say(`DEL {a}${n}`);
      for (const words of requests) {
        client.call(...words);
        server.host.settle();
        assert.match(client.link.sent, /^[+:*][^-]*$/);
      }
      assert.equal(client.say("EXISTS new"), ":1\r\n");
      assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
    });
  }
});
