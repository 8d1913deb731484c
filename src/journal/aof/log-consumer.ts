/**
 * Consumes one file of an append-only log: a snapshot, commands, or a snapshot followed by
 * commands, as Redis wrote before it had multi-part logs.
 */
import { latin1 } from "../../base/bytes.ts";
import type { FileConsumer } from "../load/file-feed.ts";
import type { RdbConsumer } from "../load/rdb-consumer.ts";
import type { NoteReader } from "../position-notes.ts";
import type { LogApplier } from "../replay/apply.ts";
import type { TransactionEnds } from "./transaction-ends.ts";

const SNAPSHOT = /^(?:REDIS|VALK)/;
const MAGIC_BYTES = 5;

export type LogConsumerParts = {
  readonly rdb: RdbConsumer;
  readonly applier: LogApplier;
  readonly notes: NoteReader;
  readonly ends: TransactionEnds;
  soon(run: () => void): void;
  /** Reports how many bytes of the file have been applied. */
  progressed(bytes: number): void;
};

export class LogConsumer implements FileConsumer {
  private readonly parts: LogConsumerParts;
  private stage: "unknown" | "snapshot" | "commands" | "zeros" = "unknown";
  problem = "";

  constructor(parts: LogConsumerParts) {
    this.parts = parts;
  }

  /**
   * True at a transaction that has no end. None of its commands run, so the rest need not be read.
   */
  get isDone(): boolean {
    return this.parts.applier.transactionEnd === "missing";
  }

  /** The file is fully applied up to this offset. */
  get good(): number {
    const { applier, notes, rdb } = this.parts;
    return rdb.taken + Math.max(applier.applied, notes.notedBytes);
  }

  /** Some bytes after `good` did not run: a torn end, or damage that `TornEndCheck` finds. */
  get hasRest(): boolean {
    return this.stage === "zeros" || !this.parts.applier.isWhole;
  }

  take(bytes: Uint8Array, view: DataView, length: number, next: (taken: number) => void): void {
    if (this.stage === "unknown") {
      const isSnapshot = SNAPSHOT.test(latin1(bytes, 0, Math.min(length, MAGIC_BYTES)));
      this.stage = isSnapshot ? "snapshot" : "commands";
    }
    if (this.stage !== "snapshot") {
      this.apply(bytes, view, 0, length, next);
      return;
    }
    const { rdb } = this.parts;
    rdb.take(bytes, view, length, (taken) => {
      this.problem = rdb.problem;
      if (!rdb.isDone) {
        next(taken);
        return;
      }
      this.stage = "commands";
      this.apply(bytes, view, taken, length, next);
    });
  }

  private apply(
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
    next: (taken: number) => void,
  ): void {
    const { applier, soon } = this.parts;
    const at = this.stage === "zeros" ? start : applier.take(bytes, view, start, end);
    this.parts.progressed(this.good);
    if (applier.problem !== "") {
      // After a machine crash, a file may have its full length but lack its last bytes.
      this.stage = "zeros";
      const isRead = !applier.isGarbled || bytes.subarray(at, end).some((byte) => byte !== 0);
      if (isRead) this.problem = applier.problem;
      next(end);
    } else if (at === end && !applier.isStuck) next(end);
    else {
      const again = (): void => soon(() => this.apply(bytes, view, at, end, next));
      // The applier has stopped to find a transaction's end, or to wait for a lock or for memory.
      if (applier.transactionEnd === "sought") this.findEnd(again, () => next(end));
      else again();
    }
  }

  private findEnd(found: () => void, missing: () => void): void {
    const { applier, ends, rdb } = this.parts;
    ends.find(rdb.taken + applier.applied, (end, error) => {
      applier.transactionEnd = typeof end === "number" ? end - rdb.taken : end;
      this.problem = error ?? "";
      if (end === "missing") missing();
      else found();
    });
  }

  ended(): string {
    return this.stage === "snapshot" ? this.parts.rdb.ended() : "";
  }
}
