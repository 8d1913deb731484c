/**
 * The library `redis` of scripts: calls of commands, and what is about the script itself. Errors
 * are tables with the text in `err`, as those of commands are.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { stripEnd } from "../base/text.ts";
import type { Target } from "../config/target.ts";
import { sha1Hex } from "../env/sha1.ts";
import { STEPS, spend } from "../lua/budget.ts";
import { LuaError } from "../lua/errors.ts";
import { type Library, libraryTable } from "../lua/library/library.ts";
import { claim, claimText } from "../lua/memory.ts";
import { toText } from "../lua/operate.ts";
import { Stop } from "../lua/stop.ts";
import { type LuaFunction, LuaTable, type LuaValue } from "../lua/table.ts";
import { Reply } from "../protocol/reply.ts";
import type { ThreadContext } from "../server/context.ts";
import type { ScriptCaller } from "../server/scripts.ts";
import { CallSite, type CallWords } from "./call-words.ts";
import { lackedAsNil } from "./lacked-names.ts";
import { takeValue } from "./reply-value.ts";

const MINUS = 45;
const LOG_LEVELS = ["debug", "verbose", "notice", "warning"] as const;
const REPL_ALL = 3;
/** A command may take long, so a script that calls many looks at the clock after 100 of them. */
const STEPS_OF_CALL = STEPS / 100;
const ACL_UNKNOWN = "ERR Invalid command passed to redis.acl_check_cmd()";

/** Commands that a script calls, and what it has set for itself. */
export class RedisCalls {
  /** What runs the commands; null where there is nothing to call them for. */
  caller: ScriptCaller | null = null;
  private readonly context: ThreadContext;
  private readonly words: CallWords;
  private readonly reply: Reply;

  constructor(context: ThreadContext, words: CallWords) {
    this.context = context;
    this.reply = new Reply(context.store.budget);
    this.words = words;
  }

  /** The protocol whose replies the script sees. */
  get proto(): number {
    return this.reply.proto;
  }

  begin(caller: ScriptCaller): void {
    this.caller = caller;
    this.reply.proto = 2;
  }

  end(): void {
    this.caller = null;
    this.words.shrink();
    if (this.reply.buffer.length > KEPT_BYTES) this.reply.renew();
  }

  /** `redis.call` or `redis.pcall`. */
  private callFunction(raises: boolean): LuaFunction {
    const at = (isConstant: readonly boolean[], isResultUsed: boolean): LuaFunction => {
      const site = new CallSite(isConstant);
      return (...values) => this.run(values, site, raises, isResultUsed);
    };
    return Object.assign(at([], true), { forSite: at });
  }

  private run(
    values: readonly LuaValue[],
    site: CallSite,
    raises: boolean,
    isResultUsed: boolean,
  ): LuaValue {
    const { caller, reply, words } = this;
    if (caller === null) raise("redis.call/pcall can only be called inside a script invocation");
    spend(STEPS_OF_CALL);
    const problem = words.fill(values, site);
    if (problem !== undefined) return failed(textTable(problem), raises);
    if (!caller.call(words.args, reply)) throw new Stop(0);
    words.remember(site);
    if (reply.isOverflown) {
      reply.discard();
      throw new LuaError("not enough memory", 0);
    }
    const isError = reply.buffer[0] === MINUS;
    if (!isResultUsed && !isError) {
      reply.discard();
      return undefined;
    }
    const value = takeValue(reply);
    return isError ? failed(value, raises) : value;
  }

  /** What all scripts and functions have. */
  library(): Library {
    const { context } = this;
    return {
      one: {
        call: this.callFunction(true),
        pcall: this.callFunction(false),
        sha1hex: (...values) => {
          if (values.length !== 1) raise("wrong number of arguments");
          const text = toText(values[0]) ?? "";
          claim(2 * text.length);
          return sha1Hex(latin1Bytes(text));
        },
        error_reply: (...values) => {
          const [text] = values;
          if (values.length !== 1 || typeof text !== "string") return wrongArguments();
          return errorReply(claimText(text));
        },
        status_reply: (...values) => {
          const [text] = values;
          if (values.length !== 1 || typeof text !== "string") return wrongArguments();
          return LuaTable.record(["ok", text]);
        },
        acl_check_cmd: (...values) => this.mayCall(values),
      },
      any: {
        log: logFunction(context),
        setresp: (...values) => {
          if (values.length !== 1) raise("redis.setresp() requires one argument.");
          const version = values[0];
          if (version !== 2 && version !== 3) raise("RESP version must be 2 or 3.");
          this.reply.proto = version;
          return NOTHING;
        },
        set_repl: (...values) => {
          if (values.length !== 1) raise("redis.set_repl() requires one argument.");
          const flags = Number(values[0]);
          if ((flags & ~REPL_ALL) !== 0) {
            raise("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
          }
          this.caller?.setTelling((flags & REPL_ALL) !== 0);
          return NOTHING;
        },
      },
      constants: { ...CONSTANTS, ...versionOf(context.config.redisVersion) },
    };
  }

  private mayCall(values: readonly LuaValue[]): LuaValue {
    const { words } = this;
    if (values.length === 0) {
      raise("Please specify at least one argument for this redis lib call");
    }
    const problem = words.fill(values, new CallSite([]));
    if (problem !== undefined) raise(problem);
    if (this.context.commands.resolve(words.args, 0)?.takes(values.length) === false) {
      raise("Wrong number of args for redis.acl_check_cmd()");
    }
    const may = this.caller?.mayCall(words.args) ?? null;
    if (may === null) throw new LuaError(textTable(ACL_UNKNOWN), 0);
    return may;
  }
}

const KEPT_BYTES = 1 << 20;
const NOTHING: readonly LuaValue[] = Object.freeze([]);
const CONSTANTS = {
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REPL_NONE: 0,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL: 3,
} as const;

function versionOf(version: string): Record<string, LuaValue> {
  const number = version.split(".").reduce((sum, part) => (sum << 8) | Number(part), 0);
  return { REDIS_VERSION: version, REDIS_VERSION_NUM: number };
}

/** The library of EVAL's scripts. */
export function redisOfScripts(calls: RedisCalls, target: Target | null): LuaTable {
  const { any, constants, one } = calls.library();
  return libraryTable({
    one: { ...one, replicate_commands: () => true, breakpoint: () => false },
    any: { ...any, debug: () => NOTHING },
    constants: { ...constants, ...lackedAsNil(target) },
  });
}

function textTable(text: string): LuaTable {
  return LuaTable.record(["err", text.startsWith("ERR ") ? text : `ERR ${text}`]);
}

export function raise(text: string): never {
  throw new LuaError(textTable(text), 0);
}

function failed(error: LuaValue, raises: boolean): LuaValue {
  if (raises) throw new LuaError(error, 0);
  return error;
}

function wrongArguments(): LuaTable {
  return textTable("wrong number or type of arguments");
}

/** The first word is the error's code, if there are more. */
function errorReply(text: string): LuaTable {
  const line = stripEnd(text.replace(/^-/, ""), "\r\n");
  return LuaTable.record(["err", line.includes(" ") ? line : `ERR ${line}`]);
}

export function logFunction(context: ThreadContext): LuaFunction {
  return (...values) => {
    writeLog(context, values);
    return NOTHING;
  };
}

/** The text of an error; `code` goes in front of one that has none. */
export function errorText(value: LuaValue, code = ""): string {
  const text = value instanceof LuaTable ? toText(value.get("err")) : undefined;
  return text ?? `${code}${toText(value) ?? ""}`;
}

function writeLog(context: ThreadContext, values: readonly LuaValue[]): void {
  if (values.length < 2) raise("redis.log() requires two arguments or more.");
  const [number, ...parts] = values;
  if (typeof number !== "number") raise("First argument must be a number (log level).");
  const level = LOG_LEVELS[number];
  if (level === undefined) raise("Invalid log level.");
  const words = parts.map((part) => toText(part)).filter((word) => word !== undefined);
  context.log(level, words.join(" "));
}

/** `server` is Valkey's name for it, which the functions in its files use. */
export function globalsOf(redis: LuaTable, target: Target | null): Record<string, LuaValue> {
  return { redis, server: redis, ...lackedAsNil(target) };
}
