/**
 * The verdicts of the performance gate: head against the merge-base, metric by metric. The change
 * is the median of the changes within each round, so the machine's drift cancels. A change for the
 * worse is WARN beyond the metric's band, and FAIL beyond its budget.
 *
 * Without a base everything is WARN: nothing was compared, so nothing passed. A figure that is
 * missing or not a number throws `MissingFigure`; no such value ever reaches a comparison.
 */
import { UsageError } from "./options.ts";
import { figure, MissingFigure, pairedRatio, summarize } from "./stats.ts";
import { formatNumber, formatPercent } from "./table.ts";

export const BYTES_METRICS = [
  "bytes_per_key_int",
  "bytes_per_key_embstr",
  "bytes_per_key_raw",
] as const;
/** The names of the budgets. All metrics of speed share one. */
type Metric = "speed" | (typeof BYTES_METRICS)[number];
const METRICS: readonly Metric[] = ["speed", ...BYTES_METRICS];

const SPEED_BAND = 0.04;
const BYTES_BAND = 0.005;
/** Keeps a change of exactly the budget inside it in binary arithmetic. */
const ROUNDING = 1e-9;

/** By metric, the figure of each round. */
export type Figures = Readonly<Record<string, readonly number[]>>;

export interface Budget {
  /** The worst change allowed, as a fraction of base. */
  readonly limit: number;
  readonly reason: string;
}

export type Budgets = Readonly<Record<Metric, Budget>>;

export type GateVerdict = "PASS" | "WARN" | "FAIL";

export interface GateRow {
  readonly metric: string;
  readonly base: number | undefined;
  readonly head: number;
  /** Median of (head - base) / base over the rounds; undefined without a base. */
  readonly delta: number | undefined;
  readonly band: number;
  readonly budget: number;
  readonly verdict: GateVerdict;
}

/** In which direction a metric gets worse, and the name of its budget. */
function budgetWord(metric: string): "drop" | "rise" {
  return metric.startsWith("bytes") ? "rise" : "drop";
}

function record(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new UsageError(`${what} is not an object`);
  }
  return value as Record<string, unknown>;
}

/** Reads bench/budgets.json: every metric, nothing else, each with a limit and a reason. */
export function parseBudgets(text: string): Budgets {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw new UsageError(`budgets: ${(error as Error).message}`);
  }
  const all = record(parsed, "budgets");
  for (const name of Object.keys(all)) {
    if (!METRICS.some((metric) => metric === name)) {
      throw new UsageError(`budgets: there is no metric '${name}'`);
    }
  }
  const read = (metric: Metric): Budget => {
    const one = record(all[metric], `budgets: ${metric}`);
    const word = budgetWord(metric);
    const extra = Object.keys(one).find((key) => key !== word && key !== "reason");
    if (extra !== undefined) throw new UsageError(`budgets: ${metric} has no '${extra}'`);
    const limit = one[word];
    if (typeof limit !== "number" || !(limit > 0 && limit < 1)) {
      throw new UsageError(`budgets: ${metric}: ${word} must be a fraction between 0 and 1`);
    }
    const { reason } = one;
    if (typeof reason !== "string" || reason.trim().length < 10) {
      throw new UsageError(`budgets: ${metric} needs a reason`);
    }
    return { limit, reason: reason.trim() };
  };
  return {
    speed: read("speed"),
    bytes_per_key_int: read("bytes_per_key_int"),
    bytes_per_key_embstr: read("bytes_per_key_embstr"),
    bytes_per_key_raw: read("bytes_per_key_raw"),
  };
}

/** A budget that changed must say why anew. The base's file may have other budgets. */
export function assertReasoned(baseText: string, head: Budgets): void {
  const base = JSON.parse(baseText) as Record<string, Record<string, unknown> | undefined>;
  for (const metric of METRICS) {
    const { limit, reason } = head[metric];
    if (base[metric]?.["reason"] === reason && base[metric][budgetWord(metric)] !== limit)
      throw new UsageError(`budgets: ${metric} changed, its reason did not`);
  }
}

function medianOf(side: string, metric: string, values: readonly number[] | undefined): number {
  if (values === undefined || values.length === 0) {
    throw new MissingFigure(`${side} ${metric}`);
  }
  for (const value of values) {
    // A text that looks like a number is none here: something upstream did not read it.
    if (typeof value !== "number") throw new MissingFigure(`${side} ${metric} is no number`);
    figure(`${side} ${metric}`, value);
  }
  const { median } = summarize(values);
  if (median <= 0) throw new MissingFigure(`${side} ${metric} is ${median}`);
  return median;
}

function judge(worse: number, band: number, budget: number): GateVerdict {
  if (worse > budget + ROUNDING) return "FAIL";
  return worse > band + ROUNDING ? "WARN" : "PASS";
}

/** `base` is undefined if there is none. */
export function compareMetric(
  metric: string,
  base: readonly number[] | undefined,
  head: readonly number[] | undefined,
  { limit: budget }: Budget,
): GateRow {
  const isSpeed = budgetWord(metric) === "drop";
  const band = isSpeed ? SPEED_BAND : BYTES_BAND;
  const row = { metric, head: medianOf("head", metric, head), band, budget };
  if (base === undefined) return { ...row, base: undefined, delta: undefined, verdict: "WARN" };
  const baseMedian = medianOf("base", metric, base);
  const delta = pairedRatio(head!, base).median - 1;
  const verdict = judge(isSpeed ? -delta : delta, band, budget);
  return { ...row, base: baseMedian, delta, verdict };
}

/** Of several attempts at a metric of speed, the middle one; of two, the worse. */
export function middleRow(attempts: readonly GateRow[]): GateRow {
  return attempts.toSorted((a, b) => a.delta! - b.delta!)[(attempts.length - 1) >> 1]!;
}

/** The worst verdict of all rows; of no rows there is none. */
export function overall(rows: readonly GateRow[]): GateVerdict {
  if (BYTES_METRICS.some((metric) => !rows.some((row) => row.metric === metric)))
    throw new MissingFigure("a metric has no verdict");
  if (rows.some((row) => row.verdict === "FAIL")) return "FAIL";
  return rows.some((row) => row.verdict === "WARN") ? "WARN" : "PASS";
}

export const GATE_COLUMNS: readonly string[] = [
  "metric",
  "base",
  "head",
  "delta %",
  "band",
  "budget",
  "verdict",
];

export function gateCells(row: GateRow): string[] {
  const sign = row.delta !== undefined && row.delta >= 0 ? "+" : "";
  return [
    row.metric.replace("_key_", "_key "),
    row.base === undefined ? "none" : formatNumber(row.base),
    formatNumber(row.head),
    row.delta === undefined ? "none" : sign + formatPercent(row.delta),
    `+/-${formatPercent(row.band)}`,
    `${budgetWord(row.metric)} <= ${formatPercent(row.budget)}`,
    row.verdict,
  ];
}
