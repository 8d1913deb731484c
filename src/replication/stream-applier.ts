/**
 * Runs the stream of a primary here. What has run goes into the log as it came, byte for byte, so
 * that offsets here and there are the same; a transaction counts once it has ended.
 */
import { LogApplier } from "../journal/apply.ts";
import { ApplySession } from "../journal/apply-session.ts";
import type { JournalDeps } from "../journal/journal-deps.ts";
import type { StreamLog } from "../journal/stream-log.ts";
import { DIRTY } from "../keyspace/changes.ts";

const BUDGET_MS = 5;
const RETRY_MS = 1;
const DISK_RETRY_MS = 100;

/** Bytes up to `end`, with the indices of the first ones that have not run and are not logged. */
type Piece = { bytes: Uint8Array; view: DataView; end: number; run: number; logged: number };

export class StreamApplier {
  /** Received and not run yet. */
  waitingBytes = 0;
  /** The last turn has ended at a lock. */
  isStuck = false;
  /** Called when more has run, and the file has it. */
  advanced: () => void = () => {};
  private readonly parts: JournalDeps;
  private readonly log: StreamLog;
  private readonly failed: (reason: string) => void;
  private readonly session: ApplySession;
  private readonly applier: LogApplier;
  /** Of what has run in part, too: the rest of it is to be logged. */
  private readonly pieces: Piece[] = [];
  /** Index of the first piece that is not run to its end. */
  private next = 0;
  private logged = 0;
  /** The session's, except while own writes are filed in front of the last command. */
  private appliedDatabase: number;
  /** The last command has run, and stays out of the log until earlier own writes are filed. */
  private awaitsOwnWrites = false;
  private receivedBytes = 0;
  /** Of `whenApplied`, with the bytes that had come by then. */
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
      // Only its own clients can give a replica a reason to refuse a write.
      mayDiffer: () => !context.config.flag("replica-read-only"),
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

  /** The database that the stream is in. */
  get database(): number {
    return this.appliedDatabase;
  }

  /** From now on it runs what has come and comes. */
  begin(database: number): void {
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

  /** Something that has come is yet to run, as when it waits for a lock. */
  get isBusy(): boolean {
    return (this.state === "running" || this.state === "scheduled") && !this.isFileFailing;
  }

  /** Calls back once all that has come so far has run, or never will; at once if it has. */
  whenApplied(done: () => void): void {
    if (this.isBusy) this.waits.push({ bytes: this.receivedBytes, done });
    else done();
  }

  /** Later, since those who wait may stop this applier. */
  private endWaits(): void {
    const { waits } = this;
    const takenBytes = this.receivedBytes - this.waitingBytes;
    // The last request that was taken may not have run.
    while (waits.length > 0 && (!this.isBusy || waits[0]!.bytes < takenBytes))
      this.parts.soon(waits.shift()!.done);
  }

  private get isFileFailing(): boolean {
    const { config, files } = this.parts.context;
    return (
      files.get("log_failed") !== 0 &&
      config.flag("appendonly") &&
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
    // A read that ends within a command has more after it.
    if (this.logged > 0 && this.applier.isWhole)
      status.set("level_at", status.get("primary_heard_at"));
  }

  /** Returns when to go on, -1 if all has run. */
  private runPieces(endMs: number): number {
    const { replicationStatus: status, stats, store } = this.parts.context;
    const { clock } = store;
    while (this.next < this.pieces.length && (this.state as string) !== "over") {
      const piece = this.pieces[this.next]!;
      const { bytes, end, run, view } = piece;
      const dirty = stats.own(DIRTY);
      piece.run = this.applier.takeLive(bytes, view, run, end);
      status.set("dirty_logged", status.get("dirty_logged") + stats.own(DIRTY) - dirty);
      this.waitingBytes -= piece.run - run;
      if (this.applier.problem !== "") return -1;
      // A lock was not had.
      if (piece.run < end || this.applier.isStuck) return RETRY_MS;
      this.next++;
      if (this.awaitsOwnWrites) return RETRY_MS;
      this.logRun();
      if (clock.monotonicMs() > endMs) return 0;
    }
    return -1;
  }

  /** Brings what has run into the log. */
  logRun(): void {
    const { applier, log, pieces } = this;
    while (this.logged < applier.applied && !this.awaitsOwnWrites) {
      const piece = pieces[0]!;
      const { bytes, logged, view } = piece;
      const end = Math.min(piece.end, logged + applier.applied - this.logged);
      log.append(bytes, view, logged, end);
      this.logged += end - logged;
      piece.logged = end;
      if (end < piece.end) return;
      pieces.shift();
      this.next--;
    }
  }

  /** Runs what has arrived, as far as locks and own writes allow. What has run is in the log. */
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

/** Gives a piece its own copy of what is not logged yet. */
function keepRest(piece: Piece): void {
  const { bytes, end, logged } = piece;
  piece.bytes = new Uint8Array(bytes.subarray(logged, end));
  piece.view = new DataView(piece.bytes.buffer);
  piece.end -= logged;
  piece.run -= logged;
  piece.logged = 0;
}
