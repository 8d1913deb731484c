/**
 * Keeps the deletion of a large file off the calling thread. The system frees a file's blocks when
 * its last name and its last descriptor are gone, which can take seconds. So the file is open when
 * its last name is removed, and Node's thread pool closes it.
 *
 * That last name is a hard link of our own. On an SMB share, the name of an open file stays taken
 * until the close, and a rename onto it fails after Linux's client has deleted the target.
 */
import { close, linkSync, lstatSync, openSync, unlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { randomHex } from "../entropy.ts";
import { isWindows } from "../runtime.ts";

const LARGE_BYTES = 1 << 20;

/** Gives a large file a second name, and returns it. */
function linkIfLarge(path: string): string | null {
  // On Windows, a deleted file that is still open can keep its folder from being removed.
  if (isWindows) return null;
  try {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (!stats?.isFile() || stats.size < LARGE_BYTES) return null;
    const spare = join(dirname(path), `temp-${randomHex(16)}`);
    linkSync(path, spare);
    return spare;
  } catch {
    // Without hard links, the file is deleted on this thread.
    return null;
  }
}

function unlinkWhileOpen(path: string): void {
  let file: number | null = null;
  try {
    try {
      file = openSync(path, "r");
    } finally {
      unlinkSync(path);
    }
  } catch {
    // The caller's own change does not depend on this one.
  }
  if (file !== null) close(file, () => {});
}

/** `drop` removes or replaces the name `path`. The file is not open while it runs. */
export function freeInBackground(path: string, drop: () => void): void {
  const spare = linkIfLarge(path);
  try {
    drop();
  } finally {
    if (spare !== null) unlinkWhileOpen(spare);
  }
}
