/** Divides a run into parts of about equal length. The same jobs always give the same parts. */
import { type Durations, durationOf } from "./durations.ts";
import type { Job } from "./jobs.ts";
import { JOBS_PER_CORE } from "./pool.ts";

/** `index` counts from 1. */
export type Shard = { readonly index: number; readonly count: number };

/** Reads `i/n`. Null for any other text. */
export function parseShard(text: string): Shard | null {
  const [index = 0, count = 0] = /^(\d{1,3})\/(\d{1,3})$/.exec(text)?.slice(1).map(Number) ?? [];
  return index >= 1 && index <= count ? { index, count } : null;
}

/** The time that a job adds to a run on one core, in which it holds one of the places. */
export function costOf(durations: Durations, job: Job): number {
  const { cpuSeconds, seconds } = durationOf(durations, job);
  return Math.max(cpuSeconds, seconds / JOBS_PER_CORE);
}

/** Each job goes to the part with the least work so far, the longest job first. */
export function jobsOfShard(jobs: readonly Job[], shard: Shard, durations: Durations): Job[] {
  const seconds = new Array<number>(shard.count).fill(0);
  const longestFirst = jobs.toSorted((a, b) => costOf(durations, b) - costOf(durations, a));
  return longestFirst.filter((job) => {
    const least = seconds.indexOf(Math.min(...seconds));
    // A job that is recorded as instant still takes a process.
    seconds[least]! += Math.max(costOf(durations, job), 0.1);
    return least === shard.index - 1;
  });
}
