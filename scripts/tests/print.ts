/** The output of a run of tests. `.ci/run` looks for its marks and titles. */
import { isForRunner } from "../../test/support/notes.ts";
import type { Result } from "./run-job.ts";

const NOTES_MAX = 8;
const SLOWEST = 20;

export function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n${lines.map((line) => `  ${line}`).join("\n")}`);
}

/** A verbose run has printed the notes already. */
export function printResult(name: string, result: Result, isVerbose: boolean): void {
  const { failed, notes, seconds, text } = result;
  const shown = isVerbose ? [] : notes.filter((note) => !isForRunner(note)).slice(-NOTES_MAX);
  const mark = failed.length > 0 ? "✖" : "✔";
  const lines = shown.map((note) => `    ${note}\n`).join("");
  process.stdout.write(`${mark} ${name} (${seconds.toFixed(1)} s)\n${lines}${text}`);
}

/** Returns true if no test has failed. */
export function printSummary(results: ReadonlyMap<string, Result>): boolean {
  const all = [...results];
  const titles = (kind: "passed" | "failed" | "skipped"): string[] =>
    all.flatMap(([name, result]) => result[kind].map((title) => `${name} > ${title}`));
  const [passed, failed, skipped] = [titles("passed"), titles("failed"), titles("skipped")];
  const slowest = all.toSorted(([, a], [, b]) => b.seconds - a.seconds).slice(0, SLOWEST);
  if (all.length > SLOWEST)
    printList(
      "slowest",
      slowest.map(([name, { seconds }]) => `${seconds.toFixed(1)} s ${name}`),
    );
  printList("skipped", skipped);
  printList("failed", failed);
  console.log(`\n${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`);
  return failed.length === 0;
}
