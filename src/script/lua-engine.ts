/**
 * Runs scripts and functions for the dispatcher, which has taken their locks. Compiled code and the
 * two Lua states belong to one thread.
 */

import type { Args } from "../base/args.ts";
import { copyWords } from "../base/bytes.ts";
import type { Command } from "../commands/core/command.ts";
import type { FunctionsHost, ScriptCounts } from "../commands/core/hosts/scripting.ts";
import type { Target } from "../config/target.ts";
import { stackMb } from "../env/system.ts";
import { LuaError } from "../lua/errors.ts";
import { seedForThread } from "../lua/library/random.ts";
import { LuaState } from "../lua/lua-state.ts";
import { checkMemory, claimFrom, OutOfMemory } from "../lua/memory.ts";
import { Stop } from "../lua/stop.ts";
import { type LuaFunction, LuaTable, type LuaValue } from "../lua/table.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ThreadContext } from "../server/context.ts";
import type {
  MakeScripts,
  Script,
  ScriptCaller,
  ScriptEngine,
  ScriptParts,
} from "../server/scripts.ts";
import { writeResult, writeScriptError } from "./answer.ts";
import { CallWords } from "./call-words.ts";
import { lackedAsNil, noteOnError } from "./lacked-names.ts";
import { Libraries } from "./libraries.ts";
import { globalsOf, RedisCalls, redisOfScripts } from "./redis-library.ts";
import { Registration } from "./registration.ts";
import { type Problem, SharedScripts } from "./scripts.ts";
import { parseShebang } from "./shebang.ts";

const NOT_AN_INTEGER = "ERR value is not an integer or out of range";
const NOSCRIPT = "NOSCRIPT No matching script. Please use EVAL.";
const SHA_LENGTH = 40;
const RECENT_SHAS = 64;
/** Command, script and number of keys. */
const KEYS_AT = 3;
/** 2,000 nested calls take half of a megabyte of stack. The other half is for commands. */
const DEPTH_MAX = 2000 * stackMb;

/** What `find` finds. */
type Runnable = Script & { readonly main: LuaFunction };

class LuaEngine implements ScriptEngine {
  readonly functions: FunctionsHost;
  private readonly context: ThreadContext;
  private readonly scripts: SharedScripts;
  private readonly libraries: Libraries;
  private readonly words: CallWords = new CallWords();
  private readonly ofScripts: RedisCalls;
  private readonly ofFunctions: RedisCalls;
  /** Recent SHA-1s as strings, and their bytes one after another. */
  private readonly shas: string[] = new Array(RECENT_SHAS).fill("\0".repeat(SHA_LENGTH));
  private readonly shaBytes: DataView = new DataView(new ArrayBuffer(RECENT_SHAS * SHA_LENGTH));
  // Made when they are needed.
  private state: LuaState | null = null;
  /** The target for which `state` was made. */
  private stateTarget: string | undefined;
  private registration: Registration | null = null;

  constructor({ context, tables }: ScriptParts) {
    this.context = context;
    this.ofScripts = new RedisCalls(context, this.words);
    this.ofFunctions = new RedisCalls(context, this.words);
    const compile = (text: string): LuaFunction => this.lua().compile(text, "@user_script");
    this.scripts = new SharedScripts(context, tables, compile);
    this.libraries = new Libraries(context, tables, () => this.register());
    this.functions = this.libraries;
  }

  private makeState(
    redis: LuaTable,
    variables: readonly string[],
    target: Target | null,
  ): LuaState {
    const { services, thread } = this.context;
    seedForThread(thread);
    return new LuaState({
      libraries: globalsOf(redis, target),
      omittedFromJson: lackedAsNil(target),
      variables,
      clock: () => {
        const { systemSeconds, userSeconds } = services.process.usage();
        return systemSeconds + userSeconds;
      },
      memory: () => services.memory.used(),
    });
  }

  private lua(): LuaState {
    this.followTarget();
    const { target } = this.context.config;
    this.state ??= this.makeState(redisOfScripts(this.ofScripts, target), ["KEYS", "ARGV"], target);
    return this.state;
  }

  private followTarget(): void {
    const text = this.context.config.target?.text;
    if (text === this.stateTarget) return;
    this.stateTarget = text;
    this.state = null;
    this.scripts.forgetCompiled();
  }

  private register(): Registration {
    // A library from a file must load and run under any target.
    const make = (redis: LuaTable): LuaState => this.makeState(redis, [], null);
    this.registration ??= new Registration(this.context, this.ofFunctions, make);
    return this.registration;
  }

  find({ name }: Command, args: Args, isHttp: boolean): Script | string {
    return name.startsWith("fcall")
      ? this.findFunction(args)
      : this.findScript(args, name.startsWith("evalsha"), isHttp);
  }

  flagsOf({ name }: Command, args: Args): Script["flags"] | undefined {
    if (name.startsWith("fcall")) return this.libraries.find(args.text(1))?.flags;
    const found = name.startsWith("evalsha")
      ? this.scripts.find(args.lower(1))
      : parseShebang(args.head(1, 2) === "#!" ? args.text(1) : "", true);
    return found === null || "error" in found ? undefined : found.flags;
  }

  private findScript(args: Args, isBySha: boolean, isHttp: boolean): Runnable | string {
    if (isBySha && args.length(1) !== SHA_LENGTH) return NOSCRIPT;
    const problem = problemOfKeys(args, NOT_AN_INTEGER);
    if (problem !== null) return problem;
    this.followTarget();
    const found = isBySha
      ? (this.scripts.find(this.shaOf(args)) ?? this.scripts.find(args.lower(1)))
      : this.scripts.add(args.text(1), false, isHttp);
    if (found === null) return NOSCRIPT;
    return "error" in found ? found.error : found;
  }

  /** Argument 1, a SHA-1. A recent string is used again, since V8 knows its hash already. */
  private shaOf(args: Args): string {
    const source = args.source(1);
    const start = args.start[1]!;
    const place = (source[start]! * 31 + source[start + 1]!) & (RECENT_SHAS - 1);
    const at = place * SHA_LENGTH;
    const view = args.viewOf(1);
    let i = 0;
    while (i < SHA_LENGTH && view.getInt32(start + i) === this.shaBytes.getInt32(at + i)) i += 4;
    if (i < SHA_LENGTH) {
      copyWords(this.shaBytes, at, view, start, SHA_LENGTH);
      this.shas[place] = args.text(1);
    }
    return this.shas[place]!;
  }

  private findFunction(args: Args): Runnable | string {
    const found = this.libraries.find(args.text(1));
    if (found === undefined) return "ERR Function not found";
    return problemOfKeys(args, "ERR Bad number of keys provided") ?? found;
  }

  run(script: Script, args: Args, caller: ScriptCaller, reply: Reply): void {
    const { isFunction, name } = script;
    const { main } = script as Runnable;
    const calls = isFunction ? this.ofFunctions : this.ofScripts;
    const lua = isFunction ? this.register().lua : this.lua();
    const last = KEYS_AT + args.integer(2)!;
    const keys = this.wordsOf(args, KEYS_AT, last);
    const rest = this.wordsOf(args, last, args.count);
    if (!isFunction) {
      lua.setVariable("KEYS", keys);
      lua.setVariable("ARGV", rest);
    }
    const interrupt = (line: number): void => {
      if (caller.mustEnd()) throw new Stop(line);
      checkMemory(line);
    };
    const mark = reply.length;
    const outerBudget = claimFrom(this.context.store.budget);
    calls.begin(caller);
    try {
      const limits = { interrupt, depthMax: DEPTH_MAX };
      const value = lua.call(main, isFunction ? [keys, rest] : [], limits);
      writeResult(reply, value, calls.proto, name);
    } catch (thrown) {
      if (thrown instanceof LuaError) {
        const note = noteOnError(this.context.config.target, thrown.value);
        writeScriptError(reply, thrown, name, note);
      } else if (thrown instanceof OutOfMemory) {
        reply.truncate(mark);
        reply.error(
          `OOM The script needs more memory than the container has left. script: ${name}`,
        );
      } else if (thrown instanceof Stop) writeKilled(reply, script, thrown.line);
      else throw thrown;
    } finally {
      calls.end();
      claimFrom(outerBudget);
    }
  }

  private wordsOf(args: Args, from: number, to: number): LuaTable {
    const words: LuaValue[] = [];
    for (let i = from; i < to; i++) words.push(this.words.textOf(args, i));
    return LuaTable.of(words);
  }

  load(text: string, isHttp: boolean): { sha: string } | Problem {
    const script = this.scripts.add(text, true, isHttp);
    return "error" in script ? script : { sha: script.name };
  }

  has(sha: string): boolean {
    return this.scripts.has(sha);
  }

  textOf(sha: string): string | null {
    return this.scripts.textOf(sha);
  }

  flush(): void {
    this.scripts.flush();
  }

  counts(): ScriptCounts {
    return this.scripts.counts();
  }
}

function writeKilled(reply: Reply, { isFunction, name }: Script, line: number): void {
  const why = "Script killed by user with SCRIPT KILL...";
  const source = isFunction ? "@user_function" : "@user_script";
  reply.error(`ERR ${why} script: ${name}, on ${source}:${line}.`);
}

/** What is wrong with the number of keys, or null. */
function problemOfKeys(args: Args, notANumber: string): string | null {
  const keys = args.integer(2);
  if (keys === null) return notANumber;
  if (keys > args.count - KEYS_AT) return "ERR Number of keys can't be greater than number of args";
  return keys < 0 ? "ERR Number of keys can't be negative" : null;
}

export const luaScripts: MakeScripts = (parts) => new LuaEngine(parts);
