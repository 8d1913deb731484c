/**
 * One attempt at a shutdown: finalizes the files before the process exits, or refuses.
 *
 * A later attempt may replace it, on any thread (`server/threads/main/shutdown-sequence.ts`). The
 * earlier one then neither lets writes resume nor removes files, and its snapshot serves both.
 */

import { mark } from "../base/mark.ts";
import type { Position } from "../commands/core/hosts/replication.ts";
import type { EndOptions } from "../commands/core/hosts/server.ts";
import { keepsData } from "../commands/server/shutdown.ts";
import type { Done } from "../env/files/disk.ts";
import { isAnyMigrating } from "../keyspace/watch/migrating-keys.ts";
import { LOADING } from "../server/dispatch/gate.ts";
import { isScriptLate, killLateReads } from "../server/dispatch/running-script.ts";
import type { AppendOnly } from "./aof/append-only.ts";
import { NO_BASE } from "./log/journal.ts";
import type { JournalDeps } from "./log/journal-deps.ts";
import type { JournalOwner } from "./log/journal-owner.ts";
import type { Producer } from "./log/producer.ts";
import { beforeLastSave } from "./opening/closing.ts";
import { isUntouched } from "./opening/unread-log.ts";
import type { SnapshotFile } from "./snapshot/snapshot-file.ts";

/**
 * How often a thread polls for a step of the shutdown, such as another thread's flush of the log.
 */
const POLL_MS = 2;
const LOG_FAILED = "the append-only file cannot be written";
const ABORTED = "the shutdown was aborted";
/** Values of `flush_asked`. */
const FLUSHED = 0;
const ASKED = 1;
const FLUSHING = 2;

type Settled = (position: Position | null) => void;

export type ShutdownParts = {
  readonly appendOnly: AppendOnly;
  readonly journals: JournalOwner;
  readonly producer: Producer;
  readonly snapshot: SnapshotFile;
};

export class Shutdown {
  private readonly parts: JournalDeps;
  private readonly appendOnly: AppendOnly;
  private readonly journals: JournalOwner;
  private readonly producer: Producer;
  private readonly snapshot: SnapshotFile;

  constructor(parts: JournalDeps, { appendOnly, journals, producer, snapshot }: ShutdownParts) {
    this.parts = parts;
    this.appendOnly = appendOnly;
    this.journals = journals;
    this.producer = producer;
    this.snapshot = snapshot;
  }

  prepare(options: EndOptions, done: Done): void {
    const { after, context, hosting } = this.parts;
    const { config, store } = context;
    if (options.keepsRunning) {
      if (this.wantsSnapshot(options) && this.hasData)
        this.snapshot.save((error) => done(options.forces ? null : error));
      else done(null);
      return;
    }
    if (this.isReplaced(options)) {
      done(ABORTED);
      return;
    }
    context.controlLog.take();
    if (!context.isFrozen) context.files.set("frozen_by", options.attempt ?? 0);
    this.parts.settings.freeze(true);
    let isOver = false;
    const end: Done = (problem) => {
      if (isOver) return;
      isOver = true;
      const error = this.isOn(options) ? problem : (problem ?? ABORTED);
      if (error === null) this.removeTemporaryFiles();
      done(error);
    };
    // A runaway script never passes the barrier. If nothing is left to save, exit without waiting
    // for it.
    const watchScript = (): void => {
      if (isOver || !this.isOn(options)) return;
      const hasBase = this.appendOnly.isComplete || !config.appendOnly;
      const mayLeave = !this.wantsSnapshot(options) && (options.saves === "nosave" || hasBase);
      if (isScriptLate(store.control) && !this.killLateRead() && mayLeave) this.journals.sync(end);
      else after(POLL_MS, watchScript);
    };
    this.save(options, end);
    if (hosting.savesInBackground) watchScript();
  }

  /** Ask anew after each wait: an operator may change the save points meanwhile. */
  private wantsSnapshot({ saves }: EndOptions): boolean {
    const { context } = this.parts;
    if (saves !== "as-configured") return saves === "save";
    return context.config.text("save") !== "" && !isUntouched(context);
  }

  private isReplaced({ attempt }: EndOptions): boolean {
    return attempt !== undefined && attempt !== this.parts.context.files.get("shutdown_attempt");
  }

  /** False once the attempt is aborted or replaced. */
  private isOn(options: EndOptions): boolean {
    return this.parts.context.isFrozen && !this.isReplaced(options);
  }

  /** False while the dataset is incomplete. A partial dataset must not replace the files. */
  private get hasData(): boolean {
    const { files, gate } = this.parts.context;
    return (gate.reasons & LOADING) === 0 && files.get("emptied") === 0;
  }

  /** Removes the files of running snapshots and syncs, which will never complete. */
  private removeTemporaryFiles(): void {
    const { context, lockedDisk, pathOf } = this.parts;
    const isOwn = new RegExp(`^temp-${context.status.processId}[-.]`);
    for (const name of lockedDisk.list(pathOf(".")) ?? [])
      if (isOwn.test(name)) lockedDisk.remove(pathOf(name));
  }

  /**
   * Kills a runaway read-only script, which may be blocking the primary's stream. Returns true if a
   * script is being killed.
   */
  private killLateRead(): boolean {
    const { replication, groups, store, threads } = this.parts.context;
    const follows = replication.primary !== null || groups !== null;
    return follows && killLateReads(store.control, threads);
  }

  private save(options: EndOptions, done: Done): void {
    const { forces, isNow, saves } = options;
    const { context, hosting, settings } = this.parts;
    const { config, files } = context;
    const failures = files.get("rewrite_failures");
    const refuse = (error: string, warning: string): void => {
      context.log("warning", warning);
      settings.freeze(false);
      if (context.replication.hasBacklog) context.services.replication.unsettle();
      else context.services.process.stay();
      done(error);
    };
    let noteFiles = (): void => {};
    const end: Done = (error) => {
      if (!this.isOn(options)) {
        done(ABORTED);
        return;
      }
      const lacksBase = config.appendOnly && files.needsLogBase && this.hasData;
      const again = (): void => end(files.get("rewrite_failures") > failures ? NO_BASE : null);
      if (error === null && !forces && lacksBase && hosting.retryAfter(POLL_MS, again)) return;
      if (error !== null && !forces) {
        refuse(error, "Error trying to save the DB, can't exit.");
        return;
      }
      this.finishLog(() => {
        if (this.isOn(options)) noteFiles();
        if (files.get("log_failed") === 0 || forces || !this.isOn(options)) done(null);
        else refuse(LOG_FAILED, "Error writing the AOF file, can't exit without SHUTDOWN FORCE.");
      });
    };
    const save = (position: Position | null): void => {
      context.controlLog.take();
      const isWanted = this.wantsSnapshot(options);
      // The log has all the data. This snapshot is for a server that will not read the log.
      const isExtra =
        saves === "as-configured" && config.appendOnly && config.flag("snapshot-on-shutdown");
      const afterSave = beforeLastSave(this.parts);
      const saved: Done = (error) => {
        if (error === null) noteFiles = afterSave;
        end(isWanted ? error : null);
      };
      if (!(isWanted || isExtra) || !this.hasData) end(null);
      else this.saveSnapshot(options, position, saved);
    };
    const begin = (): void => {
      // Wait for running MIGRATEs: a key that was delivered must not reappear here after a restart.
      const awaitsKeys = !isNow && this.isOn(options) && isAnyMigrating(context.store);
      if (awaitsKeys && hosting.retryAfter(POLL_MS, begin)) return;
      if (hosting.savesInBackground) this.leave(options, save);
      else save(null);
    };
    begin();
  }

  /** Writes the final snapshot, unless an earlier attempt has begun it since writes stopped. */
  private saveSnapshot(options: EndOptions, position: Position | null, done: Done): void {
    const { after, context } = this.parts;
    const { files } = context;
    const { attempt = 0 } = options;
    const begunBy = files.get("final_save_begun");
    if (!this.isOn(options)) done(ABORTED);
    else if (attempt > 0 && begunBy > 0 && begunBy >= files.get("frozen_by")) {
      mark("a later attempt takes over the final snapshot");
      if (files.get("final_save_done") === begunBy) done(null);
      else after(POLL_MS, () => this.saveSnapshot(options, position, done));
    } else {
      context.log("notice", "Saving the final RDB snapshot before exiting.");
      files.set("final_save_begun", attempt);
      const saved: Done = (error) => {
        if (files.get("final_save_begun") === attempt) {
          if (error === null) files.set("final_save_done", attempt);
          else files.set("final_save_begun", 0);
        }
        done(error);
      };
      this.snapshot.save(saved, position && ((found) => found(position)));
    }
  }

  /** Waits for the other members, then for the replicas, within a single `shutdown-timeout`. */
  private leave(options: EndOptions, done: Settled): void {
    const { isNow } = options;
    const { context } = this.parts;
    const { cluster, config, groups, services, store } = context;
    const limitMs = isNow ? 0 : config.number("shutdown-timeout") * 1000;
    const startMs = store.clock.monotonicMs();
    const settle = (): void => {
      const waitMs = Math.max(0, limitMs - (store.clock.monotonicMs() - startMs));
      if (!context.replication.hasBacklog || !this.isOn(options)) done(null);
      else if (isNow) services.replication.settle(0, done);
      else this.settle(options, waitMs, done);
    };
    // A load under way leaves the files as they are.
    const isKept = keepsData(options, config) && context.files.get("emptied") === 0;
    if ((cluster === null && groups === null) || !this.isOn(options)) settle();
    else services.process.leave({ limitMs, keepsData: isKept }, settle);
  }

  /**
   * Stops the log and gives the replicas `waitMs` to catch up. With persistence, first lets a
   * primary's snapshot finish loading, since it may be the last copy of the data.
   */
  private settle(options: EndOptions, waitMs: number, done: Settled): void {
    const { config, isFrozen, replicationStatus, services } = this.parts.context;
    const persists = this.wantsSnapshot(options) || config.appendOnly;
    if (!isFrozen) done(null);
    else if (persists && replicationStatus.get("loads_snapshot") !== 0)
      this.parts.after(POLL_MS, () => this.settle(options, waitMs, done));
    else services.replication.settle(waitMs, done);
  }

  /**
   * Call with writes frozen. Calls back once the journal's thread has synced all earlier writes.
   */
  private finishLog(done: () => void): void {
    const { after, afterInFlightWrites, context, wake } = this.parts;
    const { files } = context;
    if (this.producer.ring === null) {
      done();
      return;
    }
    const wait = (): void => {
      if (files.get("flush_asked") === FLUSHED) done();
      else after(POLL_MS, wait);
    };
    afterInFlightWrites(() => {
      files.set("flush_asked", ASKED);
      if (this.journals.current === null) wake(this.producer.reader);
      else this.flushIfAsked();
      wait();
    });
  }

  /** Syncs the log if a shutdown has asked for it. Does nothing except on the journal's thread. */
  flushIfAsked(): void {
    const { files } = this.parts.context;
    if (this.journals.current === null || files.get("flush_asked") !== ASKED) return;
    files.set("flush_asked", FLUSHING);
    this.journals.sync(() => {
      // If another flush was requested meanwhile, leave the flag set, so that it runs too.
      if (files.get("flush_asked") === FLUSHING) files.set("flush_asked", FLUSHED);
    });
  }
}
