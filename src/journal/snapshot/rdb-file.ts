/**
 * The steps shared by the code that writes or loads RDB files: writing the header, replacing a file
 * as a whole, loading a function library, and emptying the store.
 */

import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { Disk, Done, OutputFile } from "../../env/files/disk.ts";
import { syncedIncrementally } from "../../env/files/incremental-sync.ts";
import type { Database } from "../../keyspace/database.ts";
import { emptyDatabase } from "../../keyspace/flush.ts";
import { SNAPSHOT_REPLACED } from "../../keyspace/snapshot/kept-values.ts";
import type { Store } from "../../keyspace/store.ts";
import { SLOTS } from "../../limits.ts";
import { oneLine } from "../../protocol/errors.ts";
import {
  writeAuxField,
  writeFileEnd,
  writeFileHead,
  writeLibrary,
  writeSearchRecord,
} from "../../rdb/file.ts";
import { INDEXES_AUX_FIELD, NO_INDEXES } from "../../rdb/indexes-aux.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { RECORD_VERSION, redisRecordOf } from "../../search/definitions/redis-record.ts";
import type { ThreadContext } from "../../server/context.ts";

/** The aux field that says whether the server had `appendonly` on: see `snapshot-origin.ts`. */
export const LOGGED_AUX_FIELD = "zerohop-aof";
export const NO_MEMORY = "Cannot allocate memory";

/** Whether the log has every write of a snapshot that is taken now. */
export function isLogged({ config, files }: ThreadContext): boolean {
  return config.appendOnly && files.isLogWhole;
}

/** Puts a complete file in its place, unless `objection` returns an error at the last moment. */
export type Install = (temporary: string, objection: () => string | null, done: Done) => void;

export function renaming(disk: Disk, path: string): Install {
  return (temporary, objection, done) => {
    const problem = objection();
    if (problem === null) disk.rename(temporary, path, done);
    else done(problem);
  };
}

export function newRdbWriter(store: Store): RdbWriter {
  const writer = new RdbWriter();
  writer.isCompressing = store.rdbFormat.isCompressing;
  return writer;
}

/**
 * Writes the part that precedes the keys. `isBase` marks the base of an append-only log. All shards
 * must be locked.
 */
export function beginRdb(context: ThreadContext, to: RdbWriter, isBase: boolean): void {
  const { services, store } = context;
  writeFileHead(to, store.rdbFormat.version);
  writeAuxField(to, "redis-ver", context.config.snapshotVersion);
  writeAuxField(to, "redis-bits", "64");
  writeAuxField(to, "ctime", String(Math.floor(store.clock.unixMs / 1000)));
  writeAuxField(to, "used-mem", String(store.heap.usedUnits() * 8));
  writeAuxField(to, "aof-base", isBase ? "1" : "0");
  if (!isBase) writeAuxField(to, LOGGED_AUX_FIELD, isLogged(context) ? "1" : "0");
  const { all, saved } = services.indexes.catalog;
  if (saved !== NO_INDEXES) writeAuxField(to, INDEXES_AUX_FIELD, saved);
  if (all.length > 0 && context.config.flag("rdb-save-redis-indexes")) {
    const { fields, lost } = redisRecordOf(all);
    writeSearchRecord(to, { version: RECORD_VERSION, fields });
    for (const name of lost)
      context.log("warning", `Redis's record cannot hold the search index ${oneLine(name)}`);
  }
  for (const { text } of services.functions.libraries()) writeLibrary(to, latin1Bytes(text));
}

/** Makes the file of a snapshot or log base sync incrementally, if the directives ask for that. */
export function syncedAsConfigured(
  { config }: ThreadContext,
  file: OutputFile,
  isBase: boolean,
): OutputFile {
  const directive = isBase ? "aof-rewrite-incremental-fsync" : "rdb-save-incremental-fsync";
  return config.flag(directive) ? syncedIncrementally(file) : file;
}

/**
 * A temporary file that will replace another. `flush` appends the contents of `writer`, and
 * `finish` installs the file.
 */
export class NewRdbFile {
  readonly writer: RdbWriter;
  private readonly disk: Disk;
  private readonly install: Install;
  private readonly temporary: string;
  private readonly file: OutputFile;
  private isOpen = true;

  constructor(
    disk: Disk,
    install: Install,
    temporary: string,
    file: OutputFile,
    writer: RdbWriter,
  ) {
    this.disk = disk;
    this.install = install;
    this.temporary = temporary;
    this.file = file;
    this.writer = writer;
  }

  flush(done: Done): void {
    const { writer } = this;
    if (writer.isFull) {
      done(NO_MEMORY);
      return;
    }
    const bytes = writer.bytes.subarray(0, writer.length);
    this.file.append(bytes, (error) => {
      writer.drain();
      done(error);
    });
  }

  /**
   * Ends and syncs the file, then renames it into place unless `objection` returns an error. That
   * check comes last, since a newer snapshot may have been installed during a slow sync.
   */
  finish(done: Done, objection: () => string | null = () => null): void {
    const { file, temporary } = this;
    writeFileEnd(this.writer);
    this.flush((notWritten) => {
      if (notWritten !== null) {
        done(notWritten);
        return;
      }
      file.sync((notSynced) => {
        this.close();
        if (notSynced === null) this.install(temporary, objection, done);
        else done(notSynced);
      });
    });
  }

  private close(): void {
    if (this.isOpen) this.file.close();
    this.isOpen = false;
  }

  /** Closes and removes the temporary file. */
  giveUp(): void {
    this.close();
    this.disk.remove(this.temporary);
  }
}

/** Loads a function library from a snapshot. Returns an error or null. */
export function loadLibrary(context: ThreadContext, code: Uint8Array): string | null {
  const text = latin1(code, 0, code.length);
  const loaded = context.services.functions.load(text, true);
  if (!("error" in loaded)) return null;
  const hint = text.includes("REDIS_VERSION") ? " (it reads reported-redis-version)" : "";
  return `a library of functions: ${loaded.error}${hint}`;
}

/**
 * Removes all keys, functions and indexes, to be replaced from a file or from staged databases. All
 * shards must be locked.
 */
export function emptyStore(
  { services, store }: ThreadContext,
  staged: readonly Database[] = [],
): void {
  const { changes } = store;
  store.kept.abandon(SNAPSHOT_REPLACED);
  services.functions.flush();
  services.indexes.dropAll();
  for (const db of store.databases) {
    db.firstVisibleSlot = 0;
    db.lastVisibleSlot = SLOTS - 1;
    if (!db.tables.attach()) continue;
    db.changes.allKeys(0);
    emptyDatabase(db);
  }
  for (const twin of staged) {
    const db = store.databases[twin.index]!;
    db.changes.allKeys(0, twin);
    db.tables.swapWith(twin.tables);
  }
  // No command made this change, so the journal must not attribute it to the next one.
  store.changes = changes;
}
