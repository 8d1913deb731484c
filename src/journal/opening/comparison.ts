/** Finds out whether the snapshot and the log hold the same data. */
import { latin1Bytes } from "../../base/bytes.ts";
import type { Done } from "../../env/files/disk.ts";
import { dataDigest, eachKey } from "../../keyspace/dataset-digest.ts";
import { type DataTerms, Digest } from "../../keyspace/digest.ts";
import { freeGarbageSlice, HELD_LOCKS } from "../../keyspace/flush.ts";
import { AppendOnly } from "../aof/append-only.ts";
import type { LogFiles } from "../aof/log-files.ts";
import { logPlace } from "../aof/manifest.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { emptyStore } from "../snapshot/rdb-file.ts";
import { SnapshotFile } from "../snapshot/snapshot-file.ts";
import { originOf } from "../snapshot/snapshot-origin.ts";

const RECORDS_PER_SLICE = 65_536;

/** Loads one file after the other into the empty store, and leaves the store empty. */
export class Comparison {
  private readonly parts: JournalDeps;
  /** Readers of their own, since a reader keeps the position notes of all that it has loaded. */
  private readonly snapshot: SnapshotFile;
  private readonly log: AppendOnly;
  private readonly terms: DataTerms;

  constructor(parts: JournalDeps, { manifest }: LogFiles) {
    this.parts = parts;
    this.snapshot = new SnapshotFile(parts);
    this.log = new AppendOnly(parts, this.snapshot);
    this.log.files.manifest = manifest;
    this.log.isReadOnly = true;
    const { config, store } = parts.context;
    const { isFromRedis } = originOf(parts.disk, logPlace(config).snapshot);
    this.terms = { nowMs: store.clock.unixMs, isFromRedis };
  }

  /**
   * Passes null if the snapshot has the data of the log, or with `mayEqualBase` that of its base.
   * Otherwise it passes the finding, as a predicate for both files.
   */
  run(mayEqualBase: boolean, done: (difference: string | null) => void): void {
    const { files } = this.log;
    const whole = files.manifest;
    const candidates = mayEqualBase ? [whole, { ...whole, increments: [] }] : [whole];
    const next = (wanted: string): void => {
      const manifest = candidates.shift();
      if (manifest === undefined) done("hold different data");
      else {
        files.manifest = manifest;
        const load = (loaded: Done): void => this.log.load(loaded);
        this.digestOf(load, done, (digest) => (digest === wanted ? done(null) : next(wanted)));
      }
    };
    this.parts.context.log("notice", "Comparing the snapshot with the append-only file");
    this.digestOf((loaded) => this.loadSnapshot(loaded), done, next);
  }

  private loadSnapshot(done: Done): void {
    const { context, disk, locked } = this.parts;
    const opened = this.snapshot.open(disk);
    const end: Done = (error) => done(error && `${context.config.text("dbfilename")}: ${error}`);
    if (!opened.ok) end(opened.isMissing ? null : opened.error);
    else {
      // Like a replay of the log, this keeps the fields of a hash that have expired.
      context.store.setApplying(true);
      this.snapshot.load(opened.file, locked, end);
    }
  }

  private digestOf(
    load: (loaded: Done) => void,
    failed: (difference: string) => void,
    done: (digest: string) => void,
  ): void {
    const { context, locked } = this.parts;
    let digest = "";
    const take = (): void => {
      digest = this.digest();
      emptyStore(context);
      // The next load needs the memory.
      while (freeGarbageSlice(context.store, HELD_LOCKS, RECORDS_PER_SLICE) > 0);
      context.files.set("log_whole", 0);
    };
    context.store.isScratch = true;
    load((error) => {
      context.store.isScratch = false;
      if (error === null) locked(take, () => done(digest));
      else failed(`cannot be compared (${error})`);
    });
  }

  private digest(): string {
    const { services, store } = this.parts.context;
    const all = new Digest();
    for (const { text } of services.functions.libraries()) all.add(latin1Bytes(text));
    for (const { aliases, definition } of services.indexes.catalog.all) {
      // Redis's record of an index keeps other words than those of its FT.CREATE.
      const words = this.terms.isFromRedis ? definition.name : definition.words;
      all.add(latin1Bytes(JSON.stringify([words, aliases.toSorted()])));
    }
    for (const db of store.databases) {
      if (!db.tables.hasKeys()) continue;
      eachKey(db, (p) => {
        const digest = dataDigest(db, p, this.terms);
        if (digest !== null) all.add(digest.bytes);
      });
    }
    return all.text;
  }
}
