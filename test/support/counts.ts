/** What a scenario has counted. `npm test -- --against` compares it with a control's counts. */
import type { TestContext } from "node:test";

/** More is better for `served`, and less for the others. */
export const COUNTED = ["served", "refused", "closed", "lost", "stuck", "connections"] as const;

export type Counts = { readonly [name in (typeof COUNTED)[number]]?: number };

const NOTE = /^counts of (.*): (\{.*\})$/s;

/** Call it before the assertions, so that a control that fails them still has its counts. */
export function reportCounts(t: TestContext, counts: Counts): void {
  t.diagnostic(`counts of ${t.name}: ${JSON.stringify(counts)}`);
}

/** The counts among the diagnostics of a run, by the name of their test. Several add up. */
export function countsIn(notes: readonly string[]): Map<string, Counts> {
  const all = new Map<string, Counts>();
  for (const [, name, text] of notes.map((note) => NOTE.exec(note) ?? [])) {
    if (name === undefined) continue;
    const sums = { ...all.get(name) };
    const counts = JSON.parse(text!) as Counts;
    for (const what of COUNTED)
      if (counts[what] !== undefined) sums[what] = (sums[what] ?? 0) + counts[what];
    all.set(name, sums);
  }
  return all;
}
