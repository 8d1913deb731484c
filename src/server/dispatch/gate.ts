/**
 * Reasons why the whole server refuses some commands for a while. The control log announces them to
 * every thread. While any holds, commands take the slow path.
 */
import type { Command } from "../../commands/core/command.ts";
import { FLAG_LOADING, FLAG_READONLY, FLAG_STALE, FLAG_WRITE } from "../../commands/core/flags.ts";
import { READONLY as READONLY_ERROR } from "../../protocol/errors.ts";

export const LOADING = 1;
/** A replica is loading a snapshot while still serving its old data. */
export const ASYNC_LOADING = 2;
/** This server follows another, and clients may not write. */
export const READONLY = 4;
/** This replica is out of sync with its primary, and must not serve stale data. */
export const STALE = 8;
/** This primary has `min-replicas-to-write` set. Writes are refused while `lacksReplicas()`. */
export const NO_REPLICAS = 32;
/** The last snapshot could not be written. */
export const SNAPSHOT_FAILS = 64;
/** The append-only file cannot be written. */
export const LOG_FAILS = 128;
/** A script has exceeded its time limit, and `script-busy-scope` is "process". */
export const BUSY = 1024;
/** This replica has `replica-max-staleness-ms` set. Reads are refused while `isTooOld()`. */
export const AGING = 4096;
/** The journal has no room for this thread's changes: writes wait, and are not refused. */
export const JOURNAL_FULL = 2048;
/** This primary has `min-sync-replicas`. */
export const SYNC_REPLICAS = 8192;
/** The handle that keeps the journal of an embedded store is closing. */
export const CLOSING = 16384;
/** Buffers of this thread's clients crowd the container: see `session/memory-pressure.ts`. */
export const BUFFERS_SHORT = 32768;
/** An embedded store cannot write its folder. */
export const UNWRITABLE = 65536;
const DISK: number = SNAPSHOT_FAILS | LOG_FAILS;

export const NO_REPLICAS_ERROR = "NOREPLICAS Not enough good replicas to write.";
const STALE_ERROR =
  "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
const TOO_OLD_ERROR = "STALE replica is stale; read the primary or raise replica-max-staleness-ms";
const LOADING_ERROR = "LOADING Redis is loading the dataset in memory";

export class Gate {
  /** Bit mask of the active reasons. */
  reasons = 0;
  /** Error replies for the reasons that have their own text. */
  private readonly errors: Map<number, string> = new Map();
  /** Whether there are too few replicas now. NO_REPLICAS only says that a minimum is set. */
  lacksReplicas: () => boolean = () => false;
  lacksSyncReplicas: () => boolean = () => false;
  /** Whether the data is too old now. AGING only says that a limit is set. */
  isTooOld: () => boolean = () => false;

  get isLoading(): boolean {
    return (this.reasons & LOADING) !== 0;
  }

  get isLoadingBeside(): boolean {
    return (this.reasons & ASYNC_LOADING) !== 0;
  }

  /** Sets or clears a reason on this thread only, for reasons that bypass the control log. */
  hold(reason: number, isOn: boolean): void {
    this.reasons = isOn ? this.reasons | reason : this.reasons & ~reason;
  }

  set(reason: number, isOn: boolean, text: string): void {
    this.reasons = isOn ? this.reasons | reason : this.reasons & ~reason;
    this.errors.set(reason, text);
  }

  /** The error that refuses a command, or null. */
  refusal(command: Command, flagBits: number = command.flagBits): string | null {
    const { reasons } = this;
    const isWrite = (flagBits & FLAG_WRITE) !== 0;
    const isRefusedByDisk = isWrite || command.traits.reportsDiskErrors;
    if ((reasons & DISK) !== 0 && isRefusedByDisk) {
      return this.errors.get(reasons & SNAPSHOT_FAILS ? SNAPSHOT_FAILS : LOG_FAILS)!;
    }
    if (isWrite && (reasons & CLOSING) !== 0) return this.errors.get(CLOSING)!;
    if (isWrite && (reasons & UNWRITABLE) !== 0) return this.errors.get(UNWRITABLE)!;
    if (isWrite && (reasons & NO_REPLICAS) !== 0 && this.lacksReplicas()) return NO_REPLICAS_ERROR;
    if (isWrite && (reasons & READONLY) !== 0) return READONLY_ERROR;
    if ((reasons & STALE) !== 0 && (flagBits & FLAG_STALE) === 0) return STALE_ERROR;
    if ((reasons & LOADING) !== 0 && (flagBits & FLAG_LOADING) === 0) return LOADING_ERROR;
    if ((reasons & ASYNC_LOADING) !== 0 && command.spec.flags.includes("no_async_loading"))
      return LOADING_ERROR;
    if (isWrite && (reasons & SYNC_REPLICAS) !== 0 && this.lacksSyncReplicas())
      return NO_REPLICAS_ERROR;
    const isRead = (flagBits & (FLAG_READONLY | FLAG_STALE)) === FLAG_READONLY;
    if ((reasons & AGING) !== 0 && isRead && this.isTooOld()) return TOO_OLD_ERROR;
    return null;
  }

  /** The reasons that hold, with their texts. */
  state(): { reason: number; text: string }[] {
    return [...this.errors]
      .filter(([reason]) => (this.reasons & reason) !== 0)
      .map(([reason, text]) => ({ reason, text }));
  }
}
