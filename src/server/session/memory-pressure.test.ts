/** The order of remedies, in a container whose free memory the test sets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { enableVerifying } from "../../base/assert.ts";
import { type Container, NO_CONTAINER } from "../../base/memory-budget.ts";
import { requestText } from "../../protocol/test-request.ts";
import { type TestClient, TestServer } from "../test-server.ts";

enableVerifying();

const MB = 1 << 20;
const LIMIT_BYTES = 256 * MB;
/** The limit, less the budget's margins. */
const USABLE_BYTES = 234 * MB;
const PAGE = "p".repeat(50_000);

function cappedServer(settings: Record<string, string> = {}, more: Partial<Container> = {}) {
  let leftMb = 100;
  const server = new TestServer({
    threads: 1,
    settings: { maxclients: "2000", ...settings },
    container: {
      ...NO_CONTAINER,
      limitBytes: LIMIT_BYTES,
      residentBytes: () => USABLE_BYTES - leftMb * MB,
      ...more,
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

/** A change of the limit gives the heap its own. */
function resizedServer(maxmemoryMb: number, keepsFreedMemory = false) {
  const settings = { maxclients: "3000", maxmemory: String(maxmemoryMb * MB) };
  const capped = cappedServer(settings, {
    keepsFreedMemory,
    limitBytes: 2 * LIMIT_BYTES,
    readLimit: () => LIMIT_BYTES,
  });
  capped.server.slowTick();
  capped.tick();
  return capped;
}

function askWithoutReading(client: TestClient, pages: number): void {
  client.link.isStuck = true;
  client.send(requestText(["GET", "page"]).repeat(pages));
}

test("long replies wait until unread replies have drained, and short ones do not", () => {
  const { admin, crowd, leave, server } = cappedServer();
  leave(1);
  const readers = crowd(100);
  for (const reader of readers) askWithoutReading(reader, 3);
  const unread = readers.reduce((sum, { link }) => sum + link.unfinished, 0);
  assert.ok(unread < 3 * MB, `${unread} bytes are unread`);
  assert.equal(admin.say("PING"), "+PONG\r\n");
  assert.equal(admin.say("EXISTS page"), ":1\r\n");
  assert.equal(admin.send("SET k v\r\nGET k\r\nGET page\r\n"), "+OK\r\n$1\r\nv\r\n");
  admin.link.sent = "";
  for (const { link } of readers) link.drain();
  server.host.settle();
  assert.equal(admin.link.sent, `$50000\r\n${PAGE}\r\n`);
  assert.match(admin.text("INFO commandstats"), /cmdstat_get:calls=302,.*failed_calls=0/);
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
  const [sender, ...others] = crowd(5);
  for (const other of others) askWithoutReading(other, 70);
  leave(12);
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
  const [scanner] = crowd(1);
  scanner!.say("SCAN 0");
  const unread = (clients: TestClient[]): number => clients.filter((c) => c.link.isPaused).length;
  leave(-4);
  assert.equal(unread(idle), 0);
  leave(-6);
  assert.ok(unread(idle) > 880 && unread(idle) < 900, "a few are read in each tick");
  assert.equal(unread([admin, scanner!, ...holders]), 0);
  leave(1);
  assert.equal(unread(idle), 0);
});

test("connections are refused only when they do not fit, and an operator still frees memory", () => {
  const { admin, crowd, leave, server } = cappedServer();
  const connect = () => server.connect({ isSecure: true });
  crowd(200);
  leave(1);
  assert.equal(connect().say("EXISTS page"), ":1\r\n");
  leave(-1);
  const operator = connect();
  assert.equal(operator.say("PING"), "+PONG\r\n");
  for (let n = 0; n < 100; n++) connect();
  assert.equal(operator.say("DBSIZE"), ":1\r\n");
  const late = connect();
  for (const line of ["SCAN 0", "MEMORY USAGE page", "TYPE page", "UNLINK page", "FLUSHALL"]) {
    assert.match(late.say(line), /^[*:+]/, line);
    for (let n = 0; n < 20; n++) connect();
  }
  assert.match(operator.say("GET page"), /^-ERR max number of clients reached: no memory/);
  server.host.servers[0]!.tick();
  assert.equal(admin.info("memory").get("memory_pressure"), "refusing");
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
      sockets: {
        bytes: () => [...queued.values()].reduce((a, b) => a + b, 0),
        queues: () => (descriptor) => queued.get(descriptor) ?? 0,
        limit: (descriptor, isOn) => void limited[isOn ? "add" : "delete"](descriptor),
      },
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

/** A server at level `full`. `end` lets its frozen readers read. */
function fullServer(more: Partial<Container> = {}) {
  const capped = cappedServer({}, more);
  capped.leave(1);
  const readers = capped.crowd(100);
  for (const reader of readers) askWithoutReading(reader, 3);
  const end = (): void => {
    for (const { link } of readers) link.drain();
    capped.server.host.settle();
  };
  return { ...capped, readers, end };
}

const LONG_SET = requestText(["SET", "long", PAGE.repeat(2)]);
const SOCKET_CALLS = {
  unread: () => 0,
  hasEnded: () => false,
  unixOutput: () => 0,
  limitUnix() {},
};

test("stalled requests hold nobody back while memory is free", () => {
  const { admin, crowd, server, tick } = cappedServer({ maxmemory: String(100 * MB) });
  for (const client of crowd(400)) client.send(requestText(["SET", "k", PAGE]).slice(0, 25_000));
  tick();
  assert.equal(admin.say("GET page").length, 50_010);
  assert.equal(admin.send(LONG_SET), "+OK\r\n");
  assert.equal(admin.info("memory").get("memory_pressure"), "none");
  assert.ok(!server.logged.join().includes("pressure"));
});

test("short scripts, transactions and messages are served beside long ones that wait", () => {
  const { admin, crowd, end } = fullServer();
  const [first, second] = crowd(2);
  first!.link.isStuck = true;
  const long = ["EVAL", "return redis.call('GET', KEYS[1])", "1", "page"];
  assert.equal(first!.call(...long).length, 50_010);
  assert.equal(second!.call(...long), "");
  assert.equal(admin.call("EVAL", "return 1", "0"), ":1\r\n");
  assert.match(admin.send("MULTI\r\nINCR n\r\nEXEC\r\n"), /\*1\r\n:1\r\n$/);
  assert.equal(admin.send("PUBLISH __sentinel__:hello me\r\nPING\r\n"), ":0\r\n+PONG\r\n");
  end();
  assert.equal(second!.link.sent.length, 50_010);
});

test("the descriptions of commands, which drivers fetch on connecting, are sent one at a time", () => {
  const { crowd, end } = fullServer();
  const [first, second] = crowd(2);
  first!.link.isStuck = true;
  assert.ok(first!.say("COMMAND DOCS").length > 50_000);
  assert.equal(second!.say("COMMAND DOCS"), "");
  end();
  assert.ok(second!.link.sent.length > 50_000);
});

test("an operator's long deletion does not wait", () => {
  const { admin } = fullServer();
  const request = requestText([
    "DEL",
    "page",
    ...Array.from({ length: 9000 }, (_, n) => `key${n}`),
  ]);
  admin.send(request.slice(0, 100_000));
  assert.equal(admin.send(request.slice(100_000)), ":1\r\n");
});

for (const [way, leave] of Object.entries({
  "ends its input": ({ session }: TestClient) => session.onEnd(),
  "loses its connection": ({ link }: TestClient) => link.destroy(),
  "closes while it is not read": ({ link }: TestClient) =>
    Object.assign(link, { hasPeerClosed: true }),
})) {
  test(`the pops of a waiting client that ${way} are skipped, and its other writes run`, () => {
    const { admin, crowd, end } = fullServer();
    admin.say("RPUSH jobs a b c d");
    const [gone, staying] = crowd(2);
    const pops = "LPOP jobs\r\nBRPOP jobs 1\r\nMULTI\r\nRPOP jobs\r\nEXEC\r\nINCR after\r\n";
    assert.equal(gone!.send(LONG_SET + pops), "");
    assert.equal(staying!.send(`${LONG_SET}LPOP jobs\r\n`), "");
    leave(gone!);
    end();
    assert.equal(staying!.link.sent, "+OK\r\n$1\r\na\r\n");
    assert.equal(admin.say("LLEN jobs") + admin.say("GET after"), ":3\r\n$1\r\n1\r\n");
  });
}

test("input that a waiting pop reads ahead runs in its order", () => {
  const { admin, crowd, end } = fullServer();
  const [client] = crowd(1);
  client!.send(`${LONG_SET}LPOP none\r\nGET page\r\nRPUSH order 1\r\n`);
  Object.assign(client!.link, { unread: "RPUSH order 2\r\n", isStuck: true });
  end();
  client!.link.drain();
  assert.equal(admin.say("LRANGE order 0 -1"), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
});

test("a blocked pop is skipped if its client has left while its input was paused", () => {
  const { admin, crowd } = fullServer();
  const [worker] = crowd(1);
  worker!.send(`BRPOP jobs 0\r\n${"PING\r\n".repeat(2000)}`);
  assert.ok(worker!.link.isPaused);
  worker!.link.hasPeerClosed = true;
  admin.say("RPUSH jobs a");
  assert.equal(admin.say("LLEN jobs"), ":1\r\n");
});

for (const [pop, add, size] of [
  ["LPOP jobs 100", "RPUSH", "LLEN"],
  ["BLMPOP 0 1 jobs RIGHT COUNT 100", "RPUSH", "LLEN"],
  ["SPOP jobs 99", "SADD", "SCARD"],
  ["SPOP jobs 100", "SADD", "SCARD"],
  ["ZPOPMIN jobs 100", "ZADD", "ZCARD"],
] as const) {
  test(`${pop} gets OOM and removes nothing if its reply does not fit`, () => {
    const { admin, leave } = cappedServer();
    const score = add === "ZADD" ? ["1"] : [];
    for (let n = 0; n < 100; n++) admin.call(add, "jobs", ...score, n + PAGE);
    leave(1);
    assert.match(admin.send(`PING\r\n${pop}\r\nPING\r\n`), /^\+PONG\r\n-OOM[^\n]*\n\+PONG\r\n$/);
    assert.equal(admin.say(`${size} jobs`), ":100\r\n");
  });
}

test("HGETDEL gets OOM and removes nothing if its reply does not fit", () => {
  const { admin, leave } = cappedServer();
  const fields = Array.from({ length: 100 }, (_, n) => `f${n}`);
  for (const field of fields) admin.call("HSET", "jobs", field, PAGE);
  leave(1);
  const replies = admin.send(`PING\r\nHGETDEL jobs FIELDS 100 ${fields.join(" ")}\r\nPING\r\n`);
  assert.equal(admin.say("HLEN jobs"), ":100\r\n");
  assert.match(replies, /^\+PONG\r\n-OOM[^\n]*\n\+PONG\r\n$/);
});

test("HGETDEL needs no room for a value that is sent from the heap", () => {
  const { admin, leave } = cappedServer();
  const value = "v".repeat(3 * MB);
  admin.call("HSET", "jobs", "long", value);
  leave(1);
  assert.ok(admin.say("HGETDEL jobs FIELDS 1 long") === `*1\r\n$${3 * MB}\r\n${value}\r\n`);
});

test("a transaction of GETDEL removes only the strings that its reply has room for", () => {
  const { admin, crowd, leave } = cappedServer();
  const [worker] = crowd(1);
  worker!.say("MULTI");
  for (let n = 0; n < 100; n++) {
    admin.call("SET", `job:${n}`, PAGE);
    worker!.say(`GETDEL job:${n}`);
  }
  leave(1);
  const received = worker!.say("EXEC").split(PAGE).length - 1;
  assert.ok(received > 0 && received < 100, `${received} strings were received`);
  assert.equal(admin.say("DBSIZE"), `:${1 + 100 - received}\r\n`);
});

test("JSON.ARRPOP waits with a long reply, and is skipped if its client has left", () => {
  const { admin, crowd, end } = fullServer();
  admin.call("JSON.SET", "jobs", "$", JSON.stringify(["a", "b", "c".repeat(17_000)]));
  const [gone, staying] = crowd(2);
  assert.equal(gone!.send(`${LONG_SET}JSON.ARRPOP jobs . 0\r\n`), "");
  assert.equal(staying!.say("JSON.ARRPOP jobs"), "");
  assert.equal(admin.say("JSON.ARRLEN jobs"), ":3\r\n");
  gone!.link.destroy();
  end();
  assert.match(staying!.link.sent, /^\$17002\r\n"c/);
  assert.equal(admin.text("JSON.GET jobs"), '["a","b"]');
});

for (const [read, isBlocked] of [
  ["LRANGE jobs 0 -1", false],
  ["BLMPOP 0 1 jobs LEFT COUNT 100", false],
  ["BLMPOP 0 1 jobs LEFT COUNT 100", true],
] as const) {
  test(`${isBlocked ? "a blocked " : ""}${read} that does not fit fails alone`, () => {
    const { admin, crowd, leave, tick } = cappedServer();
    const [reader, ...subscribers] = crowd(10);
    for (const subscriber of subscribers) {
      subscriber.say("SUBSCRIBE news");
      subscriber.link.isStuck = true;
    }
    for (let n = 0; n < 100; n++) admin.call("RPUSH", "ready", PAGE);
    for (let n = 0; n < 100; n++) admin.call("PUBLISH", "news", PAGE);
    leave(3);
    if (!isBlocked) admin.say("RENAME ready jobs");
    reader!.say(read);
    if (isBlocked) admin.say("RENAME ready jobs");
    tick();
    assert.match(reader!.link.sent, /^-OOM/);
    assert.equal(admin.say("LLEN jobs"), ":100\r\n");
    assert.ok(subscribers.every((one) => !one.isClosed));
  });
}

/** One client has not read a reply of 5 MB yet, and a second such reply does not fit. */
function heldServer() {
  const capped = cappedServer();
  const [holder, asker] = capped.crowd(2) as [TestClient, TestClient];
  for (let n = 0; n < 100; n++) capped.admin.call("RPUSH", "list", PAGE);
  holder.link.isStuck = true;
  holder.say("LRANGE list 0 -1");
  capped.leave(3);
  return { ...capped, holder, asker };
}

for (const [what, request, reply] of [
  ["reply", "LRANGE list 0 -1\r\n", /^\*100\r/],
  ["blocked pop", "BLMPOP 0 1 jobs LEFT COUNT 100\r\n", /^\*2\r/],
  ["request", requestText(["RPUSHX", "none", ...Array(5000).fill(PAGE.slice(-1000))]), /^:0\r/],
] as const) {
  test(`a ${what} that does not fit waits for a single client to read its reply`, () => {
    const { admin, asker, holder, leave, tick } = heldServer();
    for (let at = 0; at < request.length; at += 60_000) asker.send(request.slice(at, at + 60_000));
    if (what === "blocked pop") admin.say("RENAME list jobs");
    for (let n = 0; n < 20; n++) tick();
    assert.deepEqual([asker.link.sent, asker.isClosed], ["", false]);
    holder.link.drain();
    leave(100);
    tick();
    assert.match(asker.link.sent.slice(0, 20), reply);
  });
}

for (const [how, bytesEachSecond, seconds] of [
  ["has stopped", 0, 10],
  ["reads too slowly", 1000, 30],
] as const) {
  test(`a reply fails after ${seconds} s if the client that holds its room ${how}`, () => {
    const { admin, asker, holder, tick } = heldServer();
    asker.say("LRANGE list 0 -1");
    let waited = 0;
    for (; asker.link.sent === "" && waited < 60; waited++) {
      holder.link.untaken -= bytesEachSecond;
      tick(1000);
    }
    assert.equal(waited, seconds);
    assert.match(asker.link.sent, /^-OOM/);
    assert.ok(!holder.isClosed);
    assert.equal(admin.say("GET page").length, 50_010);
  });
}

test("a reply that still does not fit keeps its place in the queue", () => {
  const { admin, asker, crowd, holder, leave, server } = heldServer();
  const [first, last] = crowd(2) as [TestClient, TestClient];
  for (let n = 0; n < 700; n++) admin.call("RPUSH", "list", PAGE);
  asker.link.isStuck = last.link.isStuck = true;
  asker.say("LRANGE list 0 99");
  first.say("LRANGE list 0 -1");
  last.say("LRANGE list 0 199");
  // Now there is room for the first reply, and for the start of the second.
  leave(25);
  assert.ok(asker.link.sent.length > 5e6);
  assert.equal(first.link.sent.length + last.link.sent.length, 0);
  for (const { link } of [holder, asker]) link.drain();
  server.host.settle();
  assert.match(first.link.sent, /^-OOM/);
  assert.ok(last.link.sent.length > 10e6);
});

test("a blocked pop that does not fit waits while buffers are full", () => {
  const { admin, crowd, end, leave, tick } = fullServer();
  const [worker] = crowd(1);
  worker!.say("BLMPOP 0 1 jobs LEFT COUNT 400");
  for (let n = 0; n < 400; n++) admin.call("RPUSH", "ready", PAGE.slice(-10_000));
  admin.say("RENAME ready jobs");
  tick();
  assert.equal(worker!.link.sent, "");
  end();
  leave(100);
  tick();
  assert.ok(worker!.link.sent.length > 4e6);
});

test("a tracking client with unread replies is slowed down, not closed", () => {
  const { crowd, leave } = cappedServer();
  const trackers = crowd(100);
  for (const tracker of trackers) tracker.say("CLIENT TRACKING ON");
  for (const tracker of trackers) askWithoutReading(tracker, 2);
  leave(-2);
  assert.equal(trackers.filter((one) => one.isClosed).length, 0);
});

test("a client whose input the server has paused has not stalled", () => {
  const unread = (descriptor: number): number => (descriptor === 100 ? 9000 : 0);
  const { crowd, leave, tick } = cappedServer({}, { socketCalls: { ...SOCKET_CALLS, unread } });
  const [sender, ...frozen] = crowd(60);
  Object.assign(sender!.link, { descriptor: 100 });
  leave(-4);
  askWithoutReading(sender!, 1000);
  for (const client of frozen) askWithoutReading(client, 300);
  for (let n = 0; n < 14; n++) {
    tick(1000);
    if (!sender!.link.isPaused) askWithoutReading(sender!, 100);
  }
  assert.deepEqual([sender!.isClosed, frozen[0]!.isClosed], [false, true]);
});

test("a cache evicts once connections have taken the room of its keys", () => {
  const settings = { maxmemory: String(150 * MB), "maxmemory-policy": "allkeys-random" };
  const { admin, crowd, leave } = cappedServer(settings);
  for (let n = 0; n < 100; n++) admin.call("SET", `old${n}`, PAGE);
  const idle = crowd(700);
  leave(-11);
  for (let n = 0; n < 20; n++) assert.equal(admin.call("SET", `new${n}`, PAGE), "+OK\r\n");
  assert.notEqual(admin.info("stats").get("evicted_keys"), "0");
  assert.ok(idle.every((one) => !one.isClosed));
  leave(-16);
  assert.deepEqual([idle[0]!.isClosed, idle.at(-1)!.isClosed], [false, true]);
});

test("a replica closes its newest connections, since it cannot refuse keys", () => {
  const { admin, crowd, leave } = cappedServer();
  const idle = crowd(700);
  admin.say("REPLICAOF 127.0.0.1 1");
  leave(1);
  assert.equal(admin.info("replication").get("role"), "slave");
  assert.ok(idle.every((one) => !one.isClosed));
  leave(-11);
  assert.deepEqual([idle[0]!.isClosed, idle.at(-1)!.isClosed], [false, true]);
});

test("the log says when pressure begins and ends, at a bounded rate", () => {
  const { admin, end, leave, server, tick } = fullServer();
  const lines = (): string[] => server.logged.filter((line) => line.includes("Memory pressure"));
  tick();
  assert.equal(admin.info("memory").get("memory_pressure"), "full");
  end();
  leave(100);
  tick(2000);
  assert.equal(admin.info("memory").get("memory_pressure"), "none");
  assert.equal(lines().length, 1);
  tick(4000);
  assert.match(lines().join("\n"), /^.*is "full".*\n.*has ended$/);
});

for (const limitBytes of [LIMIT_BYTES * 4, Number.POSITIVE_INFINITY]) {
  test(`a limit of ${limitBytes} that is lowered in place takes effect`, () => {
    const { admin, server } = cappedServer({}, { limitBytes, readLimit: () => 200 * MB });
    server.slowTick();
    const { budget } = server.host.servers[0]!.context.store;
    assert.ok(budget.isLimited && budget.left() < 50 * MB);
    assert.match(server.logged.join(), new RegExp(`the heap may take ${60 * MB}`));
    assert.equal(admin.say("PING"), "+PONG\r\n");
  });
}

test("Sentinel's hello neither waits nor closes a reserved connection", () => {
  const hello = "PUBLISH __sentinel__:hello 127.0.0.1,26379\r\nPING\r\n";
  const { admin, crowd, leave, server } = fullServer();
  leave(-11);
  assert.equal(admin.send(hello), ":0\r\n+PONG\r\n");
  const connect = () => server.connect({ isSecure: true });
  crowd(200);
  assert.match(connect().say("EXISTS page"), /^-ERR max number of clients/);
  assert.equal(connect().send(hello), ":0\r\n+PONG\r\n");
});

test("a waiting pop reads nothing ahead once the margin is half gone", () => {
  const { crowd, leave, server } = fullServer();
  const [worker] = crowd(1);
  leave(-11);
  assert.equal(worker!.say("LPOP jobs"), "");
  worker!.link.unread = "PING\r\n";
  server.slowTick();
  assert.equal(worker!.link.unread, "PING\r\n");
});

test("a client that stalls in an argument that got no block delays no long request", () => {
  const { admin, crowd, leave, tick } = cappedServer({ maxmemory: String(50 * MB) });
  const [stalled] = crowd(1);
  stalled!.send(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${60 * MB}\r\nabc`);
  leave(-1);
  admin.link.sent = "";
  admin.send(LONG_SET);
  for (let n = 0; n < 5; n++) tick();
  assert.equal(admin.link.sent, "+OK\r\n");
});

test("paused clients are read in turn even if the kernel shows no input", () => {
  // A relay, Node's TLS or an HTTP connection's link may have taken the input already.
  const { crowd, leave, tick } = cappedServer({}, { socketCalls: SOCKET_CALLS });
  const [idle, holders] = [crowd(900), crowd(50)];
  for (const client of idle) client.say("EXISTS page");
  for (const holder of holders) holder.send(requestText(["SET", "k", PAGE]).slice(0, 45_000));
  const paused = (): number => idle.filter(({ link }) => link.isPaused).length;
  leave(-6);
  const before = paused();
  tick();
  assert.ok(paused() < before, `${paused()} of ${before} are still paused`);
});

for (const [bytes, transport, read] of [
  [1024, "TCP", 256],
  [1025, "TCP", 0],
  [1024, "TLS", 0],
] as const) {
  test(`when reads stop, ${read} requests of ${bytes} bytes are still read over ${transport}`, () => {
    // The reads may stop again in each turn of the event loop, before these sockets are polled.
    let leftMb = 100;
    const { admin, crowd, tick } = cappedServer(
      {},
      {
        residentBytes: () => USABLE_BYTES - leftMb * MB,
        socketCalls: { ...SOCKET_CALLS, unread: () => bytes },
      },
    );
    const [idle, holders] = [crowd(900), crowd(50)];
    for (const client of idle) client.say("EXISTS page");
    for (const holder of holders) holder.send(requestText(["SET", "k", PAGE]).slice(0, 45_000));
    for (const { link } of idle) Object.assign(link, { isSecure: transport === "TLS" });
    admin.say("PING");
    leftMb = -4;
    tick();
    leftMb = -6;
    for (const reader of crowd(50)) askWithoutReading(reader, 1);
    assert.equal(idle.filter(({ link }) => !link.isPaused).length, read);
  });
}

test("the process is measured within a turn that serves many clients", () => {
  // Their links and the compiler take memory that no session counts.
  let [hiddenBytes, peakBytes] = [0, 0];
  const residentBytes = (): number => USABLE_BYTES - MB + hiddenBytes;
  const { crowd } = fullServer({ residentBytes, shrink: () => (hiddenBytes = 0) });
  for (const client of crowd(600)) {
    hiddenBytes += 64 << 10;
    peakBytes = Math.max(peakBytes, hiddenBytes);
    client.send("PING\r\n");
  }
  assert.ok(peakBytes < 15 * MB, `the process grew by ${peakBytes} bytes`);
});

test("a short read that had to wait for a moment is not taken for a long one", () => {
  const { crowd, leave, server } = fullServer();
  const [bystander] = crowd(1);
  leave(-11);
  assert.equal(bystander!.say("GET none"), "");
  leave(1);
  server.slowTick();
  assert.equal(bystander!.link.sent, "$-1\r\n");
});

test("with the margin half gone, a bystander is still served each second, and pipelines wait", () => {
  const { crowd, leave, server } = fullServer();
  const [bystander, ...pipeliners] = crowd(100);
  leave(-11);
  for (const one of pipeliners) one.send("SET k v\r\n".repeat(200));
  for (const line of ["SET k v", "GET k", "EVAL return(1) 0", "PUBLISH news hello"]) {
    assert.equal(bystander!.say(line), "");
    server.slowTick();
    assert.match(bystander!.link.sent, /^[+$:]/, line);
  }
  assert.ok(pipeliners.every(({ link }) => link.sent === ""));
});

for (const [line, eachSecond] of [
  ["GET k", 14],
  ["PUBLISH news hello", 128],
] as const) {
  test(`with the margin half gone, ${line} runs only ${eachSecond} times a second`, () => {
    const { admin, crowd, leave, server } = fullServer();
    admin.call("SET", "k", "v".repeat(10_000));
    const clients = crowd(300);
    leave(-11);
    for (const client of clients) client.say(line);
    const served = (): number => {
      server.slowTick();
      return clients.filter(({ link }) => link.sent !== "").length;
    };
    assert.deepEqual([served(), served()], [eachSecond, 2 * eachSecond]);
  });
}

test("a short write that had to wait for a moment does not stay behind long requests", () => {
  const { crowd, end, leave, server } = fullServer();
  const [bystander, ...writers] = crowd(20);
  for (const writer of writers) writer.send(LONG_SET.slice(0, 20_000));
  leave(-11);
  assert.equal(bystander!.say("SET k v"), "");
  leave(-1);
  end();
  server.slowTick();
  assert.equal(bystander!.link.sent, "+OK\r\n");
});

for (const [greeting, command] of [
  ["MONITOR", "SET"],
  ["SUBSCRIBE news", "PUBLISH"],
] as const) {
  test(`a transaction with a long ${command} waits while the server is behind with messages`, () => {
    const { admin, crowd, end, server } = fullServer();
    const [listener, sender] = crowd(2) as [TestClient, TestClient];
    listener.say(greeting);
    listener.link.isStuck = true;
    listener.link.inTransit = () => listener.link.unfinished;
    const transaction = (name: string, bytes: number): string =>
      `MULTI\r\n${requestText([name, "news", "m".repeat(bytes)])}EXEC\r\n`;
    const executed = (): number => sender.link.sent.split("*1").length - 1;
    for (let n = 0; n < 2; n++) admin.call(command, "news", "m".repeat(10_000));
    server.host.settle();
    sender.send(transaction(command, 10_000).repeat(5));
    assert.equal(executed(), 0);
    assert.match(admin.send(transaction(command, 100)), /\*1/);
    if (command === "PUBLISH") assert.match(admin.send(transaction("SET", 10_000)), /\*1/);
    listener.link.drain();
    end();
    assert.equal(executed(), 5);
  });
}

test("a refused TLS client gets its error unless a measurement finds the margin half gone", () => {
  const { crowd, leave, server } = cappedServer();
  crowd(200);
  const refusals = (): string[] =>
    Array.from({ length: 100 }, () => server.connect({ isSecure: true }))
      .filter((one) => one.isClosed)
      .map(({ link }) => link.sent.slice(0, 15));
  leave(-9.5);
  assert.deepEqual(new Set(refusals()), new Set(["-ERR max number"]));
  leave(-11);
  assert.deepEqual(new Set(refusals()), new Set([""]));
});

test("a process that grows slowly between its shrinks still meets the last resort", () => {
  let [liveMb, garbageMb] = [0, 0];
  const residentBytes = (): number => USABLE_BYTES + (liveMb + garbageMb) * MB;
  const { crowd, tick } = cappedServer({}, { residentBytes, shrink: () => (garbageMb = 0) });
  liveMb = -100;
  tick();
  const idle = crowd(700);
  for (liveMb = 12; liveMb < 20; liveMb += 0.25) {
    garbageMb = 2;
    tick();
    if (idle.some((one) => one.isClosed)) break;
  }
  assert.equal(liveMb, 14.25);
});

test("the compiler waits only under pressure, while one of its jobs might not fit", () => {
  let isHeld = false;
  const { crowd, leave, server } = cappedServer({}, { holdCompiler: (isOn) => (isHeld = isOn) });
  const isHeldAt = (mb: number): boolean => {
    leave(mb);
    return isHeld;
  };
  const readers = crowd(100);
  for (const reader of readers) askWithoutReading(reader, 3);
  assert.deepEqual([100, 10, 7, -3, 10, 1].map(isHeldAt), [false, false, true, true, false, true]);
  for (const { link } of readers) link.drain();
  server.host.settle();
  assert.deepEqual([1, -4, -6].map(isHeldAt), [false, false, true]);
});

for (const [maxmemoryMb, leftMb, admitted, keepsFreedMemory = false] of [
  // The sizing rule covers 1,024 clients, which need no more than their own room.
  [56, 1, 1024],
  // Beyond it, 32 KiB must be free for each.
  [56, 48, 1536],
  [150, 16, 512],
  [0, 16, 512],
  // Where freed memory stays resident, so must 32 MiB for keys.
  [150, 48, 512, true],
  [56, 1, 1024, true],
] as const) {
  test(`with maxmemory ${maxmemoryMb}mb and ${leftMb} MiB free, up to ${admitted} TLS clients fit${keepsFreedMemory ? " without node:ffi" : ""}`, () => {
    const { admin, leave, server } = resizedServer(maxmemoryMb, keepsFreedMemory);
    leave(leftMb);
    admin.link.destroy();
    let count = 0;
    while (server.connect({ isSecure: true }).say("EXISTS page") === ":1\r\n") count++;
    // Between two measurements, the estimate of free memory falls by up to 1 MiB.
    assert.ok(count <= admitted && count >= admitted - (leftMb > 1 ? 32 : 0), `${count} fit`);
  });
}

for (const [maxmemoryMb, isSlowed] of [
  [10, false],
  [90, true],
  [0, true],
] as const) {
  test(`with maxmemory ${maxmemoryMb}mb, unread replies ${isSlowed ? "leave" : "need not leave"} room for future keys`, () => {
    const { admin, crowd } = resizedServer(maxmemoryMb);
    const readers = crowd(10);
    for (const reader of readers) askWithoutReading(reader, 60);
    const unread = readers.reduce((sum, { link }) => sum + link.unfinished, 0);
    assert.equal(unread < 15 * MB, isSlowed, `${unread} bytes are unread`);
    assert.equal(admin.send(LONG_SET) + admin.say("GET page").length, "+OK\r\n50010");
    assert.ok(crowd(1000).every((one) => one.say("EXISTS page") === ":1\r\n"));
  });
}

for (const [maxmemoryMb, keepsFreedMemory, leftMb, isReadOn] of [
  [0, false, 60, true],
  [0, true, 60, true],
  [0, false, 7, false],
  [90, false, 60, true],
  [90, true, 95, true],
  [90, true, 60, false],
] as const) {
  test(`with maxmemory ${maxmemoryMb}mb and ${leftMb} MiB free${keepsFreedMemory ? " without node:ffi" : ""}, a pipeline is ${isReadOn ? "read on at once" : "paused"}`, () => {
    const { crowd, leave, server } = resizedServer(maxmemoryMb, keepsFreedMemory);
    const [sender, ...others] = crowd(6);
    for (const other of others) askWithoutReading(other, 60);
    leave(leftMb);
    askWithoutReading(sender!, 1000);
    assert.equal(server.host.servers[0]!.registry.pressure.level, "tight");
    assert.equal(sender!.link.isPaused, !isReadOn);
  });
}

test("a pop that runs with the margin half gone is still skipped if its client has left", () => {
  const { admin, crowd, end, leave, server } = fullServer();
  admin.say("RPUSH jobs a b");
  const [gone, staying] = crowd(2);
  leave(-11);
  assert.equal(gone!.say("LPOP jobs") + staying!.say("LPOP jobs"), "");
  gone!.link.hasPeerClosed = true;
  staying!.link.unread = "PING\r\n";
  end();
  server.slowTick();
  assert.equal(admin.say("LLEN jobs"), ":1\r\n");
  assert.deepEqual([staying!.link.sent, staying!.link.unread], ["$1\r\na\r\n", "ING\r\n"]);
});

test("a pop that has waited in the kernel is skipped if the end of the input follows it", () => {
  const { admin, crowd, end, server } = fullServer();
  admin.say("RPUSH jobs a b");
  const workers = crowd(2);
  for (const worker of workers) worker.send(LONG_SET.slice(0, 50_000));
  end();
  // As with real links, nothing can be read ahead within a read.
  const rest = Buffer.from(`${LONG_SET.slice(50_000)}LPOP jobs\r\nPING\r\n`);
  for (const { session } of workers) session.onData(rest, rest.length);
  workers[0]!.session.onEnd();
  server.host.settle();
  assert.equal(admin.say("LLEN jobs"), ":1\r\n");
  assert.equal(workers[1]!.link.sent, "+OK\r\n$1\r\na\r\n+PONG\r\n");
});

test("a request that waits does not keep the large buffer of an earlier one", () => {
  const { admin, crowd, end } = fullServer();
  const fields = Array.from({ length: 20 }, (_, n) => String(n).repeat(4000));
  const request = requestText(["HSET", "hash", ...fields]);
  assert.equal(admin.send(request.slice(0, 10)) + admin.send(request.slice(10)), ":10\r\n");
  const [writer] = crowd(1);
  writer!.send(request.slice(0, 20_000));
  writer!.send(request.slice(20_000, 21_000));
  const { capacity } = writer!.session.input;
  assert.ok(capacity < 42_000, `${capacity} bytes hold 21,000`);
  const other = requestText(["HSET", "other", ...fields.toReversed()]);
  assert.equal(admin.send(other.slice(0, 10)) + admin.send(other.slice(10)), ":10\r\n");
  writer!.send(request.slice(21_000));
  end();
  assert.equal(writer!.link.sent, ":0\r\n");
  assert.equal(admin.call("HGET", "hash", fields[0]!), `$4000\r\n${fields[1]}\r\n`);
});

test("where freed memory stays resident, a request waits within the read that makes it long", () => {
  const { crowd, end } = fullServer({ keepsFreedMemory: true });
  const [long, short] = crowd(2) as [TestClient, TestClient];
  const request = requestText(["RPUSH", "list", ...Array(10).fill("e".repeat(5000))]);
  for (const at of [0, 16_000]) long.send(request.slice(at, at + 16_000));
  assert.ok(long.link.isPaused);
  const pipeline = requestText(["SET", "k", "v".repeat(16_000)]).repeat(3);
  assert.equal(
    short.send(pipeline.slice(0, 9000)) + short.send(pipeline.slice(9000)),
    "+OK\r\n".repeat(3),
  );
  end();
  assert.equal(long.send(request.slice(32_000)), ":10\r\n");
});

test("a process deep within its margin is shrunk in time while its clients leave", () => {
  let [liveMb, garbageBytes, peakBytes] = [-100, 0, 0];
  const residentBytes = (): number => USABLE_BYTES + liveMb * MB + garbageBytes;
  const { crowd, tick } = cappedServer({}, { residentBytes, shrink: () => (garbageBytes = 0) });
  const clients = crowd(1000);
  liveMb = 15;
  tick();
  tick();
  for (const { link } of clients) {
    garbageBytes += 8 << 10;
    peakBytes = Math.max(peakBytes, garbageBytes);
    link.destroy();
  }
  assert.ok(peakBytes < 2.5 * MB, `the process grew by ${peakBytes} bytes`);
});

for (const part of ["awaitedBytes", "promisedBytes", "memoryBytes"] as const) {
  test(`a tick finds a session whose ${part} are missing from the sum`, () => {
    const { admin, server } = cappedServer();
    admin.session[part]++;
    assert.throws(() => server.host.servers[0]!.registry.pressure.tick(), /the sums of memory/);
  });
}
