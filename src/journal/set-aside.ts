/**
 * Keeps a member's old data in the folder `discarded` when its new primary may lack some of that
 * data. If this fails, the member logs a warning and continues.
 */

import { type SlotRange, slotsIn, slotsText } from "../base/slot-ranges.ts";
import type { Config } from "../config/config.ts";
import type { Done } from "../env/files/disk.ts";
import { type KeyChoice, keysOfSlots } from "../keyspace/key-choice.ts";
import { FOLDER } from "./kept-files.ts";
import type { JournalDeps } from "./log/journal-deps.ts";
import { renaming } from "./snapshot/rdb-file.ts";
import { saveSnapshot } from "./snapshot/save-job.ts";
import type { SnapshotFile } from "./snapshot/snapshot-file.ts";

export function hasKeys({ context }: JournalDeps): boolean {
  return context.store.databases.some((db) => db.tables.hasKeys());
}

function report({ context }: JournalDeps, what: string, path: string, error: string | null): void {
  const outcome = error === null ? "set aside in" : `not set aside (${error}) in`;
  context.log("warning", `${what} may hold writes that the new primary lacks: ${outcome} ${path}`);
}

/** Hard-links the snapshot and the append-only files, which takes no time or space. */
export function setFilesAside(parts: JournalDeps): void {
  const { context, disk, pathOf } = parts;
  const { config } = context;
  const snapshot = config.text("dbfilename");
  const logFolder = config.text("appenddirname");
  let listError: string | null = null;
  const namesIn = (folder: string): readonly string[] => {
    const names = disk.list(folder);
    if (names === null) listError = `${folder} cannot be listed`;
    return names ?? [];
  };
  const filesIn = (path: (name: string) => string): string[] => [
    ...(disk.sizeOf(path(snapshot)) !== 0 ? [snapshot] : []),
    ...namesIn(path(logFolder))
      .filter((name) => name.startsWith(config.text("appendfilename")))
      .map((name) => `${logFolder}/${name}`),
  ];
  const aside = pathOf(FOLDER);
  const asideOf = (name: string): string => `${aside}/${name}`;
  const names = filesIn(pathOf);
  if (names.length === 0 && listError === null) return;
  let error = listError ?? disk.makeFolder(asideOf(logFolder));
  // The earlier files stay until all new ones are linked.
  const staged = names.map((name, n) => ({ name, path: asideOf(`temp-link-${n}`) }));
  for (const { name, path } of staged) error ??= disk.remove(path) ?? disk.link(pathOf(name), path);
  if (error !== null) for (const { path } of staged) disk.remove(path);
  for (const name of filesIn(asideOf)) error ??= disk.remove(asideOf(name));
  for (const { name, path } of staged) error ??= disk.move(path, asideOf(name));
  report(parts, "The old files", aside, error);
}

/** Saves all keys. A hard link would not preserve them, since the append-only file will grow. */
export function setDatasetAside(parts: JournalDeps, file: SnapshotFile, done: () => void): void {
  const { disk, locked, lockedDisk, pathOf } = parts;
  const path = `${pathOf(FOLDER)}/single-server.rdb`;
  const end: Done = (error) => report(parts, "The data of the single server", path, error);
  const problem = disk.makeFolder(pathOf(FOLDER));
  locked(
    () => (problem === null ? file.write(renaming(lockedDisk, path), end) : end(problem)),
    done,
  );
}

/** Saves the keys of one scope to a file of their own, since all scopes share the data files. */
export function setKeysAside(
  parts: JournalDeps,
  name: string,
  choice: KeyChoice,
  done: () => void,
): void {
  if (!isPersistent(parts.context.config)) {
    done();
    return;
  }
  const path = `${parts.pathOf(FOLDER)}/scope-${encodeURIComponent(name).slice(0, 200)}.rdb`;
  saveKeys(parts, path, choice, (error) => {
    report(parts, `The old copy of scope '${name}'`, path, error);
    done();
  });
}

/**
 * Saves the keys of slots that another shard has taken without a move, to a new file. `done` gets
 * whether the keys may be deleted.
 */
export function setSlotsAside(
  parts: JournalDeps,
  ranges: readonly SlotRange[],
  done: (mayDelete: boolean) => void,
): void {
  const { context, pathOf } = parts;
  const { config, random, store } = context;
  const { tables } = store.databases[0]!;
  const what = `Another shard has claimed slots ${slotsText(slotsIn(ranges), 20)}, whose keys were not moved`;
  const path = `${pathOf(FOLDER)}/slots-${Math.floor(store.clock.unixMs)}-${random.u32()}.rdb`;
  const end: Done = (error) => {
    const kept = `They cannot be saved in ${path} (${error}), so they stay for zerohop cluster fix`;
    context.log("warning", `${what}. ${error === null ? `They are set aside in ${path}` : kept}`);
    done(error === null);
  };
  if (ranges.every(([first, last]) => tables.slotRangeBytes(first, last) === 0)) done(true);
  else if (!isPersistent(config)) {
    context.log("warning", `${what}. They are deleted, since this node keeps no files`);
    done(true);
  } else saveKeys(parts, path, keysOfSlots(ranges), end);
}

function isPersistent(config: Config): boolean {
  return config.appendOnly || config.text("save") !== "";
}

function saveKeys(parts: JournalDeps, path: string, choice: KeyChoice, done: Done): void {
  const problem = parts.disk.makeFolder(parts.pathOf(FOLDER));
  // Never cancel this save. Even during a shutdown, a new copy may arrive and delete these keys.
  const isWanted = (): boolean => true;
  if (problem !== null) done(problem);
  else saveSnapshot(parts, { path, choice, isWanted, isBase: false, begun: () => {}, done });
}
