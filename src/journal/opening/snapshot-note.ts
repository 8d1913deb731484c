/**
 * A backup in place of the snapshot looks like the older snapshot of a crashed run, which a start
 * from the log may ignore. To tell them apart, a note beside the manifest describes the snapshot
 * whose writes the log has: `<time in ms> <checksum in hex> <dbfilename>`, or `0  <dbfilename>`.
 * If the two are known to be equal, a second line has the log's position: `log <position>`. Any
 * later write changes that position, so the line need not be removed.
 *
 * A new note is first written to a draft, which is named after the checksum and counts as well. So
 * the snapshot is described wherever a crash interrupts its replacement. The draft for a new log is
 * named after its base, and overrides the old log's note once the manifest lists that base.
 */
import { toHex } from "../../base/bytes.ts";
import type { Config } from "../../config/config.ts";
import type { Disk, Done } from "../../env/files/disk.ts";
import { writeFile } from "../../env/files/save-file.ts";
import { logPlace } from "../aof/manifest.ts";
import { originOf } from "../snapshot/snapshot-origin.ts";

const CHECKSUM_BYTES = 8;

export type Note = { readonly text: string; readonly draft: string };

function draftOf(config: Config, name: string): string {
  return `${logPlace(config).note}.${name}.new`;
}

/** The note for a file that is, or will be, the snapshot. */
export function noteFor(
  disk: Disk,
  config: Config,
  path: string = logPlace(config).snapshot,
): Note {
  const tail = disk.readEnd(path, "tail", CHECKSUM_BYTES);
  const checksum = toHex(tail, 0, tail.length);
  return {
    text: `${originOf(disk, path).begunMs} ${checksum} ${config.text("dbfilename")}`,
    draft: draftOf(config, checksum),
  };
}

/** The description of the snapshot, and the position or "". */
function readNote(disk: Disk, path: string): [text: string, position: string] {
  const read = disk.readText(path);
  const [, text, position = ""] = /^(.*?)(?:\nlog (\w+))?$/s.exec(read.ok ? read.file : "")!;
  return [text!, position];
}

function holds(disk: Disk, path: string, { text }: Note): boolean {
  return readNote(disk, path)[0] === text;
}

/** The position at which the log had the data of the present snapshot, or "". */
export function equalPosition(disk: Disk, config: Config): string {
  const [text, position] = readNote(disk, logPlace(config).note);
  return text === noteFor(disk, config).text ? position : "";
}

/** Null if there is no note about a snapshot of this name. */
export function isDescribed(disk: Disk, config: Config, base: string): boolean | null {
  const note = noteFor(disk, config);
  const path = disk.sizeOf(draftOf(config, base)) ? draftOf(config, base) : logPlace(config).note;
  if (holds(disk, path, note) || holds(disk, note.draft, note)) return true;
  const [, name] = /^\d+ [0-9a-f]* (.*)$/s.exec(readNote(disk, path)[0]) ?? [];
  return name === config.text("dbfilename") ? false : null;
}

/** Runs `replace` between the draft and the note. Its error is the only one that counts. */
export function withNote(
  disk: Disk,
  config: Config,
  note: Note,
  replace: (replaced: Done) => void,
  done: Done,
): void {
  const path = logPlace(config).note;
  const drafted: Done = (failure) =>
    replace((error) => {
      // The snapshot may be the old one, or another thread may have replaced it again.
      const isInPlace = noteFor(disk, config).text === note.text;
      if (isInPlace && failure === null) disk.rename(note.draft, path, () => done(error));
      else {
        disk.remove(note.draft);
        // An outdated note would make the next start doubt a sound snapshot.
        if (isInPlace) disk.remove(path);
        done(error);
      }
    });
  if (config.text("dbfilename") === "" || holds(disk, path, note)) replace(done);
  else if (holds(disk, note.draft, note)) drafted(null);
  else writeFile(disk, note.draft, note.text, drafted);
}

/** Call once the log has all writes of the snapshot. Blocks, given a disk that does. */
export function noteSnapshot(disk: Disk, config: Config): void {
  const replace = (replaced: Done): void => replaced(null);
  withNote(disk, config, noteFor(disk, config), replace, () => {});
}

/** The log up to `position` is on disk, and equals the snapshot. Blocks, given a disk that does. */
export function noteEqualLog(disk: Disk, config: Config, position: string): void {
  const { draft, text } = noteFor(disk, config);
  writeFile(disk, draft, `${text}\nlog ${position}`, (error) => {
    if (error === null) disk.rename(draft, logPlace(config).note, () => {});
    else disk.remove(draft);
  });
}

/** Call before the manifest lists the first base of a log, with a disk that blocks. */
export function draftForBase(
  disk: Disk,
  config: Config,
  base: string,
  note: Note = noteFor(disk, config),
): void {
  writeFile(disk, draftOf(config, base), note.text, () => {});
}

/** Call once the manifest lists that base. */
export function noteForBase(disk: Disk, config: Config, base: string): void {
  disk.rename(draftOf(config, base), logPlace(config).note, () => {});
}

export function removeDrafts(disk: Disk, config: Config): void {
  const { folder, note } = logPlace(config);
  for (const name of disk.list(folder) ?? [])
    if (`${folder}/${name}`.startsWith(`${note}.`)) disk.remove(`${folder}/${name}`);
}
