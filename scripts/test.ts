/** Runs the compiled tests: the command behind `npm test`. */

import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { codeHash } from "../test/support/code-hash.ts";
import { repositoryRoot } from "../test/support/environment.ts";
import { DURATIONS_PATH, readDurations, recordDurations } from "./tests/durations.ts";
import { allJobs, isQuick, type Job, jobsOf, startsWithAny, testFiles } from "./tests/jobs.ts";
import { runAll } from "./tests/pool.ts";
import { type Result, runJob } from "./tests/run-job.ts";
import { costOf, select } from "./tests/selection.ts";
import { SETTINGS, type SettingName } from "./tests/settings.ts";
import { jobsOfShard, parseShard } from "./tests/shards.ts";
import { fullJobs, neverRun, nightlyJobs } from "./tests/tiers.ts";

const USAGE = `npm test -- [options] [paths]

Without arguments, the quick set. With paths, the test files whose paths start with one of them.

  --all           every file
  --since COMMIT  what CI runs after the quick set, for the changes since that commit
  --full          what .ci/run --full runs after the quick set: every file in each of its settings
  --nightly       likewise for .ci/run --nightly: also every long form; an unexpected skip fails
  --shard I/N     one of N parts of about equal length
  --setting NAME  one of ${Object.keys(SETTINGS).join(", ")}
  --part TEXT     of a file that is split by page or world, the parts with this in their name
  --list          print the jobs, and run none
  --record        save how long the jobs take
  --verbose       print every test by name
`;

const NOTES_MAX = 8;
const SLOWEST = 20;

function fail(message: string): never {
  process.stderr.write(`test: ${message}\n\n${USAGE}`);
  process.exit(1);
}

function readArguments() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = {
    ...{
      all: flag,
      full: flag,
      help: flag,
      list: flag,
      nightly: flag,
      record: flag,
      verbose: flag,
    },
    ...{ since: text, setting: text, shard: text, part: text },
  };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return fail((error as Error).message);
  }
}

const { positionals, values: options } = readArguments();
if (options.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const durations = readDurations();

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n${lines.map((line) => `  ${line}`).join("\n")}`);
}

function git(...words: string[]): string {
  return execFileSync("git", words, { cwd: repositoryRoot, encoding: "utf8" });
}

/** The changed paths of each commit, newest first. What is not committed counts as the newest. */
function changesSince(commit: string): string[][] {
  const log = git("log", "--format=%x00", "--name-only", `${commit}..HEAD`).split("\0");
  return [git("diff", "--name-only", "HEAD"), ...log].map((paths) => paths.match(/.+/g) ?? []);
}

function selectedJobs(jobs: readonly Job[], since: string): Job[] {
  const hash = codeHash();
  const { overBudget, ...chosen } = select(jobs, changesSince(since), hash, durations);
  console.log(`The hash of the code is ${hash}.`);
  for (const [reason, list] of Object.entries(chosen)) {
    const seconds = list.reduce((sum, job) => sum + costOf(durations, job), 0);
    console.log(`${reason}: ${list.length} jobs, about ${Math.round(seconds)} s`);
  }
  const selected = Object.values(chosen).flat();
  console.log(`left to .ci/run --full: ${jobs.length - selected.length} jobs`);
  printList(
    "left out for time, although their code has changed",
    overBudget.map(({ name }) => name),
  );
  return selected;
}

function chosenJobs(): Job[] {
  const files = testFiles();
  const paths = positionals.map((path) => path.replace(/^\.\//, ""));
  const unknown = paths.find((path) => !files.some((file) => file.startsWith(path)));
  if (unknown !== undefined) fail(`no test file starts with ${unknown}`);
  const isNamed = (file: string): boolean => paths.length === 0 || startsWithAny(file, paths);
  const { all, full, nightly, setting = "default", since } = options;
  const onlyNamed = (jobs: Job[]): Job[] => jobs.filter((job) => job.files.some(isNamed));
  if (nightly) return onlyNamed(nightlyJobs());
  if (full) return onlyNamed(fullJobs());
  if (since !== undefined) {
    const jobs = allJobs().filter((job) => !(job.isQuick && job.setting === "default"));
    return onlyNamed(selectedJobs(jobs, since));
  }
  if (!Object.hasOwn(SETTINGS, setting)) fail(`there is no setting ${setting}`);
  const named = files.filter(all || paths.length > 0 ? isNamed : isQuick);
  return jobsOf(named, setting as SettingName);
}

function printResult({ name }: Job, { failed, notes, seconds, text }: Result): void {
  const shown = options.verbose ? [] : notes.slice(-NOTES_MAX).map((note) => `    ${note}\n`);
  const mark = failed.length > 0 ? "✖" : "✔";
  process.stdout.write(`${mark} ${name} (${seconds.toFixed(1)} s)\n${shown.join("")}${text}`);
}

function printSummary(results: ReadonlyMap<string, Result>): void {
  const all = [...results];
  const titles = (kind: "failed" | "skipped"): string[] =>
    all.flatMap(([name, result]) => result[kind].map((title) => `${name} > ${title}`));
  const [failed, skipped] = [titles("failed"), titles("skipped")];
  const slowest = all.toSorted(([, a], [, b]) => b.seconds - a.seconds).slice(0, SLOWEST);
  if (all.length > SLOWEST)
    printList(
      "slowest",
      slowest.map(([name, { seconds }]) => `${seconds.toFixed(1)} s ${name}`),
    );
  printList("skipped", skipped);
  printList("failed", failed);
  const passed = all.reduce((sum, [, result]) => sum + result.passed, 0);
  console.log(`\n${passed} passed, ${failed.length} failed, ${skipped.length} skipped`);
  if (failed.length > 0) process.exitCode = 1;
}

function withNeverRun(job: Job, result: Result): Result {
  const titles = neverRun(job, result.skipped).map((title) => `no tier runs ${title}`);
  return { ...result, failed: [...result.failed, ...titles] };
}

const shard = parseShard(options.shard ?? "1/1") ?? fail("--shard takes a part such as 2/4");
const chosen = chosenJobs().filter(({ part }) => part.includes(options.part ?? ""));
if (chosen.length === 0) fail("no test is chosen");
// The durations that one shard records must not change the jobs of the next.
const weights = shard.count > 1 ? readDurations(git("show", `HEAD:${DURATIONS_PATH}`)) : durations;
const jobs = jobsOfShard(chosen, shard, weights);
if (options.list) {
  printList(
    "jobs",
    jobs.map(({ name }) => name),
  );
} else {
  const results = new Map<string, Result>();
  const hasBackground =
    options.full === true || options.nightly === true || options.since !== undefined;
  await runAll(jobs, { durations, hasBackground }, async (job, isBackground) => {
    const ran = await runJob(job, { isBackground, isVerbose: options.verbose ?? false });
    const result = options.nightly ? withNeverRun(job, ran) : ran;
    results.set(job.name, result);
    printResult(job, result);
  });
  const sound = [...results].filter(([, { failed }]) => failed.length === 0);
  if (options.record) recordDurations([...allJobs(), ...nightlyJobs()], new Map(sound));
  printSummary(results);
}
