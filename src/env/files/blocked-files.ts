/**
 * On Windows a virus scanner, an indexer or a backup program that has a file open keeps others from
 * renaming, replacing or deleting it, usually for a moment. These calls wait for that. They block,
 * so that changes of names keep their order, and they never delete a file to make way for another.
 */
import { openSync, renameSync, unlinkSync } from "node:fs";
import { isWindows } from "../runtime.ts";

const PATIENCE_MS = isWindows ? 4000 : 0;
const PAUSE_MS_MAX = 100;
const BLOCKED: readonly string[] = ["EBUSY", "EPERM", "EACCES"];

/** Repeats `run` while it fails with one of `codes`, for up to `patienceMs`. */
export function despiteBlocks<Result>(
  run: () => Result,
  codes: readonly string[] = BLOCKED,
  patienceMs: number = PATIENCE_MS,
): Result {
  for (let [waitedMs, ms] = [0, 1]; ; waitedMs += ms, ms = Math.min(2 * ms, PAUSE_MS_MAX)) {
    try {
      return run();
    } catch (error) {
      if (waitedMs >= patienceMs || !codes.includes((error as { code: string }).code)) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  }
}

export function renameFile(from: string, to: string): void {
  despiteBlocks(() => renameSync(from, to));
}

export function unlinkFile(path: string): void {
  despiteBlocks(() => unlinkSync(path));
}

/** A missing permission is reported at once. */
export function openFile(path: string, flags: string | number, mode?: number): number {
  return despiteBlocks(() => openSync(path, flags, mode), ["EBUSY"]);
}
