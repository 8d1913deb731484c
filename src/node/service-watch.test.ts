import assert from "node:assert/strict";
import { test } from "node:test";
import { Config } from "../config/config.ts";
import { testConfigHost } from "../config/test-host.ts";
import { FILE_STATUS_BYTES, FileStatus } from "../observe/file-status.ts";
import { ServiceWatch, type WatchParts } from "./service-watch.ts";

const TIMEOUT_MS = 1000;

/** A watch whose only thread is blocked in a call on the disk. */
function blocked() {
  const config = new Config(testConfigHost(1));
  config.apply([{ name: "quorum-down-after-ms", text: String(TIMEOUT_MS) }]);
  const files = new SharedArrayBuffer(FILE_STATUS_BYTES);
  const [replication, control] = [1, 2].map(() => new SharedArrayBuffer(1 << 16));
  new FileStatus(files).setBlockedCall(0, 1);
  let nowMs = 0;
  let poll = () => {};
  const watch = new ServiceWatch({
    config,
    shared: { files, replication, control, threads: 1 },
    clock: { monotonicMs: () => nowMs },
    timers: { every: (_ms: number, run: () => void) => (poll = run) },
    log() {},
  } as unknown as WatchParts);
  poll();
  const pass = (polls: number, stepMs = 100) => {
    for (let n = 0; n < polls; n++) {
      nowMs += stepMs;
      poll();
    }
    return { isFit: watch.isFit, isHung: watch.isHung };
  };
  return pass;
}

test("a node is unfit after half a timeout, and hung after a whole one", () => {
  const pass = blocked();
  assert.deepEqual(pass(5), { isFit: true, isHung: false });
  assert.deepEqual(pass(1), { isFit: false, isHung: false });
  assert.deepEqual(pass(3), { isFit: false, isHung: false });
  assert.deepEqual(pass(1), { isFit: false, isHung: true });
});

test("the time in which the watch itself stood still does not count", () => {
  assert.deepEqual(blocked()(1, 10 * TIMEOUT_MS), { isFit: true, isHung: false });
});
