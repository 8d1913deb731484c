/** What the journal is told, and how much a pop moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../../test/support/environment.ts";
import { seeded } from "../../../test/support/random.ts";
import { COMMANDS } from "../all.ts";
import { freeGarbage } from "../generic/test-keys.ts";
import { RecordedStore } from "../test-recorder.ts";
import { TestStore } from "../test-store.ts";

test("LMPOP is told as a pop of the list that it found", () => {
  const t = new RecordedStore();
  t.call("RPUSH", "l", "a", "b", "c", "d");
  t.call("LMPOP", "2", "none", "l", "RIGHT", "COUNT", "3");
  t.call("LMPOP", "1", "l", "LEFT", "COUNT", "3");
  t.call("LMPOP", "1", "l", "LEFT");
  assert.deepEqual(t.takeTold(), [
    ["RPOP", "l", "3"],
    ["LPOP", "l", "1"],
  ]);
});

test("commands that do the same again are told as they are", () => {
  const t = new RecordedStore();
  t.call("RPUSH", "l", "a", "b", "c", "d");
  for (const line of ["LPOP l", "LPOP l 1", "LMOVE l m LEFT LEFT", "RPOPLPUSH m m", "LREM l 0 a"]) {
    t.call(...line.split(" "));
  }
  assert.deepEqual(t.takeTold(), []);
});

test("one element in or out of a long list moves little, wherever it is", () => {
  const t = new TestStore({ commands: COMMANDS, checked: false });
  const { heap } = t;
  const length = isLong ? 1_000_000 : 50_000;
  const elements = Array.from({ length: 1000 }, (_, i) => `element ${i}`);
  for (let n = 0; n < length; n += elements.length) t.call("RPUSH", "l", ...elements);
  const used = heap.usedUnits();
  heap.work.settle(false);
  heap.work.clear();
  seeded(81, (random) => {
    for (let n = 0; n < length / 10; n++) {
      const index = String(random.below(length - 10));
      const line = random.pick([
        ["LPUSH", "l", "one more"],
        ["RPOP", "l"],
        ["RPUSH", "l", "one more"],
        ["LPOP", "l"],
        ["LSET", "l", index, "x".repeat(random.below(100))],
        ["LINDEX", "l", index],
        ["LMOVE", "l", "l", "LEFT", "RIGHT"],
      ]);
      t.call(...line);
      heap.work.settle(true);
    }
  });
  assert.ok(heap.work.bytesCopiedMax <= 4096, `${heap.work.bytesCopiedMax} bytes copied`);
  assert.ok(heap.usedUnits() < 1.2 * used, `${heap.usedUnits() / used} times the memory`);
  t.call("DEL", "l");
  freeGarbage(t.store);
  t.check();
  assert.equal(t.db.tables.shardKeys(0), 0);
});
