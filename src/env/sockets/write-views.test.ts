import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { viewToWrite } from "./write-views.ts";

test("a view has exactly the range asked for, whatever was written before", () => {
  const whole = new Uint8Array(40_000);
  const sources = [whole, whole.subarray(8), new Uint8Array(40_000), new Uint8Array(40_000)];
  seeded(1, (random) => {
    for (let round = 0; round < 2000; round++) {
      const source = random.pick(sources);
      const [start, end] = [random.pick([0, 0, 0, 3]), random.pick([5, 6, 517, 1029, 39_000])];
      const view = viewToWrite(source, start, end);
      assert.ok(view.buffer === source.buffer);
      assert.deepEqual([view.byteOffset, view.length], [source.byteOffset + start, end - start]);
    }
  });
});

test("two buffers that take turns need no new views, also for a pipeline's replies", () => {
  const sources = [new Uint8Array(20_000), new Uint8Array(20_000)];
  const views = () => sources.flatMap((one) => [5, 16_400].map((end) => viewToWrite(one, 0, end)));
  views();
  const kept = views();
  assert.ok(views().every((view, i) => view === kept[i]));
});
