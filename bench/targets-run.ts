/**
 * `npm run bench:targets -- [paths]`: runs the tests that measure a figure, one at a time, and
 * prints whether each target is met. With paths, only the figures of the tests that start with one.
 *
 * Exit codes: 0 also if a target is missed, 1 a test has failed, 2 usage, 3 a figure is missing.
 */
import { jobsOf, startsWithAny } from "../scripts/tests/jobs.ts";
import { printResult } from "../scripts/tests/print.ts";
import { runJob } from "../scripts/tests/run-job.ts";
import { type Figure, figuresIn } from "../test/support/figures.ts";
import { EXIT_FAILED, failure } from "./exit.ts";
import { UsageError } from "./options.ts";
import { formatTable } from "./table.ts";
import { type FigureName, TARGETS, targetsTable } from "./targets.ts";

const paths = process.argv.slice(2);

function filesOf(name: FigureName): string[] {
  const files = TARGETS[name].tests.map((test) => `test/${test}.test.ts`);
  return files.filter((file) => paths.length === 0 || startsWithAny(file, paths));
}

async function measure(names: readonly FigureName[]): Promise<Figure[]> {
  const jobs = names.flatMap((name) =>
    jobsOf(filesOf(name), TARGETS[name].isLong ? "long" : "default"),
  );
  const figures: Figure[] = [];
  for (const job of new Map(jobs.map((each) => [each.name, each])).values()) {
    const result = await runJob(job, { environment: {}, isBackground: false, isVerbose: false });
    printResult(job.name, result, false);
    if (result.failed.length > 0) process.exitCode = EXIT_FAILED;
    figures.push(...figuresIn(result.notes));
  }
  return figures;
}

try {
  const names = (Object.keys(TARGETS) as FigureName[]).filter((name) => filesOf(name).length > 0);
  if (names.length === 0) throw new UsageError(`no test of a target starts with ${paths}`);
  process.stdout.write(`\n${formatTable(targetsTable(names, await measure(names)))}`);
} catch (error) {
  const { text, code } = failure(error);
  process.stderr.write(`targets: ${text}\n`);
  process.exit(code);
}
