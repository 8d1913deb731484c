/** A flush within a scope takes that scope's keys and no others. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { CHUNK_BYTES_MIN } from "../../limits.ts";
import { H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { bulksOf, freeGarbage, keyStore, SHARD_COUNTS } from "../generic/test-keys.ts";
import { integer, OK } from "../test-store.ts";

for (const shards of SHARD_COUNTS) {
  describe(`databases with ${shards} shards`, () => {
    test("a flush within a scope takes that scope's keys", () => {
      const t = keyStore({ shards, databases: 3 });
      const setScope = (first: number, last: number): void => {
        t.db.firstVisibleSlot = first;
        t.db.lastVisibleSlot = last;
      };
      for (const isMemoryOut of [false, true]) {
        for (const db of [0, 2]) {
          t.select(db);
          for (let i = 0; i < 3000; i++) t.call("SET", `key:${i}`, "v".repeat(i % 50));
          for (let i = 0; i < 1000; i++) t.call("SET", `{s}${i}`, "v", "PX", "100000");
          t.call("SET", "{s}big", "v".repeat(100_000));
        }
        t.select(0);
        setScope(4000, 8999);
        const inScope = bulksOf(t.call("KEYS", "*"));
        setScope(0, 16383);
        const all = bulksOf(t.call("KEYS", "*"));
        setScope(4000, 8999);
        const { control } = t.heap;
        if (isMemoryOut) control[H_SPANS_LIMIT] = control[H_SPANS_USED]!;
        assert.equal(t.call("FLUSHALL"), OK);
        control[H_SPANS_LIMIT] = 0;
        assert.equal(t.call("DBSIZE"), integer(0));
        assert.equal(freeGarbage(t.store), isMemoryOut ? 0 : 2 * inScope.length);
        t.check();
        for (const db of [0, 2]) {
          t.select(db);
          setScope(0, 16383);
          const left = new Set(all);
          for (const key of inScope) left.delete(key);
          assert.deepEqual(bulksOf(t.call("KEYS", "*")).sort(), [...left].sort());
        }
        t.select(2);
        setScope(9000, 16383);
        t.call("FLUSHDB");
        t.select(0);
        setScope(9000, 16383);
        assert.notEqual(t.call("DBSIZE"), integer(0));
        setScope(0, 16383);
        freeGarbage(t.store);
        t.check();
      }
    });
  });
}

test("DBSIZE counts the keys beside a hidden slot in memory that another thread has added", () => {
  const writer = keyStore({ shards: 1, chunkBytes: CHUNK_BYTES_MIN });
  const reader = keyStore({ shards: 1, beside: writer });
  // The key "b" is in slot 3300.
  writer.call("SET", "b", "copy");
  reader.store.hiddenSlots.set("arriving", [[3300, 3300]]);
  assert.equal(reader.call("DBSIZE"), integer(0));
  const keys = 20_000;
  for (let i = 0; i < keys; i++) writer.call("SET", `{a}${i}`, "v".repeat(300));
  assert.equal(reader.call("DBSIZE"), integer(keys));
});
