/**
 * Lua 5.1 with the libraries and the restrictions that scripts have in Redis.
 *
 *   const redis = libraryTable({ any: { call: (...words) => answerOf(words) } });
 *   const lua = new LuaState({ libraries: { redis }, variables: ["KEYS", "ARGV"] });
 *   const script = lua.compile("return redis.call('GET', KEYS[1])", "@user_script");
 *   lua.setVariable("KEYS", LuaTable.of(["a"]));
 *   lua.setVariable("ARGV", LuaTable.of([]));
 *   const value = lua.call(script, []);
 *
 * `compile` and `call` throw a `LuaError`, which has the value of the error and where it came from.
 * A library function throws one too, with a text by `fail` or with a table by `new LuaError(table,
 * 0)`. Anything else that it throws passes through the script, and no `pcall` sees it.
 *
 * Strings have one character per byte. Scripts cannot change globals or libraries. One state serves
 * one thread, for any number of scripts.
 */

import { budget, type Limits, STEPS, UNLIMITED } from "./budget.ts";
import { first } from "./call.ts";
import type { Features, Surroundings } from "./chunk-code.ts";
import { compile, featuresOf } from "./compile.ts";
import { forgetCoroutine } from "./coroutine.ts";
import { asLuaError, fail } from "./errors.ts";
import { BASE } from "./library/base.ts";
import { BIT } from "./library/bit.ts";
import { COROUTINE } from "./library/coroutines.ts";
import { deprecatedLibrary } from "./library/deprecated.ts";
import { jsonLibrary, type Omitted } from "./library/json.ts";
import { defaultSettings, type JsonSettings } from "./library/json-settings.ts";
import { libraryTable, values } from "./library/library.ts";
import { loadingLibrary } from "./library/loading.ts";
import { MATH } from "./library/math.ts";
import { MESSAGE_PACK } from "./library/message-pack.ts";
import { STRING } from "./library/string.ts";
import { STRUCT } from "./library/struct.ts";
import { TABLE } from "./library/tables.ts";
import { claim } from "./memory.ts";
import { toText } from "./operate.ts";
import { type LuaFunction, LuaTable, type LuaValue } from "./table.ts";

export interface Host {
  /** Globals besides Lua's own; tables should be read-only. */
  readonly libraries?: Readonly<Record<string, LuaValue>>;
  /** Globals that `setVariable` sets before calls. */
  readonly variables?: readonly string[];
  /** The only globals are `libraries`. */
  readonly isBare?: boolean;
  /** Enables `getfenv`, `setfenv` and `newproxy`, which Redis has removed. */
  readonly hasDeprecated?: boolean;
  /** Functions that `cjson` lacks. */
  readonly omittedFromJson?: Omitted;
  /** Processor time in seconds, for `os.clock`. */
  readonly clock?: () => number;
  /** Bytes in use, for `collectgarbage("count")`. */
  readonly memory?: () => number;
}

export class LuaState {
  readonly #globals = new LuaTable();
  readonly #surroundings: Surroundings;
  #jsonSettings: JsonSettings = defaultSettings();
  /** Features of the running script and the chunks it has loaded. The next chunk inherits them. */
  #features: Features = { canYield: false, hasEnvironments: false };

  constructor(host: Host = {}) {
    const { isBare = false, libraries = {}, variables = [] } = host;
    this.#surroundings = { globals: this.#globals, variables };
    const globals = isBare ? libraries : { ...this.#ownGlobals(host), ...libraries };
    for (const [name, value] of Object.entries(globals)) this.#globals.set(name, value);
    this.#globals.isReadonly = true;
    refuseUnknown(this.#globals);
  }

  #ownGlobals(host: Host): Record<string, LuaValue> {
    const { clock = () => 0, hasDeprecated = false, memory = () => 0 } = host;
    return {
      ...values(BASE),
      ...values(loadingLibrary((text, name) => this.#load(text, name), memory)),
      ...(hasDeprecated ? values(deprecatedLibrary(this.#globals)) : {}),
      bit: BIT,
      cjson: jsonLibrary(() => this.#jsonSettings, host.omittedFromJson),
      cmsgpack: MESSAGE_PACK,
      coroutine: COROUTINE,
      math: MATH,
      os: libraryTable({ one: { clock } }),
      string: STRING,
      struct: STRUCT,
      table: TABLE,
      _G: this.#globals,
    };
  }

  /** `source` names the text in messages: "@name". */
  compile(text: string, source: string): LuaFunction {
    return compile(text, source, this.#surroundings, featuresOf(text));
  }

  /** Sets one of the host's variables, which scripts can read but not change. */
  setVariable(name: string, value: LuaValue): void {
    this.#globals.set(name, value);
  }

  /** Restores cjson's default settings. */
  resetSettings(): void {
    this.#jsonSettings = defaultSettings();
  }

  /** Calls a function and returns its first value. Calls do not nest. */
  call(callee: LuaFunction, parameters: readonly LuaValue[], limits: Limits = UNLIMITED): LuaValue {
    budget.limits = limits;
    budget.steps = STEPS;
    budget.depth = 0;
    budget.callbacks = 0;
    this.#features = {
      canYield: callee.resumable !== undefined,
      hasEnvironments: callee.environment !== undefined,
    };
    try {
      return first(callee(...parameters));
    } catch (thrown) {
      forgetCoroutine();
      const error = asLuaError(thrown);
      // Reserve memory for the error message, which the host will read.
      const message = error?.value instanceof LuaTable ? error.value.get("err") : error?.value;
      if (typeof message === "string") claim(message.length);
      throw error ?? thrown;
    }
  }

  /** A loaded chunk inherits the script's features. */
  #load(text: string, source: string): LuaFunction {
    const own = featuresOf(text);
    this.#features = {
      canYield: own.canYield || this.#features.canYield,
      hasEnvironments: own.hasEnvironments || this.#features.hasEnvironments,
    };
    return compile(text, source, this.#surroundings, this.#features);
  }
}

/** Makes reading a missing key an error, as for globals. */
export function refuseUnknown(table: LuaTable): void {
  const meta = new LuaTable();
  meta.set("__index", failUndefined);
  meta.isReadonly = true;
  table.meta = meta;
}

/** The `__index` of the globals. */
function failUndefined(_globals: LuaValue, name: LuaValue): never {
  const text = toText(name);
  if (text === undefined) {
    fail("Second argument to luaProtectedTableError must be a string or number");
  }
  return fail(`Script attempted to access nonexistent global variable '${text}'`);
}
