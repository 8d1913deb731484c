/**
 * Statistics: rows of doubles in shared memory, each written by one thread alone and summed by
 * readers. Nothing is gathered and nothing is locked, so a sum may be a moment old.
 *
 * There is a row per thread and then a row per owner port: what is done for connections of an
 * owner's port is counted in its row, so that INFO there can tell it apart. An owner's port
 * belongs to one thread, so a row still has one writer.
 */

import { ERROR_NAMES_MAX } from "../limits.ts";
import { COUNTER_NAMES, COUNTERS, type CounterName } from "./counter-table.ts";
import { ERROR_NAMES_BYTES, ErrorNames } from "./error-names.ts";

export const SESSION_GAUGES: readonly CounterName[] = COUNTER_NAMES.filter(
  (name) => COUNTERS[name].kind === "sessions",
);

/** Error codes with their own counters, in INFO's order. OTHER counts the rest. */
export const ERROR_CODES = [
  "ASK",
  "BUSY",
  "BUSYGROUP",
  "BUSYKEY",
  "CLUSTERDOWN",
  "CROSSSLOT",
  "ERR",
  "EXECABORT",
  "LOADING",
  "MASTERDOWN",
  "MOVED",
  "NOAUTH",
  "NOGROUP",
  "NOPERM",
  "NOPROTO",
  "NOREPLICAS",
  "NOSCRIPT",
  "NOTBUSY",
  "OOM",
  "OTHER",
  "READONLY",
  "TRYAGAIN",
  "UNBLOCKED",
  "UNKILLABLE",
  "WRONGPASS",
  "WRONGTYPE",
] as const;

type ErrorCode = (typeof ERROR_CODES)[number];

export type StatName = CounterName | `errorstat_${ErrorCode}` | `named_error_${number}`;

export function errorStat(code: ErrorCode): StatName {
  return `errorstat_${code}`;
}

/** The breakdown of OTHER, indexed by each code's cell in `Stats.errorNames`. */
export const NAMED_ERRORS: readonly StatName[] = Array.from(
  { length: ERROR_NAMES_MAX },
  (_, cell) => `named_error_${cell}` as const,
);

export const STAT_NAMES: readonly StatName[] = [
  ...COUNTER_NAMES,
  ...ERROR_CODES.map(errorStat),
  ...NAMED_ERRORS,
];

/** Gauges, which CONFIG RESETSTAT does not clear. */
export const GAUGES: ReadonlySet<StatName> = new Set(
  COUNTER_NAMES.filter((name) => COUNTERS[name].kind !== undefined),
);

const INDEX = new Map<string, number>(STAT_NAMES.map((name, i) => [name, i]));
/** Doubles per row, a multiple of a cache line so that threads do not share one. */
const ROW = Math.ceil(STAT_NAMES.length / 16) * 16;

export function statsBytes(rows: number): number {
  return rows * ROW * 8 + ERROR_NAMES_BYTES;
}

export function statIndex(name: StatName): number {
  return INDEX.get(name) as number;
}

const ERROR_INDEX = new Map<string, number>(
  ERROR_CODES.map((code) => [code, statIndex(errorStat(code))]),
);

/** Index of the counter for an error code. */
export function errorStatIndex(code: string): number {
  return ERROR_INDEX.get(code) ?? statIndex("errorstat_OTHER");
}

export class Stats {
  /** Rows of the whole table, and the one that this object writes. */
  readonly rows: number;
  readonly row: number;
  readonly errorNames: ErrorNames;
  private readonly all: Float64Array;
  private readonly base: number;

  constructor(buffer: SharedArrayBuffer, rows: number, row: number) {
    this.all = new Float64Array(buffer);
    this.errorNames = new ErrorNames(buffer, buffer.byteLength - ERROR_NAMES_BYTES);
    this.rows = rows;
    this.row = row;
    this.base = row * ROW;
  }

  add(index: number, amount: number): void {
    const at = this.base + index;
    this.all[at] = this.all[at]! + amount;
  }

  addErrors(code: string, count: number): void {
    if (code === "OTHER" || !ERROR_INDEX.has(code)) {
      const cell = code === "OTHER" ? -1 : this.errorNames.cellOf(code);
      this.add(statIndex(cell < 0 ? "unnamed_errors" : NAMED_ERRORS[cell]!), count);
    }
    this.add(errorStatIndex(code), count);
  }

  set(index: number, value: number): void {
    this.all[this.base + index] = value;
  }

  max(index: number, value: number): void {
    if (value > this.all[this.base + index]!) this.all[this.base + index] = value;
  }

  /** Sets a counter of any row to zero; its writer must be gone. */
  clear(row: number, index: number): void {
    this.all[row * ROW + index] = 0;
  }

  own(index: number): number {
    return this.all[this.base + index]!;
  }

  of(row: number, name: StatName): number {
    return this.all[row * ROW + statIndex(name)]!;
  }

  sum(name: StatName): number {
    const { all, rows } = this;
    let sum = 0;
    for (let row = 0, at = statIndex(name); row < rows; row++, at += ROW) sum += all[at]!;
    return sum;
  }

  /** Number of rows up to this counter's last nonzero one. It lets readers skip unused rows. */
  rowsWith(name: StatName): number {
    const at = statIndex(name);
    let { rows } = this;
    while (rows > 0 && this.all[(rows - 1) * ROW + at] === 0) rows--;
    return rows;
  }

  most(name: StatName): number {
    const { all, rows } = this;
    let most = 0;
    for (let row = 0, at = statIndex(name); row < rows; row++, at += ROW) {
      most = Math.max(most, all[at]!);
    }
    return most;
  }

  /** Sets a counter of every row to zero; an increment under way may survive. */
  reset(name: StatName): void {
    for (let row = 0; row < this.rows; row++) this.all[row * ROW + statIndex(name)] = 0;
  }
}
