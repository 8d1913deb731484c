/** Code generation state shared by all functions of a Lua chunk. */

import { NO_CALL, type Site } from "./errors.ts";
import type { Expression, FunctionScope, Variable } from "./syntax.ts";
import type { LuaTable, LuaValue } from "./table.ts";

/** What the compiler knows about a script's runtime environment. */
export interface Surroundings {
  readonly globals: LuaTable;
  /** Globals that the host sets before each call; all others stay as they are. */
  readonly variables: readonly string[];
}

/** Costly features, enabled only if the source mentions them. */
export interface Features {
  /** Functions can yield: the text names `coroutine`. */
  readonly canYield: boolean;
  /** Functions have globals of their own: the text names `setfenv` or `getfenv`. */
  readonly hasEnvironments: boolean;
}

/** A value's static type. "many" is a call's results; "object" is a table or function. */
export type Type = "nil" | "boolean" | "number" | "string" | "object" | "any" | "many";

/** An expression in JavaScript. */
export interface Code {
  readonly text: string;
  readonly type: Type;
  /** True if the code contains a call, which overwrites `at` with its own site. */
  readonly hasCall: boolean;
  /** The value, if it is a constant. */
  readonly value?: LuaValue;
}

/** Writes the code of one function. */
export interface Writer {
  readonly chunk: ChunkCode;
  readonly scope: FunctionScope;
  /** The code being generated is inside a loop. */
  readonly isInLoop: boolean;
  one(expression: Expression): Code;
  /** Allocates a scratch variable that lives until the enclosing expression ends. */
  keep(): string;
}

export class ChunkCode {
  readonly sites: Site[] = [];
  readonly constants: LuaValue[] = [];
  /** Loop counters that are never assigned, and so are always numbers. */
  readonly counters: Set<Variable> = new Set();
  /** Locals that always hold one function with `forSite`, as in `local call = redis.call`. */
  readonly aliases: Map<Variable, LuaValue> = new Map();
  readonly features: Features;
  readonly #surroundings: Surroundings;
  readonly #names = new Map<Variable, string>();
  readonly #hostVariables = new Set<string>();
  #lastNumber = 0;

  constructor(surroundings: Surroundings, features: Features) {
    this.#surroundings = surroundings;
    this.features = features;
  }

  /** A unique name. Lua names cannot contain a dollar sign. */
  unique(name: string): string {
    return `${name}$${++this.#lastNumber}`;
  }

  variable(variable: Variable): string {
    return this.#names.getOrInsertComputed(variable, () => this.unique(variable.name));
  }

  /** Names a constant that cannot be written as a literal. */
  constant(value: LuaValue): string {
    const known = this.constants.indexOf(value);
    return `k${known >= 0 ? known : this.constants.push(value) - 1}`;
  }

  /** Registers a site where an operation may fail, with its operands' names. */
  operation(line: number, name = "", other = ""): number {
    return this.sites.push({ line, name, other, count: NO_CALL, isTail: false }) - 1;
  }

  call(line: number, name: string, count: number, isTail = false): number {
    return this.sites.push({ line, name, other: "", count, isTail }) - 1;
  }

  /** The table of the globals that a function sees. */
  globals(): string {
    return this.features.hasEnvironments ? "environment.table" : this.hostGlobals();
  }

  /** The chunk's initial table of globals. */
  hostGlobals(): string {
    return this.constant(this.#surroundings.globals);
  }

  /** The value of a global that no script can change, or undefined. */
  global(name: string): LuaValue {
    const { globals, variables } = this.#surroundings;
    if (this.features.hasEnvironments || !globals.isReadonly || variables.includes(name)) {
      return undefined;
    }
    return globals.get(name);
  }

  /** The JavaScript name of a host variable; undefined for any other global. */
  hostVariable(name: string): string | undefined {
    if (this.features.hasEnvironments || !this.#surroundings.variables.includes(name)) {
      return undefined;
    }
    this.#hostVariables.add(name);
    return `${name}$`;
  }

  /** The main function's prologue, which reads the host's variables. Generate it last. */
  readHostVariables(): string {
    const names = [...this.#hostVariables];
    return names.map((name) => `const ${name}$=${this.globals()}.get("${name}");`).join("");
  }
}

/** True for code that only names a value and has no side effects. */
export function isPlain(code: Code): boolean {
  return /^[\w$]+$/.test(code.text);
}

export function constantCode(value: undefined | boolean | number | string): Code {
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  const type = value === undefined ? "nil" : (typeof value as Type);
  // Parentheses keep two minus signs apart. -0 must keep its sign.
  const isSigned = typeof value === "number" && (value < 0 || Object.is(value, -0));
  return { text: isSigned ? `(-${-value})` : text, type, hasCall: false, value };
}

/**
 * True if a call in the right operand may change the variable on the left. Lua reads the variable
 * after that call, but JavaScript reads it before.
 */
export function isReadLate(expression: Expression, scope: FunctionScope, other: Code): boolean {
  if (expression.kind === "group") return isReadLate(expression.inner, scope, other);
  if (!other.hasCall || expression.kind !== "variable") return false;
  return expression.variable.isAssignedWithin && expression.variable.owner === scope;
}

/** The name of an expression in error messages, or "". */
export function describe(expression: Expression, scope: FunctionScope): string {
  switch (expression.kind) {
    case "variable": {
      const { name, owner } = expression.variable;
      return `${owner === scope ? "local" : "upvalue"} '${name}'`;
    }
    case "global":
      return `global '${expression.name}'`;
    case "index": {
      const { key } = expression;
      const isNamed = key.kind === "constant" && typeof key.value === "string";
      return `field '${isNamed ? key.value : "?"}'`;
    }
    case "group":
      return describe(expression.inner, scope);
    default:
      return "";
  }
}
