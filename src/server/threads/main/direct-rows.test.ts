import assert from "node:assert/strict";
import { test } from "node:test";
import { SLOTS } from "../../../limits.ts";
import { controlWords, H_SHARDS, H_SLOT_ROWS, shardRow } from "../../../memory/layout.ts";
import { park, release, tryAcquire } from "../../../memory/lock.ts";
import { setRowsDirectly } from "./direct-rows.ts";

function node(threads: number) {
  const control = new Int32Array(new SharedArrayBuffer(4 * controlWords(64)));
  const slots = new Int32Array(new SharedArrayBuffer(4 * SLOTS));
  const woken: number[] = [];
  control[H_SHARDS] = 64;
  const shared = { control: control.buffer, slots: slots.buffer, threads };
  const set = (first: number, end: number): boolean =>
    setRowsDirectly(shared, { kind: "rows", rows: [{ first, end, row: 9 }] }, (t) => woken.push(t));
  return { control, set, slots, woken };
}

test("the rows of one free shard are set, and its parked sessions are woken", () => {
  const { control, set, slots, woken } = node(2);
  park(control, shardRow(1), 1);
  assert.equal(set(256, 512), true);
  assert.deepEqual([slots[255], slots[256], slots[511], slots[512]], [0, 9, 9, 0]);
  assert.deepEqual([control[H_SLOT_ROWS], woken], [1, [1]]);
  assert.equal(tryAcquire(control, shardRow(1), 0), true);
});

test("two shards, a busy one, and a thread that is alone are left to the first thread", () => {
  const { control, set, slots } = node(2);
  assert.equal(set(255, 257), false);
  tryAcquire(control, shardRow(0), 0);
  assert.equal(set(3, 4), false);
  release(control, shardRow(0));
  assert.ok(slots.every((row) => row === 0));
  assert.equal(node(1).set(3, 4), false);
});
