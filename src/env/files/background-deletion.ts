/**
 * Keeps the deletion of a large file off the calling thread. The system frees a file's blocks when
 * its last name and its last descriptor are gone, which can take seconds. So the file stays open
 * while its name is removed, and Node's thread pool closes it.
 */
import { close, lstatSync, openSync } from "node:fs";

const LARGE_BYTES = 1 << 20;

function openIfLarge(path: string): number | null {
  // Windows cannot replace a file that is open.
  if (process.platform === "win32") return null;
  try {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats?.isFile() && stats.size >= LARGE_BYTES ? openSync(path, "r") : null;
  } catch {
    // The file is then deleted on this thread.
    return null;
  }
}

/** `drop` removes or replaces the name `path`. */
export function freeInBackground(path: string, drop: () => void): void {
  const file = openIfLarge(path);
  try {
    drop();
  } finally {
    if (file !== null) close(file, () => {});
  }
}
