/** What is written about locks that are held for long, over control memory that a test fills in. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMAND_NAMES } from "../../../commands/names.ts";
import {
  controlWords,
  H_SHARDS,
  LOCK_OWNER,
  S_RECORDER,
  S_RECORDER_AT,
  shardRow,
} from "../../../memory/layout.ts";
import { Watchdog } from "./watchdog.ts";

const SHARDS = 64;

function watched(): { control: Int32Array; lines: string[]; poll(times: number): void } {
  const control = new Int32Array(controlWords(SHARDS));
  control[H_SHARDS] = SHARDS;
  const lines: string[] = [];
  const watchdog = new Watchdog(control, (text) => lines.push(text));
  const poll = (times: number): void => {
    for (let n = 0; n < times; n++) watchdog.poll();
  };
  return { control, lines, poll };
}

test("a lock is named once, when it has been held for ten polls without a command", () => {
  const { control, lines, poll } = watched();
  control[shardRow(7) + LOCK_OWNER] = 3;
  poll(5);
  control[shardRow(7) + S_RECORDER_AT] = 1;
  poll(10);
  assert.deepEqual(lines, []);
  poll(20);
  assert.deepEqual(lines, ["The lock of shard 7 has been held by thread 2 for 1000 ms"]);
});

test("all that a thread holds is one line", () => {
  const { control, lines, poll } = watched();
  for (let shard = 0; shard < SHARDS; shard++) control[shardRow(shard) + LOCK_OWNER] = 1;
  control[shardRow(9) + LOCK_OWNER] = 2;
  poll(30);
  assert.deepEqual(lines, [
    "The locks of 63 shards (0 to 63) have been held by thread 0 for 1000 ms",
    "The lock of shard 9 has been held by thread 1 for 1000 ms",
  ]);
});

test("the line names the command that the thread ran last in the shard", () => {
  const { control, lines, poll } = watched();
  control[shardRow(7) + LOCK_OWNER] = 3;
  control[shardRow(7) + S_RECORDER_AT] = 1;
  control[shardRow(7) + S_RECORDER] = ((COMMAND_NAMES.indexOf("eval") + 1) << 22) | (2 << 15);
  poll(30);
  assert.match(lines[0]!, /for 1000 ms; its last command there: eval$/);
});
