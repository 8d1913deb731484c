/** Makes the names in a folder durable. */
import { close, closeSync, fsync, fsyncSync, openSync } from "node:fs";

/** Windows and some file systems cannot sync a folder, and there is nothing to do in its place. */
function failureOf(error: unknown): unknown {
  const code = (error as { code?: string } | null)?.code;
  return code === "EPERM" || code === "EINVAL" ? null : error;
}

/** `done` gets the system's error or null; with `isBlocking`, before this returns. */
export function syncFolder(
  path: string,
  isBlocking: boolean,
  done: (error: unknown) => void,
): void {
  let folder = -1;
  let failure: unknown = null;
  try {
    folder = openSync(path, "r");
    if (isBlocking) fsyncSync(folder);
  } catch (error) {
    failure = folder < 0 ? error : failureOf(error);
  }
  if (folder >= 0 && !isBlocking) {
    fsync(folder, (error) => {
      close(folder, () => {});
      done(failureOf(error));
    });
    return;
  }
  if (folder >= 0) closeSync(folder);
  done(failure);
}
