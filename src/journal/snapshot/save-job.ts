/** Writes a snapshot to a file while clients keep writing to the store. */
import type { Done } from "../../env/files/disk.ts";
import { ALL_KEYS, type KeyChoice } from "../../keyspace/key-choice.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { keyOf } from "../position-notes.ts";
import { beginRdb, NewRdbFile, newRdbWriter, syncedAsConfigured } from "./rdb-file.ts";
import { CANCELLED, SnapshotJob } from "./snapshot-job.ts";

/** Bytes per write. */
const PIECE_BYTES = 1 << 17;

type AuxFieldWriter = (to: RdbWriter) => void;

export type SavePlan = {
  readonly path: string;
  /** The snapshot is the base of an append-only log. */
  readonly isBase: boolean;
  /** Names the temporary file; random unless it is given. */
  readonly id?: number;
  readonly choice?: KeyChoice;
  /** Called at the snapshot's point in time, with all shards locked. May write more aux fields. */
  begun(to: RdbWriter): void;
  /** See `SnapshotPlan`. */
  tried?(): void;
  /**
   * Supplies the aux fields that follow the keys. Called at the snapshot's point in time, and calls
   * `found` once the journal has reached that point. The file is not finished until then.
   */
  findLastAuxFields?(found: (write: AuxFieldWriter) => void): void;
  isWanted(): boolean;
  readonly done: Done;
};

export function temporaryOf({ context, pathOf }: JournalDeps, id: number, end = ".rdb"): string {
  return pathOf(`temp-${context.status.processId}-${id}${end}`);
}

/** The suffix of a base's temporary file. It identifies the log, since logs may share `dir`. */
function baseEnd({ context: { config } }: JournalDeps): string {
  return `-${keyOf(`${config.text("appenddirname")}/${config.text("appendfilename")}`)}.rdb`;
}

/** Cleans up after interrupted rewrites. Call only at startup, once the log is locked. */
export function removeUnfinishedBases(parts: JournalDeps): void {
  const { context, disk, pathOf } = parts;
  for (const name of disk.list(context.config.dir) ?? [])
    if (name.startsWith("temp-") && name.endsWith(baseEnd(parts))) disk.remove(pathOf(name));
}

export function saveSnapshot(parts: JournalDeps, plan: SavePlan): void {
  const { context, disk } = parts;
  const { choice = ALL_KEYS, done, isBase, isWanted, path } = plan;
  // Jobs wait for each other with their files open, so no two may share a name.
  const id = plan.id ?? context.random.u32();
  const temporary = isBase ? temporaryOf(parts, id, baseEnd(parts)) : temporaryOf(parts, id);
  const opened = disk.openOutput(temporary, 0);
  if (!opened.ok) {
    done(opened.error);
    return;
  }
  const writer = newRdbWriter(context.store);
  const output = syncedAsConfigured(context, opened.file, isBase);
  const file = new NewRdbFile(disk, path, temporary, output, writer);
  const end: Done = (error) => {
    if (error !== null) file.giveUp();
    done(error);
  };
  const objection = (): string | null => (isWanted() ? null : CANCELLED);
  let writeLastAuxFields: AuxFieldWriter | null =
    plan.findLastAuxFields === undefined ? () => {} : null;
  let hasKeys = false;
  const finish = (): void => {
    writeLastAuxFields!(writer);
    file.finish(end, objection);
  };
  new SnapshotJob(parts, {
    choice,
    isWanted,
    writer,
    pieceBytes: PIECE_BYTES,
    begun() {
      beginRdb(context, writer, isBase);
      plan.findLastAuxFields?.((write) => {
        writeLastAuxFields = write;
        if (hasKeys) parts.soon(finish);
      });
      plan.begun(writer);
    },
    tried: () => plan.tried?.(),
    flush: (flushed) => file.flush(flushed),
    done(error) {
      hasKeys = error === null;
      if (error !== null) end(error);
      else if (writeLastAuxFields !== null) finish();
    },
  }).begin();
}
