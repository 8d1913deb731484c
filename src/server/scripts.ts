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
  /** The script is known to touch only its declared keys. */
  readonly isConfined?: boolean;
  /** The script also touches any keys that its declared keys have links to. */
  readonly followsLinks?: boolean;
  /** Its library may change its own variables, so only the first thread runs it. */
  readonly keepsState?: boolean;
  /** Null for a script that declares no flags, and so runs under the legacy rules. */
  readonly flags: ReadonlySet<string> | null;
};

/** The services that a running script needs from the dispatcher. */
export type ScriptCaller = {
  /**
   * Runs one command, leaving only its reply in `reply`. False if the script must end. The command
   * lookup and the key's hash are cached in `args.named` and `args.isPlaced`, so reset those when
   * the name or the key changes.
   */
  call(args: Args, reply: Reply): boolean;
  /** Whether the user may run a command; null if no command has this name. */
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
  /** The flags of the script that `find` would return; undefined if there is no such script. */
  flagsOf(command: Command, args: Args): Script["flags"] | undefined;
  /** Runs the script that `find` returned, and writes its reply. */
  run(script: Script, args: Args, caller: ScriptCaller, reply: Reply): void;
};

export type ScriptParts = {
  readonly context: ThreadContext;
  readonly tables: SideTables;
};

export type MakeScripts = (parts: ScriptParts) => ScriptEngine;
