/**
 * Replaces the whole dataset with a primary's snapshot. `repl-diskless-load` selects the method:
 *
 *   disabled      into a file; then the old data is deleted and the file is loaded
 *   flushdb       straight from the socket, after the old data is deleted
 *   on-empty-db   straight from the socket if there is nothing to lose, else like `disabled`
 *   swapdb        straight from the socket into staged databases, which are swapped in at the end
 *
 * An interrupted load leaves the old data or none, never part of the new data.
 */
import type { InputFile, OutputFile } from "../env/files/disk.ts";
import { FileFeed } from "../journal/load/file-feed.ts";
import { RdbConsumer } from "../journal/load/rdb-consumer.ts";
import { RdbLoader } from "../journal/load/rdb-loader.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import { emptyStore, loadLibrary } from "../journal/snapshot/rdb-file.ts";
import { DIRTY } from "../keyspace/changes.ts";
import type { Database } from "../keyspace/database.ts";
import { emptyDatabase } from "../keyspace/flush.ts";
import { NO_INDEXES } from "../rdb/indexes-aux.ts";
import { ASYNC_LOADING, LOADING } from "../server/dispatch/gate.ts";
import { MemoryPipe } from "./memory-pipe.ts";
import { ReceivedFile } from "./received-file.ts";

export type LoadHost = {
  /** The old data is about to be deleted. */
  emptied(): void;
  /** `database` is the one selected when the stream begins. Not called after `stop`. */
  done(error: string | null, database: number): void;
};

export class SnapshotLoader {
  /** All bytes have arrived, so nothing is expected from the primary until they are loaded. */
  isReceived = false;
  private readonly parts: JournalDeps;
  private readonly host: LoadHost;
  /** Receives the snapshot before it is loaded; null for a diskless load. */
  readonly file: ReceivedFile | null;
  /** Empty unless the snapshot is loaded beside the old data. */
  private readonly staged: readonly Database[];
  private readonly reason: number;
  private readonly loader: RdbLoader;
  private readonly libraries: Uint8Array[] = [];
  private indexes: string = NO_INDEXES;
  private database = 0;
  private isStopped = false;
  private hasEmptied = false;
  /** The last key is loaded, but the snapshot's end mark has not arrived yet. */
  private awaitsMark = false;

  /** `id` is the snapshot's history. */
  constructor(parts: JournalDeps, id: string, host: LoadHost) {
    const { config, replication, groups, store } = parts.context;
    this.parts = parts;
    this.host = host;
    const way = config.text("repl-diskless-load");
    const isBeside = way === "swapdb";
    const isDiskless = isBeside || way === "flushdb" || (way === "on-empty-db" && this.isEmpty);
    this.file = isDiskless ? null : new ReceivedFile(parts);
    this.staged = isBeside ? store.databases.map((db) => db.staged()) : [];
    // As in Redis, serve reads during the load if the old data has the same history. A quorum
    // member does so with any history, since LOADING would block role changes during a slow sync.
    this.reason = isBeside && (id === replication.id || groups !== null) ? ASYNC_LOADING : LOADING;
    this.loader = new RdbLoader(store, {
      auxField: (name, value) => {
        if (name === "repl-stream-db") this.database = Math.max(0, Number(value));
      },
      skipped: (what) => parts.context.log("warning", `Skipping ${what}`),
      indexes: (text) => {
        this.indexes = text;
        return null;
      },
      library: (code) => {
        this.libraries.push(code.slice());
        return null;
      },
      databases: isBeside ? this.staged : store.databases,
    });
  }

  private get isEmpty(): boolean {
    const { services, store } = this.parts.context;
    const libraries = [...services.functions.libraries()];
    if (services.indexes.catalog.all.length > 0) return false;
    return libraries.length === 0 && !store.databases.some((db) => db.tables.hasKeys());
  }

  /** Returns the output for the snapshot's bytes, or an error. `size` is -1 if unknown. */
  open(size: number): OutputFile | string {
    if (this.file !== null) {
      const opened = this.file.open(size);
      return typeof opened === "string"
        ? `${this.file.path}: ${opened} (repl-diskless-load swapdb needs no file)`
        : opened;
    }
    const pipe = new MemoryPipe(Math.max(size, 0), this.parts.soon);
    this.load(pipe.input);
    return pipe.output;
  }

  /** The last byte is written, and the output is closed. */
  received(): void {
    const { disk } = this.parts;
    this.isReceived = true;
    if (this.awaitsMark) this.end(null);
    if (this.file === null) return;
    const opened = disk.openInput(this.file.path);
    if (opened.ok) {
      this.file.loading(opened.file.size);
      this.load(opened.file);
    } else this.done(opened.error);
  }

  private done(error: string | null): void {
    if (error !== null) this.file?.remove();
    this.host.done(error, this.database);
  }

  /** The link is lost. `loading_since` returns to 0 once the partly loaded data is discarded. */
  stop(): void {
    this.isStopped = true;
    this.loader.problem = "the link to the master is gone";
    this.file?.remove();
    if (this.awaitsMark) this.end(this.loader.problem);
  }

  private load(file: InputFile): void {
    const { parts } = this;
    const { context } = parts;
    const { files, log } = context;
    log("notice", "MASTER <-> REPLICA sync: Loading DB in memory");
    files.set("loading_bytes", file.size);
    files.set("loaded_bytes", 0);
    this.showLoading(true);
    const consumer = new RdbConsumer(parts, this.loader, parts.locked);
    // The primary decides when a key expires.
    consumer.keepsExpired = true;
    if (this.staged.length === 0) consumer.beforeKeys = (goOn) => this.empty(goOn);
    new FileFeed(file, consumer, this.parts.context.store.budget, (error) => {
      if (error === null && !this.isReceived) this.awaitsMark = true;
      else if (this.file === null) this.end(error);
      else this.file.whenSynced(() => this.end(error));
    });
  }

  private empty(done: () => void): void {
    this.hasEmptied = true;
    this.host.emptied();
    this.parts.locked(() => emptyStore(this.parts.context), done);
  }

  private showLoading(isOn: boolean): void {
    const { context, settings, unixSeconds } = this.parts;
    context.files.set("loading_since", isOn ? unixSeconds() : 0);
    settings.setReason(this.reason, isOn);
  }

  private end(error: string | null): void {
    const { context, locked } = this.parts;
    let problem = error;
    let hasSwapped = false;
    this.awaitsMark = false;
    const settle = (): void => {
      if (problem !== null || this.isStopped) {
        this.discard();
        return;
      }
      hasSwapped = this.staged.length > 0;
      problem = this.adopt();
    };
    locked(settle, () => {
      if (hasSwapped) this.host.emptied();
      this.showLoading(false);
      if (this.isStopped) context.log("warning", "Internal error in RDB reading: it broke off");
      else this.done(problem);
    });
  }

  /**
   * Installs the loaded data as the dataset, with all shards locked. Returns the error, or null.
   */
  private adopt(): string | null {
    const { context } = this.parts;
    const { keys } = this.loader;
    if (this.staged.length > 0) emptyStore(context, this.staged);
    let problem = context.services.indexes.load(this.indexes);
    for (const code of this.libraries) problem ??= loadLibrary(context, code);
    if (problem !== null) {
      emptyStore(context);
      return problem;
    }
    this.tellClients();
    // The snapshot file still has the old data, so count the keys as changes for the save points.
    if (!this.file?.isKept) context.stats.add(DIRTY, Math.max(keys, 1));
    context.files.set("loaded_keys", keys);
    context.log("notice", `Done loading RDB, keys loaded: ${keys}`);
    return null;
  }

  /** Notifies the clients that watch, or are blocked on, keys that have just been loaded. */
  private tellClients(): void {
    const { context, dispatcher } = this.parts;
    const { store } = context;
    const { changes } = store;
    for (const db of store.databases) if (db.tables.attach()) db.changes.allKeys(0, db);
    store.changes = changes;
    dispatcher.serving.run(-1);
  }

  private discard(): void {
    this.loader.release();
    for (const db of this.staged) emptyDatabase(db);
    if (this.hasEmptied) emptyStore(this.parts.context);
  }
}
