/** Runs the lab with small sizes. */
import assert from "node:assert/strict";
import { delimiter, extname } from "node:path";
import { fileURLToPath } from "node:url";
import { executable } from "../support/build.ts";
import { needs, needsOurs } from "../support/environment.ts";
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

export const NEEDED: { skip?: string } = { ...needs("redis-8"), ...needsOurs() };

/** `others` is how many rows Redis has. Each row must end with `zeros` counts of 0. */
export function assertRows(ran: RunResult, ours: number, others: number, zeros: number): void {
  const rows = rowsOf(ran, /(^| {2})ZeroHop {2}/);
  assert.equal(rows.length, ours, ran.stdout);
  for (const row of rows) assert.deepEqual(row.slice(-zeros), Array(zeros).fill("0"));
  assert.equal(rowsOf(ran, /(^| {2})Redis 8\.8\.\d+ {2}/).length, others, ran.stdout);
}

export async function besideRedis(name: string): Promise<RunResult> {
  const PATH = [process.env["REDIS8"], process.env["PATH"]].join(delimiter);
  const ran = await runLab([name, "--entry", await executable()], { PATH });
  assert.equal(ran.code, 0, ran.stdout + ran.stderr);
  assert.match(ran.stdout, /^ZeroHop runs beside Redis 8\.8\.\d+\.$/m);
  assert.match(ran.stderr, new RegExp(`^\\.\\.\\. ${name}, ZeroHop`, "m"));
  return ran;
}
