/**
 * Runs the text of a library, which registers its functions. While it does, there is nothing in Lua
 * but `redis.register_function`, `redis.log` and constants. So a text is run twice when it is
 * loaded: first where there is no more than that, for its errors; then where its functions will
 * run.
 */
import type { Target } from "../config/target.ts";
import { LuaError } from "../lua/errors.ts";
import { libraryTable } from "../lua/library/library.ts";
import { LuaState, refuseUnknown } from "../lua/lua-state.ts";
import { toText } from "../lua/operate.ts";
import { Stop } from "../lua/stop.ts";
import { type LuaFunction, LuaTable, type LuaValue } from "../lua/table.ts";
import type { ThreadContext } from "../server/context.ts";
import type { Script } from "../server/scripts.ts";
import { confinementOf, UNCONFINED } from "./confinement.ts";
import { noteOnError } from "./lacked-names.ts";
import { parseLibraryHead, problemOfName } from "./library-head.ts";
import { keepsState } from "./library-state.ts";
import { errorText, globalsOf, logFunction, type RedisCalls, raise } from "./redis-library.ts";
import { FLAGS, KEY_LOCKING } from "./shebang.ts";

const DEPTH_MAX = 2000;
/** As in Redis. */
const LOADING_MAX_MS = 500;
/** A library from a file or a primary has met that limit once, perhaps on a faster machine. */
const RELOADING_MAX_MS = 60_000;
const FUNCTION_FLAGS: readonly string[] = [...FLAGS, KEY_LOCKING];
const SOURCE = "@user_function";
/** An unknown field is an error while a library loads, which would stop the load of its file. */
const VALKEY_CONSTANTS: Readonly<Record<string, LuaValue>> = {
  SERVER_NAME: "valkey",
  VALKEY_VERSION: "9.1.0",
  VALKEY_VERSION_NUM: 0x09_01_00,
};

export type LibraryFunction = Script & {
  readonly description: string | null;
  readonly flags: ReadonlySet<string>;
  readonly main: LuaFunction;
};

export type Library = {
  readonly name: string;
  readonly text: string;
  readonly functions: readonly LibraryFunction[];
};

export class Registration {
  private readonly context: ThreadContext;
  /** For the errors of texts, and for running functions. */
  private readonly bare: LuaState;
  /** Like `bare`, for a library that a client sends. */
  private readonly bareOfTarget: LuaState;
  private readonly full: LuaState;
  private functions: Map<string, LibraryFunction> | null = null;

  constructor(context: ThreadContext, calls: RedisCalls, make: (redis: LuaTable) => LuaState) {
    this.context = context;
    const register = (...values: LuaValue[]): readonly LuaValue[] => {
      this.register(values);
      return [];
    };
    const { any: others, ...rest } = calls.library();
    const constants = { ...rest.constants, ...VALKEY_CONSTANTS };
    const any = { log: logFunction(context), register_function: register };
    const redis = libraryTable({ any, constants });
    refuseUnknown(redis);
    const bareFor = (target: Target | null): LuaState =>
      new LuaState({ libraries: globalsOf(redis, target), isBare: true });
    this.bare = bareFor(null);
    this.bareOfTarget = context.config.target === null ? this.bare : bareFor(context.config.target);
    const all = { ...others, register_function: register };
    this.full = make(libraryTable({ ...rest, any: all, constants }));
  }

  /** What a text registers; the error is without a code. */
  read(text: string): Library | { readonly error: string } {
    const head = parseLibraryHead(text);
    if ("error" in head) return head;
    const code = text.slice(head.length);
    const { files, store } = this.context;
    const { clock } = store;
    const isStored = store.isApplying || files.get("loading_since") !== 0;
    const endMs = clock.monotonicMs() + (isStored ? RELOADING_MAX_MS : LOADING_MAX_MS);
    const interrupt = (): void => {
      if (clock.monotonicMs() > endMs) throw new Stop(0);
    };
    const bare = isStored ? this.bare : this.bareOfTarget;
    let main: LuaFunction;
    try {
      main = bare.compile(code, SOURCE);
    } catch (thrown) {
      if (!(thrown instanceof LuaError)) throw thrown;
      return { error: `Error compiling function: ${errorText(thrown.value)}` };
    }
    try {
      this.run(() => bare.call(main, [], { interrupt, depthMax: DEPTH_MAX }));
    } catch (thrown) {
      const error = thrown instanceof Stop ? "ERR FUNCTION LOAD timeout" : null;
      if (error === null && !(thrown instanceof LuaError)) throw thrown;
      const { value } = thrown as LuaError;
      const note = noteOnError(this.context.config.target, value);
      return { error: `Error registering functions: ${error ?? errorText(value, "ERR ")}${note}` };
    }
    return this.compile(head.name, code, text);
  }

  /** As `read`, for a text that is known to be right. */
  compile(name: string, code: string, text: string): Library {
    const functions = this.run(() => this.full.call(this.full.compile(code, SOURCE), []));
    const { commands, threads } = this.context;
    const locking = threads > 1 ? confinementOf(code, commands, "library") : UNCONFINED;
    const traits = { ...locking, keepsState: threads > 1 && keepsState(code) };
    return {
      name,
      text,
      functions: [...functions.values()].map((one) => ({ ...one, ...traits })),
    };
  }

  private run(load: () => void): Map<string, LibraryFunction> {
    const functions = new Map<string, LibraryFunction>();
    this.functions = functions;
    try {
      load();
    } finally {
      this.functions = null;
    }
    return functions;
  }

  /** The state that functions run in. */
  get lua(): LuaState {
    return this.full;
  }

  private register(values: readonly LuaValue[]): void {
    const { functions } = this;
    if (functions === null) {
      throw new LuaError("attempt to call field 'register_function' (a nil value)", 1);
    }
    if (values.length < 1 || values.length > 2) {
      raise("wrong number of arguments to redis.register_function");
    }
    const one = values.length === 1 ? namedFunction(values[0]) : plainFunction(values);
    const problem = problemOfName(one.name);
    if (problem !== null) raise(problem);
    const key = one.name.toLowerCase();
    if (functions.has(key)) raise("Function already exists in the library");
    functions.set(key, one);
  }
}

function plainFunction([first, callback]: readonly LuaValue[]): LibraryFunction {
  const name = toText(first);
  if (name === undefined) raise("first argument to redis.register_function must be a string");
  if (typeof callback !== "function") {
    raise("second argument to redis.register_function must be a function");
  }
  return { name, isFunction: true, description: null, flags: new Set(), main: callback };
}

function namedFunction(table: LuaValue): LibraryFunction {
  if (!(table instanceof LuaTable)) {
    raise(
      "calling redis.register_function with a single argument is only applicable to Lua table " +
        "(representing named arguments).",
    );
  }
  let name: string | null = null;
  let description: string | null = null;
  let callback: LuaFunction | null = null;
  let flags: ReadonlySet<string> = new Set();
  for (let place = table.nextPlace(-1); place >= 0; place = table.nextPlace(place)) {
    const value = table.valueAt(place);
    const key = toText(table.keyAt(place));
    if (key === undefined) {
      raise("named argument key given to redis.register_function is not a string");
    }
    const word = key.toLowerCase();
    if (word === "function_name") name = stringOf(value, word);
    else if (word === "description") description = stringOf(value, word);
    else if (word === "callback") callback = callbackOf(value);
    else if (word === "flags") flags = flagsOf(value);
    else raise("unknown argument given to redis.register_function");
  }
  if (name === null) raise("redis.register_function must get a function name argument");
  if (callback === null) raise("redis.register_function must get a callback argument");
  return { name, isFunction: true, description, flags, main: callback };
}

function stringOf(value: LuaValue, argument: string): string {
  const text = toText(value);
  if (text === undefined) {
    raise(`${argument} argument given to redis.register_function must be a string`);
  }
  return text;
}

function callbackOf(value: LuaValue): LuaFunction {
  if (typeof value === "function") return value;
  return raise("callback argument given to redis.register_function must be a function");
}

function flagsOf(value: LuaValue): ReadonlySet<string> {
  if (!(value instanceof LuaTable)) {
    raise("flags argument to redis.register_function must be a table representing function flags");
  }
  const named = new Set<LuaValue>();
  for (let i = 1; value.get(i) !== undefined; i++) {
    const flag = value.get(i);
    if (!FUNCTION_FLAGS.some((known) => known === flag)) raise("unknown flag given");
    named.add(flag);
  }
  return new Set(FUNCTION_FLAGS.filter((flag) => named.has(flag)));
}
