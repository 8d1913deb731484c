/** A reporter for node:test: sums up the run of one file as a `Report` in JSON. */

import { readFileSync } from "node:fs";
import { inspect } from "node:util";
import { withSourcePositions } from "../source-positions.ts";

export type Report = {
  /** Titles of tests. */
  readonly passed: readonly string[];
  readonly failed: readonly string[];
  /** Titles with their reasons. */
  readonly skipped: readonly string[];
  /** What tests have said through `t.diagnostic`. */
  readonly notes: readonly string[];
  /** The errors of a file that has failed, and what it printed. */
  readonly text: string;
  /** Of the file's process and of those that it has waited for; 0 where the system does not say. */
  readonly cpuSeconds: number;
};

type TestError = Error & {
  readonly failureType?: string;
  readonly exitCode?: number | null;
  readonly signal?: string | null;
};

/** The fields of node:test's events that are used here; which are present depends on the type. */
type Data = {
  readonly name?: string;
  readonly nesting?: number;
  readonly file?: string;
  readonly message?: string;
  readonly skip?: string | boolean;
  readonly details?: {
    readonly type?: string;
    readonly passed?: boolean;
    readonly error?: TestError;
  };
};

const OUTPUT_MAX = 64 * 1024;
const TICKS_PER_SECOND = 100;

function indent(text: string): string {
  return `${withSourcePositions(text).trimEnd().replace(/^/gm, "    ")}\n`;
}

/** The error as thrown, without the wrapper of node:test, with its causes. */
function describeError(error: unknown): string {
  const parts: string[] = [];
  let at: unknown = error;
  if (at instanceof Error && "failureType" in at && at.cause !== undefined) {
    at = at.cause;
  }
  while (at !== undefined && parts.length < 5) {
    parts.push(at instanceof Error && at.stack !== undefined ? at.stack : inspect(at));
    at = at instanceof Error ? at.cause : undefined;
  }
  return parts.join("\ncaused by ");
}

function cpuSeconds(): number {
  if (process.platform !== "linux") return 0;
  const stat = readFileSync("/proc/self/stat", "latin1");
  // User and system time, first the process's own and then its children's.
  const ticks = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(11, 15);
  return ticks.reduce((sum, field) => sum + Number(field), 0) / TICKS_PER_SECOND;
}

class FileRun {
  readonly notes: string[] = [];
  /** Names of the tests around the one that runs, outermost first. */
  readonly #names: string[] = [];
  readonly #failed: string[] = [];
  readonly #skipped: string[] = [];
  readonly #passed: string[] = [];
  #errors = "";
  #output = "";
  /** Why the process of the file failed, if it did. */
  #end: TestError | undefined;

  onOutput({ message = "" }: Data): void {
    this.#output = (this.#output + message).slice(-OUTPUT_MAX);
  }

  onStart({ name = "", nesting = 0 }: Data): void {
    this.#names.length = nesting;
    this.#names.push(name);
  }

  onComplete({ details, name = "", nesting = 0, skip = false }: Data): void {
    const hasFailed = details?.passed === false;
    if (nesting === 0 && /(\.test|several-files)\.js$/.test(name)) {
      if (hasFailed) this.#end = details.error ?? new Error("failed");
      return;
    }
    const title = [...this.#names.slice(0, nesting), name].join(" > ");
    if (skip !== false) this.#skipped.push(`${title}: ${skip === true ? "no reason given" : skip}`);
    else if (!hasFailed && details?.type !== "suite") this.#passed.push(title);
    if (!hasFailed || details.error?.failureType === "subtestsFailed") return;
    this.#failed.push(title);
    this.#errors += `  ✖ ${title}\n${indent(describeError(details.error))}`;
  }

  report(): Report {
    const failed = [...this.#failed];
    if (this.#end !== undefined && (failed.length === 0 || this.#end.signal != null)) {
      const { exitCode, message, signal } = this.#end;
      failed.push(`${message}, ${signal ?? `exit code ${exitCode}`}`);
    }
    const isShown = failed.length > 0 && this.#output !== "";
    const text = this.#errors + (isShown ? `  it printed:\n${indent(this.#output)}` : "");
    const [passed, skipped] = [this.#passed, this.#skipped];
    return { passed, failed, skipped, notes: this.notes, text, cpuSeconds: cpuSeconds() };
  }
}

type Event = { readonly type: string; readonly data: Data };

// biome-ignore lint/style/noDefaultExport: node:test takes a reporter from the default export.
export default async function* report(events: AsyncIterable<Event>): AsyncGenerator<string> {
  const run = new FileRun();
  for await (const { type, data } of events) {
    if (type === "test:stdout" || type === "test:stderr") run.onOutput(data);
    else if (type === "test:dequeue") run.onStart(data);
    else if (type === "test:complete") run.onComplete(data);
    else if (type === "test:diagnostic" && data.file !== undefined) run.notes.push(data.message!);
  }
  yield JSON.stringify(run.report());
}
