/** Options of the performance gate. Whatever is not understood is refused, never defaulted. */
import { parseCount, UsageError } from "./options.ts";

export interface GateOptions {
  readonly base: string;
  readonly keys: number;
  readonly node: string;
  /** Also judges speed, which needs a real server. */
  readonly hasSpeed: boolean;
  /** Without a base to compare with, the gate fails instead of warning. */
  readonly needsBase: boolean;
  /** The checkout to measure; undefined is the one this code belongs to. */
  readonly repository: string | undefined;
}

const KNOWN: readonly string[] = [
  "--base",
  "--keys",
  "--node",
  "--repository",
  "--speed",
  "--without-base",
];

export function parseGateOptions(args: readonly string[]): GateOptions {
  const given = new Map<string, string>();
  for (let i = 0; i < args.length; i += 2) {
    const name = args[i]!;
    const value = args[i + 1];
    if (!KNOWN.includes(name)) throw new UsageError(`unknown option '${name}'`);
    if (value === undefined || value === "") throw new UsageError(`${name} needs a value`);
    if (given.has(name)) throw new UsageError(`${name} is given twice`);
    given.set(name, value);
  }
  const base = given.get("--base");
  if (base === undefined) throw new UsageError("--base <revision> is needed");
  if (base.startsWith("-")) throw new UsageError(`--base: '${base}' is no revision`);
  const withoutBase = given.get("--without-base") ?? "warn";
  if (!["warn", "fail"].includes(withoutBase)) throw new UsageError("--without-base: warn or fail");
  const speed = given.get("--speed") ?? "yes";
  if (!["yes", "no"].includes(speed)) throw new UsageError("--speed: yes or no");
  return {
    base,
    hasSpeed: speed === "yes",
    needsBase: withoutBase === "fail",
    keys: parseCount("--keys", given.get("--keys") ?? "100k", 1000, 10_000_000),
    node: given.get("--node") ?? process.execPath,
    repository: given.get("--repository"),
  };
}
