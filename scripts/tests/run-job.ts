/** Runs one job in a process of node:test, and reads what `reporter.ts` has written. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { constants, setPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { repositoryRoot } from "../../test/support/environment.ts";
import type { Duration } from "./durations.ts";
import type { Job } from "./jobs.ts";
import type { Report } from "./reporter.ts";
import { environmentOf } from "./settings.ts";

export type Result = Report & Duration;

/** A file that takes longer hangs, or ought to be two files. */
const LIMIT_MS = 600_000;
/** Also for a job in the background, which may get hardly any time until the others have ended. */
const LONG_LIMIT_MS = 5_400_000;
/** node:test reports a late test first; then the watchdog ends its file; last we end node:test. */
const GRACE_MS = 30_000;

/** Some tests in `test/` have module hooks of their own, and should meet no others. */
function preloadsOf({ file }: Job): string[] {
  const isPlain = process.platform === "win32" || /^(src|sim)\//.test(file);
  return isPlain ? ["./watchdog.js", "./plain-imports.js"] : ["./watchdog.js"];
}

const NO_REPORT: Report = {
  passed: [],
  failed: [],
  skipped: [],
  notes: [],
  text: "",
  cpuSeconds: 0,
};

export type RunOptions = {
  /** Replaces variables of the job's setting. */
  readonly environment: NodeJS.ProcessEnv;
  readonly isBackground: boolean;
  readonly isVerbose: boolean;
};

export async function runJob(
  job: Job,
  { environment, isBackground, isVerbose }: RunOptions,
): Promise<Result> {
  const env = environmentOf(job.setting, job.file);
  const limitMs = isBackground || env["ZEROHOP_LONG"] === "1" ? LONG_LIMIT_MS : LIMIT_MS;
  const folder = mkdtempSync(join(tmpdir(), "zerohop-report-"));
  const reportFile = join(folder, "report.json");
  const verbose = [
    "--enable-source-maps",
    "--test-reporter=spec",
    "--test-reporter-destination=stdout",
  ];
  const entry = job.files.length > 1 ? "scripts/tests/several-files.ts" : job.file;
  const words = [
    ...(isVerbose ? verbose : []),
    "--expose-gc",
    ...preloadsOf(job).map((file) => `--import=${import.meta.resolve(file)}`),
    "--test",
    `--test-timeout=${limitMs}`,
    `--test-reporter=${import.meta.resolve("./reporter.js")}`,
    `--test-reporter-destination=${reportFile}`,
    join(repositoryRoot, "build", entry.replace(/\.ts$/, ".js")),
  ];
  const beganMs = performance.now();
  const child = spawn(process.execPath, words, {
    cwd: repositoryRoot,
    env: {
      ...env,
      ...environment,
      ...(job.part !== "" && { ZEROHOP_TEST_PART: job.part }),
      ...(job.files.length > 1 && { ZEROHOP_TEST_FILES: job.files.join(",") }),
      ZEROHOP_TEST_LIFETIME_MS: String(limitMs + GRACE_MS),
    },
    stdio: ["ignore", "inherit", "inherit"],
    timeout: limitMs + 2 * GRACE_MS,
  });
  if (isBackground) setPriority(child.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
  const [code, signal] = await once(child, "exit");
  const seconds = (performance.now() - beganMs) / 1000;
  const written = existsSync(reportFile) ? readFileSync(reportFile, "utf8") : "";
  rmSync(folder, { recursive: true });
  const report = written === "" ? NO_REPORT : (JSON.parse(written) as Report);
  const isSound = written !== "" && (code === 0 || report.failed.length > 0);
  const ending =
    seconds * 1000 >= limitMs
      ? `it ran out of time after ${Math.round(seconds)} s, with a limit of ${limitMs / 1000} s`
      : `node:test ended with ${signal ?? `status ${code}`}`;
  const failed = isSound ? report.failed : [ending];
  // The time that it waits for a core says nothing of its length.
  const own = isBackground && report.cpuSeconds > 0 ? report.cpuSeconds : seconds;
  return { ...report, failed, seconds: own };
}
