/**
 * Times and resident memory depend on the machine, so tests only report them. `npm run
 * bench:targets` runs those tests alone, and compares the figures with `bench/targets.ts`.
 */
import type { FigureName } from "../../bench/targets.ts";
import { type Noting, note, notesOf } from "./notes.ts";

export type Figure = readonly [name: FigureName, value: number];

export function reportFigure(t: Noting, name: FigureName, value: number): void {
  note(t, "figure", [name, value]);
}

export function figuresIn(diagnostics: readonly string[]): Figure[] {
  return notesOf<Figure>("figure", diagnostics);
}
