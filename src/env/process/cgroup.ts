/**
 * The limits of the control group this process runs in, versions 1 and 2: what a container may
 * use, which the machine's own numbers do not say. The limits of all its ancestors hold too.
 */
import { totalmem } from "node:os";
import { readKernelFile } from "./kernel-file.ts";

function read(path: string): string {
  return readKernelFile(path)?.trim() ?? "";
}

/** Path of the own group by version: "" for version 2, a controller's name for version 1. */
function ownGroup(controller: string): string {
  for (const line of read("/proc/self/cgroup").split("\n")) {
    const [, controllers, path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (path !== undefined && controllers!.split(",").includes(controller)) return path;
  }
  return "/";
}

/** The least limit from the mount's root down to the own group; infinite if none is positive. */
function leastLimit(controller: string, limitOf: (folder: string) => number): number {
  const folders = [controller === "" ? "/sys/fs/cgroup" : `/sys/fs/cgroup/${controller}`];
  for (const name of ownGroup(controller).split("/")) {
    if (name !== "") folders.push(`${folders.at(-1)}/${name}`);
  }
  return Math.min(...folders.map(limitOf).filter((limit) => limit > 0));
}

/** Processors' worth of time the group may use; infinite without a quota. */
export function cpuQuota(): number {
  const ratio = ([quota, period]: string[]): number => Number(quota) / Number(period);
  return Math.min(
    leastLimit("", (folder) => ratio(read(`${folder}/cpu.max`).split(" "))),
    leastLimit("cpu", (folder) =>
      ratio([read(`${folder}/cpu.cfs_quota_us`), read(`${folder}/cpu.cfs_period_us`)]),
    ),
  );
}

/** Version 1 also tells the limit of ancestors whose folders a container cannot see. */
function inheritedLimit(folder: string): number {
  return Number(/^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1]);
}

/** Bytes the group may use; 0 when only the machine limits it. */
export function memoryLimit(): number {
  const bytes = Math.min(
    leastLimit("", (folder) => Number(read(`${folder}/memory.max`))),
    leastLimit("memory", (folder) => Number(read(`${folder}/memory.limit_in_bytes`))),
    leastLimit("memory", inheritedLimit),
  );
  return bytes < totalmem() ? bytes : 0;
}

/** The use above which the kernel throttles the group; infinite if there is none. */
export function memoryHigh(): number {
  return leastLimit("", (folder) => Number(read(`${folder}/memory.high`)));
}

/** False where there are no control groups, or while their files cannot be opened. */
export function isGroupKnown(): boolean {
  return read("/proc/self/cgroup") !== "";
}

/** The statistics of the own group, if memory is controlled by version 2. */
export function memoryStatPath(): string {
  return `/sys/fs/cgroup${ownGroup("")}/memory.stat`;
}
