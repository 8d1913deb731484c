/**
 * Metrics of the counters in shared memory: one sample for each thread and, with shard owners, for
 * each owner's port. A thread's sample without an owner is what came by the plain port or the unix
 * socket, so that the sum over all samples is what INFO shows there.
 */
import { COUNTER_NAMES, COUNTERS, type CounterName } from "../observe/counter-table.ts";
import { ERROR_CODES, errorStat } from "../observe/counters.ts";
import type { Figures } from "./figures.ts";
import { type Emit, type Labels, type Metric, many } from "./metric.ts";

/** A snapshot notes only the sum of the changes, so what is left cannot be split among the rows. */
function unsaved(figures: Figures, row: number): number {
  return row === 0 ? Math.max(0, figures.sum("dirty") - figures.files.get("saved_changes")) : 0;
}

/** None for a counter that is shown in another way, or not at all. */
function rowMetrics(stat: CounterName): Metric[] {
  const { counter, gauge, help = "", perThread: ofThreads } = COUNTERS[stat];
  const name = counter ?? gauge;
  if (name === undefined) return [];
  const type = counter === undefined ? "gauge" : "counter";
  const labels = ofThreads ? ["thread"] : ["thread", "owner"];
  const metric = many(type, `zerohop_${name}`, help, labels, (figures, emit) => {
    for (const { row, thread, owner } of figures.rows) {
      if (owner >= 0 && ofThreads) continue;
      const own: Labels = owner < 0 ? { thread } : { thread, owner };
      emit(own, stat === "dirty" ? unsaved(figures, row) : figures.stat(row, stat));
    }
  });
  return [metric];
}

function readErrors(figures: Figures, emit: Emit): void {
  for (const code of ERROR_CODES) emit({ err: code }, figures.sum(errorStat(code)));
}

export const STAT_ROWS: readonly Metric[] = [
  ...COUNTER_NAMES.flatMap(rowMetrics),
  many(
    "counter",
    "zerohop_errors_total",
    "Error replies by their first word; OTHER are all that are rare.",
    ["err"],
    readErrors,
  ),
];
