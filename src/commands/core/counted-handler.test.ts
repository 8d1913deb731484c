/** Commands in a container that fills up while they run. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { refuse } from "../../base/refuse.ts";
import { testBudget } from "../../base/test-budget.ts";
import { freeGarbageSlice, HELD_LOCKS } from "../../keyspace/flush.ts";
import { H_SPANS_LIMIT } from "../../memory/layout.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { COMMANDS } from "../all.ts";
import { TestStore } from "../test-store.ts";

const LIMIT_BYTES = 512 << 20;
const REFUSAL = `-${OOM}\r\n`;

/** The container is full after this many measurements. */
let measurements = Infinity;
const budget = testBudget({ residentBytes: () => (measurements-- > 0 ? 0 : LIMIT_BYTES) });

/** Calls of `head` that add `thousands` thousand elements. */
function many(head: string, thousands: number, word: (n: number) => string = String): string[] {
  const words = (k: number) => Array.from({ length: 1000 }, (_, n) => word(1000 * k + n));
  return Array.from({ length: thousands }, (_, k) => [head, ...words(k)].join(" "));
}

/** The commands that make the data, and then the one that needs memory. */
const CASES: readonly (readonly string[])[] = [
  [...many("SADD k", 60), "SUNIONSTORE to k k"],
  [...many("SADD k", 40), "ZUNIONSTORE to 2 k k"],
  [...many("GEOADD k", 20, (n) => `1 1 ${n}`), "GEORADIUS k 1 1 9 km STORE to"],
  [...many("RPUSH k", 60), "SORT k STORE to"],
  [...many("RPUSH k", 20), "LMOVEM k to LEFT LEFT COUNT 19999 BULK"],
  ["SETRANGE k 3000000 x", "BITOP NOT to k"],
  [`JSON.SET k $ [${"1,".repeat(20_000)}1]`, "JSON.SET k $[*] 22"],
];

for (const lines of CASES) {
  const line = lines.at(-1)!;
  test(`${line} changes nothing if a claim fails, and a replica never refuses it`, () => {
    measurements = Infinity;
    const t = new TestStore({ commands: COMMANDS, shards: 4, budget, checked: false });
    t.heap.control[H_SPANS_LIMIT] = 1000;
    t.calls(...lines.slice(0, -1), "RPUSH to old");
    const state = () => t.calls("DUMP k", "DUMP to");
    const before = state();
    let allowed = 0;
    for (; ; allowed++) {
      measurements = allowed;
      const [reply] = t.calls(line);
      measurements = Infinity;
      if (!reply!.startsWith("-")) break;
      assert.equal(reply, REFUSAL);
      assert.deepEqual(state(), before);
    }
    assert.ok(allowed > 0, "it claims nothing");
    while (freeGarbageSlice(t.store, HELD_LOCKS, 512) > 0);
    t.check();
    measurements = 0;
    t.store.setApplying(true);
    assert.doesNotMatch(t.calls(line)[0]!, /^-/);
  });
}

test("a small command measures nothing", () => {
  const t = new TestStore({ commands: COMMANDS, shards: 4, budget });
  t.calls(...many("SADD k", 1));
  measurements = 0;
  for (let n = 0; n < 100; n++) assert.match(t.call("ZUNION", "2", "k", "k"), /^\*1000/);
  assert.equal(measurements, 0);
});

test("a refusal replaces the reply, also without a limit or working memory", () => {
  const run = (_db: unknown, _args: unknown, reply: Reply): void => {
    reply.array(2);
    refuse("ERR no");
  };
  const commands = COMMANDS.map((spec) =>
    ["GET", "LRANGE"].includes(spec.name) ? ({ ...spec, run } as typeof spec) : spec,
  );
  const t = new TestStore({ commands, shards: 4 });
  assert.deepEqual(t.calls("GET k", "LRANGE k 0 1"), ["-ERR no\r\n", "-ERR no\r\n"]);
});
