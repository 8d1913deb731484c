/** One command that reaches many clients must not take a copy of its bytes for each of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_CONTAINER } from "../../base/memory-budget.ts";
import { requestText } from "../../protocol/test-request.ts";
import { type TestClient, TestServer } from "../test-server.ts";
import { HeldReplies } from "./held-replies.ts";

const PAGE = "p".repeat(100_000);
const BULK = `$${PAGE.length}\r\n${PAGE}\r\n`;

/** Forty clients on two threads, with both protocols. */
function crowdOf(server: TestServer): TestClient[] {
  return Array.from({ length: 40 }, (_, n) => {
    const client = server.connect({ thread: n % 2 });
    if (n % 4 > 1) client.say("HELLO 3");
    return client;
  });
}

/** Runs a command while nobody reads. Returns the number of long buffers that the links keep. */
function copiesAfter(server: TestServer, clients: TestClient[], ...words: string[]): number {
  const buffers = new Set<ArrayBufferLike>();
  for (const { link } of clients) {
    const write = link.write.bind(link);
    link.sent = "";
    link.isStuck = true;
    link.write = (source, start, end) => {
      if (end - start >= PAGE.length) buffers.add(source.buffer);
      return write(source, start, end);
    };
  }
  server.connect().call(...words);
  server.host.settle();
  return buffers.size;
}

for (const command of ["XREAD", "XREADGROUP"]) {
  test(`clients that wait in ${command} share a long entry`, () => {
    const server = new TestServer();
    const clients = crowdOf(server);
    for (const [n, client] of clients.entries()) {
      client.say(`XGROUP CREATE s g${n} $ MKSTREAM`);
      const rest =
        command === "XREAD" ? "BLOCK 0 STREAMS s $" : `GROUP g${n} c BLOCK 0 STREAMS s >`;
      client.send(`${requestText([command, ...rest.split(" ")])}PING\r\n`);
    }
    const copies = copiesAfter(server, clients, "XADD", "s", "1-1", "f", PAGE);
    assert.ok(copies <= 4, `${copies} copies`);
    const entry = `$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n${BULK}`;
    for (const { link, session } of clients)
      assert.ok(link.sent === `${session.proto === 3 ? "%1" : "*1\r\n*2"}\r\n${entry}+PONG\r\n`);
  });
}

test("blocked clients get their own replies, long or short, and go on in order", () => {
  const server = new TestServer({ threads: 1 });
  const values = Array.from({ length: 12 }, (_, n) => `${n + 10}${n === 7 ? "" : PAGE}`);
  const clients = values.map(() => server.connect());
  for (const client of clients) client.send("BLMOVE from to LEFT RIGHT 0\r\nINCR order\r\n");
  copiesAfter(server, clients, "RPUSH", "from", ...values);
  for (const [n, value] of values.entries())
    assert.ok(clients[n]!.link.sent === `$${value.length}\r\n${value}\r\n:${n + 1}\r\n`);
});

test("a blocked client whose reply does not fit is closed, and gets no part of it", () => {
  let resident = 0;
  const limitBytes = 256 << 20;
  const container = { ...NO_CONTAINER, limitBytes, residentBytes: () => resident };
  const server = new TestServer({ threads: 1, container });
  const [writer, reader] = [server.connect(), server.connect()];
  for (let n = 0; n < 40; n++) writer.call("XADD", "draft", "*", "f", PAGE.slice(50_000));
  reader.say("XREAD BLOCK 0 STREAMS s 0");
  resident = 234 << 20;
  const before = process.memoryUsage().arrayBuffers;
  assert.equal(writer.say("RENAME draft s"), "+OK\r\n");
  const taken = process.memoryUsage().arrayBuffers - before;
  assert.ok(taken < 20 << 20, `${taken} bytes were allocated`);
  server.host.settle();
  assert.deepEqual([reader.link.sent.slice(0, 50), reader.isClosed], ["", true]);
});

test("subscribers with different patterns share a long message", () => {
  const server = new TestServer();
  const clients = crowdOf(server);
  for (const [n, client] of clients.entries()) client.say(`PSUBSCRIBE [n${n + 10}]*`);
  const copies = copiesAfter(server, clients, "PUBLISH", "news", PAGE);
  assert.ok(copies <= 2, `${copies} copies`);
  for (const [n, { link, session }] of clients.entries()) {
    const head = `${session.proto === 3 ? ">" : "*"}4\r\n$8\r\npmessage\r\n`;
    assert.ok(link.sent === `${head}$6\r\n[n${n + 10}]*\r\n$4\r\nnews\r\n${BULK}`);
  }
});

test("subscribers share a long message that waits for the replicas", (t) => {
  const server = new TestServer({ threads: 1 });
  const clients = Array.from({ length: 10 }, () => server.connect());
  for (const client of clients) client.say("SUBSCRIBE news");
  t.mock.getter(HeldReplies.prototype, "awaitedByMessages", () => "changes" as const);
  assert.equal(copiesAfter(server, clients, "PUBLISH", "news", PAGE), 1);
  for (const { link } of clients)
    assert.ok(link.sent === `*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n${BULK}`);
});
