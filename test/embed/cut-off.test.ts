/** A call that is cut off in the middle may break the store, but must never leave it hanging. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { CallReader } from "../../src/embed/reader.ts";
import { open, type Store, StoreBroken } from "../../src/entries/index.ts";

function overflow(store: Store): void {
  store.set("key", "value");
  overflow(store);
}

function timeOut(store: Store): void {
  runInNewContext('for (;;) store.append("key", "value")', { store }, { timeout: 5 });
}

for (const cutOff of [overflow, timeOut]) {
  for (const next of ["the same", "another"]) {
    test(`after ${cutOff.name}, ${next} handle answers or throws StoreBroken`, async () => {
      for (let round = 0; round < 10; round++) {
        const store = open({ memoryChunk: "16mb", shards: 16 });
        const other = open({ handle: store.handle });
        assert.throws(() => cutOff(store));
        try {
          const handle = next === "another" ? other : store;
          assert.equal(handle.set("key", "new"), "OK");
          assert.equal(handle.get("key"), "new");
        } catch (error) {
          assert.ok(error instanceof StoreBroken, error as Error);
        }
        await other.close();
        await store.close();
      }
    });
  }
}

test("the next call does not get the reply that a cut-off call left unread", async (t) => {
  const store = open({ memoryChunk: "16mb", shards: 16 });
  t.mock.method(CallReader.prototype, "read", () => assert.fail("cut off"));
  assert.throws(() => store.append("key", "value"), /cut off/);
  assert.equal(store.get("key"), "value");
  await store.close();
});
