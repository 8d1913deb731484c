/**
 * A start loads either the snapshot or the append-only file. This module finds out whether the
 * other one has writes that would then be lost, as after a run with another `appendonly`.
 *
 * File times can only show that the log is the later file. Redis saves its last snapshot after its
 * last write to the log, and a copy of the folder has new times. So where the times leave a doubt,
 * both files are loaded and their data is compared. So they are if the snapshot is not the one that
 * the log's node left, as after a backup was restored.
 */
import { latin1Bytes } from "../base/bytes.ts";
import type { Done } from "../env/files/disk.ts";
import { eachKey, keyDigest } from "../keyspace/dataset-digest.ts";
import { Digest } from "../keyspace/digest.ts";
import { freeGarbageSlice, HELD_LOCKS } from "../keyspace/flush.ts";
import { AppendOnly } from "./aof/append-only.ts";
import type { LogFiles } from "./aof/log-files.ts";
import { FOLDER, keepSnapshot } from "./kept-files.ts";
import type { JournalDeps } from "./log/journal-deps.ts";
import { isForeignSnapshot } from "./snapshot/own-snapshot.ts";
import { emptyStore } from "./snapshot/rdb-file.ts";
import { SnapshotFile } from "./snapshot/snapshot-file.ts";
import { HEAD_BYTES, type Origin, originOf } from "./snapshot/snapshot-origin.ts";

const RECORDS_PER_SLICE = 65_536;

type Dated = Origin & { readonly modifiedMs: number };

/** For a start that loads the log. Fails or warns if the snapshot may have further writes. */
export function checkIgnoredSnapshot(parts: JournalDeps, log: LogFiles, done: Done): void {
  const { config } = parts.context;
  const name = config.text("dbfilename");
  const paths = log.parts.map((part) => log.pathOf(part.name));
  if (name === "" || parts.disk.sizeOf(parts.pathOf(name)) === 0) {
    done(null);
    return;
  }
  examine(parts, parts.pathOf(name), (snapshot) =>
    examine(parts, paths[0]!, (base) => {
      const lastWriteMs = Math.max(...paths.map((path) => modifiedMs(parts, path)));
      // A primary's clock dates the snapshot of a full sync, and may be ahead of ours.
      const predatesBase = Math.min(snapshot.begunMs, snapshot.modifiedMs) < base.begunMs + 1000;
      // In a copied folder, the snapshot's time never lies between those of the log's files.
      const isBetween = base.modifiedMs < snapshot.modifiedMs && snapshot.modifiedMs < lastWriteMs;
      const isLogLater = isBetween || (predatesBase && snapshot.modifiedMs <= lastWriteMs);
      const isRestored = refusesSnapshot(parts) && isForeignSnapshot(config, lastWriteMs);
      if (((snapshot.hadLog || isLogLater) && !isRestored) || lastWriteMs === 0) done(null);
      else if (!refusesSnapshot(parts)) warnOfSnapshot(parts, done);
      else {
        new Comparison(parts, log).run(predatesBase && !isRestored, (difference) =>
          done(difference === null ? null : conflict(parts, difference)),
        );
      }
    }),
  );
}

/**
 * For a start that loads the snapshot. Fails if the log has other data. A log with the same data is
 * moved to `discarded`, since the next write would outdate it.
 */
export function checkIgnoredLog(parts: JournalDeps, log: LogFiles, done: Done): void {
  const { context, disk, pathOf } = parts;
  // Without `appendonly`, BGREWRITEAOF leaves a base alone, which no write ever follows.
  if (log.manifest.increments.length === 0) {
    done(null);
    return;
  }
  const folder = context.config.text("appenddirname");
  const aside = `${pathOf(FOLDER)}/${context.store.clock.unixMs}-${folder}`;
  new Comparison(parts, log).run(false, (difference) => {
    if (difference !== null) done(conflict(parts, difference));
    else {
      const error = disk.makeFolder(pathOf(FOLDER)) ?? disk.move(pathOf(folder), aside);
      done(error === null ? null : `${folder} cannot be moved to ${aside}: ${error}`);
    }
  });
}

/** A crash after a full sync leaves a later snapshot, which its node can simply fetch again. */
function refusesSnapshot({ context }: JournalDeps): boolean {
  const { cluster, config, groups } = context;
  const isAlone = cluster === null && groups === null && config.text("replicaof") === "";
  return isAlone && config.flag("refuse-conflicting-files");
}

function conflict({ context: { config } }: JournalDeps, difference: string): string {
  const [snapshot, log] = [config.text("dbfilename"), config.text("appenddirname")];
  const ignored = config.appendOnly ? snapshot : log;
  const ofLog = config.appendOnly ? `move ${snapshot} away` : "turn appendonly on";
  return (
    `${snapshot} and ${log} in ${config.dir} ${difference}, so this start could lose writes that ` +
    `only ${ignored} has. To go on from the snapshot, move ${log} away. To go on from the ` +
    `append-only file, ${ofLog}`
  );
}

function warnOfSnapshot(parts: JournalDeps, done: Done): void {
  const { context, hosting } = parts;
  const name = context.config.text("dbfilename");
  keepSnapshot(parts, (path, error) => {
    const where =
      error === null ? `The snapshot is kept as ${path}` : `Copy the snapshot (${error})`;
    hosting.alert(
      context,
      `Another server has written ${name}, which may have writes that the append-only file lacks. ` +
        `Only the append-only file is loaded. ${where}. To load it instead, stop this server, put ` +
        `it back as ${name}, and move ${context.config.text("appenddirname")} away.`,
    );
    done(null);
  });
}

function modifiedMs({ disk }: JournalDeps, path: string): number {
  return disk.modifiedMs?.(path) ?? 0;
}

/** A file that cannot be read has an unknown origin. */
function examine(parts: JournalDeps, path: string, done: (file: Dated) => void): void {
  const head = new Uint8Array(HEAD_BYTES);
  const end = (bytes: number): void =>
    done({ ...originOf(head.slice(0, bytes)), modifiedMs: modifiedMs(parts, path) });
  const opened = parts.disk.openInput(path);
  if (!opened.ok) end(0);
  else {
    opened.file.read(head, (bytes) => {
      opened.file.close();
      end(bytes);
    });
  }
}

/** Loads one file after the other into the empty store, and leaves the store empty. */
class Comparison {
  private readonly parts: JournalDeps;
  /** Readers of their own, since a reader keeps the position notes of all that it has loaded. */
  private readonly snapshot: SnapshotFile;
  private readonly log: AppendOnly;
  /** One file may lack a key that has expired by this time, and the other still have it. */
  private readonly nowMs: number;

  constructor(parts: JournalDeps, { manifest }: LogFiles) {
    this.parts = parts;
    this.snapshot = new SnapshotFile(parts);
    this.log = new AppendOnly(parts, this.snapshot);
    this.log.files.manifest = manifest;
    this.nowMs = parts.context.store.clock.unixMs;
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
    load((error) =>
      error === null ? locked(take, () => done(digest)) : failed(`cannot be compared (${error})`),
    );
  }

  private digest(): string {
    const { services, store } = this.parts.context;
    const all = new Digest();
    for (const { text } of services.functions.libraries()) all.add(latin1Bytes(text));
    for (const { definition } of services.indexes.catalog.all)
      all.add(latin1Bytes(definition.name));
    for (const db of store.databases) {
      if (!db.tables.hasKeys()) continue;
      eachKey(db, (p) => {
        const expiryMs = db.expiryOf(p);
        if (expiryMs !== 0 && expiryMs <= this.nowMs) return;
        const digest = keyDigest(db, p);
        db.typeOf(p).digestRest?.(db, p, digest);
        digest.add(latin1Bytes(`${db.index} ${expiryMs}`));
        all.add(digest.bytes);
      });
    }
    return all.text;
  }
}
