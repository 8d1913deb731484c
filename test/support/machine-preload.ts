/** Loaded before a program: replaces what Node knows of the machine. See `machine.ts`. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { isMainThread } from "node:worker_threads";
import type { Machine } from "./machine.ts";

const { arch, files, platform, processors, stallMs } = JSON.parse(
  process.env["ZEROHOP_TEST_MACHINE"]!,
) as Machine;

if (arch !== undefined) Object.defineProperty(process, "arch", { value: arch });
if (platform !== undefined) Object.defineProperty(process, "platform", { value: platform });

if (processors !== undefined) {
  const [first] = os.cpus();
  os.availableParallelism = () => processors;
  os.cpus = () => new Array(processors).fill(first);
}

/** `/proc/stat` of a machine on which only this process runs. It counts in units of 10 ms. */
function processorTimes(count: number): string {
  const { system, user } = process.cpuUsage();
  return `cpu 0 0 0 ${Math.round(100 * count * process.uptime() - (user + system) / 10_000)} 0 0`;
}

if (files !== undefined || processors !== undefined) {
  const { readFileSync } = fs;
  fs.readFileSync = ((file: fs.PathOrFileDescriptor, options: BufferEncoding) => {
    const name = String(file).replaceAll(/\/+/g, "/");
    if (files?.[name] !== undefined) return files[name];
    if (name === "/proc/stat" && processors !== undefined) return processorTimes(processors);
    if (!name.startsWith("/sys/fs/cgroup")) return readFileSync(file, options);
    throw Object.assign(new Error(`ENOENT: ${name}`), { code: "ENOENT" });
  }) as typeof readFileSync;
}

if (stallMs !== undefined && isMainThread) {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.wait(cell, 0, 0, stallMs), 1).unref();
}

syncBuiltinESMExports();
