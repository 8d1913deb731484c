import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../../test/support/random.ts";
import { OutputQueue } from "./output-queue.ts";

test("a queue gives back its bytes in order, and keeps no short write's buffer", () => {
  seeded(1, (random) => {
    const queue = new OutputQueue();
    let model = Buffer.alloc(0);
    let pinned = 0;
    for (let step = 0; step < 3000; step++) {
      if (queue.bytes > 0 && random.chance(0.55)) {
        const most = random.pick([1, 100, 20_000, Number.POSITIVE_INFINITY]);
        queue.take(most, (piece, done) => {
          assert.ok(piece.length > 0 && piece.length <= most);
          assert.ok(piece.equals(model.subarray(0, piece.length)));
          model = model.subarray(piece.length);
          done?.();
        });
      } else {
        const bytes = random.bytes(random.pick([0, 1, 9, 700, 16_384, 16_385]));
        model = Buffer.concat([model, bytes]);
        if (random.chance(0.2)) {
          pinned++;
          queue.addShared(bytes, () => void (bytes.fill(0) && pinned--));
        } else {
          assert.equal(queue.add(bytes, 0, bytes.length), bytes.length <= 16_384);
          if (bytes.length <= 16_384) bytes.fill(0);
        }
      }
      if (random.chance(0.02)) {
        queue.clear();
        model = Buffer.alloc(0);
      }
      assert.equal(queue.bytes, model.length);
      if (model.length === 0) assert.equal(pinned, 0);
    }
  });
});
