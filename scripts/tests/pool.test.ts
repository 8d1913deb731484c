import assert from "node:assert/strict";
import { test } from "node:test";
import { type Job, jobsOf } from "./jobs.ts";
import { runAll } from "./pool.ts";

test("only the short forms of simulations run in the background", async () => {
  const simulation = ["sim/quorum/faults.test.ts"];
  const short = jobsOf(simulation, "default");
  const others = [
    ...jobsOf(simulation, "long"),
    ...jobsOf(["test/chaos/chaos.test.ts"], "default"),
  ];
  const foreground: Job[] = [];
  const background: Job[] = [];
  const options = { durations: new Map(), hasBackground: true };
  await runAll([...short, ...others], options, async (job, isBackground) => {
    (isBackground ? background : foreground).push(job);
  });
  assert.deepEqual(background, short);
  assert.deepEqual(foreground, others);
});
