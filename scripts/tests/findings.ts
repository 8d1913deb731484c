/**
 * The seeds that have failed in a search. The list is committed, and an entry blocks a release.
 * Remove an entry in the commit that turns its fault into a story or a scripted test, or that
 * repairs the test if the fault was the test's own.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../../test/support/environment.ts";

export type Finding = {
  readonly commit: string;
  readonly seed: number;
  /** The title of the test. */
  readonly failed: string;
  /** The command that runs it again, on that commit. */
  readonly repeat: string;
};

export const FINDINGS_PATH = "test/open-findings.json";

export function readFindings(file: string = join(repositoryRoot, FINDINGS_PATH)): Finding[] {
  return JSON.parse(readFileSync(file, "utf8")) as Finding[];
}

/** Writes at once, so that a search that is interrupted keeps what it has found. */
export function addFindings(
  found: readonly Finding[],
  file: string = join(repositoryRoot, FINDINGS_PATH),
): void {
  writeFileSync(file, `${JSON.stringify([...readFindings(file), ...found], null, 2)}\n`);
}
