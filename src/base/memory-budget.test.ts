import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBudget, NO_CONTAINER } from "./memory-budget.ts";
import { testBudget } from "./test-budget.ts";

const MB = 1 << 20;

/** Two threads of a process that may have 512 MiB, of which 24 are the margin. */
function processOf(liveMb: number, garbageMb = 0) {
  const state = {
    live: liveMb * MB,
    garbage: garbageMb * MB,
    collections: 0,
    measurements: 0,
    shrinks: 0,
  };
  const later: (() => void)[] = [];
  const promised = new Int32Array(1);
  const thread = (): MemoryBudget =>
    new MemoryBudget(
      {
        ...NO_CONTAINER,
        shrink: () => void state.shrinks++,
        limitBytes: 512 * MB,
        residentBytes() {
          state.measurements++;
          return state.live + state.garbage;
        },
        objectBytesLeft: () => 100 * MB,
        collectGarbage() {
          state.collections++;
          state.garbage = 0;
        },
      },
      { discardIdle() {}, promised, soon: (run) => later.push(run) },
    );
  return { state, later, first: thread(), second: thread() };
}

test("it grants what fits, with all later copies, and counts no garbage", () => {
  assert.equal(processOf(288).first.reserveBuffer(100 * MB, 100 * MB), true);
  assert.equal(processOf(289).first.reserveBuffer(100 * MB, 100 * MB), false);
  assert.equal(processOf(200, 250).first.reserveBuffer(200 * MB), true);
  assert.equal(processOf(100).first.reserveBuffer(90 * MB, 0, true), false);
});

test("small grants are measured once a mebibyte, and refusals do not each collect", () => {
  const { first, state } = processOf(100);
  for (let n = 0; n < 4096; n++) assert.ok(first.reserveBuffer(1024));
  assert.equal(state.measurements, 4);
  state.live = 500 * MB;
  for (let n = 0; n < 100; n++) assert.equal(first.reserveBuffer(MB), false);
  assert.equal(state.collections, 2);
  [state.live, state.garbage] = [100 * MB, 400 * MB];
  first.tend();
  assert.equal(state.garbage, 0);
});

test("two threads are not granted the same memory", () => {
  const { first, second, later } = processOf(200);
  assert.equal(first.reserveBuffer(200 * MB), true);
  assert.equal(second.reserveBuffer(200 * MB), false);
  for (const run of later.splice(0)) run();
  assert.equal(second.reserveBuffer(200 * MB), true);
});

test("an exhausted process returns its free pages, and again only after it has grown", () => {
  const { first, state } = processOf(0);
  const shrinks = [495, 499, 499, 501, 503].map((liveMb) => {
    state.live = liveMb * MB;
    first.tend();
    return state.shrinks;
  });
  assert.deepEqual(shrinks, [0, 1, 1, 1, 2]);
});

test("short-lived buffers are collected as they add up, without a full collection", () => {
  const state = { buffers: 0, peak: 0, collections: 0 };
  const budget = testBudget({
    residentBytes: () => 485 * MB + state.peak,
    bufferBytes: () => state.buffers,
    collectYoungGarbage() {
      state.buffers = 0;
    },
    collectGarbage: () => void state.collections++,
  });
  budget.tend();
  state.collections = 0;
  for (let n = 0; n < 100; n++) {
    state.buffers += MB;
    state.peak = Math.max(state.peak, state.buffers);
    budget.allocated(MB);
  }
  assert.deepEqual([state.peak, state.collections], [4 * MB, 0]);
});

test("socket buffers take room where the container is charged for them", () => {
  const sockets = { bytes: () => 200 * MB, queues: () => () => 0, limit() {} };
  const budget = testBudget({ residentBytes: () => 100 * MB, sockets });
  assert.equal(budget.left(), 188 * MB);
  assert.equal(budget.reserve(200 * MB), false);
});
