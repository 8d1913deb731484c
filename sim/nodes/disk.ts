/**
 * A disk that promises only what was synced. A power cut keeps any part of the rest: a file ends at
 * any byte, a later sector may be there without an earlier one, and each name is the old or the
 * new. As on Linux, a failed sync drops its pages, and the next one succeeds without them.
 */
import type { Random } from "../../src/base/random.ts";
import { type Disk, type DiskFile, type Done, mapOpened } from "../../src/env/files/disk.ts";
import { folderOf, MemoryDisk, MemoryFile } from "../../src/env/files/memory-disk.ts";

/** Small, since the files of a run are. */
const SECTOR_BYTES = 64;
const REFUSED = "Too many open files";

export class FaultyDisk extends MemoryDisk {
  /**
   * "failing": every sync of a file fails. "hung": no background call returns. "refusing": some
   * opens, links, renames, deletions and syncs of folders fail.
   */
  state: "sound" | "slow" | "full" | "failing" | "hung" | "refusing" = "sound";
  /** Of all files together. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  /** As set by `ulimit -f`. */
  fileBytesMax: number = Number.POSITIVE_INFINITY;
  /** Files in which a power cut has left a sector of zeros. */
  readonly holed: Set<MemoryFile> = new Set();
  /** Single calls that fail, as when the process is out of descriptors. */
  refuses: (call: "open" | "link" | "sync name", path: string) => boolean = () => false;
  /** Runs within each write, which lasts until it returns. */
  duringWrite: () => void = () => {};
  /** Called when `erase` has removed a snapshot or a part of the AOF. */
  onDataErased: () => void = () => {};
  private readonly random: Random;
  private durable: Map<string, MemoryFile> = new Map();
  /** Null if the length of a sync does not depend on its bytes. */
  private throughput: { bytesPerMs: number; freeAtMs: number; nowMs(): number } | null = null;

  constructor(random: Random) {
    super();
    this.random = random;
  }

  override view(later: (run: () => void) => void): Disk {
    const disk = super.view(later);
    const refused = { ok: false, isMissing: false, error: REFUSED } as const;
    return {
      ...disk,
      link: (from, to) =>
        this.refuses("link", from) || this.refusesAny() ? REFUSED : disk.link(from, to),
      openOutput: (path, kept) =>
        this.refuses("open", path) || this.refusesAny()
          ? refused
          : mapOpened(disk.openOutput(path, kept), (file) => this.queued(file, path, later)),
      move: (from, to) => (this.refusesAny() ? REFUSED : disk.move(from, to)),
      remove: (path) => (this.refusesAny() ? REFUSED : disk.remove(path)),
      rename: (from, to, done) =>
        this.refusesAny() ? later(() => done(REFUSED)) : disk.rename(from, to, done),
    };
  }

  /** From now on syncs share the device: each waits for its own bytes, and those of earlier ones. */
  limit(bytesPerMs: number, nowMs: () => number): void {
    this.throughput = { bytesPerMs, freeAtMs: 0, nowMs };
  }

  private queued(output: DiskFile, path: string, later: (run: () => void) => void): DiskFile {
    const file = this.files.get(path)!;
    const sync = (done: Done): void => {
      const { throughput } = this;
      if (throughput === null) return void output.sync(done);
      const beginsMs = Math.max(throughput.freeAtMs, throughput.nowMs());
      const endsMs = beginsMs + (file.size - file.synced) / throughput.bytesPerMs;
      throughput.freeAtMs = endsMs;
      const poll = (): void => (throughput.nowMs() < endsMs ? later(poll) : output.sync(done));
      later(poll);
    };
    return { ...output, sync };
  }

  private refusesAny(): boolean {
    return this.state === "refusing" && this.random.chance(0.3);
  }

  get usedBytes(): number {
    const files = new Set([...this.files.values(), ...this.scratchFiles.values()]);
    return [...files].reduce((sum, { size }) => sum + size, 0);
  }

  protected override get freeBytes(): number {
    const { capacityBytes } = this;
    return Number.isFinite(capacityBytes) ? capacityBytes - this.usedBytes : capacityBytes;
  }

  delayMs(): number {
    return this.random.float() * (this.state === "slow" ? 300 : 3);
  }

  protected override append(file: MemoryFile, bytes: Uint8Array): string | null {
    this.duringWrite();
    if (file.size + bytes.length > this.fileBytesMax) {
      file.append(bytes.subarray(0, Math.max(0, this.fileBytesMax - file.size)));
      return "File too large";
    }
    if (bytes.length > this.freeBytes && this.state !== "full") return "No space left on device";
    if (this.state !== "full") return super.append(file, bytes);
    file.append(bytes.subarray(0, this.random.below(bytes.length + 1)));
    return "No space left on device";
  }

  /** Blocking and background syncs take turns. */
  protected override syncsFast(file: MemoryFile): boolean {
    return this.state === "sound" && this.throughput === null && file.size % 3 === 0;
  }

  /** As on ext4 and XFS, the sync of a new file keeps its name too. */
  protected override sync(file: MemoryFile, size: number): string | null {
    for (const [path, named] of this.files) if (named === file) this.durable.set(path, file);
    const { synced } = file;
    super.sync(file, size);
    if (this.state !== "failing") return null;
    if (file.synced > synced) file.lost.push([synced, file.synced]);
    return "Input/output error";
  }

  protected override syncName(path: string): string | null {
    if (this.refuses("sync name", path) || this.refusesAny()) return REFUSED;
    this.settleNames((other) => folderOf(other) === folderOf(path));
    return null;
  }

  private settleNames(isKept: (path: string) => boolean): void {
    for (const path of new Set([...this.durable.keys(), ...this.files.keys()])) {
      if (!isKept(path)) continue;
      const file = this.files.get(path);
      if (file === undefined) this.durable.delete(path);
      else this.durable.set(path, file);
    }
  }

  get dataPaths(): string[] {
    return [...this.files.keys()].filter((path) => /\.(rdb|aof)$/.test(path));
  }

  erase(isErased: (path: string) => boolean): void {
    if (this.dataPaths.some(isErased)) this.onDataErased();
    for (const files of [this.files, this.durable])
      for (const path of files.keys()) if (isErased(path)) files.delete(path);
  }

  /** Returns a function that puts these files back as they are now. */
  keep(isKept: (path: string) => boolean): () => void {
    const copies = new Map<string, MemoryFile>();
    for (const [path, { bytes }] of this.files) {
      if (!isKept(path)) continue;
      copies.set(path, new MemoryFile());
      copies.get(path)!.append(bytes);
    }
    return () => {
      this.erase(isKept);
      for (const [path, copy] of copies) this.files.set(path, copy);
    };
  }

  cutPower(): void {
    const { random } = this;
    this.settleNames(() => random.chance(0.5));
    // A rename is atomic, so no file keeps two names.
    for (const [path, file] of this.durable) {
      const isTwin = [...this.durable.values()].filter((other) => other === file).length > 1;
      if (isTwin && this.files.get(path) !== file) this.durable.delete(path);
    }
    this.files = new Map(this.durable);
    for (const file of this.files.values()) {
      file.truncate(file.synced + random.below(file.size - file.synced + 1));
      const room = file.size - file.synced - SECTOR_BYTES;
      if (room > 0 && random.chance(0.7)) {
        const at = file.synced + random.below(room);
        file.bytes.fill(0, at, at + SECTOR_BYTES);
        this.holed.add(file);
      }
      for (const [at, end] of file.lost.splice(0)) {
        file.bytes.fill(0, at, end);
        this.holed.add(file);
      }
      file.synced = file.size;
    }
  }
}
