/**
 * Generated pipelines on several connections: every listener must see an order that one thread
 * could have produced. Redis 8.8 runs the same checks, which shows that they ask for no more.
 *
 * Each write is a tick: one script that raises `clock`, publishes the new time and pushes it as a
 * job. So every message, job, MONITOR line and reply to `GET clock` names its place in the order.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { isLong, needs, needsOurs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { type Argument, encodeCommand, type RespClient } from "../support/resp.ts";
import { integerOf, itemsOf, type Reply, textOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";

type Command = readonly Argument[];

const ROUNDS = isLong ? 5000 : 120;
const CONNECTIONS = 3;
/** Longer than a thread's own buffer for events. */
const LONG_BYTES = 150_000;
const TICK = `
  local time = redis.call('INCR', KEYS[1])
  local receivers = redis.call('PUBLISH', 'ticks', time .. string.rep(' ', ARGV[1]))
  redis.call('RPUSH', KEYS[2], time)
  return receivers`;

function many<T>(count: number, make: (n: number) => T): T[] {
  return Array.from({ length: count }, (_, n) => make(n));
}

function tick(random: Random): Command {
  return ["EVAL", TICK, 2, "clock", "jobs", random.below(60) === 0 ? LONG_BYTES : 0];
}

/** The words of a push or an array, with nested arrays left out. */
function wordsOf(reply: Reply): string[] {
  const items = "items" in reply ? (reply.items ?? []) : [reply];
  return items.map((item) => ("value" in item ? (item.value ?? "") : ""));
}

/** Sends commands, and returns all that arrives until they have been answered. */
async function exchange(client: RespClient, commands: readonly Command[]): Promise<string[][]> {
  client.sendRaw(Buffer.concat([...commands, ["PING", "end"]].map(encodeCommand)));
  const frames: string[][] = [];
  for (;;) {
    const words = wordsOf((await client.next()).reply);
    if (words.at(-1) === "end") return frames;
    frames.push(words);
  }
}

/** Runs `listen` on several connections while others write. Returns the replies by writer. */
async function race(
  server: Server,
  write: (random: Random, writer: number) => Command[],
  listen: (client: RespClient, random: Random, isOver: () => boolean) => Promise<void>,
): Promise<Reply[]> {
  const seed = testSeed(1);
  console.log(seedText(seed));
  const clients: RespClient[] = [];
  for (let n = 0; n < 2 * CONNECTIONS; n++) clients.push(await server.connect());
  await clients[0]!.pipeline([["FLUSHALL"], ["SET", "clock", 0]]);
  const replies: Reply[][] = many(CONNECTIONS, () => []);
  let writing = CONNECTIONS;
  const runWriter = async (client: RespClient, random: Random, n: number): Promise<void> => {
    for (let round = 0; round < ROUNDS; round++) {
      const commands = many(random.between(1, 8), () => write(random, n)).flat();
      for (const { reply } of await client.pipeline(commands)) replies[n]!.push(reply);
    }
    writing--;
  };
  const runListener = async (client: RespClient, random: Random): Promise<void> => {
    await client.call("HELLO", 3);
    client.takesPushes = true;
    await listen(client, random, () => writing === 0);
  };
  try {
    await Promise.all(
      clients.map((client, n) =>
        (n < CONNECTIONS ? runWriter : runListener)(client, new Random(seed + n), n),
      ),
    );
  } finally {
    for (const client of clients) client.close();
  }
  return replies.flat();
}

async function oneTime(server: Server): Promise<void> {
  await race(
    server,
    (random) => [tick(random)],
    async (client, random, isOver) => {
      await exchange(client, [
        ["CLIENT", "TRACKING", "ON"],
        ["SUBSCRIBE", "ticks"],
      ]);
      let time = -1;
      let cached = -1;
      while (!isOver()) {
        const commands = many(random.between(1, 12), () =>
          random.below(4) === 0 ? ["BLPOP", "jobs", 0.01] : ["GET", "clock"],
        );
        for (const [first, second, third] of await exchange(client, commands)) {
          if (first === "invalidate") {
            cached = -1;
          } else if (first === "message") {
            const next = Number(third);
            assert.ok(time < 0 || next === time + 1, `message ${next} at time ${time}`);
            assert.ok(cached < 0, `message ${next} while ${cached} is cached`);
            time = next;
          } else if (first === "jobs") {
            assert.ok(time < 0 || Number(second) <= time, `job ${second} at time ${time}`);
          } else if (first !== "") {
            cached = Number(first);
            assert.ok(time < 0 || cached === time, `read ${cached} at time ${time}`);
            time = cached;
          }
        }
      }
    },
  );
}

async function redirected(server: Server): Promise<void> {
  await race(
    server,
    (random) => [tick(random)],
    async (client, _random, isOver) => {
      const reader = await server.connect();
      const id = integerOf((await client.call("CLIENT", "ID")).reply);
      await reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", id);
      await exchange(client, [["SUBSCRIBE", "ticks"]]);
      const frames: string[][] = [];
      const reads: number[] = [];
      while (!isOver()) {
        reads.push(Number(textOf((await reader.call("GET", "clock")).reply)));
        frames.push(...(await exchange(client, [])));
      }
      reader.close();
      assert.ok(frames.some(([first]) => first === "invalidate"));
      for (const [n, [first, , time]] of frames.entries()) {
        if (first === "message" && reads.includes(Number(time) - 1))
          assert.equal(frames[n - 1]?.[0], "invalidate", `before message ${time}`);
      }
    },
  );
}

async function counted(server: Server): Promise<void> {
  let received = 0;
  const replies = await race(
    server,
    (random) => [random.below(2) === 0 ? tick(random) : ["PUBLISH", "ticks", "plain"]],
    async (client, random, isOver) => {
      let isSubscribed = false;
      while (!isOver()) {
        const pairs = many(random.between(1, 4), () => [
          ["SUBSCRIBE", "ticks"],
          ...many(random.below(20), () => ["GET", "clock"]),
          ["UNSUBSCRIBE"],
        ]);
        for (const [first] of await exchange(client, pairs.flat())) {
          if (first!.endsWith("subscribe")) isSubscribed = first === "subscribe";
          if (first !== "message") continue;
          assert.ok(isSubscribed, "a message without a subscription");
          received++;
        }
      }
    },
  );
  assert.equal(
    received,
    replies.reduce((sum, reply) => sum + integerOf(reply), 0),
  );
}

async function transactions(server: Server): Promise<void> {
  const orders: string[][] = [];
  const replies = await race(
    server,
    (random, writer) => {
      const name = `${writer}:${random.below(1e9)}`;
      return [["MULTI"], ...many(5, (n) => ["PUBLISH", "parts", `${name} ${n}`]), ["EXEC"]];
    },
    async (client, _random, isOver) => {
      const frames = await exchange(client, [["SUBSCRIBE", "parts"]]);
      while (!isOver()) frames.push(...(await exchange(client, [])));
      frames.push(...(await exchange(client, [])));
      const parts = frames.filter(([first]) => first === "message").map((words) => words[2]!);
      for (const [n, part] of parts.entries())
        assert.equal(part, `${parts[n - (n % 5)]!.split(" ")[0]} ${n % 5}`);
      orders.push(parts);
    },
  );
  const common = Math.min(...orders.map((order) => order.length));
  assert.ok(common > 0);
  for (const order of orders) assert.deepEqual(order.slice(-common), orders[0]!.slice(-common));
  for (const reply of replies.filter(({ mark }) => mark === "*"))
    assert.equal(new Set(itemsOf(reply).map(integerOf)).size, 1, "counts of one transaction");
}

async function monitored(server: Server): Promise<void> {
  const monitor = await server.connect();
  await monitor.call("MONITOR");
  const sent: string[][] = many(CONNECTIONS, () => []);
  let serial = 0;
  const replies = await race(
    server,
    (_random, writer) => {
      sent[writer]!.push(String(++serial));
      return [["GETSET", "clock", serial]];
    },
    async () => {},
  );
  const previous = new Map(sent.flat().map((value, n) => [value, textOf(replies[n]!)]));
  const shown: string[] = [];
  while (shown.length < serial) {
    const value = /"GETSET" "clock" "(\d+)"/.exec(textOf((await monitor.next()).reply))?.[1];
    if (value !== undefined) shown.push(value);
  }
  monitor.close();
  for (const [n, value] of shown.entries()) assert.equal(shown[n - 1] ?? "0", previous.get(value));
}

function suite(start: () => Promise<Server>): void {
  let server: Server;
  before(async () => {
    server = await start();
  });
  after(() => server.stop());
  test("messages, invalidations, jobs and replies tell one time", () => oneTime(server));
  test("a redirected invalidation precedes the news of its change", () => redirected(server));
  test("every counted message arrives while its client subscribes", () => counted(server));
  test("the messages of a transaction stay together, in one order for all", () =>
    transactions(server));
  test("MONITOR shows writes of one key in the order in which they took effect", () =>
    monitored(server));
}

describe("Redis 8.8", needs("redis-8"), () => suite(() => startReference()));
describe("three threads", needsOurs(), () => suite(() => startZeroHop({ threads: 3 })));
