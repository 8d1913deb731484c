/**
 * What the seeds of a world have done in all. A few seeds say nothing about an average, so only a
 * search, which adds up all of its runs, judges the tallies against `samples.ts`.
 */
import { type Noting, note, notesOf } from "../../test/support/notes.ts";
import { SAMPLES } from "./samples.ts";

export type Tally = {
  readonly world: string;
  readonly seeds: number;
  readonly sums: Readonly<Record<string, number>>;
};

/** One seed may draw no AOF, or no fault at all. */
const SEEDS_MIN = 30;
/** A rare event is judged once the seeds should have had so many. */
const EVENTS_MIN = 10;

/** How many batches of fresh seeds a search takes of a world, if it has the time. */
export function leastBatchesOf(world: string): number {
  return Math.ceil(SEEDS_MIN / SAMPLES[world]!.fresh);
}

export function reportTally(t: Noting, tally: Tally): void {
  note(t, "tally", tally);
}

/** One tally for each world among the diagnostics. */
export function talliesIn(diagnostics: readonly string[]): Tally[] {
  const all = new Map<string, Tally>();
  for (const { world, seeds, sums } of notesOf<Tally>("tally", diagnostics)) {
    const before = all.get(world);
    const added = { ...before?.sums };
    for (const [what, count] of Object.entries(sums)) added[what] = (added[what] ?? 0) + count;
    all.set(world, { world, seeds: seeds + (before?.seeds ?? 0), sums: added });
  }
  return [...all.values()];
}

export function judgeTallies(tallies: readonly Tally[]): { missed: string[]; unjudged: string[] } {
  const [missed, unjudged]: [string[], string[]] = [[], []];
  for (const { world, seeds, sums } of tallies) {
    const { least } = SAMPLES[world]!;
    const sample = `${world}, ${seeds} seeds`;
    if (seeds < SEEDS_MIN) {
      unjudged.push(sample);
      continue;
    }
    for (const [what, perSeed] of Object.entries(least)) {
      const [found, wanted] = [sums[what] ?? 0, perSeed * seeds];
      if (found >= wanted) continue;
      const line = `${sample}: ${found} ${what}, ${Math.ceil(wanted)} at least`;
      (wanted < EVENTS_MIN ? unjudged : missed).push(line);
    }
  }
  return { missed, unjudged };
}
