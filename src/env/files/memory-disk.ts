/** Files in memory. They outlive a node that is killed, as those of a real disk do. */

import type { Disk, DiskFile, InputFile, Opened } from "./disk.ts";
import type { MemoryDescriptors } from "./memory-descriptors.ts";
import type { ScratchFiles } from "./scratch-file.ts";

const MISSING = { ok: false, error: "No such file or directory", isMissing: true } as const;

const CLOSED = "Bad file descriptor";

export class MemoryFile {
  size = 0;
  /** The first so many bytes would outlive a power cut. */
  synced = 0;
  modifiedMs = 0;
  /** The errors of its syncs so far. */
  readonly syncErrors: string[] = [];
  /** Ranges that a failed sync has dropped. Reads still find them, but the disk has zeros. */
  lost: (readonly [number, number])[] = [];
  private buffer = Buffer.alloc(0);

  get bytes(): Buffer {
    return this.buffer.subarray(0, this.size);
  }

  append(bytes: Uint8Array): void {
    const size = this.size + bytes.length;
    if (size > this.buffer.length) this.buffer = Buffer.concat([this.bytes], 2 * size);
    this.buffer.set(bytes, this.size);
    this.size = size;
  }

  truncate(size: number): void {
    this.size = Math.min(this.size, size);
    this.synced = Math.min(this.synced, size);
    this.lost = this.lost.filter(([at]) => at < size).map(([at, end]) => [at, Math.min(end, size)]);
  }
}

type Later = (run: () => void) => void;

export class MemoryDisk {
  files: Map<string, MemoryFile> = new Map();
  /** Null if its files cannot be lent. */
  descriptors: MemoryDescriptors | null = null;
  /** The open files without a name, by descriptor. */
  readonly scratchFiles: Map<number, MemoryFile> = new Map();
  /** The clock that dates the files. */
  unixMs: () => number = () => 0;
  private lastScratch = 0;

  /** The disk as a node sees it. `later` runs the slow calls, and so decides how long they take. */
  view(later: Later): Disk {
    return {
      readText: (path) => this.open(path, (file) => file.bytes.toString("latin1")),
      openInput: (path) => this.open(path, (file) => input(file, later)),
      openOutput: (path, kept) => ({ ok: true, file: this.output(path, kept, later) }),
      rename: (from, to, done) => {
        const error = this.move(from, to);
        later(() => done(error ?? this.syncName(to)));
      },
      sizeOf: (path) => this.files.get(path)?.size ?? 0,
      modifiedMs: (path) => this.files.get(path)?.modifiedMs ?? 0,
      identityOf: () => 0,
      readEnd: (path, end, length) => {
        const bytes = this.files.get(path)?.bytes ?? new Uint8Array(0);
        return new Uint8Array(end === "head" ? bytes.subarray(0, length) : bytes.subarray(-length));
      },
      isReadOnly: () => false,
      replaceError: () => null,
      removeFolder: () => {},
      move: (from, to) => this.move(from, to),
      link: (from, to) => {
        const file = this.files.get(from);
        if (file !== undefined) this.files.set(to, file);
        return file === undefined ? MISSING.error : null;
      },
      remove: (path) => {
        this.files.delete(path);
        return null;
      },
      list: (folder) =>
        [...this.files.keys()]
          .filter((path) => folderOf(path) === folder)
          .map((path) => path.slice(folder.length + 1)),
      makeFolder: () => null,
      scratch: this.scratch(),
    };
  }

  private scratch(): ScratchFiles {
    const { scratchFiles } = this;
    return {
      open: () => {
        scratchFiles.set(++this.lastScratch, new MemoryFile());
        return this.lastScratch;
      },
      write: (descriptor, bytes, position) => {
        const file = scratchFiles.get(descriptor)!;
        const missing = position + bytes.length - file.size;
        if (missing > 0 && this.append(file, new Uint8Array(missing)) !== null) return false;
        file.bytes.set(bytes, position);
        return true;
      },
      read: (descriptor, into, position) =>
        scratchFiles.get(descriptor)!.bytes.copy(into, 0, position) === into.length,
      close: (descriptor) => void scratchFiles.delete(descriptor),
      freeBytes: () => this.freeBytes,
    };
  }

  protected get freeBytes(): number {
    return Number.POSITIVE_INFINITY;
  }

  protected append(file: MemoryFile, bytes: Uint8Array): string | null {
    file.append(bytes);
    file.modifiedMs = this.unixMs();
    return null;
  }

  protected sync(file: MemoryFile, size: number): string | null {
    file.synced = Math.min(Math.max(file.synced, size), file.size);
    return null;
  }

  protected syncsFast(_file: MemoryFile): boolean {
    return false;
  }

  /** Syncs the folder that has this path. */
  protected syncName(_path: string): string | null {
    return null;
  }

  private open<File>(path: string, make: (file: MemoryFile) => File): Opened<File> {
    const file = this.files.get(path);
    return file === undefined ? MISSING : { ok: true, file: make(file) };
  }

  private output(path: string, kept: number, later: Later): DiskFile {
    const file = this.files.getOrInsertComputed(path, () => new MemoryFile());
    if (kept === 0 || kept < file.size) file.modifiedMs = this.unixMs();
    file.truncate(kept);
    let isOpen = true;
    let descriptor = -1;
    let recall = (): void => {};
    // A call of a killed node must not reach the file after the next node has opened it.
    const slow = (work: () => string | null, done: (error: string | null) => void): void =>
      later(() => done(isOpen ? work() : CLOSED));
    const [syncInBackground, syncBlocking] = [this.syncer(file), this.syncer(file)];
    const output: DiskFile = {
      size: file.size,
      append: (bytes, done) => slow(() => this.append(file, bytes), done),
      sync: (done) => {
        // Only what was appended before the call is promised.
        const { size } = file;
        slow(() => syncInBackground(size), done);
      },
      appendNow: (bytes) => (isOpen ? this.append(file, bytes) : CLOSED),
      syncNow: () => (isOpen ? syncBlocking(file.size) : CLOSED),
      syncsFast: () => this.syncsFast(file),
      lend: (given) => {
        recall = given;
        if (isOpen && descriptor < 0) descriptor = this.descriptors?.open(output) ?? -1;
        return descriptor;
      },
      close: () => {
        recall();
        this.descriptors?.close(descriptor);
        descriptor = -1;
        isOpen = false;
      },
    };
    return output;
  }

  /** Syncs through one descriptor, which reports each error of the file once. */
  private syncer(file: MemoryFile): (size: number) => string | null {
    const { syncErrors } = file;
    let seen = syncErrors.length;
    return (size) => {
      const error = this.sync(file, size);
      if (error !== null) syncErrors.push(error);
      const unseen = syncErrors[seen] ?? null;
      seen = syncErrors.length;
      return unseen;
    };
  }

  private move(from: string, to: string): string | null {
    const file = this.files.get(from);
    if (file === undefined) return MISSING.error;
    this.files.delete(from);
    this.files.set(to, file);
    return null;
  }
}

export function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}

function input(file: MemoryFile, later: Later): InputFile {
  let at = 0;
  return {
    size: file.size,
    read: (into, done) =>
      later(() => {
        const bytes = file.bytes.subarray(at, at + into.length);
        into.set(bytes);
        at += bytes.length;
        done(bytes.length, null);
      }),
    close: () => {},
  };
}
