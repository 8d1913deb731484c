import assert from "node:assert/strict";
import { test } from "node:test";
import { syncedIncrementally } from "./incremental-sync.ts";

const MIB = 1 << 20;
const BYTES = new Uint8Array(9 * MIB);

function run(lengths: number[], syncError: string | null = null) {
  const syncedAt: number[] = [];
  const results: (string | null)[] = [];
  let size = 0;
  const file = syncedIncrementally({
    size,
    append(bytes, done) {
      size += bytes.length;
      done(null);
    },
    sync(done) {
      syncedAt.push(size / MIB);
      done(syncError);
    },
    close() {},
  });
  for (const length of lengths) file.append(BYTES.subarray(0, length), (e) => results.push(e));
  return { results, size, syncedAt };
}

test("a file is synced every 4 MiB, however the writes are cut", () => {
  const lengths = [0, 4 * MIB - 1, 1, 0, 1, 9 * MIB];
  const results = lengths.map(() => null);
  assert.deepEqual(run(lengths), { results, size: 13 * MIB + 1, syncedAt: [4, 8, 12] });
});

test("a failed sync fails the write", () => {
  assert.deepEqual(run([9 * MIB], "EIO"), { results: ["EIO"], size: 4 * MIB, syncedAt: [4] });
});
