/** The interface between the dispatcher and the script engine, which is implemented in `script`. */
import type { Args } from "../base/args.ts";
import type { Command } from "../commands/core/command.ts";
import type { FunctionsHost, ScriptsHost } from "../commands/core/hosts/scripting.ts";
import type { SideTables } from "../keyspace/tables/side-table.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ThreadContext } from "./context.ts";

/** A script or function that is ready to run. */
export type Script = {
  /** The name used in messages: its SHA-1, or the function's name. */
  readonly name: string;
  readonly isFunction: boolean;
  /** It is known to touch only its declared keys. */
  readonly isConfined?: boolean;
  /** It also touches the keys that those have links to, if there are any. */
  readonly followsLinks?: boolean;
  /** Null for a script that declares no flags, and so runs under the legacy rules. */
  readonly flags: ReadonlySet<string> | null;
};

/** What a running script asks of the dispatcher. */
export type ScriptCaller = {
  /**
   * Runs one command, leaving only its reply in `reply`. False if the script must end. It trusts
   * `args.named` and `args.isPlaced`, and sets them for later calls with the same words.
   */
  call(args: Args, reply: Reply): boolean;
  /** Whether the user may run a command; null if there is none of this name. */
  mayCall(args: Args): boolean | null;
  /** Called now and then. True if the script must end. */
  mustEnd(): boolean;
  /** Sets whether further changes are written to the journal. */
  setTelling(isTelling: boolean): void;
};

export type ScriptEngine = ScriptsHost & {
  readonly functions: FunctionsHost;
  /** The script for a call to EVAL, FCALL or a variant, or an error. */
  find(command: Command, args: Args, isHttp: boolean): Script | string;
  /** The flags of what `find` would find; undefined if it would find nothing. */
  flagsOf(command: Command, args: Args): Script["flags"] | undefined;
  /** Runs what `find` has found, and writes its answer. */
  run(script: Script, args: Args, caller: ScriptCaller, reply: Reply): void;
};

export type ScriptParts = {
  readonly context: ThreadContext;
  readonly tables: SideTables;
};

export type MakeScripts = (parts: ScriptParts) => ScriptEngine;
