/** What `.ci/run --full` and `--nightly` run after the quick set. Together they omit no test. */
import { allJobs, type Job, jobsOf, testFiles } from "./jobs.ts";

/** Every file in each of its settings. A long form does all that its short form does. */
export function fullJobs(): Job[] {
  const jobs = allJobs();
  const long = new Set(jobs.filter(({ setting }) => setting === "long").map(({ file }) => file));
  return jobs.filter(
    ({ file, isQuick, setting }) => setting !== "default" || !(isQuick || long.has(file)),
  );
}

/** Every file in its long form, so that no list can forget one, and in its other settings. */
export function nightlyJobs(): Job[] {
  const others = allJobs(true).filter(({ setting }) => setting !== "default" && setting !== "long");
  return [...jobsOf(testFiles(), "long"), ...others];
}

/** Reasons for a skip that the nightly run accepts, each with the step that runs such a test. */
const RUN_ELSEWHERE: readonly RegExp[] = [
  // .ci/wine
  /: only on Windows$/,
  /: needs Wine and WINDOWS_NODE\b/,
  // .ci/image
  /: run \.ci\/image$/,
  // A block of the manual that is marked as no program.
  /: not run: /,
];

/**
 * Of a job's skipped tests, those that no tier runs. Other settings only repeat tests, so they may
 * skip what does not apply to them.
 */
export function neverRun({ setting }: Job, skipped: readonly string[]): string[] {
  if (setting !== "long") return [];
  return skipped.filter((title) => !RUN_ELSEWHERE.some((reason) => reason.test(title)));
}
