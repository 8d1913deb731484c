/**
 * Expressions in JavaScript. Names in the code, besides the script's own:
 *
 *   at             the site of the call under way, for errors
 *   t              a value for a moment; nothing is evaluated between its writing and its reading
 *   u              the left side of an operator in a loop, while the right one is evaluated
 *   t1, t2, ...    values that are kept while others are evaluated
 *   k0, k1, ...    constants
 *
 * The functions called are those of `helpers.ts`.
 */

import {
  type ChunkCode,
  type Code,
  constantCode,
  describe,
  isPlain,
  isReadLate,
  type Writer,
} from "./chunk-code.ts";
import { roundedSize } from "./constructor.ts";
import { binaryCode, logicalCode, unaryCode } from "./operator-code.ts";
import type {
  Call,
  Constructor,
  Expression,
  Field,
  FunctionBody,
  FunctionScope,
  Index,
  MethodCall,
} from "./syntax.ts";
import { LuaTable, type LuaValue } from "./table.ts";

/** Longer chains are split, because JavaScript's parser uses stack for each level. */
const NESTED_MAX = 30;
/** Beyond this many constants, call sites are not specialized: huge scripts compile slowly. */
const CONSTANTS_MAX = 1000;

export abstract class ExpressionCode implements Writer {
  readonly chunk: ChunkCode;
  readonly scope: FunctionScope;
  isInLoop = false;
  /** The function makes calls, so it may recurse. */
  protected hasCalls = false;
  /** The largest argument count of any call. */
  protected parametersMax = 0;
  /** Peak number of temporaries (t1, t2, ...) in use. */
  protected keptMax = 0;
  /** The call that is being written as a statement. */
  protected statementCall: Expression | null = null;
  #kept = 0;

  constructor(chunk: ChunkCode, scope: FunctionScope) {
    this.chunk = chunk;
    this.scope = scope;
  }

  protected abstract functionCode(body: FunctionBody): string;

  one(expression: Expression): Code {
    return firstOf(this.code(expression));
  }

  /** Code for an expression list. Only the last expression may yield several values. */
  protected list(expressions: readonly Expression[]): Code[] {
    const codes = expressions.map((expression) => this.code(expression));
    return codes.map((code, i) => {
      if (i < codes.length - 1) return firstOf(code);
      return code.type === "many" ? { ...code, text: `...${allOf(code)}` } : code;
    });
  }

  /** Generates a left-nested chain iteratively, starting with its leftmost operand. */
  protected code(expression: Expression): Code {
    const chain: Expression[] = [];
    let leftmost = expression;
    for (let left = leftOf(leftmost); left !== undefined; left = leftOf(left)) {
      chain.push(leftmost);
      leftmost = left;
    }
    let code = this.#simple(leftmost);
    const steps: string[] = [];
    const kept = this.#kept;
    for (let i = chain.length - 1; i >= 0; i--) {
      code = firstOf(code);
      if (i % NESTED_MAX === NESTED_MAX - 1) {
        const name = this.keep();
        steps.push(`${name}=${code.text}`);
        code = { ...code, text: name };
      }
      code = this.#joined(chain[i]!, code);
    }
    this.#kept = kept;
    return steps.length === 0 ? code : { ...code, text: `(${steps.join()},${code.text})` };
  }

  keep(): string {
    this.#kept++;
    this.keptMax = Math.max(this.keptMax, this.#kept);
    return `t${this.#kept}`;
  }

  #simple(expression: Expression): Code {
    switch (expression.kind) {
      case "constant":
        return constantCode(expression.value);
      case "variable": {
        const alias = this.chunk.aliases.get(expression.variable);
        if (alias !== undefined) return this.#known(alias);
        const code = plainCode(this.chunk.variable(expression.variable));
        return this.chunk.counters.has(expression.variable) ? { ...code, type: "number" } : code;
      }
      case "global":
        return this.#global(expression.name, expression.line);
      case "varargs":
        return { text: "rest", type: "many", hasCall: false };
      case "function":
        return { text: this.functionCode(expression.body), type: "object", hasCall: false };
      case "table":
        return this.#table(expression);
      case "group":
        return this.one(expression.inner);
      case "logical":
        return logicalCode(this, expression);
      case "unary":
        return unaryCode(this, expression);
      default:
        throw new Error(`${expression.kind} has something on its left`);
    }
  }

  #global(name: string, line: number): Code {
    const { chunk } = this;
    const value = chunk.global(name);
    if (value !== undefined) return this.#known(value);
    const hostVariable = chunk.hostVariable(name);
    if (hostVariable !== undefined) return plainCode(hostVariable);
    const text = `index(${chunk.globals()},${JSON.stringify(name)},${chunk.operation(line)})`;
    return { text, type: "any", hasCall: false };
  }

  #known(value: LuaValue): Code {
    if (typeof value !== "object" && typeof value !== "function") return constantCode(value);
    return { text: this.chunk.constant(value), type: "object", hasCall: false, value };
  }

  /** An expression that begins with another one. */
  #joined(expression: Expression, left: Code): Code {
    switch (expression.kind) {
      case "index":
        return this.#index(expression, left);
      case "call":
        return this.callCode(expression, left, false);
      case "method":
        return this.methodCode(expression, left, false);
      case "binary":
        return binaryCode(this, expression, left);
      default:
        throw new Error(`${expression.kind} has nothing on its left`);
    }
  }

  #index({ object, key, line }: Index, table: Code): Code {
    const keyCode = this.one(key);
    if (table.value instanceof LuaTable && table.value.isReadonly && keyCode.value !== undefined) {
      const value = table.value.get(keyCode.value);
      if (value !== undefined) return this.#known(value);
    }
    const site = this.chunk.operation(line, describe(object, this.scope));
    const late = isReadLate(object, this.scope, keyCode) ? this.keep() : "";
    return {
      text:
        late === ""
          ? `index(${table.text},${keyCode.text},${site})`
          : `(${late}=${keyCode.text},index(${table.text},${late},${site}))`,
      type: "any",
      hasCall: table.hasCall || keyCode.hasCall,
    };
  }

  /** `isLast` marks a tail call, which may be deferred to the caller. */
  protected callCode(call: Call, callee: Code, isLast: boolean): Code {
    const isResultUsed = call !== this.statementCall;
    const parameters = this.list(call.parameters);
    const name = describe(call.callee, this.scope);
    const site = this.chunk.call(call.line, name, countOf(parameters), isLast);
    return this.#invoke(this.#forSite(callee, parameters, isResultUsed), parameters, site, isLast);
  }

  /** A version of the callee specialized for this call site, if it has one. */
  #forSite(callee: Code, parameters: readonly Code[], isResultUsed: boolean): Code {
    const { chunk } = this;
    const forSite = typeof callee.value === "function" ? callee.value.forSite : undefined;
    if (forSite === undefined || chunk.constants.length >= CONSTANTS_MAX) return callee;
    const fixed = parameters.filter(({ type }) => type !== "many");
    const isConstant = fixed.map(({ value }) => value !== undefined);
    return { ...callee, text: chunk.constant(forSite(isConstant, isResultUsed)) };
  }

  protected methodCode(call: MethodCall, object: Code, isLast: boolean): Code {
    const { chunk } = this;
    const self = this.keep();
    const lookUp = chunk.operation(call.nameLine, describe(call.object, this.scope));
    const method = `index(${self}=${object.text},${JSON.stringify(call.name)},${lookUp})`;
    const parameters = [plainCode(self), ...this.list(call.parameters)];
    const site = chunk.call(call.line, `method '${call.name}'`, countOf(parameters), isLast);
    return this.#invoke({ ...object, text: method, type: "any" }, parameters, site, isLast);
  }

  #invoke(callee: Code, parameters: readonly Code[], site: number, isLast: boolean): Code {
    this.hasCalls = true;
    this.parametersMax = Math.max(this.parametersMax, parameters.length);
    const known = typeof callee.value === "function" ? callee.value : undefined;
    const type = known?.native === "one" ? "any" : "many";
    // Record the site after the last nested call, which would overwrite it.
    const last = parameters.findLastIndex((parameter) => parameter.hasCall);
    const texts = parameters.map(({ text }, i) => {
      if (i !== last) return text;
      const spread = text.startsWith("...") ? "..." : "";
      return `${spread}(t=${text.slice(spread.length)},at=${site},t)`;
    });
    const at = last < 0 ? `at=${site},` : "";
    let text = callee.text;
    if (this.chunk.features.canYield && (known === undefined || known.resumable !== undefined)) {
      text = `(yield*stepsOf((t=${text},${at}t)${isLast ? ",true" : ""})(${texts.join()}))`;
      if (!isLast) text = `((t=${text})===TAIL?yield*settleSteps():t)`;
      return { text, type, hasCall: true };
    }
    if (known !== undefined) text = `(${at}${text})`;
    else if (isLast) text = `(t=lastCall(${text}),${at}t)`;
    else if (isPlain(callee)) text = `(${at}typeof ${text}==="function"?${text}:callable(${text}))`;
    else text = `(t=${text},${at}typeof t==="function"?t:callable(t))`;
    const isSpread = texts.at(-1)?.startsWith("...") === true;
    text = isSpread ? `callWith(${text},[${texts.join()}])` : `${text}(${texts.join()})`;
    return { text, type, hasCall: true };
  }

  #table({ fields }: Constructor): Code {
    if (fields.length === 0) return { text: "new LuaTable()", type: "object", hasCall: false };
    const elements = fields.filter(({ key }) => key === undefined);
    if (elements.length === fields.length) return this.#listTable(elements);
    const kept = this.#kept;
    const codes = fields.map((field, i) => this.#field(field, i === fields.length - 1));
    this.#kept = kept;
    const last = codes.at(-1)!;
    const rest = last.type === "many" ? `,${allOf(codes.pop()!)}` : "";
    const list = `[${codes.map(({ text }) => text).join()}]`;
    const names = new Set(fields.map(({ key }) => (key?.kind === "constant" ? key.value : 0)));
    const isRecord =
      names.size === fields.length && [...names].every((name) => typeof name === "string");
    const count = elements.length - (rest === "" ? 0 : 1);
    return {
      text: isRecord ? `LuaTable.record(${list})` : `mixedTable(${list},${count}${rest})`,
      type: "object",
      hasCall: last.hasCall || codes.some(({ hasCall }) => hasCall),
    };
  }

  /** A field's key and value. A final list element with multiple results has no key. */
  #field({ key, value, line }: Field, isLast: boolean): Code {
    if (key === undefined) {
      const code = isLast ? this.code(value) : this.one(value);
      return code.type === "many" ? code : { ...code, text: `ELEMENT,${code.text}` };
    }
    const name = this.one(key);
    const known = name.value !== undefined && !Number.isNaN(name.value);
    const kept = known ? "" : this.keep();
    const code = this.one(value);
    const text = known
      ? `${name.text},${code.text}`
      : `${kept}=${name.text},checkKey(${kept},${code.text},${this.chunk.operation(line)})`;
    return { text, type: "any", hasCall: name.hasCall || code.hasCall };
  }

  #listTable(elements: readonly Field[]): Code {
    const codes = this.list(elements.map(({ value }) => value));
    const fixed = countOf(codes) < 0 ? codes.length - 1 : codes.length;
    return {
      text: `listTable([${codes.map(({ text }) => text).join()}],${roundedSize(fixed)})`,
      type: "object",
      hasCall: codes.some(({ hasCall }) => hasCall),
    };
  }
}

function plainCode(text: string): Code {
  return { text, type: "any", hasCall: false };
}

/** Truncates multiple results to the first. */
export function firstOf(code: Code): Code {
  if (code.type !== "many") return code;
  return { ...code, text: code.text === "rest" ? "rest[0]" : `first(${code.text})`, type: "any" };
}

/** All values of a call or of `...` as an array. */
export function allOf({ text }: Code): string {
  return text === "rest" ? text : `all(${text})`;
}

function leftOf(expression: Expression): Expression | undefined {
  switch (expression.kind) {
    case "binary":
      return expression.left;
    case "index":
    case "method":
      return expression.object;
    case "call":
      return expression.callee;
    default:
      return undefined;
  }
}

/** How many arguments a call has; -1 if only known when it runs. */
function countOf(parameters: readonly Code[]): number {
  return parameters.at(-1)?.type === "many" ? -1 : parameters.length;
}
