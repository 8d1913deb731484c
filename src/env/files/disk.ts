/**
 * Files of the dataset. What may take long (reading, writing, syncing) comes back as a call, so
 * that nobody waits for a slow disk; what is about names alone is done at once. The simulator and
 * tests have their own.
 *
 * Text is binary: one character per byte. Errors are the system's words.
 */

import {
  close,
  closeSync,
  constants,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  linkSync,
  mkdirSync,
  read,
  readdirSync,
  readFileSync,
  readSync,
  rmdirSync,
  statSync,
  write,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { performance } from "node:perf_hooks";
import { fromBinary, toBinary } from "../../base/bytes.ts";
import { errorText } from "../config-host.ts";
import { freeInBackground } from "./background-deletion.ts";
import { openFile, renameFile, unlinkFile } from "./blocked-files.ts";
import { type Lendable, systemDescriptors } from "./descriptors.ts";
import { identityOf, isReadOnly, readEnd, replaceError } from "./file-probes.ts";
import { type ScratchFiles, systemScratch } from "./scratch-file.ts";
import { syncFolder, syncFolderNow } from "./sync-folder.ts";

export type Done = (error: string | null) => void;

/** A file that is written at its end. The next call is made once the last one has come back. */
export type OutputFile = {
  /** Bytes in it when it was opened. */
  readonly size: number;
  /** `bytes` must stay as they are until this has come back. */
  append(bytes: Uint8Array, done: Done): void;
  /** All that was appended outlives the machine once this has come back. */
  sync(done: Done): void;
  close(): void;
};

/**
 * An `OutputFile` on a disk. Its blocking calls may overlap a `sync`, and a failure to write the
 * file's pages is then reported to both. Later syncs may succeed without those pages.
 */
export type DiskFile = OutputFile &
  Lendable & {
    /** Like `append`, but blocks until the kernel has the bytes. Returns the error, or null. */
    appendNow(bytes: Uint8Array): string | null;
    /** Like `sync`, but blocks. Returns the error, or null. */
    syncNow(): string | null;
    /** The last sync was so fast that blocking for the next one will hardly be noticed. */
    syncsFast(): boolean;
  };

/** A file that is read from its start on. */
export type InputFile = {
  readonly size: number;
  /** Reads what comes next, as far as it has room; 0 bytes at the end. */
  read(into: Uint8Array, done: (bytes: number, error: string | null) => void): void;
  close(): void;
};

export type Opened<File> =
  | { readonly ok: true; readonly file: File }
  | { readonly ok: false; readonly error: string; readonly isMissing: boolean };

export type Disk = {
  /** A short file, at once. */
  readText(path: string): Opened<string>;
  openInput(path: string): Opened<InputFile>;
  /** Makes the file if there is none, and keeps the first `kept` bytes of one that there is. */
  openOutput(path: string, kept: number): Opened<DiskFile>;
  /** Takes the place of `to` at once or not at all, whatever happens to the machine. */
  rename(from: string, to: string, done: Done): void;
  /** Bytes in a file, 0 if there is none; null if the system cannot tell. */
  sizeOf(path: string): number | null;
  /** When a file was last written, in Unix milliseconds; 0 if the system cannot tell. */
  modifiedMs(path: string): number;
  /** A number that no other folder has, not even a copy; 0 if the system cannot tell. */
  identityOf(folder: string): number;
  /** Up to `length` bytes from one end of a file, at once; none if it cannot be read. */
  readEnd(path: string, end: "head" | "tail", length: number): Uint8Array;
  /** Whether the path exists, and this process may not write there. */
  isReadOnly(path: string): boolean;
  /** Why no rename could replace this file although its folder can be written, or null. */
  replaceError(path: string): string | null;
  /** As `rename`, at once, and only as durable as the system makes it. */
  move(from: string, to: string): string | null;
  /** Gives a file a second name, which must be free. */
  link(from: string, to: string): string | null;
  /** It may be missing. */
  remove(path: string): string | null;
  /** Names in a folder; none if there is no such folder, and null if the system cannot tell. */
  list(folder: string): readonly string[] | null;
  /** It may be there. */
  makeFolder(path: string): string | null;
  /** Does nothing unless the folder is empty. */
  removeFolder(path: string): void;
  readonly scratch: ScratchFiles;
};

/** Adds the remedy to an error that says that a file of `dir` belongs to another user. */
export function withRemedy(error: string, dir: string): string {
  const user = process.getuid?.();
  if (user === undefined || !error.includes("Permission denied")) return error;
  return (
    `${error}. This server runs as user ${user}: run it as the owner of ${dir} (in a container, ` +
    `with --user), or hand the folder over with chown -R ${user} ${dir}`
  );
}

const FILE_MODE = 0o644;
const FOLDER_MODE = 0o755;

/** How the system is called: with the thread waiting, or with a call back from its event loop. */
type Calls = {
  write(file: number, bytes: Uint8Array, done: (error: unknown, written: number) => void): void;
  read(file: number, into: Uint8Array, done: (error: unknown, bytes: number) => void): void;
  sync(file: number, done: (error: unknown) => void): void;
  syncFolder(path: string, done: (error: unknown) => void): void;
  close(file: number): void;
};

const IN_BACKGROUND: Calls = {
  write: (file, bytes, done) => write(file, bytes, done),
  read: (file, into, done) => read(file, into, 0, into.length, null, done),
  sync: (file, done) => fdatasync(file, done),
  syncFolder,
  close: (file) => close(file, () => {}),
};

const AT_ONCE: Calls = {
  write: (file, bytes, done) => attempt(() => writeSync(file, bytes), done),
  read: (file, into, done) => attempt(() => readSync(file, into), done),
  sync: (file, done) => attempt(() => fdatasyncSync(file), done),
  syncFolder: (path, done) => done(syncFolderNow(path)),
  close: (file) => closeSync(file),
};

function attempt<T>(run: () => T, done: (error: unknown, value: T) => void): void {
  let value: T;
  try {
    value = run();
  } catch (error) {
    done(error, 0 as T);
    return;
  }
  done(null, value);
}

/** Null, or the system's words for what went wrong. */
function errorOf(run: () => void): string | null {
  try {
    run();
    return null;
  } catch (error) {
    return errorText(error);
  }
}

export const FAST_SYNC_MS = 2;

type OpenedAtEnd = { readonly file: number; readonly twin: number; readonly size: number };

class SystemOutput implements DiskFile {
  readonly size: number;
  private lastSyncMs: number = Number.POSITIVE_INFINITY;
  private recall: (() => void) | null = null;
  private isOpen = true;
  private readonly file: number;
  /** For `sync`. Linux reports a lost page once for each descriptor. */
  private readonly twin: number;
  private readonly calls: Calls;

  constructor({ file, size, twin }: OpenedAtEnd, calls: Calls) {
    this.file = file;
    this.twin = twin;
    this.size = size;
    this.calls = calls;
  }

  append(bytes: Uint8Array, done: Done): void {
    this.recall?.();
    this.calls.write(this.file, bytes, (error, written) => {
      if (error !== null) done(errorText(error));
      else if (written < bytes.length) this.append(bytes.subarray(written), done);
      else done(null);
    });
  }

  sync(done: Done): void {
    const beganMs = performance.now();
    this.calls.sync(this.twin, (error) => {
      this.lastSyncMs = performance.now() - beganMs;
      done(error === null ? null : errorText(error));
    });
  }

  appendNow(bytes: Uint8Array): string | null {
    this.recall?.();
    return systemDescriptors.append(this.file, bytes, 0, bytes.length);
  }

  syncNow(): string | null {
    const beganMs = performance.now();
    const error = systemDescriptors.sync(this.file);
    this.lastSyncMs = performance.now() - beganMs;
    return error;
  }

  syncsFast(): boolean {
    return this.lastSyncMs <= FAST_SYNC_MS;
  }

  lend(recall: () => void): number {
    this.recall = recall;
    return this.isOpen ? this.file : -1;
  }

  close(): void {
    this.recall?.();
    this.isOpen = false;
    this.calls.close(this.file);
    this.calls.close(this.twin);
  }
}

class SystemInput implements InputFile {
  readonly size: number;
  private readonly file: number;
  private readonly calls: Calls;

  constructor(file: number, calls: Calls) {
    this.file = file;
    this.size = fstatSync(file).size;
    this.calls = calls;
  }

  read(into: Uint8Array, done: (bytes: number, error: string | null) => void): void {
    this.calls.read(this.file, into, (error, bytes) => {
      if (error === null) done(bytes, null);
      else done(0, errorText(error));
    });
  }

  close(): void {
    this.calls.close(this.file);
  }
}

function opened<File>(open: () => File): Opened<File> {
  try {
    return { ok: true, file: open() };
  } catch (error) {
    const isMissing = (error as { code?: string }).code === "ENOENT";
    return { ok: false, error: errorText(error), isMissing };
  }
}

/** Opens the file twice, since Windows cannot truncate one that is open for appending. */
function openAtEnd(path: string, kept: number): OpenedAtEnd {
  const twin = openFile(fromBinary(path), constants.O_WRONLY | constants.O_CREAT, FILE_MODE);
  try {
    const found = fstatSync(twin).size;
    const size = Math.min(found, kept);
    if (size < found) ftruncateSync(twin, size);
    return {
      file: openFile(fromBinary(path), constants.O_WRONLY | constants.O_APPEND),
      twin,
      size,
    };
  } catch (error) {
    closeSync(twin);
    throw error;
  }
}

function replace(from: string, to: string): void {
  freeInBackground(fromBinary(to), () => renameFile(fromBinary(from), fromBinary(to)));
}

function systemDisk(calls: Calls): Disk {
  return {
    readText: (path) => opened(() => readFileSync(fromBinary(path), "latin1")),
    openInput: (path) => opened(() => new SystemInput(openFile(fromBinary(path), "r"), calls)),
    openOutput: (path, kept) => opened(() => new SystemOutput(openAtEnd(path, kept), calls)),
    rename(from, to, done) {
      const error = errorOf(() => replace(from, to));
      if (error !== null) {
        done(error);
        return;
      }
      calls.syncFolder(dirname(fromBinary(to)), (failure) => {
        done(failure === null ? null : errorText(failure));
      });
    },
    sizeOf(path) {
      try {
        return statSync(fromBinary(path), { throwIfNoEntry: false })?.size ?? 0;
      } catch (error) {
        return (error as { code?: string }).code === "ENOTDIR" ? 0 : null;
      }
    },
    modifiedMs(path) {
      const found = opened(() => statSync(fromBinary(path)).mtimeMs);
      return found.ok ? found.file : 0;
    },
    readEnd: (path, end, length) => readEnd(fromBinary(path), end === "tail", length),
    identityOf: (folder) => identityOf(fromBinary(folder)),
    isReadOnly: (path) => isReadOnly(fromBinary(path)),
    replaceError: (path) => replaceError(fromBinary(path)),
    move: (from, to) => errorOf(() => replace(from, to)),
    link: (from, to) => errorOf(() => linkSync(fromBinary(from), fromBinary(to))),
    remove(path) {
      try {
        freeInBackground(fromBinary(path), () => unlinkFile(fromBinary(path)));
      } catch (error) {
        if ((error as { code?: string }).code !== "ENOENT") return errorText(error);
      }
      return null;
    },
    list(folder) {
      try {
        return readdirSync(fromBinary(folder)).map((name) => toBinary(name));
      } catch (error) {
        const { code } = error as { code?: string };
        return code === "ENOENT" || code === "ENOTDIR" ? [] : null;
      }
    },
    makeFolder: (path) =>
      errorOf(() => mkdirSync(fromBinary(path), { recursive: true, mode: FOLDER_MODE })),
    removeFolder: (path) => void errorOf(() => rmdirSync(fromBinary(path))),
    scratch: systemScratch,
  };
}

/** Calls come back from the event loop. */
export const backgroundDisk: Disk = systemDisk(IN_BACKGROUND);

/** Calls come back before they return, and this thread does nothing else meanwhile. */
export const waitingDisk: Disk = systemDisk(AT_ONCE);

/** A disk that works as `disk` does, and leaves it to `later` to call back. */
export function deferredDisk(disk: Disk, later: (run: () => void) => void): Disk {
  const deferred =
    <Values extends unknown[]>(done: (...values: Values) => void) =>
    (...values: Values): void =>
      later(() => done(...values));
  return {
    ...disk,
    rename: (from, to, done) => disk.rename(from, to, deferred(done)),
    openInput: (path) =>
      mapOpened(disk.openInput(path), (file) => ({
        size: file.size,
        read: (into, done) => file.read(into, deferred(done)),
        close: () => file.close(),
      })),
    openOutput: (path, kept) =>
      mapOpened(disk.openOutput(path, kept), (file) => ({
        size: file.size,
        append: (bytes, done) => file.append(bytes, deferred(done)),
        sync: (done) => file.sync(deferred(done)),
        appendNow: (bytes) => file.appendNow(bytes),
        syncNow: () => file.syncNow(),
        syncsFast: () => file.syncsFast(),
        lend: (recall) => file.lend(recall),
        close: () => file.close(),
      })),
  };
}

export function mapOpened<File>(result: Opened<File>, wrap: (file: File) => File): Opened<File> {
  return result.ok ? { ok: true, file: wrap(result.file) } : result;
}
