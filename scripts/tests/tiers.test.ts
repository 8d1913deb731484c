import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../test/support/environment.ts";
import { filesBelow } from "../files.ts";
import { marksOf } from "../marks.ts";
import { readDurations } from "./durations.ts";
import { hasLongForm, isQuick, isRandom, type Job, sourceOf, testFiles } from "./jobs.ts";
import { costOf, jobsOfShard, parseShard } from "./shards.ts";
import { ciJobs, fullJobs, neverRun, releaseJobs, searchJobs } from "./tiers.ts";

const [full, release, search] = [fullJobs(), releaseJobs(), searchJobs()];
const quick = testFiles().filter(isQuick);
const always = [...quick, ...ciJobs().flatMap(({ files }) => files)];

function filesIn(jobs: readonly Job[], ...settings: string[]): string[] {
  return jobs.filter(({ setting }) => settings.includes(setting)).flatMap(({ files }) => files);
}

test("the quick set and the full run have every file, and no job twice", () => {
  const covered = new Set([...quick, ...filesIn(full, "default", "long")]);
  assert.deepEqual([...covered].sort(), testFiles().sort());
  const names = [...full, ...release].map(({ name }) => name);
  assert.equal(new Set(names).size, names.length);
});

test("every long form is in a tier, and no test hides a long form or a seed from the tiers", () => {
  const long = filesIn([...full, ...release, ...search], "long");
  const missing = testFiles().filter((file) => hasLongForm(file) && !long.includes(file));
  assert.deepEqual(missing, []);
  const reads = (file: string, name: string) => sourceOf(file).includes(`env["ZEROHOP_${name}"]`);
  const isMissed = (file: string) =>
    reads(file, "LONG") || (reads(file, "TEST_SEED") && !isRandom(file));
  assert.deepEqual(testFiles().filter(isMissed), []);
});

test("a long form that asks whether a seed is given also runs without one", () => {
  const unseeded = filesIn([...full, ...release], "long");
  const asks = (file: string) => /env\["ZEROHOP_TEST_SEED"\]/.test(sourceOf(file));
  assert.deepEqual(
    testFiles().filter((file) => hasLongForm(file) && asks(file) && !unseeded.includes(file)),
    [],
  );
});

test("every run of CI expects each coverage mark of the product", () => {
  const sources = filesBelow(repositoryRoot, "src").filter((file) => file.endsWith(".ts"));
  const marks = marksOf(new Map(sources.map((file) => [file, sourceOf(file)])));
  const stories = always.filter((file) => file.startsWith("sim/")).map(sourceOf);
  assert.ok(marks.length > 0);
  assert.deepEqual(
    marks.filter(([name]) => !stories.some((story) => story.includes(`expectMark(t, "${name}")`))),
    [],
  );
});

test("no test takes its seed from the clock or leaves it to a library", () => {
  const isUnseeded = (source: string): boolean =>
    /Seeds?\([^)]*(Date\.now|Math\.random)/.test(source) ||
    (/^import .* "fast-check"/m.test(source) && !source.includes("seed: testSeed"));
  assert.deepEqual(
    testFiles().filter((file) => isUnseeded(sourceOf(file))),
    [],
  );
});

test("a skip is accepted only if another job or step runs that test", () => {
  const lacking = "bun > its store: needs bun";
  const skipped = ["the images: run .ci/image", lacking, "pipes: only on Windows"];
  const judged = (name: string) =>
    neverRun([...full, ...release].find((job) => job.name === name)!, skipped);
  assert.deepEqual(judged("test/process/runtimes.test.ts"), []);
  assert.deepEqual(judged("test/process/runtimes.test.ts (long)"), [lacking]);
  assert.deepEqual(judged("test/process/crash.test.ts"), [lacking]);
  assert.deepEqual(judged("test/process/connections.test.ts (libuv)"), []);
});

test("shards have each job once, and about the same work", () => {
  const durations = readDurations();
  const shards = [1, 2, 3, 4].map((index) => jobsOfShard(full, { index, count: 4 }, durations));
  const names = (jobs: readonly Job[]) => jobs.map(({ name }) => name).sort();
  assert.deepEqual(names(shards.flat()), names(full));
  const seconds = shards.map((jobs) => jobs.reduce((sum, job) => sum + costOf(durations, job), 0));
  assert.ok(Math.max(...seconds) < 1.05 * Math.min(...seconds), `${seconds}`);
  assert.deepEqual(parseShard("2/3"), { index: 2, count: 3 });
  for (const text of ["0/3", "4/3", "3", "1/0", "a/b"]) assert.equal(parseShard(text), null);
});
