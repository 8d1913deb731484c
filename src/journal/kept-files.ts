/**
 * The folder `discarded` keeps dropped data for an operator to recover. This module saves the files
 * that startup does not load in full: the torn end of the log, and a snapshot.
 */
import { UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import type { Done, OutputFile } from "../env/files/disk.ts";
import { type FileConsumer, FileFeed } from "./load/file-feed.ts";
import type { JournalDeps } from "./log/journal-deps.ts";

export const FOLDER = "discarded";

/** Copies a log file from offset `from` onward to a new file, and syncs it. */
export function setEndAside(parts: JournalDeps, path: string, from: number, done: Done): void {
  const { context, disk, pathOf } = parts;
  const folder = pathOf(FOLDER);
  const stem = `${path.slice(path.lastIndexOf("/") + 1)}.torn-`;
  const taken = disk.list(folder);
  if (taken === null) {
    done(`its torn end cannot be set aside: ${folder} cannot be listed`);
    return;
  }
  let n = 1;
  while (taken.includes(stem + n)) n++;
  const aside = `${folder}/${stem}${n}`;
  copyAside(parts, path, from, aside, (error) => {
    if (error === null) context.log("warning", `The end from offset ${from} on is now in ${aside}`);
    done(error === null ? null : `its torn end cannot be set aside in ${aside}: ${error}`);
  });
}

/**
 * Keeps the snapshot under a timestamped name, as a hard link if possible and otherwise as a copy.
 */
export function keepSnapshot(
  parts: JournalDeps,
  done: (path: string, error: string | null) => void,
): void {
  const { context, disk, pathOf } = parts;
  const name = context.config.text("dbfilename");
  const path = pathOf(name);
  const time = Math.floor(disk.modifiedMs(path) || context.store.clock.unixMs);
  const aside = `${pathOf(FOLDER)}/${time}-${name}`;
  const isKept =
    disk.sizeOf(aside) === disk.sizeOf(path) ||
    (disk.makeFolder(pathOf(FOLDER)) ?? disk.link(path, aside)) === null;
  if (isKept) done(aside, null);
  else copyAside(parts, path, 0, aside, (error) => done(aside, error));
}

/** Copies a file from offset `from` onward. Syncs the copy before renaming it into place. */
function copyAside(
  parts: JournalDeps,
  path: string,
  from: number,
  aside: string,
  done: Done,
): void {
  const { disk, pathOf } = parts;
  const folder = pathOf(FOLDER);
  const temporary = `${folder}/temp-torn`;
  const end: Done = (error) => {
    if (error !== null) disk.remove(temporary);
    done(error);
  };
  const problem = disk.makeFolder(folder);
  const output = disk.openOutput(temporary, 0);
  if (!output.ok) {
    end(problem ?? output.error);
    return;
  }
  const synced: Done = (error) => {
    output.file.close();
    if (error === null) disk.rename(temporary, aside, end);
    else end(error);
  };
  const copied: Done = (error) => (error === null ? output.file.sync(synced) : synced(error));
  const input = disk.openInput(path);
  if (input.ok) new FileFeed(input.file, copier(from, output.file), UNLIMITED_MEMORY, copied);
  else copied(input.error);
}

function copier(from: number, to: OutputFile): FileConsumer {
  let offset = 0;
  const consumer = {
    isDone: false,
    problem: "",
    ended: () => "",
    take(bytes: Uint8Array, _view: DataView, length: number, next: (taken: number) => void): void {
      const start = Math.max(0, from - offset);
      const appended: Done = (error) => {
        consumer.problem = error ?? "";
        next(length);
      };
      offset += length;
      if (start < length) to.append(bytes.subarray(start, length), appended);
      else next(length);
    },
  };
  return consumer;
}
