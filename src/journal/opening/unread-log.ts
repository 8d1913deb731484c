/**
 * A log that the start has not loaded stays in place until it is in the way. An equal log is in the
 * way of the next snapshot, which would outdate it, and any log is in the way of a new one.
 *
 * `unread_log` is 0, IGNORED, or the fingerprint of a log that had the data of the snapshot.
 */

import { latin1 } from "../../base/bytes.ts";
import type { Disk } from "../../env/files/disk.ts";
import type { ThreadContext } from "../../server/context.ts";
import { LogFiles } from "../aof/log-files.ts";
import { logPlace } from "../aof/manifest.ts";
import { FOLDER } from "../kept-files.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { keyOf } from "../position-notes.ts";

export const IGNORED = -1;

/** Enough to tell two parts of the same length apart, such as those of two copies of a folder. */
const TAIL_BYTES = 4096;

/** Changes with every write to the log, and stays the same in a copy of its folder. */
export function positionOf(disk: Disk, files: LogFiles): string {
  const parts = files.parts.map(({ name }) => {
    const path = files.pathOf(name);
    const size = disk.sizeOf(path) ?? 0;
    const tail = disk.readEnd(path, "tail", Math.min(size, TAIL_BYTES));
    return `${name} ${size} ${latin1(tail, 0, tail.length)}`;
  });
  return keyOf(parts.join());
}

/** Changes with `dir`, and when another process appends to the log. */
export function fingerprint({ context, disk }: JournalDeps): number {
  const files = new LogFiles(disk, context.config, () => {});
  files.read();
  const text = `${logPlace(context.config).folder} ${positionOf(disk, files)}`;
  return 1 + Number.parseInt(keyOf(text).slice(0, 12), 16);
}

/** A run beside an unread log that has changed nothing leaves both files as they are. */
export function isUntouched({
  cluster,
  files,
  groups,
  replication,
  stats,
}: ThreadContext): boolean {
  const isAlone = cluster === null && groups === null && replication.primary === null;
  const isUnchanged =
    files.get("saved_changes") === stats.sum("dirty") && !files.get("snapshot_moved");
  return files.get("unread_log") !== 0 && isAlone && isUnchanged;
}

/** Makes way for a new snapshot or log. Returns an error or null. */
export function clearWayFor(parts: JournalDeps, what: "snapshot" | "log"): string | null {
  const { files } = parts.context;
  const unread = files.get("unread_log");
  if (unread === 0) return null;
  const isEqual = unread !== IGNORED && unread === fingerprint(parts);
  if (!isEqual && what === "snapshot") return null;
  // An ignored log stays loadable until the new one is complete, where the disk has hard links.
  const error = !isEqual && linkLog(parts) ? null : putLogAway(parts, isEqual);
  if (error === null) files.set("unread_log", 0);
  return error;
}

function asideOf({ context: { config, store }, pathOf }: JournalDeps, isEqual: boolean): string {
  const prefix = isEqual ? "equal" : store.clock.unixMs;
  return `${pathOf(FOLDER)}/${prefix}-${config.text("appenddirname")}`;
}

function filesOfLog({ context, lockedDisk }: JournalDeps, folder: string): string[] {
  const name = context.config.text("appendfilename");
  const rest = /^(?:$|\.\d+\.(?:base|incr)\.|\.(?:manifest|snapshot|dbfilename))/;
  const files = lockedDisk.list(folder) ?? [];
  return files.filter((file) => file.startsWith(name) && rest.test(file.slice(name.length)));
}

function linkLog(parts: JournalDeps): boolean {
  const { context, lockedDisk: disk } = parts;
  const [{ folder }, aside] = [logPlace(context.config), asideOf(parts, false)];
  let error = disk.makeFolder(aside);
  for (const file of filesOfLog(parts, folder))
    error ??= disk.link(`${folder}/${file}`, `${aside}/${file}`);
  if (error === null) context.log("warning", `${folder} was not loaded, and is kept as ${aside}`);
  return error === null;
}

/**
 * Moves the log to `discarded`, where an equal log replaces the last such one. It goes file by
 * file, since logs may share their folder, and an overlay cannot rename one.
 */
export function putLogAway(parts: JournalDeps, isEqual: boolean): string | null {
  const { context, lockedDisk: disk } = parts;
  const { folder, manifest, retired } = logPlace(context.config);
  const aside = asideOf(parts, isEqual);
  let error = disk.makeFolder(aside);
  // From this step on, a start knows that the remaining files are obsolete.
  if (error === null && disk.sizeOf(manifest)) {
    disk.rename(manifest, retired, (failure) => (error = failure));
    for (const file of filesOfLog(parts, aside)) error ??= disk.remove(`${aside}/${file}`);
  }
  for (const file of filesOfLog(parts, folder))
    if (`${folder}/${file}` !== retired)
      error ??= disk.move(`${folder}/${file}`, `${aside}/${file}`);
  if (disk.sizeOf(retired)) error ??= disk.move(retired, aside + manifest.slice(folder.length));
  if (error !== null) return `${folder} cannot be moved to ${aside}: ${error}`;
  disk.removeFolder(folder);
  context.log(isEqual ? "notice" : "warning", `${folder} was not loaded, and is kept as ${aside}`);
  return null;
}
