import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { removeFolder, temporaryFolder } from "../../test/support/ports.ts";
import { Random } from "../../test/support/random.ts";
import { addFindings, type Finding, readFindings } from "./findings.ts";
import type { Job } from "./jobs.ts";
import type { Result } from "./run-job.ts";
import { search } from "./search.ts";

const SECONDS: Record<string, number> = { cheap: 10, dear: 100, long: 500, world: 20 };

function jobOf(name: string): Job {
  const [part, setting] = [
    name === "world" ? "a" : "",
    name === "long" ? "long" : "default",
  ] as const;
  return { name, file: name, files: [name], part, setting };
}

async function searchFor(seconds: number, failuresOf = (_job: Job, _seed: number): string[] => []) {
  const runs: [name: string, seed: number][] = [];
  const findings: Finding[] = [];
  let left = seconds;
  const untried = await search(Object.keys(SECONDS).map(jobOf), {
    ...{ random: new Random(1), lanes: 1, commit: "abc1234" },
    secondsLeft: () => left,
    secondsOf: ({ name }) => SECONDS[name]!,
    leastRunsOf: ({ name }) => (name === "world" ? 5 : 0),
    ioPathOf: ({ name }) => (name === "dear" ? "aio" : undefined),
    found: (more) => void findings.push(...more),
    async run(job, seed) {
      runs.push([job.name, seed]);
      left -= SECONDS[job.name]!;
      return { failed: failuresOf(job, seed) } as Partial<Result> as Result;
    },
  });
  return { runs, findings, left, untried: untried.map(({ name }) => name) };
}

test("each short form runs first, and then all jobs share the time", async () => {
  const { runs, left, untried } = await searchFor(400_000);
  const names = runs.map(([name]) => name);
  assert.deepEqual(names.slice(0, 3).sort(), ["cheap", "dear", "world"]);
  for (const [name, seconds] of Object.entries(SECONDS)) {
    const share = (seconds * names.filter((own) => own === name).length) / 400_000;
    assert.ok(share > 0.2 && share < 0.3, `${name} has ${share} of the time`);
  }
  assert.ok(left >= 0 && left < 10);
  assert.deepEqual(untried, []);
});

test("a world runs until its averages can be judged, before anything is drawn", async () => {
  const { runs } = await searchFor(5000);
  assert.deepEqual(
    runs.slice(3, 7).map(([name]) => name),
    new Array(4).fill("world"),
  );
});

test("a job that does not fit is not started, and is reported", async () => {
  const { left, untried } = await searchFor(60);
  assert.ok(left >= 0);
  assert.deepEqual(untried, ["dear"]);
});

test("a failure is recorded once, with the seed that failed and its commit", async (t) => {
  const { runs, findings } = await searchFor(5000, ({ name }, seed) =>
    name === "world" ? [`a holds > seed ${seed + 2}`] : [],
  );
  const seeds = runs.filter(([name]) => name === "world").map(([, seed]) => seed + 2);
  assert.deepEqual(
    findings,
    seeds.slice(0, 1).map((seed) => ({
      ...{ commit: "abc1234", seed, failed: `a holds > seed ${seed}` },
      repeat: `ZEROHOP_TEST_SEED=${seed} ZEROHOP_DEFAULT_WARM_UP=yes npm test -- world --part a`,
    })),
  );
  const folder = temporaryFolder();
  t.after(() => removeFolder(folder));
  const file = join(folder, "findings.json");
  writeFileSync(file, "[]");
  addFindings(findings, file);
  addFindings(findings, file);
  assert.deepEqual(readFindings(file), [findings[0], findings[0]]);
});

test("a finding is repeated on the I/O path on which it was found", async () => {
  const { findings } = await searchFor(5000, ({ name }) => (name === "dear" ? ["it holds"] : []));
  assert.match(findings[0]!.repeat, /^ZEROHOP_IO=aio ZEROHOP_TEST_SEED=/);
});
