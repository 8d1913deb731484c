import assert from "node:assert/strict";
import { test } from "node:test";
import { SHOWN_GENERATION_BYTES, ShownGeneration } from "./shown-generation.ts";

test("an offset is never paired with a generation that ended while it was read", () => {
  const buffer = new SharedArrayBuffer(SHOWN_GENERATION_BYTES);
  const [writer, reader] = [new ShownGeneration(buffer, 0), new ShownGeneration(buffer, 0)];
  const generation = (n: number) => ({ shard: n, epoch: n + 1, ms: n + 2, history: n + 3 });
  let latest = 1;
  writer.write(generation(latest));
  const found = reader.read(() => {
    if (latest < 4) writer.write(generation(++latest));
    return 100 * latest;
  });
  assert.deepEqual(found, { ...generation(4), offset: 400 });
  writer.write(null);
  assert.equal(reader.read(() => 0).shard, 0);
});
