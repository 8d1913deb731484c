/** A thread that waits for its own disk does not time out. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { open } from "../../src/entries/index.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

test("open, writes and close succeed though every second fsync takes 11 seconds", async (t) => {
  const dir = temporaryFolder();
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  let syncs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  t.mock.method(fs, "fdatasyncSync", () => (skippedMs += ++syncs % 2 === 0 ? 11_000 : 0));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    removeFolder(dir);
  });
  const store = open({ dir, appendonly: true, appendfsync: "always" });
  const other = open({ handle: store.handle });
  for (const value of ["v", "x".repeat(8 << 20)])
    for (const handle of [store, store, other, other]) handle.set("k", value);
  await other.close();
  await store.close();
  assert.ok(skippedMs > 0);
});
