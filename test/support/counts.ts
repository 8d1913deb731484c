/** What a scenario has counted. `npm test -- --against` compares it with a control's counts. */
import type { TestContext } from "node:test";
import { note, notesOf } from "./notes.ts";

/** More is better for `served`, and less for the others. */
export const COUNTED = ["served", "refused", "closed", "lost", "stuck", "connections"] as const;

export type Counts = { readonly [name in (typeof COUNTED)[number]]?: number };

/** Call it before the assertions, so that a control that fails them still has its counts. */
export function reportCounts(t: TestContext, counts: Counts): void {
  t.diagnostic(`${t.name}: ${JSON.stringify(counts)}`);
  note(t, "counts", [t.name, counts]);
}

/** The counts among the diagnostics of a run, by the name of their test. Several add up. */
export function countsIn(notes: readonly string[]): Map<string, Counts> {
  const all = new Map<string, Counts>();
  for (const [name, counts] of notesOf<[string, Counts]>("counts", notes)) {
    const sums = { ...all.get(name) };
    for (const what of COUNTED)
      if (counts[what] !== undefined) sums[what] = (sums[what] ?? 0) + counts[what];
    all.set(name, sums);
  }
  return all;
}
