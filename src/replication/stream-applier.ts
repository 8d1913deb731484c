/**
 * Applies a primary's stream. Applied commands are appended to the log byte for byte, so offsets
 * match the primary's. A transaction counts only once it has ended.
 */

import { LARGE_BYTES } from "../base/memory-budget.ts";
import { configuredFilterDefaults } from "../commands/core/filter-defaults.ts";
import type { FilterGuesses } from "../commands/core/filter-guesses.ts";
import { defaultsNote } from "../journal/aof/defaults-note.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { StreamLog } from "../journal/log/stream-log.ts";
import { LogApplier } from "../journal/replay/apply.ts";
import { ApplySession } from "../journal/replay/apply-session.ts";
import { DIRTY } from "../keyspace/changes.ts";

const BUDGET_MS = 5;
/** The log's readers are fed after this many bytes, so the log need not hold a whole request. */
const FED_BYTES = 4 << 20;
const RETRY_MS = 1;
const DISK_RETRY_MS = 100;

/**
 * A received chunk of the stream, valid up to `end`. `run` is the index of its first unapplied
 * byte, and `logged` that of its first unlogged byte.
 */
type Piece = { bytes: Uint8Array; view: DataView; end: number; run: number; logged: number };

export class StreamApplier {
  /** Received and not run yet. */
  waitingBytes = 0;
  /** The last turn stopped early to wait, for example for a lock or for local writes. */
  isStuck = false;
  /** Called when more commands have been applied and passed to the file. */
  advanced: () => void = () => {};
  private readonly parts: JournalDeps;
  private readonly log: StreamLog;
  private readonly failed: (reason: string) => void;
  private readonly session: ApplySession;
  private readonly applier: LogApplier;
  /** Received pieces. Each stays here until all of it is applied and logged. */
  private readonly pieces: Piece[] = [];
  /** Index of the first piece that is not fully applied. */
  private next = 0;
  private logged = 0;
  /**
   * The stream's selected database. It equals the session's, except while the last command waits
   * for local writes to be filed.
   */
  private appliedDatabase: number;
  /** The last command has run, but cannot be logged until the file has the earlier local writes. */
  private awaitsOwnWrites = false;
  private receivedBytes = 0;
  /** The configuration version that the session's filter defaults come from, and their AOF note. */
  private defaults: { readonly generation: number; readonly note: string } | null = null;
  /** Pending `whenApplied` callbacks, each with `receivedBytes` at the time of the call. */
  private readonly waits: { readonly bytes: number; readonly done: () => void }[] = [];
  private state: "waiting" | "running" | "scheduled" | "idle" | "over" = "waiting";

  constructor(
    parts: JournalDeps,
    log: StreamLog,
    database: number,
    failed: (reason: string) => void,
  ) {
    const { context, dispatcher } = parts;
    this.parts = parts;
    this.log = log;
    this.failed = failed;
    this.session = new ApplySession(context, dispatcher);
    this.session.db = database;
    this.appliedDatabase = database;
    this.applier = new LogApplier({
      dispatcher,
      session: this.session,
      // A replicated write may fail only if this replica's own clients can change the data.
      mayDiffer: () => !context.config.flag("replica-read-only"),
      // Replay serially if this replica has been writable: local writes could make a batch fail
      // halfway.
      parallel: () => (context.replicationStatus.get("was_writable") === 0 ? parts.replay : null),
      overran: () => {
        context.replicationStatus.set("has_gap", 1);
        parts.settings.changeReplication({});
      },
      objection: () => this.objection(),
      mustWait: () => this.awaitsOwnWrites,
      ran: () => this.ran(),
      failed: (command, error, offset) => {
        context.log(
          "warning",
          `== CRITICAL == This replica is sending an error to its master: '${error}' after ` +
            `processing the command '${command}' at offset ${log.end + offset - this.logged}`,
        );
      },
    });
  }

  /**
   * Returns an error if a filter with guessed parameters has refused an item. Only a new snapshot
   * can tell whether the primary has that item.
   */
  private objection(): string {
    const guesses = this.session.filterGuesses!;
    if (guesses.lostItems === 0) return "";
    return `a full filter has refused an item that the primary may have: ${guesses.advice()}`;
  }

  private ran(): void {
    const { interleaving } = this.log;
    if (interleaving?.isOvertaken) {
      this.logRun();
      this.awaitsOwnWrites = true;
      if (interleaving.takeEarlier()) this.passOwnWrites();
    } else this.appliedDatabase = this.session.db;
  }

  private passOwnWrites(): void {
    this.awaitsOwnWrites = false;
    this.appliedDatabase = this.session.db;
    this.logRun();
    this.log.interleaving!.takeLater();
  }

  /** The stream's selected database. */
  get database(): number {
    return this.appliedDatabase;
  }

  /** Starts applying the stream, beginning with any bytes already received. */
  begin(database: number, guesses: FilterGuesses): void {
    this.session.filterGuesses = guesses;
    this.session.db = database;
    this.appliedDatabase = database;
    this.state = "idle";
    this.run();
  }

  /** `bytes` are valid only during the call. */
  receive(bytes: Uint8Array, start: number, end: number): void {
    const view = this.applier.viewOf(bytes);
    const piece = { bytes, view, end, run: start, logged: start };
    this.pieces.push(piece);
    this.waitingBytes += end - start;
    this.receivedBytes += end - start;
    if (this.state === "idle") this.run();
    if (piece.logged < end) keepRest(piece);
  }

  private schedule(ms: number): void {
    this.state = "scheduled";
    const again = (): void => {
      if (this.state === "scheduled") this.run();
    };
    if (ms === 0) this.parts.soon(again);
    else this.parts.after(ms, again);
  }

  /** Some received commands have yet to run, for example because they wait for a lock. */
  get isBusy(): boolean {
    return (this.state === "running" || this.state === "scheduled") && !this.isFileFailing;
  }

  /** Calls back once everything received so far has run or never will, which may be immediately. */
  whenApplied(done: () => void): void {
    if (this.isBusy) this.waits.push({ bytes: this.receivedBytes, done });
    else done();
  }

  /**
   * Ends the `whenApplied` waits that are met. Defers their callbacks, since they may stop this
   * applier.
   */
  private endWaits(): void {
    const { waits } = this;
    const takenBytes = this.receivedBytes - this.waitingBytes;
    // Compare with `<`, not `<=`, since the last request that was taken may not have run.
    while (waits.length > 0 && (!this.isBusy || waits[0]!.bytes < takenBytes))
      this.parts.soon(waits.shift()!.done);
  }

  private get isFileFailing(): boolean {
    const { config, files } = this.parts.context;
    return (
      files.get("log_failed") !== 0 &&
      config.appendOnly &&
      !config.flag("replica-ignore-disk-write-errors")
    );
  }

  private run(): void {
    if (this.awaitsOwnWrites && this.log.interleaving!.takeEarlier()) this.passOwnWrites();
    if (this.awaitsOwnWrites) {
      this.schedule(RETRY_MS);
      return;
    }
    if (this.isFileFailing) {
      this.schedule(DISK_RETRY_MS);
      this.endWaits();
      return;
    }
    this.state = "running";
    if (this.log.interleaving?.catchUp() === false) {
      if (this.state === "running") this.schedule(RETRY_MS);
      return;
    }
    if (this.state !== "running") return;
    const waitMs = this.runPieces(this.parts.context.store.clock.monotonicMs() + BUDGET_MS);
    this.isStuck = waitMs === RETRY_MS;
    this.logRun();
    this.log.feedAll();
    if ((this.state as string) === "over") return;
    this.advanced();
    if (this.applier.problem !== "") {
      this.stop();
      this.failed(this.applier.problem);
    } else if (waitMs >= 0) this.schedule(waitMs);
    else this.rest();
    this.endWaits();
  }

  private rest(): void {
    const { replicationStatus: status } = this.parts.context;
    this.state = "idle";
    // The replica is not caught up if a read ends within a command, since more data is on its way.
    if (this.logged > 0 && this.applier.isWhole)
      status.set("level_at", status.get("primary_heard_at"));
  }

  /** The number of changes made by this thread, and by helper threads on its behalf. */
  private get dirty(): number {
    return this.parts.context.stats.own(DIRTY) + this.parts.replay.helpersChanges;
  }

  /** Returns the delay in milliseconds before continuing, or -1 if everything has run. */
  private runPieces(endMs: number): number {
    const { replicationStatus: status, store } = this.parts.context;
    const { clock } = store;
    this.parts.context.countFor(-1);
    this.takeDefaults();
    while (this.next < this.pieces.length && (this.state as string) !== "over") {
      const piece = this.pieces[this.next]!;
      const { bytes, end, run, view } = piece;
      if (!this.hasRoomFor(end - run)) {
        this.applier.problem = "there is no memory for a transaction";
        return -1;
      }
      const { dirty } = this;
      piece.run = this.applier.takeLive(bytes, view, run, end);
      status.set("dirty_logged", status.get("dirty_logged") + this.dirty - dirty);
      this.waitingBytes -= piece.run - run;
      if (this.applier.problem !== "") return -1;
      // A lock was not available.
      if (piece.run < end || this.applier.isStuck) return RETRY_MS;
      this.next++;
      if (this.awaitsOwnWrites) return RETRY_MS;
      this.logRun();
      if (clock.monotonicMs() > endMs) return 0;
    }
    return -1;
  }

  /**
   * Whether the container has room for `bytes` more of an open transaction. If not, the replica
   * falls back on a full sync. The transaction may need more memory than the script that produced
   * it on the primary: it is held twice, as received and as queued, and its data needs room too.
   */
  private hasRoomFor(bytes: number): boolean {
    const { queueSize } = this.session.transaction;
    const { budget } = this.parts.context.store;
    return queueSize < LARGE_BYTES || budget.reserve(2 * bytes, queueSize);
  }

  /**
   * Adopts the configured defaults for new filters. Logs the applied commands first, so that the
   * note of the defaults precedes only later commands.
   */
  private takeDefaults(): void {
    const { config } = this.parts.context;
    if (this.defaults?.generation !== config.generation) {
      this.logRun();
      this.session.filterDefaults = configuredFilterDefaults(config);
      const note = defaultsNote(this.session.filterDefaults);
      this.defaults = { generation: config.generation, note };
    }
    this.log.interleaving?.noteDefaults(this.defaults.note);
  }

  /** Appends the applied bytes to the log. */
  logRun(): void {
    const { applier, log, pieces } = this;
    const before = this.logged;
    let fed = before;
    while (this.logged < applier.applied && !this.awaitsOwnWrites) {
      if (this.logged - fed >= FED_BYTES) {
        fed = this.logged;
        log.feedAll();
        // A reader may have ended the link.
        continue;
      }
      const piece = pieces[0]!;
      const { bytes, logged, view } = piece;
      const end = Math.min(piece.end, logged + applier.applied - this.logged);
      log.append(bytes, view, logged, end);
      this.logged += end - logged;
      piece.logged = end;
      if (end < piece.end) break;
      pieces.shift();
      this.next--;
    }
    if (this.logged > applier.changed && this.logged > before)
      log.endsAside(this.logged - applier.changed);
  }

  /** Applies and logs the received commands, as far as locks and local writes allow, then stops. */
  stop(): void {
    const { interleaving } = this.log;
    do {
      if (this.awaitsOwnWrites) {
        if (!interleaving!.takeEarlier()) interleaving!.reserveEarlier();
        this.passOwnWrites();
      }
      const mayRun = this.state === "scheduled" && interleaving?.catchUp() !== false;
      if (this.state === "over") return;
      if (mayRun) this.runPieces(Number.POSITIVE_INFINITY);
    } while (this.awaitsOwnWrites);
    this.logRun();
    this.log.feedAll();
    this.state = "over";
    this.applier.release();
    this.endWaits();
  }
}

/** Gives a piece its own copy of its unlogged bytes. */
function keepRest(piece: Piece): void {
  const { bytes, end, logged } = piece;
  piece.bytes = new Uint8Array(bytes.subarray(logged, end));
  piece.view = new DataView(piece.bytes.buffer);
  piece.end -= logged;
  piece.run -= logged;
  piece.logged = 0;
}
