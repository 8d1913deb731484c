/**
 * Where we answer otherwise than the reference on purpose. A row excuses a difference only if our
 * reply is the one that it names. A row whose line no case has fails the suite.
 */
import { type Reply, show } from "../support/resp-parser.ts";
import type { Step } from "./script.ts";

export type Difference = {
  /** Matched against the line of the case. */
  line: RegExp;
  reason: string;
  /** What we answer, as `show` prints it. */
  ours: RegExp;
};

const differences: readonly Difference[] = [
  {
    line: /^EVAL "local a = redis.call\('TIME'\) for/,
    reason: "TIME runs on within a script, so that a script that waits for it ends",
    ours: /^(\$nil|_)$/,
  },
  {
    line: /^LOLWUT( VERSION| foo)?$/,
    reason: "there is no picture for the version that we report",
    ours: /Redis ver\. /,
  },
  {
    line: /^DEBUG STRINGMATCH-LEN /,
    reason: "matches a text against a pattern; Redis only has STRINGMATCH-TEST",
    ours: /^:[01]$/,
  },
];

export function allowed(step: Step, ours: Reply): boolean {
  const text = show(ours);
  return differences.some((row) => row.line.test(step.line) && row.ours.test(text));
}

/**
 * Whether a step makes `commandstats` and `errorstats` differ: Redis refuses STRINGMATCH-LEN, and
 * does not count the error that DEBUG ERROR asks for.
 */
export function countsDiffer({ line }: Step): boolean {
  return /^DEBUG (?:STRINGMATCH-LEN|ERROR) /.test(line);
}

/** Rows whose line is in none of the given. */
export function unusedRows(lines: readonly string[]): Difference[] {
  return differences.filter((row) => !lines.some((line) => row.line.test(line)));
}
