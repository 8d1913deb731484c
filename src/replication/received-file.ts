/**
 * The file that receives the snapshot of a full sync. Once loaded, it replaces this server's own
 * snapshot, so that a restart does not go back to the data from before the sync.
 */
import type { OutputFile } from "../env/files/disk.ts";
import { syncedIncrementally } from "../env/files/incremental-sync.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import { NOTES_AUX_FIELD } from "../journal/position-notes.ts";
import { FILE_END_BYTES, fileEndWithAuxField } from "../rdb/file.ts";

/** The length of the mark that ends a snapshot of unknown size. */
const MARK_BYTES = 40;

/** Whether a disk-based full sync leaves this server with a snapshot file. */
export function keepsSyncFiles({ context, disk, hosting, pathOf }: JournalDeps): boolean {
  const { cluster, config, groups } = context;
  const name = config.text("dbfilename");
  if (name === "") return false;
  if (config.text("save") !== "") return true;
  if (config.flag("rdb-del-sync-files")) return false;
  // Two kinds of server keep the file only if they already have a snapshot. An embedded store
  // creates no file unless asked. Members of a cluster or quorum that restart with old snapshots
  // would elect each other, whereas without data they wait for the other members.
  return (hosting.mayLeaveFiles && (cluster ?? groups) === null) || disk.sizeOf(pathOf(name)) !== 0;
}

export class ReceivedFile {
  readonly path: string;
  readonly isKept: boolean;
  private readonly parts: JournalDeps;
  private markBytes = 0;
  private last: Uint8Array = new Uint8Array(0);
  private problem: string | null = null;
  /** Callbacks waiting for the fsync; null if none is running. */
  private afterSync: (() => void)[] | null = null;

  constructor(parts: JournalDeps) {
    const { context, pathOf } = parts;
    this.parts = parts;
    this.path = pathOf(`temp-${context.status.processId}.received`);
    this.isKept = keepsSyncFiles(parts);
  }

  /** Returns the output file, or an error. `size` is -1 if unknown. */
  open(size: number): OutputFile | string {
    const opened = this.parts.disk.openOutput(this.path, 0);
    if (!opened.ok) return opened.error;
    const file = this.isKept ? syncedIncrementally(opened.file) : opened.file;
    this.markBytes = size < 0 ? MARK_BYTES : 0;
    return {
      size: 0,
      append: (bytes, done) => {
        const most = FILE_END_BYTES + this.markBytes;
        this.last = Uint8Array.of(...this.last, ...bytes.subarray(-most)).subarray(-most);
        file.append(bytes, done);
      },
      sync: (done) => file.sync(done),
      close: () => file.close(),
    };
  }

  /** Called when loading begins. Syncs the file meanwhile, so that `finish` barely blocks. */
  loading(size: number): void {
    const opened = this.isKept ? this.parts.disk.openOutput(this.path, size) : null;
    if (opened === null) this.remove();
    if (!opened?.ok) return;
    const waiting: (() => void)[] = [];
    this.afterSync = waiting;
    opened.file.sync((error) => {
      opened.file.close();
      this.problem = error;
      this.afterSync = null;
      for (const run of waiting) run();
    });
  }

  whenSynced(run: () => void): void {
    if (this.afterSync === null) run();
    else this.afterSync.push(run);
  }

  /**
   * Completes the snapshot on disk, adding a member's position notes. Returns the error, or null.
   */
  finish(notes: string | null): string | null {
    if (this.problem !== null) return this.problem;
    const { disk } = this.parts;
    const end = this.last.subarray(0, FILE_END_BYTES);
    const size = disk.sizeOf(this.path) ?? 0;
    if (size < this.last.length) return "the received file is gone or cannot be examined";
    const opened = disk.openOutput(this.path, size - this.last.length);
    if (!opened.ok) return opened.error;
    const { file } = opened;
    const error =
      file.appendNow(notes === null ? end : fileEndWithAuxField(end, NOTES_AUX_FIELD, notes)) ??
      file.syncNow();
    file.close();
    return error;
  }

  remove(): void {
    this.parts.disk.remove(this.path);
  }
}
