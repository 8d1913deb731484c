/** What the tool tells about its work, as plain data: `--json` prints it, the console draws it. */
import { duration, grouped, size } from "../wording.ts";

export type Measure = "slots" | "keys" | "memory" | "calls";

export type Plan = {
  readonly title: string;
  /** Empty if there is nothing to do. */
  readonly steps: readonly string[];
  readonly moves?: readonly PlannedMove[];
  readonly balance?: {
    readonly by: Measure;
    readonly nodes: readonly { name: string; before: number; after: number }[];
  };
  /** Warnings, and what stays as it is and why. */
  readonly notes: readonly string[];
};

export type PlannedMove = {
  readonly from: string;
  readonly to: string;
  readonly ranges: string;
  readonly slots: number;
  readonly keys: number;
  readonly bytes: number;
  /** The command that moves them. */
  readonly way: string;
};

export type Progress = {
  from: string;
  to: string;
  slots: number;
  slotsTotal: number;
  keys: number;
  bytesPerSecond: number;
  leftMs: number;
  /** The longest time that writes were held up; null if the server does not tell. */
  longestPauseMs: number | null;
};

/** Of a backup or a restore. */
export type CopyProgress = {
  readonly bytes: number;
  /** Null while snapshots arrive: a server does not tell their size in advance. */
  readonly bytesTotal: number | null;
  readonly keys: number;
  readonly bytesPerSecond: number;
};

export type Finding = {
  /** A problem makes `check` fail; a warning does not. */
  readonly level: "problem" | "warning";
  readonly what: string;
  readonly why: string;
  /** The words after `zerohop cluster` that repair it. */
  readonly mend?: readonly string[];
};

/** Calls are measured by the microseconds that they took. */
export function measured(by: Measure, value: number): string {
  if (by === "calls") return duration(value / 1000);
  return by === "memory" ? size(value) : grouped(value);
}
