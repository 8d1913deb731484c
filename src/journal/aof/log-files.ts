/**
 * Tracks the files that make up the append-only log: the manifest in `appenddirname`, and the parts
 * that it lists.
 *
 * The manifest always lists a complete log: a file is listed after it is created and before it is
 * written to, and is removed only when no manifest lists it.
 *
 * After a failed sync, a restarted server may read data from the kernel's cache that the disk
 * lacks, and its own sync then succeeds. An empty marker file beside the part tells that server
 * about the failure. The marker needs no sync, since it matters only while the cache lasts.
 */
import type { Config } from "../../config/config.ts";
import type { Disk, Done } from "../../env/files/disk.ts";
import { saveFile } from "../../env/files/save-file.ts";
import {
  baseName,
  incrementName,
  isPartName,
  type LogPart,
  logPlace,
  type Manifest,
  manifestName,
  NO_PARTS,
  nextIncrement,
  readManifest,
  writeManifest,
} from "./manifest.ts";

const DAMAGE_MARK = ".sync-failed";

function partsOf({ base, increments }: Manifest): readonly LogPart[] {
  return base === null ? increments : [base, ...increments];
}

export class LogFiles {
  manifest: Manifest = NO_PARTS;
  /** Parts listed by manifests that were renamed into place but could not be synced. */
  private readonly perhapsNamed: Map<string, LogPart> = new Map();
  /**
   * Files that are never overwritten or removed, since a lost or damaged manifest may have listed
   * them. Null if the folder cannot be listed, in which case any file may be one of them.
   */
  private unknown: readonly string[] | null = [];
  /** The manifest on disk cannot be parsed. A hard link preserves it when it is replaced. */
  private isDamaged = false;
  private readonly disk: Disk;
  private readonly config: Config;
  private readonly warn: (text: string) => void;

  constructor(disk: Disk, config: Config, warn: (text: string) => void) {
    this.warn = warn;
    this.disk = disk;
    this.config = config;
  }

  private get fileName(): string {
    return this.config.text("appendfilename");
  }

  private get folder(): string {
    return logPlace(this.config).folder;
  }

  pathOf(name: string): string {
    return `${this.folder}/${name}`;
  }

  /** The single log file used before Redis 7. */
  private get oldPath(): string {
    return logPlace(this.config).single;
  }

  /** Reads the manifest, if there is one. Returns an error or null. */
  read(): string | null {
    const name = manifestName(this.fileName);
    const read = this.disk.readText(this.pathOf(name));
    let manifest: Manifest | string = this.manifest;
    if (read.ok) manifest = readManifest(read.file);
    else if (!read.isMissing) manifest = read.error;
    this.isDamaged = read.ok && typeof manifest === "string";
    if (typeof manifest === "string") {
      this.unknown = this.disk.list(this.folder);
      return `${name}: ${manifest}`;
    }
    this.manifest = manifest;
    this.findUnknown();
    return null;
  }

  private findUnknown(): void {
    // One flipped bit can mark a needed part as history, so history files count as unknown too.
    const named = this.parts.map((part) => part.name);
    const known = this.unknown ?? [];
    const isUnknown = (name: string): boolean =>
      isPartName(this.fileName, name) &&
      !named.includes(name) &&
      this.disk.sizeOf(this.pathOf(name)) !== 0;
    this.unknown = this.disk.list(this.folder)?.filter(isUnknown) ?? null;
    for (const name of this.unknown ?? []) {
      if (!known.includes(name))
        this.warn(`${this.pathOf(name)} is no part of the log: it is neither loaded nor removed`);
    }
  }

  /**
   * Adopts Redis 6's single file as the base. The manifest is written first, so this can be
   * repeated after a crash.
   */
  adoptOld(done: Done): void {
    const { disk, fileName, oldPath } = this;
    const path = this.pathOf(fileName);
    const isHalfDone = this.manifest.base?.name === fileName && disk.sizeOf(path) === 0;
    const move: Done = (error) => (error === null ? disk.rename(oldPath, path, done) : done(error));
    if (disk.sizeOf(oldPath) === 0 || !(this.isEmpty || isHalfDone)) {
      done(null);
      return;
    }
    const problem = this.makeFolder();
    if (isHalfDone || problem !== null) move(problem);
    else this.rebase({ name: fileName, sequence: 1 }, null, move);
  }

  get isEmpty(): boolean {
    return this.manifest.base === null && this.manifest.increments.length === 0;
  }

  /** The files to load, in their order. */
  get parts(): readonly LogPart[] {
    return partsOf(this.manifest);
  }

  /** Names the next incremental part, avoiding any name that a manifest may list. */
  nextPart(): LogPart {
    let sequence = nextIncrement(this.manifest);
    while (this.isTaken(incrementName(this.fileName, sequence))) sequence++;
    return { name: incrementName(this.fileName, sequence), sequence };
  }

  nextBase(): LogPart {
    let sequence = (this.manifest.base?.sequence ?? 0) + 1;
    while (this.isTaken(baseName(this.fileName, sequence))) sequence++;
    return { name: baseName(this.fileName, sequence), sequence };
  }

  private isTaken(name: string): boolean {
    return this.mayName(name) || (this.unknown === null && this.exists(name) === true);
  }

  /** Whether the log's folder has this file; null if the system cannot tell. */
  private exists(name: string): boolean | null {
    const names = this.disk.list(this.folder);
    if (names !== null) return names.includes(name);
    const opened = this.disk.openInput(this.pathOf(name));
    if (!opened.ok) return opened.isMissing ? false : null;
    opened.file.close();
    return true;
  }

  /** Whether the manifest on disk may list this file even though `this.manifest` does not. */
  mayName(name: string): boolean {
    return this.perhapsNamed.has(name) || this.unknown?.includes(name) === true;
  }

  has({ name }: LogPart): boolean {
    return this.exists(name) === true;
  }

  /**
   * Checks that a new part can be created, and leaves no file behind. Returns the error, or null.
   */
  tryMaking({ name }: LogPart): string | null {
    const opened = this.disk.openOutput(this.pathOf(name), 0);
    if (!opened.ok) return opened.error;
    opened.file.close();
    this.disk.remove(this.pathOf(name));
    return null;
  }

  /** Creates an empty part and adds it to the manifest. */
  addPart(part: LogPart, done: Done): void {
    const { manifest } = this;
    this.secure(part, 0, (error) => {
      if (error === null)
        this.write({ ...manifest, increments: [...manifest.increments, part] }, done);
      else done(error);
    });
  }

  /**
   * Adds the first part after a base. The base was the last file, so it may have a torn end after
   * `baseBytes`.
   */
  addFirstPart(baseBytes: number, done: Done): void {
    this.secure(this.manifest.base!, baseBytes, (error) => {
      if (error === null) this.addPart(this.nextPart(), done);
      else done(error);
    });
  }

  /** Ensures that a part exists, is `size` bytes long, and is synced. */
  secure(part: LogPart, size: number, done: Done): void {
    const opened = this.disk.openOutput(this.pathOf(part.name), size);
    if (!opened.ok) {
      done(opened.error);
      return;
    }
    opened.file.sync((error) => {
      opened.file.close();
      if (error !== null && size > 0) this.markDamaged(this.pathOf(part.name));
      done(error);
    });
  }

  markDamaged(path: string): void {
    const opened = this.disk.openOutput(path + DAMAGE_MARK, 0);
    if (opened.ok) opened.file.close();
  }

  /** True if a part has the marker of a failed sync, or if the system cannot tell. */
  get hasDamagedPart(): boolean {
    return this.parts.some(({ name }) => this.exists(name + DAMAGE_MARK) !== false);
  }

  private remove(name: string): void {
    this.disk.remove(this.pathOf(name));
    this.disk.remove(this.pathOf(name) + DAMAGE_MARK);
  }

  /** Installs a new base and removes the parts it covers: those before `first`, or all if null. */
  rebase(base: LogPart, first: LogPart | null, done: Done): void {
    const { manifest } = this;
    const isNeeded = ({ sequence }: LogPart): boolean =>
      first !== null && sequence >= first.sequence;
    const increments = manifest.increments.filter(isNeeded);
    if (increments.length === 0 && first !== null) increments.push(first);
    const old = manifest.increments.filter((part) => !isNeeded(part));
    const history = manifest.base === null ? old : [manifest.base, ...old];
    this.write({ base, increments, history }, (error) => {
      if (error !== null) {
        done(error);
        return;
      }
      for (const { name } of history) this.remove(name);
      this.write({ base, increments, history: [] }, done);
    });
  }

  /**
   * Replaces the whole log with `base` and an empty `part`. Unlike `addPart` plus `rebase`, this
   * never lists the new part after the old last part, which may have a torn end.
   */
  replaceAll(base: LogPart, part: LogPart, done: Done): void {
    const rebased: Done = (error) => done(this.manifest.base === base ? null : error);
    this.secure(part, 0, (error) =>
      error === null ? this.rebase(base, part, rebased) : done(error),
    );
  }

  /** Removes the files of a rewrite that never made it into the manifest. */
  removeUnnamed(made: readonly LogPart[]): void {
    for (const { name } of made) {
      if (this.perhapsNamed.has(name)) continue;
      if (!this.parts.some((part) => part.name === name)) this.remove(name);
    }
  }

  makeFolder(): string | null {
    return this.disk.makeFolder(this.folder);
  }

  private write(manifest: Manifest, done: Done): void {
    const path = this.pathOf(manifestName(this.fileName));
    if (this.isDamaged) this.disk.link(path, `${path}.damaged`);
    this.isDamaged = false;
    const rename: Disk["rename"] = (from, to, renamed) =>
      this.disk.rename(from, to, (error) => {
        const isInPlace = error !== null && (this.disk.sizeOf(from) ?? 0) === 0;
        if (isInPlace) for (const part of partsOf(manifest)) this.perhapsNamed.set(part.name, part);
        renamed(error);
      });
    saveFile({ ...this.disk, rename }, path, writeManifest(manifest), (error) => {
      if (error === null) {
        const doubtful = [...this.perhapsNamed.values()];
        this.manifest = manifest;
        this.perhapsNamed.clear();
        this.removeUnnamed(doubtful);
      }
      done(error);
    });
  }
}
