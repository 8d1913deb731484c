/** Loaded before a program: replaces what Node knows of the machine. See `machine.ts`. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { isMainThread } from "node:worker_threads";
import type { Machine } from "./machine.ts";

const { files, platform, processors, stallMs } = JSON.parse(
  process.env["ZEROHOP_TEST_MACHINE"]!,
) as Machine;

if (platform !== undefined) Object.defineProperty(process, "platform", { value: platform });

if (processors !== undefined) {
  const [first] = os.cpus();
  os.availableParallelism = () => processors;
  os.cpus = () => new Array(processors).fill(first);
}

if (files !== undefined || processors !== undefined) {
  const { readFileSync } = fs;
  fs.readFileSync = ((file, options) => {
    const name = String(file).replaceAll(/\/+/g, "/");
    if (files?.[name] !== undefined) return files[name];
    if (!name.startsWith("/sys/fs/cgroup")) return readFileSync(file, options);
    throw Object.assign(new Error(`ENOENT: ${name}`), { code: "ENOENT" });
  }) as typeof readFileSync;
}

if (stallMs !== undefined && isMainThread) {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.wait(cell, 0, 0, stallMs), 1).unref();
}

syncBuiltinESMExports();
