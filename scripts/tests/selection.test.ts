import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../test/support/environment.ts";
import { filesBelow } from "../files.ts";
import { readDurations } from "./durations.ts";
import { allJobs, type Job } from "./jobs.ts";
import { costOf, RULES, select } from "./selection.ts";

const jobs = allJobs();
const durations = readDurations();
const names = (list: readonly Job[]) => list.map(({ name }) => name);

function calledFor(path: string): string[] {
  const { changed, overBudget } = select(jobs, [[path]], 1, durations);
  return names([...changed, ...overBudget]);
}

test("a page calls for its own blocks, and a test for itself", () => {
  const page = "docs/guide/start.md";
  assert.deepEqual(calledFor(page), [`test/docs/blocks.test.ts [${page}]`]);
  assert.deepEqual(calledFor("test/cluster/kills.test.ts"), ["test/cluster/kills.test.ts"]);
});

test("a layer calls for its simulations, its folder of tests and its settings", () => {
  const ofCluster = calledFor("src/cluster/member.ts");
  assert.ok(ofCluster.includes("sim/stories/elections.test.ts"));
  assert.ok(ofCluster.includes("test/cluster/failover.test.ts"));
  assert.ok(!ofCluster.includes("test/process/crash.test.ts"));
  assert.ok(calledFor("src/env/files/disk.ts").includes("test/process/crash.test.ts (node-24)"));
  assert.ok(calledFor("src/embed/open.ts").includes("test/embed/shared.test.ts"));
});

test("a changed folder gets its unit tests, and each world gets fresh seeds in every third run", () => {
  const always = (paths: string[], hash = 0) =>
    names(select(jobs, [paths], hash, durations).always);
  assert.ok(always(["src/structures/entry.ts"]).includes("src/structures/table.test.ts"));
  assert.ok(!always(["src/lua/table.ts"]).includes("src/structures/table.test.ts"));
  const fresh = (list: string[]) => list.filter((name) => name.includes("fresh-seeds")).sort();
  assert.deepEqual(
    fresh([...always([], 0), ...always([], 1), ...always([], 2)]),
    fresh(names(jobs)),
  );
});

test("when everything has changed the run takes no longer, and the newest change goes first", () => {
  const commits = [["test/tool/refusals.test.ts"], jobs.map(({ file }) => file)];
  const seconds = [[], commits].map((some) => {
    const { changed, rotation } = select(jobs, some, 1, durations);
    return [...changed, ...rotation].reduce((sum, job) => sum + costOf(durations, job), 0);
  });
  assert.ok(Math.abs(seconds[0]! - seconds[1]!) < 10, `${seconds}`);
  const { changed, overBudget } = select(jobs, commits, 1, durations);
  assert.ok(names(changed).includes("test/tool/refusals.test.ts"));
  assert.ok(overBudget.length > 0);
});

const files = ["src", "deploy", "bench", "scripts"].flatMap((top) =>
  filesBelow(repositoryRoot, top),
);

test("a change of one file always draws the main tests of its rules, and the test of its name", () => {
  const drawn = (path: string, hash: number) =>
    names(select(jobs, [[path]], hash, durations).changed);
  for (const [hash, { changed, main }] of RULES.entries()) {
    const path = files.find((one) => changed.test(one)) ?? assert.fail(`${changed} has no file`);
    for (const name of main) assert.ok(drawn(path, hash).includes(`${name}.test.ts`), name);
    const named = drawn("src/server/dispatch/barrier.ts", hash);
    assert.ok(named.includes("test/threads/barrier.test.ts"));
  }
});

test("the main tests of all rules fit into the time of a run", () => {
  const seconds = [[], [files]].map((commits) => {
    const { changed, rotation } = select(jobs, commits, 1, durations);
    return [...changed, ...rotation].reduce((sum, job) => sum + costOf(durations, job), 0);
  });
  assert.ok(seconds[1]! < seconds[0]! + 10, `${seconds}`);
});

test("the same code gets the same jobs, and other code reaches every short job in time", () => {
  assert.deepEqual(select(jobs, [], 7, durations), select(jobs, [], 7, durations));
  const unseen = new Set(names(jobs.filter(({ setting }) => setting !== "long")));
  for (let hash = 0; hash < 200 && unseen.size > 0; hash++) {
    const { always, rotation } = select(jobs, [], hash, durations);
    for (const name of names([...always, ...rotation])) unseen.delete(name);
  }
  assert.deepEqual([...unseen], []);
});
