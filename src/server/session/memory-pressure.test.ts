/** The order of remedies, in a container whose free memory the test sets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_CONTAINER, type SocketMemory } from "../../base/memory-budget.ts";
import { requestText } from "../../protocol/test-request.ts";
import { type TestClient, TestServer } from "../test-server.ts";

const MB = 1 << 20;
const LIMIT_BYTES = 256 * MB;
/** The limit, less the budget's margins. */
const USABLE_BYTES = 234 * MB;
const PAGE = "p".repeat(50_000);

function cappedServer(settings: Record<string, string> = {}, sockets?: SocketMemory) {
  let leftMb = 100;
  const server = new TestServer({
    threads: 1,
    settings: { maxclients: "2000", ...settings },
    container: {
      ...NO_CONTAINER,
      limitBytes: LIMIT_BYTES,
      residentBytes: () => USABLE_BYTES - leftMb * MB,
      sockets,
    },
  });
  const admin = server.connect();
  admin.call("SET", "page", PAGE);
  const tick = (ms = 100): void => {
    server.advance(ms);
    server.host.servers[0]!.tick();
    server.host.settle();
  };
  return {
    server,
    admin,
    tick,
    crowd: (count: number): TestClient[] => Array.from({ length: count }, () => server.connect()),
    leave(mb: number): void {
      leftMb = mb;
      tick();
    },
  };
}

function askWithoutReading(client: TestClient, pages: number): void {
  client.link.isStuck = true;
  client.send(requestText(["GET", "page"]).repeat(pages));
}

test("commands on data wait until unread replies have drained, and others do not", () => {
  const { admin, crowd, leave, server } = cappedServer();
  leave(1);
  const readers = crowd(100);
  for (const reader of readers) askWithoutReading(reader, 3);
  const unread = readers.reduce((sum, { link }) => sum + link.unfinished, 0);
  assert.ok(unread < 3 * MB, `${unread} bytes are unread`);
  assert.equal(admin.say("PING"), "+PONG\r\n");
  assert.equal(admin.say("STRLEN page"), "");
  for (const { link } of readers) link.drain();
  server.host.settle();
  assert.equal(admin.link.sent, ":50000\r\n");
  for (const { link } of readers) assert.equal(link.sent, `$50000\r\n${PAGE}\r\n`.repeat(3));
});

test("clients that wait are resumed in order, and only as far as there is room", () => {
  const { admin, crowd, leave, server } = cappedServer();
  leave(1);
  const readers = crowd(300);
  for (const reader of readers) askWithoutReading(reader, 1);
  for (const { link } of readers) {
    assert.ok(link.unfinished > 0);
    link.drain();
    server.host.settle();
  }
  const waits = Number(/buffer_waits[:=](\d+)/.exec(admin.text("INFO threads"))![1]);
  assert.ok(waits > 200 && waits < 300, `${waits} waits`);
});

test("a client that sends its whole pipeline before it reads is read on", () => {
  const { crowd, leave, tick } = cappedServer();
  const [sender, ...others] = crowd(4);
  for (const other of others) askWithoutReading(other, 70);
  leave(20);
  askWithoutReading(sender!, 1000);
  assert.ok(sender!.link.isPaused);
  for (let n = 0; n < 12; n++) tick();
  assert.ok(!sender!.link.isPaused);
});

test("without room for one read from each client, only operators are read", () => {
  const { admin, crowd, leave } = cappedServer();
  const [idle, holders] = [crowd(900), crowd(50)];
  for (const client of idle) client.say("EXISTS page");
  for (const holder of holders) holder.send(requestText(["SET", "k", PAGE]).slice(0, 45_000));
  admin.say("PING");
  const unread = (clients: TestClient[]): number => clients.filter((c) => c.link.isPaused).length;
  leave(-4);
  assert.equal(unread(idle), 0);
  leave(-6);
  assert.ok(unread(idle) > 880 && unread(idle) < 900, "a few are read in each tick");
  assert.equal(unread([admin, ...holders]), 0);
  leave(1);
  assert.equal(unread(idle), 0);
});

test("the input that TLS clients hold while they wait is reserved when they connect", () => {
  const { admin, server } = cappedServer();
  const connect = () => server.connect({ isSecure: true });
  let admitted = 0;
  while (connect().say("EXISTS page") === ":1\r\n") admitted++;
  // 152 MiB remain beside the program and the kernel's share.
  assert.equal(Math.round((152 * 1024) / admitted), 97);
  const operator = connect();
  assert.equal(operator.say("PING"), "+PONG\r\n");
  assert.match(operator.say("GET page"), /^-ERR max number of clients reached: no memory/);
  assert.equal(admin.info("stats").get("rejected_connections"), "2");
});

test("the buffer that a transaction has left is counted, and freed once its client is idle", () => {
  const { admin, server } = cappedServer();
  const counted = (): number => Number(admin.info("memory").get("mem_clients_normal"));
  const client = server.connect();
  const before = counted();
  for (const words of [["MULTI"], ["SET", "k", PAGE], ["EXEC"]]) client.call(...words);
  assert.ok(counted() - before >= PAGE.length + client.session.input.parser.capacity);
  server.advance(3000);
  server.slowTick();
  assert.equal(counted(), before);
});

test("as a last resort, clients are closed however little each of them holds", () => {
  const { crowd, leave } = cappedServer();
  const [idle, holders] = [crowd(10), crowd(400)];
  for (const holder of holders) holder.send(requestText(["SET", "k", PAGE]).slice(0, 7000));
  const closed = (clients: TestClient[]): number => clients.filter((one) => one.isClosed).length;
  leave(-12);
  assert.equal(closed(holders), 0);
  leave(-16);
  assert.ok(closed(holders) > 50 && closed(holders) < 200, `${closed(holders)} were closed`);
  assert.equal(closed(idle), 0);
});

test("socket buffers that fill the container are limited, and their holder is closed last", () => {
  const queued = new Map<number, number>();
  const limited = new Set<number>();
  const { crowd, leave, tick } = cappedServer(
    {},
    {
      bytes: () => [...queued.values()].reduce((a, b) => a + b, 0),
      queues: () => (descriptor) => queued.get(descriptor) ?? 0,
      limit: (descriptor, isOn) => void limited[isOn ? "add" : "delete"](descriptor),
    },
  );
  const [stopped, reading] = crowd(2).map((client, n) => {
    Object.assign(client.link, { descriptor: 100 + n });
    return client;
  });
  leave(20);
  queued.set(100, 10 * MB).set(101, MB);
  tick();
  assert.ok(limited.has(100) && limited.has(101) && !stopped!.isClosed);
  queued.set(100, 35 * MB);
  tick();
  assert.deepEqual([stopped!.isClosed, reading!.isClosed], [true, false]);
  queued.clear();
  tick();
  assert.ok(!limited.has(101));
  crowd(200);
  tick();
  assert.ok(limited.has(101), "a crowd is limited before it sends anything");
});

test("Sentinel's greeting does not hold up the PING behind it", () => {
  const { admin, crowd, leave } = cappedServer();
  leave(1);
  for (const reader of crowd(100)) askWithoutReading(reader, 3);
  assert.equal(admin.send("PUBLISH __sentinel__:hello me\r\nPING\r\n"), ":0\r\n+PONG\r\n");
  assert.equal(admin.say("PUBLISH news me"), "");
});

test("a long message on Sentinel's channel waits like any other", () => {
  const { admin, crowd, leave } = cappedServer();
  leave(1);
  for (const reader of crowd(100)) askWithoutReading(reader, 3);
  assert.equal(admin.say(`PUBLISH __sentinel__:hello ${"x".repeat(2000)}`), "");
});

test("the descriptions of commands, which drivers fetch on connecting, wait like data", () => {
  const { crowd, leave, server } = cappedServer();
  leave(1);
  const [drivers, readers] = [crowd(3), crowd(100)];
  for (const reader of readers) askWithoutReading(reader, 3);
  for (const [n, line] of ["COMMAND", "COMMAND INFO", "COMMAND DOCS"].entries())
    assert.equal(drivers[n]!.say(line).length, 0);
  for (const { link } of readers) link.drain();
  server.host.settle();
  for (const { link } of drivers) assert.ok(link.sent.length > 50_000);
});
