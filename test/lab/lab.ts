/** Runs the lab with small sizes. */
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { type RunResult, runProgram } from "../support/servers.ts";

const LIMIT_MS = 600_000;

/** A program beside the tests, as source or as compiled, like this file. */
export function programAt(path: string): string {
  return fileURLToPath(new URL(`${path}${extname(import.meta.url)}`, import.meta.url));
}

export const LAB: string = programAt("../../bench/lab/main");

export function runLab(words: readonly string[], environment = {}): Promise<RunResult> {
  const all = [LAB, "--small", ...words];
  return runProgram(process.execPath, all, { environment, limitMs: LIMIT_MS });
}

/** The cells of the rows that match `pattern`. Empty cells are left out. */
export function rowsOf({ stdout }: RunResult, pattern: RegExp): string[][] {
  const lines = stdout.split("\n").filter((line) => pattern.test(line));
  return lines.map((line) => line.trim().split(/ {2,}/));
}
