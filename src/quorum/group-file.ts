/** A file with one record for each group, by prefix: `elect.meta` and `scopes.meta`. */
import type { Disk, Done } from "../env/files/disk.ts";
import { saveFile } from "../env/files/save-file.ts";
import { metaText, metaValues } from "../topology/meta-text.ts";

export class GroupFile<Entry> {
  private readonly disk: Disk;
  private readonly pathNow: () => string;
  /** Where it was last read or written. */
  private path: string;
  private values = new Map<string, string>();
  /** Callers whose change is not in the write under way. */
  private readonly waiting: Done[] = [];
  private isWriting = false;

  constructor(disk: Disk, pathNow: () => string) {
    this.disk = disk;
    this.pathNow = pathNow;
    this.path = pathNow();
  }

  /** Reads the file if there is one. Returns why the member must not start, or null. */
  load(): string | null {
    const { path } = this;
    const read = this.disk.readText(path);
    if (!read.ok) return read.isMissing ? null : `${path}: ${read.error}`;
    const values = metaValues(read.file);
    if (typeof values === "string") {
      return `${path} ${values} (remove it only while the other members have a primary)`;
    }
    this.values = values;
    return null;
  }

  get prefixes(): string[] {
    return [...this.values.keys()].map((key) => key.slice(0, -1));
  }

  get(prefix: string): Entry | null {
    return JSON.parse(this.values.get(`${prefix}*`) ?? "null") as Entry | null;
  }

  /** Calls back once the record is durable. Changes that come during a write share the next one. */
  set(prefix: string, entry: Entry, done: Done): void {
    this.values.set(`${prefix}*`, JSON.stringify(entry));
    this.waiting.push(done);
    this.write();
  }

  /** Writes the file again if `dir` has changed. */
  tick(): void {
    if (this.isWriting || this.values.size === 0 || this.path === this.pathNow()) return;
    this.waiting.push(() => {});
    this.write();
  }

  private write(): void {
    if (this.isWriting || this.waiting.length === 0) return;
    this.isWriting = true;
    const callers = this.waiting.splice(0);
    const path = this.pathNow();
    saveFile(this.disk, path, metaText(this.values), (error) => {
      if (error === null) this.path = path;
      this.isWriting = false;
      for (const done of callers) done(error);
      this.write();
    });
  }
}
