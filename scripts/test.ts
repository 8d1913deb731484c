/**
 * Runs the compiled tests with node:test, by the Node that runs this script.
 *
 *   npm test                            the quick set: see `isQuick`
 *   npm run test:all                    everything
 *   npm run test:all -- --simulations   the simulations, which no real clock can upset
 *   npm run test:all -- --rest          everything but those and the quick set
 *   npm test -- src/memory test/clients only files whose path starts so
 *   npm test -- --verbose src/memory    every test by name
 *
 * The list comes from the sources, so the compiled form of a deleted test never runs. node:test
 * runs the files in the order of their names.
 */

import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { isLong } from "../test/support/environment.ts";
import { filesBelow } from "./files.ts";
import { FILE_TIMEOUT_MS } from "./test-limits.ts";

/**
 * The last resort, for a file in an endless loop. A line is printed when a file ends, and none may
 * take longer than this, however many there are.
 */
const SILENCE_MAX_MS = FILE_TIMEOUT_MS + 60_000;
/** Long forms take gigabytes and measure: one after another. */
const CONCURRENCY_MAX = isLong ? 1 : 4;
const OPTIONS: readonly string[] = ["--all", "--simulations", "--rest", "--verbose"];
const FOLDERS: readonly string[] = ["test", "src", "sim", "bench", "scripts"];

const root = join(import.meta.dirname, "../..");

function fail(message: string): never {
  process.stderr.write(`test: ${message}\n`);
  process.exit(1);
}

/** Smoke tests, and the unit tests that neither start a server nor run on random input. */
function isQuick(path: string): boolean {
  if (path.endsWith("/smoke.test.ts")) return true;
  if (!path.startsWith("src/")) return false;
  return !/support\/(?:servers|random)\.ts"|"fast-check"/.test(
    readFileSync(join(root, path), "utf8"),
  );
}

function isSimulation(path: string): boolean {
  return path.startsWith("sim/") && !isQuick(path);
}

function findTests(prefixes: readonly string[], options: readonly string[]): string[] {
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
  const named = tests.filter(
    (path) => prefixes.length === 0 || prefixes.some((prefix) => path.startsWith(prefix)),
  );
  if (options.includes("--rest"))
    return named.filter((path) => !isQuick(path) && !isSimulation(path));
  if (options.includes("--simulations")) return named.filter(isSimulation);
  return options.includes("--all") || prefixes.length > 0 ? named : named.filter(isQuick);
}

function compiled(path: string): string {
  const target = join(root, "build", path.replace(/\.ts$/, ".js"));
  return existsSync(target) ? target : fail(`${path} is not compiled; run npx tsc`);
}

const options = process.argv.slice(2).filter((argument) => argument.startsWith("--"));
const prefixes = process.argv.slice(2).filter((argument) => !argument.startsWith("--"));
const unknown = options.find((option) => !OPTIONS.includes(option));
if (unknown !== undefined) {
  fail(`unknown option ${unknown}; there are ${OPTIONS.join(", ")}`);
}
const files = findTests(
  prefixes.map((prefix) => prefix.replace(/^\.\//, "")),
  options,
).map(compiled);
if (files.length === 0) {
  fail("there are no test files");
}
const reporter = pathToFileURL(join(import.meta.dirname, "test-reporter.js")).href;
const fileWatchdog = pathToFileURL(join(import.meta.dirname, "test-watchdog.js")).href;
// With it Node reads all root certificates at every start, and the tests start thousands of
// processes. Only long forms reach a registry.
const { NODE_EXTRA_CA_CERTS: _, ...withoutCertificates } = process.env;
const runner = spawn(
  process.execPath,
  [
    // Our reporter maps the positions of a failure itself.
    ...(options.includes("--verbose") ? ["--enable-source-maps"] : []),
    "--expose-gc",
    `--import=${fileWatchdog}`,
    "--test",
    `--test-concurrency=${Math.min(availableParallelism(), CONCURRENCY_MAX)}`,
    `--test-timeout=${FILE_TIMEOUT_MS}`,
    `--test-reporter=${options.includes("--verbose") ? "spec" : reporter}`,
    "--test-reporter-destination=stdout",
    ...files,
  ],
  {
    cwd: root,
    env: isLong ? process.env : withoutCertificates,
    stdio: ["inherit", "pipe", "inherit"],
  },
);
const watchdog = setTimeout(() => {
  process.stderr.write(`test: no file has ended for ${SILENCE_MAX_MS / 1000} s\n`);
  runner.kill("SIGTERM");
}, SILENCE_MAX_MS);
runner.stdout.on("data", (chunk: Buffer) => {
  watchdog.refresh();
  process.stdout.write(chunk);
});
runner.on("close", (code, signal) => {
  clearTimeout(watchdog);
  if (signal !== null) {
    process.stderr.write(`test: the runner was ended by ${signal}\n`);
  }
  process.exitCode = code ?? 1;
});
