/** Random calls on arrays, compared with Redis 8.8: replies, events, payloads and snapshots. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { follow } from "../replication/support.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { show, textOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";

const LAST = 2n ** 64n - 2n;
const WORDS: Readonly<Record<string, readonly string[]>> = {
  K: ["a", "a", "a", "b", "b", "none", "string"],
  V: [
    ..."a,Ab,abc,a.c,,0,7,-12,007,1.5,1.0,-0.25,0.1,1e3,0x10,inf,1e+20,3.14159,\xc0\xff".split(","),
    ..."a\nb,seven77,eight888,9223372036854775807,-9223372036854775809,1e-7,12345.678".split(","),
  ],
  N: ["-1", "0", "1", "2", "3", "5", "8", "30", "x"],
  R: String.raw`a ^a c$ a.c a.b [a-b]+ [^a]$ [[:upper:]] \d\.\d a|7 (ab)?c ^.{2}$ \xc0 \<a [\] []a]
    ( [a [b-a] (a)\1 ^\w+$ \. e{,1}v`.split(/\s+/),
  O: ["SUM", "MIN", "MAX", "AND", "OR", "XOR", "USED", "MATCH", "NONE"],
  P: ["AND", "OR", "NOCASE", "WITHVALUES", "NOCASE", "LIMIT"],
};
const CALLS = `ARSET K I V,ARSET K I V V V,ARMSET K I V I V I V,ARINSERT K V,ARINSERT K V V V
ARRING K N V,ARRING K N V V V V,ARRING K 8 V V,ARSEEK K I,ARDEL K I I,ARDELRANGE K I I,ARGET K I
ARMGET K I I,ARGETRANGE K I I,ARSCAN K I I,ARSCAN K I I LIMIT N,ARCOUNT K,ARLEN K,ARNEXT K
AROP K I I O,AROP K 0 40 O,AROP K I I MATCH V,COPY a b REPLACE
ARGREP K - + RE R P,ARGREP K I I EXACT V MATCH V P,ARGREP K + - GLOB a* RE R P P,OBJECT ENCODING K
ARGREP K - + MATCH V LIMIT N,TYPE K`.split(/[,\n]/);

function randomIndex(random: Random, hasFar: boolean): string {
  if (random.chance(0.02)) return random.pick(["-1", "+3", "03", " 3", "-0", "", "1.0", "x"]);
  if (!hasFar || random.chance(0.6)) return String(random.between(0, 20));
  const edge = random.pick([2n ** 32n, 2n ** 53n, 2n ** 53n + 2048n, 2n ** 63n, LAST]);
  return String(edge + BigInt(random.between(-2, 2)));
}

function randomCall(random: Random, hasFar: boolean): Buffer[] {
  const fill = (word: string): string =>
    word === "I" ? randomIndex(random, hasFar) : random.pick(WORDS[word] ?? [word]);
  const words = random.pick(CALLS).split(" ");
  return words.map((word) => Buffer.from(fill(word), "latin1"));
}

async function say(client: RespClient, ...words: Argument[]): Promise<string> {
  return show((await client.call(...words)).reply);
}

describe("arrays", needs("redis-8"), () => {
  let servers: [Server, Server];

  before(async () => {
    const options = {
      "notify-keyspace-events": "EA",
      "enable-debug-command": "yes",
      "repl-diskless-sync-delay": 0,
    };
    servers = await Promise.all([
      startReference(options),
      startZeroHop({ ...options, threads: 2 }, { environment: { ZEROHOP_CHECK: "1" } }),
    ]);
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  /** Connections to Redis and to us, with only one string in the database. */
  async function connect(protocol: number): Promise<[RespClient, RespClient]> {
    const clients = await Promise.all([servers[0].connect(), servers[1].connect()]);
    for (const client of clients)
      await client.pipeline([["HELLO", protocol], ["FLUSHALL"], ["SET", "string", "1"]]);
    return clients;
  }

  async function compare(clients: RespClient[], calls: Argument[][], seed = 0): Promise<void> {
    const [theirs, ours] = await Promise.all(clients.map((client) => client.pipeline(calls)));
    for (const [n, call] of calls.entries())
      assert.equal(show(ours![n]!.reply), show(theirs![n]!.reply), `${call} ${seedText(seed)}`);
  }

  test("sums and extremes of integers on both sides of 2^53", async () => {
    const seed = testSeed(53);
    const random = new Random(seed);
    const edges = [0n, 2n ** 31n, 2n ** 32n, 2n ** 52n, 2n ** 53n];
    const integer = () =>
      random.pick([1n, -1n]) * random.pick(edges) + BigInt(random.between(-2, 2));
    const calls = Array.from({ length: 300 }, () => [
      [
        "ARSET",
        "a",
        0,
        ...Array.from({ length: 6 }, () => `${random.chance(0.1) ? 0.5 : integer()}`),
      ],
      ...["SUM", "MIN", "MAX"].map((name) => ["AROP", "a", 0, 5, name]),
    ]);
    await compare(await connect(2), calls.flat(), seed);
  });

  // With gaps, Redis 8.8 drops elements: see `fixed-upstream.test.ts`.
  test("the last items of an array without gaps", async () => {
    const seed = testSeed(15_875);
    const random = new Random(seed);
    const calls = Array.from({ length: 200 }, () => [
      random.chance(0.1) ? ["DEL", "a"] : ["ARRING", "a", 8, random.below(100)],
      ["ARINSERT", "b", random.below(100)],
      ["ARLASTITEMS", random.pick(WORDS["K"]!), random.pick(WORDS["N"]!)],
      ["ARLASTITEMS", random.pick(WORDS["K"]!), random.pick(WORDS["N"]!), "REV"],
    ]);
    await compare(await connect(2), calls.flat(), seed);
  });

  for (const protocol of [2, 3]) {
    const hasFar = protocol === 3;
    test(`random calls in RESP${protocol}, and payloads that go there and back`, async () => {
      const seed = testSeed(8800 + protocol);
      const random = new Random(seed);
      const clients = await connect(protocol);
      for (let round = 0; round < (isLong ? 400 : 20); round++) {
        const calls = Array.from({ length: 150 }, () => randomCall(random, hasFar));
        await compare(clients, [["DEL", "none"], ...calls, ["ARSET", "a", 3, "v"]], seed);
        const dumps = await Promise.all(clients.map((client) => client.call("DUMP", "a")));
        for (const [n, { reply }] of dumps.entries()) {
          const payload = Buffer.from(textOf(reply), "latin1");
          assert.equal(await say(clients[1 - n]!, "RESTORE", "a", 0, payload, "REPLACE"), "+OK");
        }
        await compare(
          clients,
          [
            ["ARSCAN", "a", 0, `${LAST}`],
            ["ARNEXT", "a"],
          ],
          seed,
        );
        // Redis's digest takes a step for every gap.
        if (!hasFar) await compare(clients, [["DEBUG", "DIGEST-VALUE", "a"]], seed);
      }
    });
  }

  test("each server follows the other, by a snapshot and then by its stream", async () => {
    const seed = testSeed(8804);
    const random = new Random(seed);
    const clients = await connect(2);
    for (const [n, primary] of clients.entries()) {
      const replica = clients[1 - n]!;
      const write = (): Promise<unknown> =>
        primary.pipeline(Array.from({ length: 500 }, () => randomCall(random, true)));
      await write();
      await follow(replica, servers[n]!);
      await write();
      assert.equal(await say(primary, "WAIT", 1, 0), ":1");
      const reads = [..."ab"].flatMap((key) => [
        ["ARSCAN", key, 0, `${LAST}`],
        ["ARNEXT", key],
      ]);
      await compare(clients, reads, seed);
      await replica.call("REPLICAOF", "NO", "ONE");
    }
  });

  test("ARINFO, limits and key events", async () => {
    const clients = await connect(2);
    const listeners = await connect(2);
    await compare(listeners, [["PSUBSCRIBE", "__keyevent*"]]);
    const lines = `ARINFO a,ARSET a 1 x y,ARMSET a 5000 z,ARINSERT a i,ARSEEK a 9,ARDEL a 1
ARDEL a 1,ARGETRANGE a 0 1000000,ARRING b 2 r,ARDELRANGE b 0 9,ARGREP a - +${" EXACT x".repeat(251)}
ARGREP a - + RE ${"a".repeat(2049)},ARMSET a 1,ARMSET a 1 x 2,ARDELRANGE a 1 2 3,ARINFO a NO`;
    const calls = lines.split(/[,\n]/).map((line) => line.split(" "));
    await compare(clients, calls);
    const figures = await Promise.all(clients.map((client) => say(client, "ARINFO", "a")));
    const [theirs, ours] = figures.map((text) => text.split("directory-size")[0]);
    assert.equal(ours, theirs);
    const events = listeners.map(async (listener) => {
      const seen: string[] = [];
      while (seen.length < 8) seen.push(show((await listener.next()).reply));
      return seen;
    });
    assert.deepEqual(await events[1], await events[0]);
  });
});
