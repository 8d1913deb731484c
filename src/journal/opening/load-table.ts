/**
 * A start loads either the snapshot or the log. This table decides which, and what happens if the
 * other file may have further writes. Exactly one row matches any facts.
 */

export const FACTS = {
  appendonly: ["yes", "no"],
  /**
   * A host that "warns" acts as Redis does. One that "follows" is like one that "refuses", but a
   * full sync may have left it a later snapshot, which it can fetch again.
   */
  host: ["warns", "refuses", "follows"],
  log: [
    "none",
    "whole",
    /** Left by BGREWRITEAOF without `appendonly`. No write ever follows it. */
    "base",
    /** A crash has interrupted its move to `discarded`. */
    "retired",
    /** The parts of a log that was never complete, or Redis 6's single file. */
    "stray",
    /** Its manifest is gone. */
    "lost",
    /** Its manifest cannot be read. */
    "damaged",
    /** It belongs to a store with another `dbfilename`. */
    "foreign",
    /** The folder's application keeps its log under other names. */
    "elsewhere",
    /** This store has none yet, and an earlier one keeps its log under other names. */
    "beside",
  ],
  /**
   * The log has all writes of a "covered" snapshot, and no others than an "equal" one. A "doubtful"
   * snapshot may have writes that the log lacks.
   */
  snapshot: ["none", "equal", "covered", "doubtful"],
} as const;

export type Facts = { readonly [Name in keyof typeof FACTS]: (typeof FACTS)[Name][number] };

export type Decision =
  | "load the log"
  | "load the log, and keep the snapshot"
  | "load the log if both are equal"
  | "load the snapshot"
  | "load the snapshot, and warn"
  | "load the snapshot, and put the log away"
  | "load the snapshot, which is equal"
  | "load the snapshot if both are equal"
  | "refuse";

/** Each cell lists the values that match. */
type Row = readonly [appendonly: string, host: string, log: string, snapshot: string, Decision];

const ANY = "";

// biome-ignore format: a table
const ROWS: readonly Row[] = [
  [ANY,   ANY,               "none",       ANY,            "load the snapshot"],
  [ANY,   ANY,               "stray beside", ANY,          "load the snapshot, and warn"],
  [ANY,   "warns",           "lost",       ANY,            "load the snapshot, and warn"],
  [ANY,   "refuses follows", "lost",       ANY,            "refuse"],
  [ANY,   ANY,               "elsewhere",  ANY,            "refuse"],

  ["yes", ANY,               "whole base", "none equal covered", "load the log"],
  ["yes", "warns",           "whole base", "doubtful",     "load the log, and keep the snapshot"],
  ["yes", "follows",         "whole",      "doubtful",     "load the log, and keep the snapshot"],
  ["yes", "refuses",         "whole",      "doubtful",     "load the log if both are equal"],
  ["yes", "refuses follows", "base",       "doubtful",     "load the snapshot, and put the log away"],
  ["yes", ANY,               "retired",    ANY,            "load the snapshot, and put the log away"],
  ["yes", ANY,               "damaged foreign", ANY,       "refuse"],

  ["no",  "warns",           "whole damaged", ANY,         "load the snapshot, and warn"],
  ["no",  "refuses follows", "whole",      "equal",        "load the snapshot, which is equal"],
  ["no",  "refuses follows", "whole",      "none covered doubtful", "load the snapshot if both are equal"],
  ["no",  "refuses follows", "damaged",    ANY,            "refuse"],
  ["no",  ANY,               "base",       "none equal covered", "load the snapshot, and warn"],
  ["no",  ANY,               "base",       "doubtful",     "load the snapshot"],
  ["no",  ANY,               "retired",    ANY,            "load the snapshot"],
  ["no",  "warns refuses",   "foreign",    ANY,            "refuse"],
  ["no",  "follows",         "foreign",    ANY,            "load the snapshot"],
];

/** The decisions of all rows that match. */
export function decisionsFor({ appendonly, host, log, snapshot }: Facts): Decision[] {
  const matches = (row: Row): boolean =>
    [appendonly, host, log, snapshot].every(
      (fact, column) => row[column] === ANY || row[column]!.split(" ").includes(fact),
    );
  return ROWS.filter(matches).map((row) => row[4]);
}
