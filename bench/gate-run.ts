/**
 * What the performance gate does: builds head and, in a worktree, the merge-base; has them measured
 * side by side; and makes the table with a verdict for each metric.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Base, buildHead, withBase } from "./gate-base.ts";
import {
  assertReasoned,
  type Budget,
  type Budgets,
  BYTES_METRICS,
  compareMetric,
  type Figures,
  GATE_COLUMNS,
  type GateRow,
  gateCells,
  middleRow,
  overall,
  parseBudgets,
} from "./gate-compare.ts";
import type { GateOptions } from "./gate-options.ts";
import { GATE_SETUPS, type GateSetup, type MeasureSpeed } from "./gate-speed.ts";
import { DEFAULTS } from "./options.ts";
import { measureBytesPerKey } from "./rows/memory.ts";
import { findRoot, planServer, type ServerPlan, startServer } from "./server.ts";
import { formatTable } from "./table.ts";
import { MODELS } from "./workload.ts";

const ATTEMPTS = 3;

/** `plans` has head, and then the base if there is one. */
async function bytesRows(
  plans: readonly ServerPlan[],
  keys: number,
  budgets: Budgets,
): Promise<GateRow[]> {
  const rows: GateRow[] = [];
  for (const [n, metric] of BYTES_METRICS.entries()) {
    // Bytes are counted, not timed, so the servers may run side by side.
    const [head, base] = await Promise.all(
      plans.map(async (plan) => [(await measureBytesPerKey(plan, MODELS[n]!, keys)).used]),
    );
    rows.push(compareMetric(metric, base, head, budgets[metric]));
  }
  return rows;
}

/**
 * Two processes of one build can differ by a few percent for good, since V8 compiles them
 * differently. So a drop beyond the budget is measured again on new servers, and the majority of
 * three attempts decides.
 */
async function speedRows(measure: () => Promise<Figures[]>, budget: Budget): Promise<GateRow[]> {
  const attempts = new Map<string, GateRow[]>();
  const isUndecided = (rows: readonly GateRow[]): boolean =>
    rows.length < ATTEMPTS && rows.filter(({ verdict }) => verdict === "FAIL").length === 1;
  do {
    const [head, base] = await measure();
    for (const [metric, figures] of Object.entries(head!)) {
      const row = compareMetric(metric, base && (base[metric] ?? []), figures, budget);
      attempts.set(metric, [...(attempts.get(metric) ?? []), row]);
    }
  } while ([...attempts.values()].some(isUndecided));
  return [...attempts.values()].map(middleRow);
}

function planOf(entry: string, { node }: GateOptions): ServerPlan {
  return planServer({ ...DEFAULTS, node, entry }, "zerohop", 1, undefined);
}

/** A base whose server cannot be started is no base; later failures are failures. */
async function startable(base: Base, options: GateOptions): Promise<Base> {
  if (base.kind === "none") return base;
  try {
    await (await startServer(planOf(base.entry, options))).stop();
    return base;
  } catch (error) {
    return { kind: "none", reason: `it does not start: ${(error as Error).message.slice(0, 500)}` };
  }
}

function report(base: Base, rows: readonly GateRow[], options: GateOptions): string {
  const notes = [`Overall: ${overall(rows)}`];
  if (base.kind === "none") notes.push(`No base: ${base.reason}`);
  notes.push(
    "Speed: requests for each second of CPU, by set-up and traffic of the row `application`.",
    "delta: the median of the changes within each round.",
    "A budget is raised in bench/budgets.json together with its reason.",
  );
  const name = base.kind === "none" ? "none" : base.commit.slice(0, 12);
  return formatTable({
    title: `perf gate: base ${name}, ${options.keys} keys`,
    columns: GATE_COLUMNS,
    rows: rows.map(gateCells),
    notes,
  });
}

/** The table, and whether a budget is exceeded. */
export async function runGate(
  options: GateOptions,
  measure: MeasureSpeed,
): Promise<{ readonly text: string; readonly isFail: boolean }> {
  const root = options.repository ?? findRoot();
  const budgets = parseBudgets(readFileSync(join(root, "bench", "budgets.json"), "utf8"));
  return withBase(root, options.base, async (built) => {
    if (built.kind === "built" && built.budgets !== undefined)
      assertReasoned(built.budgets, budgets);
    const entry = buildHead(root);
    const base = await startable(built, options);
    if (base.kind === "none" && options.needsBase)
      return { text: `Overall: FAIL\nNo base: ${base.reason}\n`, isFail: true };
    const entries = base.kind === "none" ? [entry] : [entry, base.entry];
    const plans = entries.map((each) => planOf(each, options));
    const rows = await bytesRows(plans, options.keys, budgets);
    const withDefaultThreads = plans.map((plan) => ({ ...plan, isAuto: true }));
    for (const setup of options.hasSpeed ? (Object.keys(GATE_SETUPS) as GateSetup[]) : [])
      rows.push(...(await speedRows(() => measure(setup, withDefaultThreads), budgets.speed)));
    return { text: report(base, rows, options), isFail: overall(rows) === "FAIL" };
  });
}
