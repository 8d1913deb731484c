/** Makes the names in a folder durable. */
import { close, closeSync, fsync, fsyncSync, openSync } from "node:fs";

/** Windows and some file systems cannot sync a folder, and there is nothing to do in its place. */
function failureOf(error: unknown): unknown {
  const code = (error as { code?: string } | null)?.code;
  return code === "EPERM" || code === "EINVAL" ? null : error;
}

/** `done` gets the system's error or null. */
export function syncFolder(path: string, done: (error: unknown) => void): void {
  let folder: number;
  try {
    folder = openSync(path, "r");
  } catch (error) {
    done(error);
    return;
  }
  fsync(folder, (error) => {
    close(folder, () => {});
    done(failureOf(error));
  });
}

/** Like `syncFolder`, but waits for the disk and returns the error. */
export function syncFolderNow(path: string): unknown {
  let folder = -1;
  try {
    folder = openSync(path, "r");
    fsyncSync(folder);
    return null;
  } catch (error) {
    return folder < 0 ? error : failureOf(error);
  } finally {
    if (folder >= 0) closeSync(folder);
  }
}
