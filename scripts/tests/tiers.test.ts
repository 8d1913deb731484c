import assert from "node:assert/strict";
import { test } from "node:test";
import { readDurations } from "./durations.ts";
import { isQuick, type Job, testFiles } from "./jobs.ts";
import { costOf } from "./selection.ts";
import { jobsOfShard, parseShard } from "./shards.ts";
import { fullJobs, neverRun, nightlyJobs } from "./tiers.ts";

const nightly = nightlyJobs();
const filesOf = (jobs: readonly Job[]) => new Set(jobs.flatMap(({ files }) => files));

test("every file is in the quick set or the full run, and runs nightly in its long form", () => {
  const full = filesOf(fullJobs().filter(({ setting }) => ["default", "long"].includes(setting)));
  const long = filesOf(nightly.filter(({ setting }) => setting === "long"));
  const missing = testFiles().filter(
    (file) => !(isQuick(file) || full.has(file)) || !long.has(file),
  );
  assert.deepEqual(missing, []);
  assert.ok(nightly.some(({ setting }) => setting === "node-22"));
});

test("the nightly run accepts a skip only if another step runs that test", () => {
  const lacking = "bun > its store: needs ZEROHOP_LONG=1 and bun";
  const skipped = ["the images: run .ci/image", lacking, "pipes: only on Windows"];
  const jobIn = (name: string) => nightly.find(({ setting }) => setting === name)!;
  assert.deepEqual(neverRun(jobIn("long"), skipped), [lacking]);
  assert.deepEqual(neverRun(jobIn("node-20"), skipped), []);
});

test("shards have each job once, and about the same work", () => {
  const durations = readDurations();
  const shards = [1, 2, 3, 4].map((index) => jobsOfShard(nightly, { index, count: 4 }, durations));
  const names = (jobs: readonly Job[]) => jobs.map(({ name }) => name).sort();
  assert.deepEqual(names(shards.flat()), names(nightly));
  const seconds = shards.map((jobs) => jobs.reduce((sum, job) => sum + costOf(durations, job), 0));
  assert.ok(Math.max(...seconds) < 1.05 * Math.min(...seconds), `${seconds}`);
  assert.deepEqual(parseShard("2/3"), { index: 2, count: 3 });
  for (const text of ["0/3", "4/3", "3", "1/0", "a/b"]) assert.equal(parseShard(text), null);
});
