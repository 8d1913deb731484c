/** What an experiment of the lab is, and what it gets to work with. */
import type { ServerPlan } from "../server.ts";
import type { Table } from "../table.ts";

/** A product that the experiments run on. */
export type Side = {
  readonly name: string;
  readonly plan: ServerPlan;
  readonly isOurs: boolean;
  readonly hasAtomicMigration: boolean;
};

export type Lab = {
  /** ZeroHop comes first. */
  readonly sides: readonly Side[];
  /** Every step runs, with too little data and time for its figures to mean anything. */
  readonly isSmall: boolean;
  /** Formats a count that must be 0. If ZeroHop's is not, the lab fails and prints `what`. */
  judge(side: Side, what: string, count: number): string;
};

export type Experiment = {
  readonly name: string;
  readonly summary: string;
  /** It takes so long that it runs only if it is named. */
  readonly isOnRequest?: true;
  run(lab: Lab): Promise<Omit<Table, "title">>;
};

export function formatWhole(count: number): string {
  return Math.round(count).toLocaleString("en-US");
}

/** Puts rows that agree in their first `cells` cells next to each other. */
export function groupedBy(rows: readonly string[][], cells: number): string[][] {
  const labels = rows.map((row) => row.slice(0, cells).join());
  return [...new Set(labels)].flatMap((label) => rows.filter((_, i) => labels[i] === label));
}
