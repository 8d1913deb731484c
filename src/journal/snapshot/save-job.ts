/** Writes a snapshot to a file while clients keep writing to the store. */
import type { Config } from "../../config/config.ts";
import type { KeptFile } from "../../config/keeping.ts";
import type { Disk, Done } from "../../env/files/disk.ts";
import { ALL_KEYS, type KeyChoice } from "../../keyspace/key-choice.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { keyOf } from "../position-notes.ts";
import {
  beginRdb,
  type Install,
  NewRdbFile,
  newRdbWriter,
  renaming,
  syncedAsConfigured,
} from "./rdb-file.ts";
import { CANCELLED, SnapshotJob } from "./snapshot-job.ts";

/** Bytes per write. */
const PIECE_BYTES = 1 << 17;

type AuxFieldWriter = (to: RdbWriter) => void;

export type SavePlan = {
  readonly path: string;
  /** By default, the file is renamed to `path`. */
  readonly install?: Install;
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

/** The suffix of a temporary file identifies its snapshot or log, since servers may share `dir`. */
function endOf(config: Config, what: KeptFile): string {
  const log = `${config.text("appenddirname")}/${config.text("appendfilename")}`;
  return `-${keyOf(what === "log" ? log : config.text("dbfilename"))}.rdb`;
}

export function temporaryOf(parts: JournalDeps, id: number, what: KeptFile = "snapshot"): string {
  const { config, status } = parts.context;
  return parts.pathOf(`temp-${status.processId}-${id}${endOf(config, what)}`);
}

/** The temporary files of running or interrupted saves of the snapshot, or rewrites of the log. */
export function unfinishedFiles(disk: Disk, config: Config, what: KeptFile): string[] {
  const end = endOf(config, what);
  return (disk.list(config.dir) ?? []).filter(
    (name) => name.startsWith("temp-") && name.endsWith(end),
  );
}

/** Call only at startup. Leaves the files of a server that is still running. */
export function removeUnfinishedFiles({ context, disk, pathOf, settings }: JournalDeps): void {
  for (const what of ["snapshot", "log"] as const) {
    const names = unfinishedFiles(disk, context.config, what);
    if (names.length === 0) continue;
    const lock = settings.lockFiles([what]);
    if (lock.refusal === null) for (const name of names) disk.remove(pathOf(name));
    lock.release();
  }
}

export function saveSnapshot(parts: JournalDeps, plan: SavePlan): void {
  const { context, disk } = parts;
  const { choice = ALL_KEYS, done, isBase, isWanted, path } = plan;
  // Jobs wait for each other with their files open, so no two may share a name.
  const id = plan.id ?? context.random.u32();
  const temporary = temporaryOf(parts, id, isBase ? "log" : "snapshot");
  const opened = disk.openOutput(temporary, 0);
  if (!opened.ok) {
    done(opened.error);
    return;
  }
  const writer = newRdbWriter(context.store);
  const output = syncedAsConfigured(context, opened.file, isBase);
  const file = new NewRdbFile(
    disk,
    plan.install ?? renaming(disk, path),
    temporary,
    output,
    writer,
  );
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
