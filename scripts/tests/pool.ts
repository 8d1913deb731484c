/**
 * Runs jobs side by side, the longest first. Simulations only compute and no real clock can upset
 * them, so in CI the short ones run at a low priority, while the other jobs wait.
 */
import { availableParallelism } from "node:os";
import { isLong } from "../../test/support/environment.ts";
import { type Durations, durationOf } from "./durations.ts";
import type { Job } from "./jobs.ts";
import { SETTINGS } from "./settings.ts";

export const JOBS_PER_CORE = 2;
/** More than four would compete for memory and ports. */
export const CORES: number = Math.min(availableParallelism(), 4);

/** A long form would use up its time limit while it waits for a core. */
function isShortSimulation({ file, setting }: Job): boolean {
  return file.startsWith("sim/") && setting !== "long";
}

/** Starts a job whenever the cores that the running ones are known to use leave room for it. */
async function runLane(
  jobs: readonly Job[],
  places: number,
  coresOf: (job: Job) => number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const waiting = [...jobs];
  const running = new Map<Job, Promise<unknown>>();
  while (waiting.length > 0) {
    const used = [...running.keys()].reduce((sum, job) => sum + coresOf(job), 0);
    const next =
      running.size < places
        ? waiting.findIndex((job) => used === 0 || used + coresOf(job) <= CORES)
        : -1;
    if (next < 0) {
      await Promise.race(running.values());
      continue;
    }
    const job = waiting.splice(next, 1)[0]!;
    running.set(
      job,
      run(job).then(() => running.delete(job)),
    );
  }
  await Promise.all(running.values());
}

/** With `hasBackground`, short simulations get a lane of their own, and `run` is told so. */
export async function runAll(
  jobs: readonly Job[],
  { durations, hasBackground }: { durations: Durations; hasBackground: boolean },
  run: (job: Job, isBackground: boolean) => Promise<void>,
): Promise<void> {
  const secondsOf = (job: Job): number => durationOf(durations, job).seconds;
  const coresOf = (job: Job): number => {
    const { cpuSeconds, seconds } = durationOf(durations, job);
    return SETTINGS[job.setting].cores ?? (cpuSeconds >= seconds ? 1 : cpuSeconds / seconds);
  };
  // Long forms take gigabytes, so `ZEROHOP_LONG=1` runs them one after another.
  const places = isLong ? 1 : JOBS_PER_CORE * CORES;
  const ordered = jobs.toSorted((a, b) => secondsOf(b) - secondsOf(a));
  const lane = (isBackground: boolean): Promise<void> => {
    const own = ordered.filter((job) => (hasBackground && isShortSimulation(job)) === isBackground);
    return runLane(own, places, coresOf, (job) => run(job, isBackground));
  };
  await Promise.all([lane(false), lane(true)]);
}
