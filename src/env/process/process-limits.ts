/** What the system lets this process have: open files and address space. Infinite where unknown. */
import { isMac } from "../runtime.ts";
import { readKernelFile } from "./kernel-file.ts";

/** A soft limit by its name in /proc. */
function softLimit(name: string): number {
  const limits = readKernelFile("/proc/self/limits") ?? "";
  const limit = Number(new RegExp(`^${name} +(\\S+)`, "m").exec(limits)?.[1]);
  return Number.isFinite(limit) ? limit : Number.POSITIVE_INFINITY;
}

let macOpenFiles: number | undefined;

/** Node has no getrlimit, but a shell inherits the limit. The kernel has a second one. */
function readMacOpenFiles(): number {
  const script = "ulimit -n; /usr/sbin/sysctl -n kern.maxfilesperproc";
  try {
    const { spawnSync } = process.getBuiltinModule("node:child_process");
    const { stdout } = spawnSync("/bin/sh", ["-c", script], { encoding: "latin1" });
    return Math.min(...(stdout.match(/^\d+$/gm) ?? []).map(Number));
  } catch {
    // There is no descriptor left, or Node's --permission denies it.
    return Number.POSITIVE_INFINITY;
  }
}

/** How many files and sockets may be open; Node has raised the soft limit to the hard one. */
export function openFilesMax(): number {
  if (!isMac) return softLimit("Max open files");
  macOpenFiles ??= readMacOpenFiles();
  return macOpenFiles;
}

/** Bytes of address space that can still be had, as `ulimit -v` bounds them. */
export function addressSpaceLeft(): number {
  const most = softLimit("Max address space");
  if (most === Number.POSITIVE_INFINITY) return most;
  const kibibytes = /^VmSize:\s*(\d+)/m.exec(readKernelFile("/proc/self/status") ?? "")?.[1];
  return most - 1024 * Number(kibibytes ?? 0);
}

/**
 * False if the system is known to grant this much memory that is not touched yet. macOS always
 * does. Linux does unless it has a limit on data, accounts strictly, or the size is beyond its RAM.
 */
export function mayRefuseMemory(bytes: number): boolean {
  if (isMac) return false;
  const overcommit = readKernelFile("/proc/sys/vm/overcommit_memory")?.trim();
  if (overcommit !== "0" && overcommit !== "1") return true;
  const { totalmem } = process.getBuiltinModule("node:os");
  return Number.isFinite(softLimit("Max data size")) || bytes >= totalmem();
}

/** The longest range of free addresses below the main thread's stack. */
export function largestAddressGap(): number {
  const maps = readKernelFile("/proc/self/maps");
  if (maps === null) return Number.POSITIVE_INFINITY;
  let largest = 0;
  let free = 0;
  for (const [line, start, end] of maps.matchAll(/^([\da-f]+)-([\da-f]+) .*/gm)) {
    largest = Math.max(largest, Number.parseInt(start!, 16) - free);
    if (line.endsWith("[stack]")) break;
    free = Number.parseInt(end!, 16);
  }
  return largest;
}
