/**
 * Which layer of `src/` may import which. Each step imports those above it in this list, never its
 * neighbours on the same step. Tests may import anything.
 */

import { posix } from "node:path";
import type { Problem } from "./tidy-source.ts";

const STEPS: readonly (readonly string[])[] = [
  ["base"],
  ["api", "json", "lua", "rdb"],
  ["env"],
  ["kernels"],
  ["memory"],
  ["observe", "structures"],
  ["keyspace"],
  ["protocol"],
  ["config", "search"],
  ["topology"],
  ["commands"],
  ["acl", "pubsub"],
  ["server"],
  ["script", "journal"],
  ["replication"],
  ["cluster", "quorum", "http"],
  ["node"],
  ["embed", "admin"],
  ["folder"],
  ["warm-up", "testing"],
  ["entries"],
];
/** Layers beside the server: they know only these. */
const APART: Readonly<Record<string, readonly string[]>> = {
  client: ["base", "env", "protocol", "api"],
  tool: ["base", "rdb", "env", "protocol", "client", "folder"],
  console: ["base", "env", "protocol", "client", "tool"],
};
/** The layers beside the server that a step may import too. */
const USERS_OF_APART: Readonly<Record<string, readonly string[]>> = {
  "warm-up": ["client"],
  testing: ["client"],
  entries: Object.keys(APART),
};
/** Files in `src/` that every layer may import: constants only. */
const COMMON: readonly string[] = ["limits", "package-version", "version"];

/** The folders of `src/commands/` that hold a data type. */
const DATA_TYPES: readonly string[] = [
  "array",
  "bitmap",
  "geo",
  "hash",
  "hyperloglog",
  "json",
  "list",
  "probabilistic",
  "set",
  "sorted-set",
  "stream",
  "string",
  "time-series",
  "vector-set",
];

const STEP_OF: ReadonlyMap<string, number> = new Map(
  STEPS.flatMap((layers, step) => layers.map((layer) => [layer, step] as const)),
);

function roomOf(path: string): string {
  return path.split("/")[1]!.replace(/\.ts$/, "");
}

function mayImport(from: string, to: string): boolean {
  if (from === to || COMMON.includes(to)) return true;
  const apart = APART[from];
  if (apart !== undefined) return apart.includes(to);
  const step = STEP_OF.get(from);
  if (step === undefined) return false;
  if (USERS_OF_APART[from]?.includes(to)) return true;
  return (STEP_OF.get(to) ?? STEPS.length) < step;
}

/** Within `src/commands/`, core imports no group, and a data type imports only core and types. */
function mayImportGroup(from: string, to: string): boolean {
  if (to === "core") return true;
  return DATA_TYPES.includes(from) ? DATA_TYPES.includes(to) : from !== "core";
}

/** The rule that an import breaks, or null. */
function violationOf(path: string, imported: string): string | null {
  const [from, to] = [roomOf(path), roomOf(imported)];
  if (!mayImport(from, to)) return `src/${from} may not import src/${to}`;
  if (from !== "commands" || to !== "commands") return null;
  const [fromGroup, toGroup] = [path.split("/")[2]!, imported.split("/")[2]!];
  return mayImportGroup(fromGroup, toGroup)
    ? null
    : `src/commands/${fromGroup} may not import src/commands/${toGroup}`;
}

/** Support code of tests lies among the source as `test-<subject>.ts`. */
function isTestSupport(path: string): boolean {
  return posix.basename(path).startsWith("test-");
}

/** Imports of the source at `path` that go up, to the side, or to the support code of tests. */
export function checkLayers(path: string, content: string): Problem[] {
  if (!path.startsWith("src/") || path.endsWith(".test.ts") || isTestSupport(path)) {
    return [];
  }
  const room = roomOf(path);
  if (!STEP_OF.has(room) && !(room in APART) && !COMMON.includes(room))
    return [{ line: 1, text: `src/${room} is no layer: list it in scripts/tidy-layers.ts` }];
  const problems: Problem[] = [];
  content.split("\n").forEach((text, index) => {
    const target = /\b(?:from|import) "(\.{1,2}\/[^"]+)"/.exec(text)?.[1];
    if (target === undefined) return;
    if (isTestSupport(target)) {
      problems.push({ line: index + 1, text: `only tests may import ${target}` });
      return;
    }
    const violation = violationOf(path, posix.join(posix.dirname(path), target));
    if (violation === null) return;
    const remedy = "move the shared part down, or have the higher layer pass it in";
    problems.push({ line: index + 1, text: `${violation}: ${remedy}` });
  });
  return problems;
}
