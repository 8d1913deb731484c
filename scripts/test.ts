/** Runs the compiled tests: the command behind `npm test`. */

import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { judgeTallies, leastBatchesOf, talliesIn } from "../sim/worlds/tally.ts";
import { repositoryRoot } from "../test/support/environment.ts";
import { Random } from "../test/support/random.ts";
import { regressions, withControl } from "./tests/control.ts";
import { DURATIONS_PATH, durationOf, readDurations, recordDurations } from "./tests/durations.ts";
import { addFindings, FINDINGS_PATH, readFindings } from "./tests/findings.ts";
import { isQuick, type Job, jobsOf, startsWithAny, testFiles, WORLDS_FILE } from "./tests/jobs.ts";
import { CORES, runAll } from "./tests/pool.ts";
import { printList, printResult, printSummary } from "./tests/print.ts";
import { type Result, runJob } from "./tests/run-job.ts";
import { search } from "./tests/search.ts";
import { environmentOf, SETTINGS, type SettingName } from "./tests/settings.ts";
import { jobsOfShard, parseShard } from "./tests/shards.ts";
import { ciJobs, fullJobs, neverRun, releaseJobs, searchJobs } from "./tests/tiers.ts";

const USAGE = `npm test -- [options] [paths]

Without arguments, the quick set. With paths, the test files whose paths start with one of them.

  --all              every file
  --ci               what .ci/run runs after the quick set
  --full             likewise for .ci/run --full; an unexpected skip fails
  --release          likewise for .ci/run --release
  --search MINUTES   the random tests with fresh seeds; failures go into ${FINDINGS_PATH}
  --on CONTROL       run on "redis", or on an earlier release such as 0.8.0 or a commit
  --against CONTROL  run there and on today's build, and list what has become worse
  --shard I/N        one of N parts of about equal length
  --setting NAME     one of ${Object.keys(SETTINGS).join(", ")}
  --part TEXT        of a file that is split by page or world, the part with this name, or else
                     the parts with this in their name
  --list             print the jobs, and run none
  --record           save how long the jobs take
  --verbose          print every test by name
`;

function fail(message: string): never {
  process.stderr.write(`test: ${message}\n\n${USAGE}`);
  process.exit(1);
}

function readArguments() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = {
    ...{ all: flag, ci: flag, full: flag, release: flag, search: text },
    ...{ on: text, against: text, setting: text, shard: text, part: text },
    ...{ help: flag, list: flag, record: flag, verbose: flag },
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
const isVerbose = options.verbose ?? false;
const control = options.on ?? options.against;

function git(...words: string[]): string {
  return execFileSync("git", words, { cwd: repositoryRoot, encoding: "utf8" });
}

function jobsOfTier(): Job[] | null {
  if (options.search !== undefined) return searchJobs();
  if (options.release) return releaseJobs();
  if (options.full) return fullJobs();
  return options.ci ? ciJobs() : null;
}

function chosenJobs(): Job[] {
  const files = testFiles();
  const paths = positionals.map((path) => path.replace(/^\.\//, ""));
  const unknown = paths.find((path) => !files.some((file) => file.startsWith(path)));
  if (unknown !== undefined) fail(`no test file starts with ${unknown}`);
  const isNamed = (file: string): boolean => paths.length === 0 || startsWithAny(file, paths);
  const { all, part = "", setting = "default" } = options;
  if (!Object.hasOwn(SETTINGS, setting)) fail(`there is no setting ${setting}`);
  const jobs =
    jobsOfTier()?.filter((job) => job.files.some(isNamed)) ??
    jobsOf(files.filter(all || paths.length > 0 ? isNamed : isQuick), setting as SettingName);
  const isExact = part !== "" && jobs.some((job) => job.part === part);
  return jobs.filter((job) => (isExact ? job.part === part : job.part.includes(part)));
}

async function runJobs(
  jobs: readonly Job[],
  environment: NodeJS.ProcessEnv = {},
): Promise<Map<string, Result>> {
  const results = new Map<string, Result>();
  const judgesSkips = options.full === true || options.release === true;
  const hasBackground = judgesSkips || options.ci === true;
  await runAll(jobs, { durations, hasBackground }, async (job, isBackground) => {
    const ran = await runJob(job, { environment, isBackground, isVerbose });
    const unrun = judgesSkips ? neverRun(job, ran.skipped) : [];
    const result = { ...ran, failed: [...ran.failed, ...unrun.map((t) => `no tier runs ${t}`)] };
    results.set(job.name, result);
    printResult(job.name, result, isVerbose);
  });
  return results;
}

/** Each of these returns whether the run has passed. */
async function runOnce(jobs: readonly Job[]): Promise<boolean> {
  const results = await (control === undefined
    ? runJobs(jobs)
    : withControl(control, (environment) => runJobs(jobs, environment)));
  if (options.record) {
    const quick = jobsOf(testFiles().filter(isQuick), "default");
    const all = [...quick, ...fullJobs(), ...releaseJobs(), ...searchJobs()];
    recordDurations(all, new Map([...results].filter(([, { failed }]) => failed.length === 0)));
  }
  return printSummary(results);
}

async function runAgainst(jobs: readonly Job[], name: string): Promise<boolean> {
  console.log(`On ${name}:`);
  const before = await withControl(name, (environment) => runJobs(jobs, environment));
  console.log("\nOn today's build:");
  const results = await runJobs(jobs);
  const isPassed = printSummary(results);
  const worse = [...results].flatMap(([job, result]) =>
    regressions(before.get(job)!, result).map((line) => `${job} > ${line}`),
  );
  printList(`worse than on ${name}`, worse);
  if (worse.length === 0) console.log(`Nothing is worse than on ${name}.`);
  return isPassed && worse.length === 0;
}

async function runSearch(jobs: readonly Job[], minutes: number): Promise<boolean> {
  const endMs = performance.now() + minutes * 60_000;
  const results = new Map<string, Result>();
  const untried = await search(jobs, {
    random: new Random(randomInt(2 ** 31)),
    lanes: CORES,
    commit: git("describe", "--always", "--dirty", "--exclude=*").trim(),
    secondsLeft: () => (endMs - performance.now()) / 1000,
    secondsOf: (job) => durationOf(durations, job).seconds,
    leastRunsOf: ({ file, part }) => (file === WORLDS_FILE ? leastBatchesOf(part) : 0),
    ioPathOf: ({ file, setting }) => environmentOf(setting, file)["ZEROHOP_IO"],
    found: addFindings,
    async run(job, seed) {
      const environment = { ZEROHOP_TEST_SEED: String(seed), ZEROHOP_DEFAULT_WARM_UP: "yes" };
      const result = await runJob(job, { environment, isBackground: false, isVerbose });
      results.set(`${job.name} seed ${seed}`, result);
      printResult(`${job.name} seed ${seed}`, result, isVerbose);
      return result;
    },
  });
  if (results.size === 0) fail(`no test fits into ${minutes} minutes`);
  const isPassed = printSummary(results);
  const notes = [...results.values()].flatMap((result) => result.notes);
  const { missed, unjudged } = judgeTallies(talliesIn(notes));
  const open = readFindings().map(({ commit, repeat }) => `${commit}: ${repeat}`);
  console.log(`${untried.length} jobs had no time to run.`);
  printList("too few seeds to judge", unjudged);
  printList("worlds that do not test what they should", missed);
  printList(`open findings, in ${FINDINGS_PATH}`, open);
  return isPassed && missed.length === 0;
}

const shard = parseShard(options.shard ?? "1/1") ?? fail("--shard takes a part such as 2/4");
const chosen = chosenJobs();
if (chosen.length === 0) fail("no test is chosen");
if (control !== undefined) {
  const inProcess = chosen.find(({ file }) => !file.startsWith("test/"));
  if (inProcess !== undefined) fail(`${inProcess.file} runs today's source, so it has no control`);
  if (options.record || options.search !== undefined || (options.on && options.against))
    fail("--on and --against go with neither each other, --record nor --search");
}
// The durations that one shard records must not change the jobs of the next.
const weights = shard.count > 1 ? readDurations(git("show", `HEAD:${DURATIONS_PATH}`)) : durations;
const jobs = jobsOfShard(chosen, shard, weights);
if (options.list) {
  printList(
    "jobs",
    jobs.map(({ name }) => name),
  );
} else if (options.search !== undefined) {
  if (!(Number(options.search) > 0)) fail("--search takes a number of minutes");
  process.exitCode = (await runSearch(jobs, Number(options.search))) ? 0 : 1;
} else {
  const isPassed = await (options.against ? runAgainst(jobs, options.against) : runOnce(jobs));
  process.exitCode = isPassed ? 0 : 1;
}
