/**
 * Runs the random tests with fresh seeds until the time is up. Each short form runs once, in random
 * order, and then as often as its averages need. Then a lottery gives every job that still fits the
 * same expected time.
 */
import type { Random } from "../../test/support/random.ts";
import type { Finding } from "./findings.ts";
import type { Job } from "./jobs.ts";
import type { Result } from "./run-job.ts";

export type SearchHost = {
  readonly random: Random;
  /** How many jobs run side by side. */
  readonly lanes: number;
  readonly commit: string;
  secondsLeft(): number;
  /** How long the job is expected to take. */
  secondsOf(job: Job): number;
  /** How many runs it takes until the job's averages can be judged, or 0 if it has none. */
  leastRunsOf(job: Job): number;
  /** The value of `ZEROHOP_IO` that the job runs with. */
  ioPathOf(job: Job): string | undefined;
  run(job: Job, seed: number): Promise<Result>;
  found(findings: readonly Finding[]): void;
};

/** Fresh seeds lie far above the fixed ones, and leave room for a test to count up from them. */
const SEED_MIN = 1_000_000;
const SEED_MAX = 2_000_000_000;
/** Cheaper jobs get no more tickets, since their time is that of starting a process. */
const SECONDS_MIN = 10;

function draw(jobs: readonly Job[], host: SearchHost): Job | undefined {
  const tickets = jobs.map((job) => Math.ceil(1e5 / Math.max(host.secondsOf(job), SECONDS_MIN)));
  if (tickets.length === 0) return undefined;
  let ticket = host.random.below(tickets.reduce((sum, own) => sum + own));
  return jobs.find((_, n) => {
    ticket -= tickets[n]!;
    return ticket < 0;
  });
}

/** A test that runs several seeds ends each title with the seed. */
function findingOf(job: Job, firstSeed: number, failed: string, host: SearchHost): Finding {
  const seed = Number(/ > seed (\d+)$/.exec(failed)?.[1] ?? firstSeed);
  const words = [`ZEROHOP_TEST_SEED=${seed} ZEROHOP_DEFAULT_WARM_UP=yes npm test --`, job.file];
  const ioPath = host.ioPathOf(job);
  if (ioPath !== undefined) words.unshift(`ZEROHOP_IO=${ioPath}`);
  if (job.part !== "") words.push("--part", job.part);
  if (job.setting !== "default") words.push("--setting", job.setting);
  return { commit: host.commit, seed, failed, repeat: words.join(" ") };
}

/** Returns the short forms for which there was no time. A job that has failed is not run again. */
export async function search(jobs: readonly Job[], host: SearchHost): Promise<Job[]> {
  const open = new Set(jobs);
  const untried = new Set(host.random.shuffled(jobs.filter(({ setting }) => setting !== "long")));
  const fits = (job: Job): boolean => host.secondsOf(job) <= host.secondsLeft();
  const runs = new Map<Job, number>();
  const isOwed = (job: Job): boolean => (runs.get(job) ?? 0) < host.leastRunsOf(job);
  const next = (): Job | undefined => {
    const fitting = [...open].filter(fits);
    return [...untried].find(fits) ?? fitting.find(isOwed) ?? draw(fitting, host);
  };
  const lane = async (): Promise<void> => {
    for (let job = next(); job !== undefined; job = next()) {
      untried.delete(job);
      runs.set(job, (runs.get(job) ?? 0) + 1);
      const seed = host.random.between(SEED_MIN, SEED_MAX);
      const { failed } = await host.run(job, seed);
      if (failed.length === 0) continue;
      open.delete(job);
      host.found(failed.map((title) => findingOf(job, seed, title, host)));
    }
  };
  await Promise.all(Array.from({ length: host.lanes }, lane));
  return [...untried];
}
