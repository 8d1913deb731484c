import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { INDEX_CURSORS_MAX } from "../../limits.ts";
import { type TestClient, TestServer } from "../../server/test-server.ts";

function filled(count: number, bytes = 1): [TestServer, TestClient] {
  const server = new TestServer();
  const client = server.connect();
  client.say("FT.CREATE i SCHEMA n NUMERIC");
  for (let n = 0; n < count; n++) client.say(`HSET d:${n} n ${n} pad ${"x".repeat(bytes)}`);
  return [server, client];
}

function batch(server: TestServer, client: TestClient, line: string) {
  client.say(line);
  server.host.settle();
  const { sent } = client.link;
  const numbers = [...sent.matchAll(/\nn\r\n\$\d+\r\n(\d+)/g)].map(([, n]) => Number(n));
  return { numbers, id: /:(\d+)\r\n$/.exec(sent)?.[1] ?? sent };
}

const OPEN = "FT.AGGREGATE i * LOAD 2 @n @pad SORTBY 2 @n ASC MAX 999 WITHCURSOR";
const used = (client: TestClient): number => Number(client.info("memory").get("used_memory"));

test("a cursor gives each row once, to any connection, whatever the size of rows and reads", () => {
  seeded(1, (random) => {
    for (const bytes of [1, 700, 40_000]) {
      const rows = bytes < 1000 ? 150 : 9;
      const [server, client] = filled(rows, bytes);
      const clients = [client, server.connect({ thread: 1 })];
      let { id, numbers } = batch(server, client, `${OPEN} COUNT 2`);
      client.say("DEL d:5");
      while (id !== "0") {
        const count = 1 + random.below(rows / 2);
        const next = batch(server, random.pick(clients), `FT.CURSOR READ i ${id} COUNT ${count}`);
        assert.equal(next.numbers.length, Math.min(count, rows - numbers.length));
        numbers = [...numbers, ...next.numbers];
        id = next.id;
      }
      assert.deepEqual(numbers, [...Array(rows).keys()]);
    }
  });
});

test("a cursor counts as used memory until it is deleted or has been idle", () => {
  const [server, client] = filled(50, 10_000);
  const before = used(client);
  const idle = batch(server, client, `${OPEN} COUNT 1 MAXIDLE 5000`).id;
  const deleted = batch(server, client, `${OPEN} COUNT 1`).id;
  assert.ok(used(client) - before > 900_000);
  assert.equal(client.say(`FT.CURSOR DEL i ${deleted}`), "+OK\r\n");
  for (let n = 1; n < 3; n++) {
    server.advance(4999);
    assert.deepEqual(batch(server, client, `FT.CURSOR READ i ${idle}`).numbers, [n]);
  }
  server.advance(5000);
  for (const thread of server.host.servers) thread.tick();
  assert.ok(used(client) - before < 100_000);
  for (const id of [idle, deleted])
    assert.match(client.say(`FT.CURSOR READ i ${id}`), /^-Cursor not found/);
});

test("the cursors of an index are limited", () => {
  const [server, client] = filled(2);
  for (let n = 0; n < INDEX_CURSORS_MAX; n++)
    assert.match(batch(server, client, `${OPEN} COUNT 1`).id, /^[1-9]\d*$/);
  assert.match(batch(server, client, `${OPEN} COUNT 1`).id, /^-Too many cursors/);
});

test("cursors end with their index, and a new one of that name inherits none", () => {
  for (const drop of ["FT.DROPINDEX i", "FLUSHALL"]) {
    const [server, client] = filled(3, 2000);
    const ids = Array.from(
      { length: INDEX_CURSORS_MAX },
      () => batch(server, client, `${OPEN} COUNT 1`).id,
    );
    client.say("FT.ALTER i SCHEMA ADD t TAG");
    assert.deepEqual(batch(server, client, `FT.CURSOR READ i ${ids[0]}`).numbers, [1]);
    const before = used(client);
    client.say(drop);
    assert.ok(before - used(client) > 400_000);
    client.say("FT.CREATE i PREFIX 1 e: SCHEMA n NUMERIC");
    assert.match(client.say(`FT.CURSOR READ i ${ids[1]}`), /^-The index was dropped/);
    for (const n of [1, 2]) client.say(`HSET e:${n} n ${n}`);
    assert.match(batch(server, client, `${OPEN} COUNT 1`).id, /^[1-9]\d*$/);
  }
});

test("reading a cursor needs the right to the keys of its index", () => {
  const [server, admin] = filled(3);
  admin.say("FT.CREATE own PREFIX 1 u: SCHEMA n NUMERIC");
  admin.say("ACL SETUSER u on nopass +@search ~u:*");
  const { id } = batch(server, admin, `${OPEN} COUNT 1`);
  const user = server.connect();
  user.say("AUTH u any");
  for (const index of ["i", "own"]) assert.match(user.say(`FT.CURSOR READ ${index} ${id}`), /^-/);
  assert.deepEqual(batch(server, admin, `FT.CURSOR READ i ${id}`).numbers, [1]);
});
