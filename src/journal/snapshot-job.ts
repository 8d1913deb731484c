/**
 * Takes a snapshot while others write to the store: in short turns, and only as fast as
 * its receiver takes the bytes. One runs at a time in a process; the next waits.
 */

import type { Done } from "../env/disk.ts";
import { SNAPSHOT_NONE } from "../keyspace/kept-values.ts";
import type { KeyChoice } from "../keyspace/key-choice.ts";
import { H_SNAPSHOT } from "../memory/layout.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import type { FileParts } from "./file-parts.ts";
import { KeyDelay } from "./key-delay.ts";
import { Snapshot } from "./snapshot.ts";

/**
 * A turn is as long as the clients had the thread since the last one, within these bounds: a lone
 * client hardly waits, and a crowd does not starve the snapshot.
 */
const TURN_MIN_MS = 0.1;
const TURN_MAX_MS = 1;
/** How often a job looks whether another snapshot has ended. */
const BUSY_MS = 10;
/** Pause when every shard that is left is locked. */
const LOCKED_MS = 1;

export const CANCELLED = "it is not needed any more";

export type SnapshotPlan = {
  readonly choice: KeyChoice;
  readonly writer: RdbWriter;
  /** `flush` is called when the writer holds this many bytes. */
  readonly pieceBytes: number;
  /**
   * Called at the moment that the snapshot shows, with all shards locked: a `journal.mark` made
   * then runs where the log goes on behind the snapshot.
   */
  begun(): void;
  /** Once this is false the snapshot ends with `CANCELLED`, and makes way for the next. */
  isWanted(): boolean;
  /** Empties the writer. An error ends the snapshot. */
  flush(done: Done): void;
  /** Without an error, the writer holds the last keys. */
  readonly done: Done;
};

export class SnapshotJob {
  private readonly parts: FileParts;
  private readonly plan: SnapshotPlan;
  private readonly snapshot: Snapshot;
  private readonly delay: KeyDelay;

  constructor(parts: FileParts, plan: SnapshotPlan) {
    this.parts = parts;
    this.plan = plan;
    this.snapshot = new Snapshot(parts.context.store, parts.locks, plan.choice);
    this.delay = new KeyDelay(parts, "rdb-key-save-delay");
  }

  begin(): void {
    const { after, context, locked } = this.parts;
    const { files, store } = context;
    const isHalfLoaded = (): boolean =>
      files.get("emptied") !== 0 && files.get("loading_since") !== 0;
    const isFree = (): boolean => store.control[H_SNAPSHOT] === SNAPSHOT_NONE && !isHalfLoaded();
    const start = (): void => {
      if (!isFree()) return;
      this.snapshot.begin(this.keptMax());
      this.plan.begun();
    };
    const goOn = (): void => {
      if (this.snapshot.isBegun) this.turn();
      else after(BUSY_MS, () => this.begin());
    };
    if (!this.plan.isWanted()) this.plan.done(CANCELLED);
    else if (isFree()) locked(start, goOn);
    else goOn();
  }

  /** Bytes that may be kept beside the data while clients go on writing. */
  private keptMax(): number {
    const { config } = this.parts.context;
    const limit = config.number("snapshot-copy-limit");
    if (limit > 0) return limit;
    return config.maxmemory > 0 ? config.maxmemory / 4 : Number.POSITIVE_INFINITY;
  }

  private turn(pausedMs = 0): void {
    const { after, context, soon } = this.parts;
    const { clock } = context.store;
    const { plan, snapshot } = this;
    if (!plan.isWanted()) {
      this.giveUp(CANCELLED);
      return;
    }
    const again = (): void => this.turn();
    const began = clock.monotonicMs();
    const turnMs = Math.min(Math.max(pausedMs, TURN_MIN_MS), TURN_MAX_MS);
    let misses = 0;
    while (!snapshot.isDone && snapshot.problem === "" && plan.writer.length < plan.pieceBytes) {
      if (this.delay.pauses(snapshot.keys, again)) return;
      misses = snapshot.step(plan.writer) ? 0 : misses + 1;
      if (misses > snapshot.shardsLeft) {
        after(LOCKED_MS, again);
        return;
      }
      const now = clock.monotonicMs();
      if (now - began < turnMs) continue;
      soon(() => this.turn(clock.monotonicMs() - now));
      return;
    }
    if (snapshot.problem !== "") this.giveUp(snapshot.problem);
    else if (snapshot.isDone) plan.done(null);
    else plan.flush((error) => (error === null ? this.turn() : this.giveUp(error)));
  }

  private giveUp(problem: string): void {
    if (this.snapshot.giveUp()) this.plan.done(problem);
    else this.parts.soon(() => this.giveUp(problem));
  }
}
