/**
 * Where no socket can be made, as on SMB or exFAT, nothing can lock a folder. A writer warns, and
 * leaves a plain file as a sign for the next one:
 *
 *   <the name of its lock's entry>.pid      holds the folder's path, which a copy does not match
 *
 * A sign proves less than a lock: a process id means nothing in another container, and may be
 * reused. So a refusal names the file to delete.
 */
import { readdirSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isReadOnly } from "./file-probes.ts";
import type { FolderLock } from "./folder-lock.ts";
import { isSameHolder, newLockName, processIdOf, removeEntry, unreachable } from "./lock-socket.ts";

const SIGN = /^(.+)\.lock\.\d+\.[0-9a-f]{12}\.pid$/;
const SUFFIX = ".pid";
/** FAT rounds the times of files. */
const TIME_STEP_MS = 2000;

/**
 * Leaves a sign in the first writable folder if `lock` is impossible, and gives way to the sign of
 * a running process in any of them.
 */
export function withWriterSigns(
  folders: readonly string[],
  what: string,
  runId: string,
  lock: FolderLock,
): FolderLock {
  if (lock.kind === "used") return lock;
  const own = newLockName(what, runId);
  let release = lock.release;
  try {
    const place = folders.find((each) => !isReadOnly(each));
    if (lock.kind === "impossible" && place !== undefined) {
      release = () => removeEntry(place, own + SUFFIX);
      writeFileSync(join(place, own + SUFFIX), realpathSync(place), { flag: "wx" });
    }
    for (const [folder, name] of entriesOf(folders)) {
      const entry = name.slice(0, -SUFFIX.length);
      if (SIGN.exec(name)?.[1] !== what || isSameHolder(entry, own)) continue;
      const processId = processIdOf(entry);
      if (!isCurrent(folder, name, Number(processId))) removeEntry(folder, name);
      else {
        release?.();
        return { kind: "used", processId, doubt: unreachable(folder, name, "no socket") };
      }
    }
  } catch {
    // The folder cannot be written or listed.
  }
  return release === undefined ? lock : { ...lock, release };
}

function* entriesOf(folders: readonly string[]): Generator<[folder: string, name: string]> {
  for (const folder of folders) for (const name of readdirSync(folder)) yield [folder, name];
}

function isCurrent(folder: string, name: string, processId: number): boolean {
  const path = join(folder, name);
  try {
    // An empty sign is still being written.
    if (!["", realpathSync(folder)].includes(readFileSync(path, "utf8"))) return false;
    // In a container, each run has the same id.
    const startedMs = Date.now() - 1000 * process.uptime();
    if (processId === process.pid) return statSync(path).mtimeMs > startedMs - TIME_STEP_MS;
    return process.kill(processId, 0);
  } catch (error) {
    return !["ESRCH", "ENOENT"].includes((error as { code: string }).code);
  }
}
