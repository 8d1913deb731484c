import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { COMMANDS } from "../../commands/all.ts";
import { TestStore } from "../../commands/test-store.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { freeGarbageSlice, HELD_LOCKS } from "../flush.ts";
import { compactAll, compactionsOf } from "./test-compaction.ts";

const TEXT = "x".repeat(200);
const KEYS = ["{k}0", "{k}1", "{k}2", "{k}3"];

/** Commands that add element `#` to key `@`, and one that reads through the other pointers. */
const TYPES: Record<string, readonly string[]> = {
  hash: [`HSETEX @ EX 999 FIELDS 1 # ${TEXT}`, "HGET @ 500"],
  set: [`SADD @ #${TEXT}`, `SISMEMBER @ 500${TEXT}`],
  "sorted set": [`ZADD @ 1 #${TEXT}`, `ZRANK @ 500${TEXT}`],
  list: [`RPUSH @ #${TEXT}`, "LINDEX @ 500"],
  array: [`ARSET @ # ${TEXT}`, "ARGET @ 500"],
  stream: [
    `XADD @ # f ${TEXT}`,
    "XGROUP CREATE @ g 0",
    "XREADGROUP GROUP g c CLAIM 9999 STREAMS @ >",
    "XNACK @ g FAIL IDS 1 7",
    "XPENDING @ g - + 9999 c",
  ],
  "time series": [
    ...[..."12345"].map((n) => `TS.ADD @ #${n} 1 ENCODING UNCOMPRESSED CHUNK_SIZE 48 LABELS a b`),
    "TS.MGET FILTER a=b",
  ],
  "vector set": ['VADD @ VALUES 2 # 500 e# M 4 EF 8 SETATTR {"n":#}', "VSIM @ ELE e500"],
};

for (const [type, lines] of Object.entries(TYPES)) {
  const seed = testSeed(type.length);
  test(`a ${type} moves in steps between writes, and in a full heap (${seedText(seed)})`, () => {
    const random = new Random(seed);
    const [t, model] = [0, 1].map(() => new TestStore({ commands: COMMANDS, shards: 4 })) as [
      TestStore,
      TestStore,
    ];
    const run = (line: string): void => assert.deepEqual(t.calls(line), model.calls(line));
    const add = (key: string, n: number): void => {
      for (const line of lines.slice(0, -1)) run(line.replace("@", key).replaceAll("#", String(n)));
    };
    const compare = (): void => {
      run(lines.at(-1)!.replace("@", KEYS[0]!));
      run("DEBUG DIGEST");
      t.check();
    };
    let n = 1;
    for (; n < 1500; n++) for (const key of KEYS) add(key, n);
    run(`DEL ${KEYS.slice(1).join(" ")}`);
    while (freeGarbageSlice(t.store, HELD_LOCKS, 512) > 0);
    const { control } = t.heap;
    const before = control[H_SPANS_USED]!;
    control[H_SPANS_LIMIT] = before;
    compactAll(t.store);
    assert.ok(control[H_SPANS_USED]! < before * 0.7, `${control[H_SPANS_USED]} of ${before} spans`);
    compare();
    control[H_SPANS_LIMIT] = 0;
    let steps = 0;
    for (const walk of compactionsOf(t.store, () => random.chance(0.9))) {
      for (walk.step(); !walk.isDone; walk.step(), steps++) add(KEYS[0]!, n++);
    }
    assert.ok(steps > 1, `${steps} steps`);
    compare();
  });
}
