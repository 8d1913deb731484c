/** Runs the rounds of a plan. The current input is in shared memory, for whoever finds a hang. */
import { workerData } from "node:worker_threads";
import { collectGarbage } from "../../src/env/system.ts";
import { Random } from "../support/random.ts";
import { type Plan, Progress, ROUND_INPUTS } from "./run.ts";
import { TARGETS } from "./targets/all.ts";

const { plan, shared } = workerData as { plan: Plan; shared: SharedArrayBuffer };
const progress = new Progress(shared);
for (let done = 0, seed = plan.seed; done < plan.inputs; seed++) {
  progress.begin(seed, "");
  const round = TARGETS[plan.target]!(new Random(seed));
  for (const end = Math.min(plan.inputs, done + ROUND_INPUTS); done < end; done++) {
    const input = round.next();
    progress.begin(seed, input);
    round.feed(input);
  }
  progress.begin(seed, "");
  round.end();
  // V8 does not count the shared memory of servers that have ended.
  if (process.memoryUsage.rss() > 600 << 20) collectGarbage();
}
