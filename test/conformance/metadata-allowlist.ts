/**
 * Where our table and the reference say different things about a command, and why. A line that no
 * difference needs fails the test.
 */
import { VECTOR_SET_COMMANDS } from "../../src/commands/vector-set/all.ts";
import type { Difference } from "./metadata.ts";

export type Allowed = {
  /** Full names of commands, or "*". */
  commands: readonly string[] | "*";
  /** The path of the difference; "*" stands for any text. */
  path: string;
  reason: string;
};

export const VECTOR_SETS: readonly string[] = VECTOR_SET_COMMANDS.map(({ name }) =>
  name.toLowerCase(),
);

export const ALLOWED: readonly Allowed[] = [
  { commands: "*", path: "docs.differs", reason: "where we do otherwise, COMMAND DOCS says so" },
  { commands: ["increx"], path: "docs.arguments*.summary", reason: "arguments have no summaries" },
  {
    commands: ["delex", "delifeq"],
    path: "info.key_specs[0].flags",
    reason: "the reply reveals the value, so a user needs the right to read it",
  },
  { commands: ["delex", "set"], path: "docs.arguments*.type", reason: "a digest is no integer" },
  {
    commands: ["hsetex", "zscan"],
    path: "docs.arguments*",
    reason: "it has the options of Valkey too",
  },
  { commands: ["client|reply"], path: "info.flags", reason: "later versions refuse it in MULTI" },
  { commands: ["cluster|replicate"], path: "info.arity", reason: "NO ONE of Valkey" },
  { commands: ["module|loadex"], path: "docs.arguments[2]*", reason: "no module can be loaded" },
  {
    commands: ["cluster|migration"],
    path: "docs.arguments*.flags",
    reason: "STATUS needs ID or ALL",
  },
  { commands: ["cluster|syncslots"], path: "docs.*", reason: "the protocol between nodes is ours" },
  { commands: VECTOR_SETS, path: "info.name", reason: "all names are in lower case" },
  {
    commands: VECTOR_SETS,
    path: "info.categories",
    reason: "without any, -@write would allow VADD",
  },
  {
    commands: VECTOR_SETS,
    path: "info.key_specs[0].flags",
    reason: "Redis has the default of modules, by which even a read writes its key",
  },
  { commands: ["vrandmember"], path: "info.tips", reason: "its reply is random" },
  { commands: VECTOR_SETS, path: "docs.group", reason: "each type has its group" },
  { commands: VECTOR_SETS, path: "docs.module", reason: "the type is built in" },
  { commands: VECTOR_SETS, path: "docs.complexity", reason: "Redis states none" },
  {
    commands: ["vadd", "vsim"],
    path: "docs.arguments*",
    reason: "VALUES takes a count and numbers, where Redis shows one word",
  },
];

/** Commands and containers that no data server of Redis or Valkey has. */
const OUR_COMMANDS: readonly string[] = [
  "events",
  "move-scope",
  "nodeauth",
  "quorum",
  "repl",
  "restore-pieces",
  "restore-rename",
  "restore-strings",
  "scope",
  "sentinel",
];

/** Commands and containers that only Valkey has. */
const VALKEY_COMMANDS: readonly string[] = [
  "client|capa",
  "clusterscan",
  "commandlog",
  "delifeq",
  "script|show",
];

/** Commands of Redis 8.10. */
const NEWER_COMMANDS: readonly string[] = ["blmovem", "lmovem", "sdiffcard", "sunioncard"];

function isAmong(names: readonly string[], name: string): boolean {
  return names.includes(name) || names.includes(name.split("|")[0]!);
}

export function isOfValkey(name: string): boolean {
  return isAmong(VALKEY_COMMANDS, name);
}

/** Whether a command, as COMMAND LIST names it, is one that Redis does not have. */
export function isBeyondOracle(name: string): boolean {
  // The commands of modules have a dot in their names, and the reference loads none.
  const isOfModule = name.includes(".");
  return isOfModule || isOfValkey(name) || isAmong([...OUR_COMMANDS, ...NEWER_COMMANDS], name);
}

export function allows(line: Allowed, { command, path }: Difference): boolean {
  if (line.commands !== "*" && !line.commands.includes(command)) return false;
  const star = line.path.indexOf("*");
  if (star < 0) return path === line.path;
  return path.startsWith(line.path.slice(0, star)) && path.endsWith(line.path.slice(star + 1));
}
