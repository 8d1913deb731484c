/** A long log in a container. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { testBudget } from "../../base/test-budget.ts";
import { StreamLog } from "./stream-log.ts";

const MB = 1 << 20;

test("a reader gets every byte whatever its lag, and a short log keeps no slab", () => {
  seeded(1, (random) => {
    const source = Buffer.from(random.bytes(100_000));
    const view = new DataView(source.buffer, source.byteOffset, source.length);
    const log = new StreamLog(0, testBudget());
    const read: Uint8Array[] = [];
    log.add({
      offset: 0,
      mustHaveAll: true,
      hasCopied: true,
      take(bytes, start, end) {
        read.push(bytes.slice(start, end));
        return end - start;
      },
      lost: () => assert.fail("the reader was dropped"),
    });
    for (const lag of [7, 10, 2, 44, 2, 7]) {
      const written: Uint8Array[] = [];
      for (const goal = log.end + lag * MB; log.end < goal;) {
        const start = random.below(1000);
        const end = start + random.between(1, random.chance(0.5) ? 50 : 90_000);
        log.append(source, view, start, end);
        written.push(source.subarray(start, end));
      }
      assert.equal(log.slice(log.end - 1, log.end).buffer.byteLength > 32 * MB, lag > 8);
      log.feedAll();
      assert.ok(Buffer.concat(read.splice(0)).equals(Buffer.concat(written)), `${lag} MiB`);
    }
  });
});
