/** Runs tests on an earlier release or on Redis, and compares the results with today's. */
import { withBase } from "../../bench/gate-base.ts";
import { COUNTED, countsIn } from "../../test/support/counts.ts";
import { repositoryRoot, requireTool } from "../../test/support/environment.ts";
import { LISTED_RELEASES, revisionOf } from "../../test/support/releases.ts";
import type { Report } from "./reporter.ts";

/**
 * Hands `use` the variables that put the control in the place of today's build. `name` is "redis",
 * a version of `releases.json`, or a commit.
 */
export function withControl<T>(
  name: string,
  use: (environment: NodeJS.ProcessEnv) => Promise<T>,
): Promise<T> {
  if (name === "redis") return use({ ZEROHOP_TEST_SUBJECT: requireTool("redis-8") });
  const isListed = LISTED_RELEASES.some(({ version }) => version === name);
  return withBase(repositoryRoot, isListed ? revisionOf(name) : name, (base) => {
    if (base.kind === "none") throw new Error(`cannot run on ${name}: ${base.reason}`);
    // An earlier release refuses the variables and the I/O paths that it does not know.
    return use({
      ZEROHOP_TEST_MAIN: base.entry,
      ZEROHOP_TEST_CONTROL: name,
      ZEROHOP_IO: undefined,
    });
  });
}

type Outcome = Pick<Report, "passed" | "notes">;

/** What the control did better in one job: a line for each test, and for each count. */
export function regressions(control: Outcome, today: Outcome): string[] {
  const lines = control.passed
    .filter((title) => !today.passed.includes(title))
    .map((title) => `${title}: passed there, and not now`);
  const counted = countsIn(today.notes);
  for (const [title, before] of countsIn(control.notes)) {
    for (const what of COUNTED) {
      const [there, now] = [before[what], counted.get(title)?.[what]];
      if (there === undefined) continue;
      const isWorse = now === undefined || (what === "served" ? now < there : now > there);
      if (isWorse) lines.push(`${title}: ${what} ${there} there, ${now ?? "not counted"} now`);
    }
  }
  return lines;
}
