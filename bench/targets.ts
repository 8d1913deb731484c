/** The bounds on time and resident memory. Tests measure the figures; `targets-run.ts` judges. */
import { MissingFigure } from "./stats.ts";
import { formatNumber, type Table } from "./table.ts";

export type FigureName =
  | "failover with default timings"
  | "failover with short timings"
  | "move of a scope of 1 GiB"
  | "pause in that move"
  | "outage after a kill in a cluster"
  | "p99 beside a hog, a SCAN and a sleep"
  | "CLIENT PAUSE of 300 ms"
  | "p99 of a witness"
  | "slowest round of a brief witness"
  | "growth from a large value's second use"
  | "growth from 300 MiB of unread replies"
  | "growth from 10 GB of announced values"
  | "growth beyond a quarter, as keys come and go"
  | "growth from 4,000 connections"
  | "growth from 100,000 connections"
  | "growth from a refill"
  | "growth from damaged requests"
  | "copies of unread replies"
  | "copies of unread HTTP replies"
  | "idle TLS connection"
  | "idle TLS connection, to what is counted";

export type Target = {
  readonly most: number;
  readonly unit: "ms" | "MiB" | "KiB" | "times";
  /** The tests that report it, in `test/`. */
  readonly tests: readonly string[];
  /** Only their long form does. */
  readonly isLong?: boolean;
};

const QUORUM = { unit: "ms", tests: ["quorum/figures"], isLong: true } as const;
const LARGE = { unit: "MiB", tests: ["abuse/large"] } as const;
const MEMORY = { unit: "MiB", tests: ["abuse/memory"] } as const;
const READERS = { unit: "times", tests: ["links/slow-readers"] } as const;
const WITNESS = {
  unit: "ms",
  tests: ["abuse/large", "abuse/little-memory", "abuse/memory", "abuse/mutations"],
} as const;

export const TARGETS: Readonly<Record<FigureName, Target>> = {
  "failover with default timings": { most: 9000, ...QUORUM },
  "failover with short timings": { most: 1500, ...QUORUM },
  "move of a scope of 1 GiB": { most: 10_000, ...QUORUM },
  "pause in that move": { most: 100, ...QUORUM },
  "outage after a kill in a cluster": {
    ...{ most: 9000, unit: "ms" },
    ...{ tests: ["cluster/kills"], isLong: true },
  },
  "p99 beside a hog, a SCAN and a sleep": {
    ...{ most: 5, unit: "ms" },
    ...{ tests: ["threads/latency"], isLong: true },
  },
  "CLIENT PAUSE of 300 ms": { most: 1000, unit: "ms", tests: ["threads/clients"] },
  "p99 of a witness": { most: 250, ...WITNESS },
  "slowest round of a brief witness": { most: 2000, ...WITNESS },
  "growth from a large value's second use": { most: 48, ...LARGE },
  "growth from 300 MiB of unread replies": { most: 150, ...LARGE },
  "growth from 10 GB of announced values": { most: 150, ...LARGE },
  "growth beyond a quarter, as keys come and go": { most: 16, ...MEMORY },
  "growth from 4,000 connections": { most: 64, ...MEMORY },
  "growth from 100,000 connections": { most: 32, ...MEMORY, isLong: true },
  "growth from a refill": { most: 64, ...MEMORY },
  "growth from damaged requests": { most: 48, unit: "MiB", tests: ["abuse/mutations"] },
  "copies of unread replies": { most: 0.4, ...READERS },
  "copies of unread HTTP replies": { most: 2.5, ...READERS },
  "idle TLS connection": { most: 100, unit: "KiB", tests: ["security/tls"] },
  "idle TLS connection, to what is counted": {
    ...{ most: 1 / 0.75, unit: "times" },
    tests: ["security/tls"],
  },
};

/** The worst value of each figure beside its target. A figure that nobody reported is an error. */
export function targetsTable(
  names: readonly FigureName[],
  figures: readonly (readonly [FigureName, number])[],
): Table {
  const rows = names.map((name) => {
    const values = figures.filter(([own]) => own === name).map(([, value]) => value);
    if (values.length === 0 || !values.every(Number.isFinite)) throw new MissingFigure(name);
    const [{ most, unit }, worst] = [TARGETS[name], Math.max(...values)];
    return [name, unit, formatNumber(worst), formatNumber(most), worst <= most ? "met" : "MISSED"];
  });
  return {
    title: "targets: times and resident memory",
    columns: ["figure", "unit", "worst", "at most", "target"],
    rows,
    notes: [],
  };
}
