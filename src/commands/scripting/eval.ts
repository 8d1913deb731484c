/** EVAL and FCALL: the dispatcher runs them. */

import type { CommandFlag } from "../core/flags.ts";
import { type Argument, int, key, multiple, opt, str } from "../core/grammar.ts";
import type { ScriptCommand } from "../core/spec.ts";
import { shebangAt } from "./shebang-form.ts";

const COMPLEXITY = "That of the script.";
const WRITING: readonly CommandFlag[] = [
  ...(["noscript", "stale", "skip_monitor", "no_mandatory_keys", "may_replicate"] as const),
];
const READING: readonly CommandFlag[] = [
  ...(["readonly", "noscript", "stale", "skip_monitor", "no_mandatory_keys"] as const),
];

function writes(first: string, hasNotes = true): readonly Argument[] {
  const notes = "A script may read and write any of its keys";
  return callOf(first, key(["RW", "access", "update"], hasNotes ? { notes } : {}));
}

function reads(first: string, hasNotes = true): readonly Argument[] {
  const notes = "A read-only script may read any of its keys";
  return callOf(first, key(["RO", "access"], hasNotes ? { notes } : {}));
}

function callOf(first: string, keys: Argument): readonly Argument[] {
  return [str(first), int("numkeys"), opt(multiple(keys)), opt(multiple(str("arg")))];
}

export const EVAL: ScriptCommand = {
  name: "EVAL",
  since: "2.6.0",
  forms: [shebangAt(1)],
  complexity: COMPLEXITY,
  summary: "Runs a Lua script in one atomic step.",
  flags: WRITING,
  traits: { scriptAt: 1 },
  args: writes("script"),
  locks: "script",
};

export const EVALSHA: ScriptCommand = {
  name: "EVALSHA",
  since: "2.6.0",
  complexity: COMPLEXITY,
  summary: "Runs a cached Lua script, named by its SHA-1.",
  flags: WRITING,
  args: writes("sha1", false),
  locks: "script",
};

export const EVAL_RO: ScriptCommand = {
  name: "EVAL_RO",
  since: "7.0.0",
  complexity: COMPLEXITY,
  summary: "Like EVAL, but the script may not write.",
  flags: READING,
  traits: { scriptAt: 1 },
  args: reads("script"),
  locks: "script",
};

export const EVALSHA_RO: ScriptCommand = {
  name: "EVALSHA_RO",
  since: "7.0.0",
  complexity: COMPLEXITY,
  summary: "Like EVALSHA, but the script may not write.",
  flags: READING,
  args: reads("sha1", false),
  locks: "script",
};

export const FCALL: ScriptCommand = {
  name: "FCALL",
  since: "7.0.0",
  complexity: "That of the function.",
  summary: "Runs a function of a loaded library in one atomic step.",
  flags: WRITING,
  traits: { libraries: "calls" },
  args: writes("function"),
  locks: "script",
};

export const FCALL_RO: ScriptCommand = {
  name: "FCALL_RO",
  since: "7.0.0",
  complexity: "That of the function.",
  summary: "Like FCALL, for a function that is declared not to write.",
  flags: READING,
  traits: { libraries: "calls" },
  args: reads("function"),
  locks: "script",
};
