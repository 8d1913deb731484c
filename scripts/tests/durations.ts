/** How long each job took on two cores. The order of a run, its shards and a search go by it. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../../test/support/environment.ts";
import type { Job } from "./jobs.ts";

export type Duration = { readonly seconds: number; readonly cpuSeconds: number };
export type Durations = ReadonlyMap<string, Duration>;

export const DURATIONS_PATH = "scripts/tests/durations.txt";
const FILE: string = join(repositoryRoot, DURATIONS_PATH);
const HEADER = "# seconds, seconds of CPU, job. Written by `.ci/run --full --record`.";
const UNRECORDED: Duration = { seconds: 10, cpuSeconds: 10 };

export function readDurations(text: string = readFileSync(FILE, "utf8")): Map<string, Duration> {
  const rows = text.matchAll(/^([\d.]+) ([\d.]+) (.+)$/gm);
  return new Map(
    [...rows].map(([, seconds, cpu, name]) => [
      name!,
      { seconds: Number(seconds), cpuSeconds: Number(cpu) },
    ]),
  );
}

/** A job that was not recorded in its setting counts as in the default one. */
export function durationOf(durations: Durations, { name, setting }: Job): Duration {
  return durations.get(name) ?? durations.get(name.replace(` (${setting})`, "")) ?? UNRECORDED;
}

/** Updates the rows of `measured`, and drops those of jobs that do not exist. */
export function recordDurations(all: readonly Job[], measured: Durations): void {
  const recorded = readDurations();
  const rows = [...new Set(all.map(({ name }) => name))].flatMap((name) => {
    const found = measured.get(name) ?? recorded.get(name);
    return found ? [`${found.seconds.toFixed(1)} ${found.cpuSeconds.toFixed(1)} ${name}`] : [];
  });
  writeFileSync(FILE, `${[HEADER, ...rows].join("\n")}\n`);
}
