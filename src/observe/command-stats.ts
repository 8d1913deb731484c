/**
 * Calls and time per command: rows of doubles in shared memory, the same rows as `counters.ts`.
 *
 * Calls are exact. Reading the clock twice costs a tenth of a short command, so that only every
 * SAMPLE_EVERY-th call of a fast command is timed (and its first, and every call that may be slow).
 * Any other call adds the time of the last sample, so the total never falls.
 *
 * While tracking is off (`latency-tracking no`) calls are still counted, and also recorded as
 * untracked, so that LATENCY HISTOGRAM can leave them out.
 */

export const SAMPLE_EVERY = 64;

const FIELDS = 8;
const CALLS = 0;
const USEC = 1;
const REJECTED = 2;
const FAILED = 3;
/** Calls made while tracking was off, excluding the current off period. */
const UNTRACKED = 4;
/** While tracking is off: the call count when it was switched off, plus 1. */
const STOPPED_AT = 5;

export type CommandUse = { calls: number; usec: number; rejected: number; failed: number };

export function commandStatsBytes(rows: number, commands: number): number {
  return rows * commands * FIELDS * 8;
}

export class CommandStats {
  private readonly all: Float64Array;
  private readonly rows: number;
  private readonly commands: number;
  private readonly base: number;

  constructor(buffer: SharedArrayBuffer, rows: number, commands: number, row: number) {
    this.all = new Float64Array(buffer);
    this.rows = rows;
    this.commands = commands;
    this.base = row * commands * FIELDS;
  }

  called(command: number, usec: number): void {
    const at = this.base + command * FIELDS;
    this.all[at + CALLS] = this.all[at + CALLS]! + 1;
    this.all[at + USEC] = this.all[at + USEC]! + usec;
  }

  addTime(command: number, usec: number): void {
    const at = this.base + command * FIELDS + USEC;
    this.all[at] = this.all[at]! + usec;
  }

  failed(command: number): void {
    const at = this.base + command * FIELDS + FAILED;
    this.all[at] = this.all[at]! + 1;
  }

  rejected(command: number): void {
    const at = this.base + command * FIELDS + REJECTED;
    this.all[at] = this.all[at]! + 1;
  }

  /** Sums a command's statistics over rows `first..end`, by default all. */
  use(command: number, first = 0, end: number = this.rows): CommandUse {
    const sum: CommandUse = { calls: 0, usec: 0, rejected: 0, failed: 0 };
    for (let row = first; row < end; row++) {
      const at = (row * this.commands + command) * FIELDS;
      sum.calls += this.all[at + CALLS]!;
      sum.usec += this.all[at + USEC]!;
      sum.rejected += this.all[at + REJECTED]!;
      sum.failed += this.all[at + FAILED]!;
    }
    return sum;
  }

  /** The commands that any row has counted, in ascending order. */
  used(): number[] {
    const { all, commands } = this;
    const [stride, end] = [commands * FIELDS, this.rows * commands * FIELDS];
    const found: number[] = [];
    for (let command = 0; command < commands; command++) {
      let count = 0;
      for (let at = command * FIELDS; at < end; at += stride)
        count += all[at + CALLS]! + all[at + REJECTED]! + all[at + FAILED]!;
      if (count > 0) found.push(command);
    }
    return found;
  }

  /** Microseconds of all calls of all commands in the first `rows` rows. */
  totalUsec(rows: number): number {
    let usec = 0;
    for (let at = USEC; at < rows * this.commands * FIELDS; at += FIELDS) usec += this.all[at]!;
    return usec;
  }

  /** Switches tracking on or off for the row of this object. */
  track(on: boolean): void {
    for (let command = 0; command < this.commands; command++) {
      const at = this.base + command * FIELDS;
      const stoppedAt = this.all[at + STOPPED_AT]!;
      const calls = this.all[at + CALLS]!;
      if (on && stoppedAt !== 0) {
        this.all[at + UNTRACKED] = this.all[at + UNTRACKED]! + calls + 1 - stoppedAt;
        this.all[at + STOPPED_AT] = 0;
      } else if (!on && stoppedAt === 0) {
        this.all[at + STOPPED_AT] = calls + 1;
      }
    }
  }

  /** Calls of a command, by all rows, while tracking was on. */
  trackedCalls(command: number): number {
    let sum = 0;
    for (let row = 0; row < this.rows; row++) {
      const at = (row * this.commands + command) * FIELDS;
      const stoppedAt = this.all[at + STOPPED_AT]!;
      const end = stoppedAt === 0 ? this.all[at + CALLS]! : stoppedAt - 1;
      sum += end - this.all[at + UNTRACKED]!;
    }
    return sum;
  }

  reset(): void {
    for (let at = 0; at < this.all.length; at += FIELDS) {
      const isStopped = this.all[at + STOPPED_AT] !== 0;
      this.all.fill(0, at, at + FIELDS);
      if (isStopped) this.all[at + STOPPED_AT] = 1;
    }
  }
}
