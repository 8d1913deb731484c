/**
 * Runs the compiled tests with node:test, by the Node that runs this script.
 *
 *   npm test                            everything
 *   npm test -- src/memory test/clients only files whose path starts so
 *   npm test -- --verbose src/memory    every test by name
 *
 * The list comes from the sources, so the compiled form of a deleted test never runs. node:test
 * runs the files in the order of their names.
 *
 * The simulators have clocks of their own. Beside other tests they run at the lowest priority, on
 * the time that those spend waiting for servers.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { availableParallelism, constants, setPriority } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { isLong } from "../test/support/environment.ts";
import { filesBelow } from "./files.ts";
import { FILE_TIMEOUT_MS, PATIENT_TIMEOUT_MS } from "./test-limits.ts";

/**
 * The last resort, for a file in an endless loop. A line is printed when a file ends, and none may
 * take longer than this, however many there are.
 */
const SILENCE_MAX_MS = FILE_TIMEOUT_MS + 60_000;
/** Long forms take gigabytes and measure: one after another. */
const CONCURRENCY_MAX = isLong ? 1 : 4;
const FOLDERS: readonly string[] = ["test", "src", "sim", "bench", "scripts"];

const root = join(import.meta.dirname, "../..");

function fail(message: string): never {
  process.stderr.write(`test: ${message}\n`);
  process.exit(1);
}

function findTests(prefixes: readonly string[]): string[] {
  const tests: string[] = [];
  for (const folder of FOLDERS) {
    if (existsSync(join(root, folder))) {
      tests.push(...filesBelow(root, folder).filter((path) => path.endsWith(".test.ts")));
    }
  }
  for (const prefix of prefixes) {
    if (!tests.some((path) => path.startsWith(prefix))) {
      fail(`no test file starts with ${prefix}`);
    }
  }
  if (prefixes.length === 0) {
    return tests;
  }
  return tests.filter((path) => prefixes.some((prefix) => path.startsWith(prefix)));
}

function compiled(path: string): string {
  const target = join(root, "build", path.replace(/\.ts$/, ".js"));
  return existsSync(target) ? target : fail(`${path} is not compiled; run npx tsc`);
}

const options = process.argv.slice(2).filter((argument) => argument.startsWith("--"));
const prefixes = process.argv.slice(2).filter((argument) => !argument.startsWith("--"));
const unknown = options.find((option) => option !== "--verbose");
if (unknown !== undefined) {
  fail(`unknown option ${unknown}; there is --verbose`);
}
const tests = findTests(prefixes.map((prefix) => prefix.replace(/^\.\//, "")));
if (tests.length === 0) {
  fail("there are no test files");
}
const reporter = pathToFileURL(join(import.meta.dirname, "test-reporter.js")).href;
const fileWatchdog = pathToFileURL(join(import.meta.dirname, "test-watchdog.js")).href;
const runners: ChildProcess[] = [];
/** The counts that each runner prints last, added up. */
const counts = new Map<string, number>();
const watchdog = setTimeout(() => {
  process.stderr.write(`test: no file has ended for ${SILENCE_MAX_MS / 1000} s\n`);
  for (const runner of runners) runner.kill("SIGTERM");
}, SILENCE_MAX_MS);

function show(line: string): void {
  watchdog.refresh();
  const [, name, count] = /^# (\w+) ([\d.]+)$/.exec(line) ?? [];
  if (name === undefined) process.stdout.write(`${line}\n`);
  else
    counts.set(
      name,
      name === "duration_ms"
        ? Math.round(performance.now())
        : (counts.get(name) ?? 0) + Number(count),
    );
}

async function run(files: readonly string[], isInBackground: boolean): Promise<void> {
  const runner = spawn(
    process.execPath,
    [
      "--enable-source-maps",
      "--expose-gc",
      `--import=${fileWatchdog}`,
      "--test",
      `--test-concurrency=${Math.min(availableParallelism(), CONCURRENCY_MAX)}`,
      `--test-timeout=${isInBackground ? PATIENT_TIMEOUT_MS : FILE_TIMEOUT_MS}`,
      `--test-reporter=${options.includes("--verbose") ? "spec" : reporter}`,
      "--test-reporter-destination=stdout",
      ...files,
    ],
    { cwd: root, stdio: ["inherit", "pipe", "inherit"] },
  );
  runners.push(runner);
  if (isInBackground) setPriority(runner.pid!, constants.priority.PRIORITY_LOW);
  createInterface(runner.stdout).on("line", show);
  const [code, signal] = await once(runner, "close");
  if (signal !== null) process.stderr.write(`test: the runner was ended by ${signal}\n`);
  if (code !== 0) process.exitCode = code ?? 1;
}

const simulators = tests.filter((path) => path.startsWith("sim/")).map(compiled);
const others = tests.filter((path) => !path.startsWith("sim/")).map(compiled);
if (isLong || options.includes("--verbose") || simulators.length === 0 || others.length === 0) {
  await run([...simulators, ...others], false);
} else {
  await Promise.all([run(others, false), run(simulators, true)]);
}
clearTimeout(watchdog);
for (const [name, count] of counts) process.stdout.write(`# ${name} ${count}\n`);
