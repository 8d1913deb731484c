/** Random calls on vector sets, compared with Redis 8.8: replies, payloads and replication. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { follow } from "../replication/support.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { Argument, RespClient } from "../support/resp.ts";
import { show, textOf, textsOf } from "../support/resp-parser.ts";
import { type Server, startReference, startZeroHop } from "../support/servers.ts";

const WORDS: Readonly<Record<string, readonly string[]>> = {
  K: ["q", "q", "f", "f", "b", "r", "none", "string"],
  E: [..."abcdefgh"],
  N: ["-1", "0", "1", "3", "99", "x"],
  A: ['{"n":1,"s":"ab"}', '{"n":2.5,"t":true,"l":[1,"ab"]}', '{"n":null,"s":"7","o":{}}', "x"],
  B: ["-", "+", "[c", "(c", "(f", "[", "c"],
  T: `.n .n .n .s .t .l .o .none 0 1 2 -2 2.5 1e1 "ab" 'b' "7" "" true false null [1,"ab"] []`.split(
    " ",
  ),
  O: "+ - * / % ** < <= > >= == == != and && or || in in".split(" "),
};
const WRITES = `VADD q V E,VADD q V E SETATTR A,VADD f V E NOQUANT M 8 SETATTR A,VADD b V E BIN EF 9
VADD r REDUCE 2 V E NOQUANT,VADD K V E CAS,VADD K VALUES 2 1 N E M N,VREM K E
VSETATTR K E A,VSETATTR K E `;
const READS = `VCARD K,VDIM K,VEMB K E,VEMB K E RAW,VGETATTR K E,VISMEMBER K E,VRANGE K B B,TYPE K
VRANGE K - + N,VSIM f V WITHSCORES,VSIM f ELE E COUNT N WITHATTRIBS,VSIM q V WITHSCORES WITHATTRIBS
VSIM f V EPSILON 0.2 TRUTH,VSIM f V FILTER X,VSIM q V FILTER X,VSIM f V FILTER X EF N,VEMB K E N`;

function randomCall(random: Random, calls: string): string[] {
  const pick = (word: string): string => random.pick(WORDS[word] ?? [word]);
  const shapes = ["T", "T O T", "T O T O T", "( T O T ) O T", "! T O T", "not ( T O T )"];
  const fill = (word: string): string | string[] => {
    if (word === "V")
      return ["VALUES", "5", ...[...Array(5)].map(() => `${random.between(-9999, 9999) / 100}`)];
    return word === "X" ? random.pick(shapes).split(" ").map(pick).join(" ") : pick(word);
  };
  return random.pick(calls.split(/[,\n]/)).split(" ").flatMap(fill);
}

/** Sums of floats depend on their order, and Redis's errors name these commands in capitals. */
function assertAlike(ours: string, theirs: string, message: string): void {
  const FRACTION = /-?\d+\.\d{4,}(?:e-\d+)?|(?<=[",])[01](?=[",\] ])/g;
  const [a, b] = [ours, theirs].map((text) =>
    text
      .replace(FRACTION, "#")
      .replace(/near: .*/, "")
      .toLowerCase(),
  );
  assert.equal(a, b, message);
  const numbers = theirs.match(FRACTION) ?? [];
  for (const [n, number] of (ours.match(FRACTION) ?? []).entries())
    assert.ok(
      Math.abs(Number(number) - Number(numbers[n])) < 1e-5,
      `${message}: ${ours} ${theirs}`,
    );
}

describe("vector sets", needs("redis-8"), () => {
  let servers: [Server, Server];

  before(async () => {
    const options = { "repl-diskless-sync-delay": 0 };
    servers = await Promise.all([
      startReference(options),
      startZeroHop({ ...options, threads: 2 }, { environment: { ZEROHOP_CHECK: "1" } }),
    ]);
  });

  after(() => Promise.all(servers.map((server) => server.stop())));

  async function connect(protocol: number): Promise<[RespClient, RespClient]> {
    const clients = await Promise.all([servers[0].connect(), servers[1].connect()]);
    for (const client of clients)
      await client.pipeline([["HELLO", protocol], ["FLUSHALL"], ["SET", "string", "1"]]);
    return clients;
  }

  async function compare(clients: RespClient[], calls: Argument[][], seed: number): Promise<void> {
    const [theirs, ours] = await Promise.all(clients.map((client) => client.pipeline(calls)));
    for (const [n, call] of calls.entries())
      assertAlike(
        show(ours![n]!.reply),
        show(theirs![n]!.reply),
        `${call.join(" ")}; ${seedText(seed)}`,
      );
  }

  for (const protocol of [2, 3]) {
    test(`random calls in RESP${protocol}, and payloads that go there and back`, async () => {
      const seed = testSeed(8810 + protocol);
      const random = new Random(seed);
      const clients = await connect(protocol);
      for (let round = 0; round < (isLong ? 200 : 15); round++) {
        const calls = Array.from({ length: 200 }, () => randomCall(random, `${WRITES},${READS}`));
        await compare(clients, [["DEL", "none"], ...calls], seed);
        for (const key of "qfbr") {
          const dumps = await Promise.all(clients.map((client) => client.call("DUMP", key)));
          for (const [n, { reply }] of dumps.entries()) {
            if (show(reply).length < 20) continue;
            const payload = Buffer.from(textOf(reply), "latin1");
            const restored = await clients[1 - n]!.call("RESTORE", key, 0, payload, "REPLACE");
            assert.equal(show(restored.reply), "+OK");
          }
        }
      }
    });
  }

  test("vectors of up to 65,536 dimensions, also in the other's payload", async () => {
    const seed = testSeed(8815);
    const random = new Random(seed);
    const clients = await connect(2);
    for (const length of [32_769, 65_536, 65_537]) {
      for (const quantization of ["NOQUANT", "Q8", "BIN"]) {
        const key = `${quantization}${length}`;
        const vector = (): Argument[] => {
          const values = new Float32Array(length);
          for (const at of [0, 9, 32_767, 32_768, length - 1])
            values[at] = random.between(-999, 999);
          return ["FP32", Buffer.from(values.buffer)];
        };
        const adds = [..."abc"].map((name) => ["VADD", key, ...vector(), name, quantization]);
        // The scores of signs have ties.
        const queries = quantization === "BIN" ? [] : [vector(), ["ELE", "a"]];
        const reads = [
          ["VDIM", key],
          ...queries.map((query) => ["VSIM", key, ...query, "WITHSCORES"]),
        ];
        await compare(clients, [...adds, ...reads], seed);
        if (length > 65_536) continue;
        const dumps = await Promise.all(clients.map((client) => client.call("DUMP", key)));
        for (const [n, { reply }] of dumps.entries()) {
          const payload = Buffer.from(textOf(reply), "latin1");
          const restored = await clients[1 - n]!.call("RESTORE", key, 0, payload, "REPLACE");
          assert.equal(show(restored.reply), "+OK");
        }
        await compare(clients, reads, seed);
      }
    }
  });

  test("each server follows the other, and searches well in the other's graph", async () => {
    const seed = testSeed(8814);
    const random = new Random(seed);
    const clients = await connect(2);
    for (const [n, primary] of clients.entries()) {
      const replica = clients[1 - n]!;
      const many = (count: number, calls: string): string[][] =>
        Array.from({ length: count }, () => randomCall(random, calls));
      const adds = many(1500, `VADD big${n} V`).map((call, i) => [
        ...call,
        `e${i}`,
        "NOQUANT",
        "M",
        "4",
        "EF",
        "40",
      ]);
      await primary.pipeline([...adds, ...many(100, WRITES)]);
      await follow(replica, servers[n]!);
      // Redis 8.8 does not replicate a VADD of an element that it has.
      const writes = many(100, WRITES).flatMap((call) => {
        const [name, key] = call;
        const element = call.slice(2).find((word) => WORDS["E"]!.includes(word))!;
        return n === 0 && name === "VADD" ? [["VREM", key!, element], call] : [call];
      });
      await primary.pipeline([...writes, ["VREM", `big${n}`, "e7"], ["WAIT", 1, 0]]);
      await compare(clients, [...many(200, READS), ["VRANGE", `big${n}`, "-", "+"]], seed);
      let found = 0;
      for (const query of many(30, `VSIM big${n} V`)) {
        const [near, truth] = await replica.pipeline([query, [...query, "TRUTH"]]);
        found += textsOf(near!.reply).filter((name) => textsOf(truth!.reply).includes(name)).length;
      }
      assert.ok(found >= 295, `${found} of 300; ${seedText(seed)}`);
      await replica.call("REPLICAOF", "NO", "ONE");
    }
  });
});
