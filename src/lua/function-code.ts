/** Functions and their statements in JavaScript. Names are as in `expression-code.ts`. */

import { type ChunkCode, type Code, constantCode, describe, isReadLate } from "./chunk-code.ts";
import { allOf, ExpressionCode, firstOf } from "./expression-code.ts";
import { conditionCode } from "./operator-code.ts";
import type {
  Assignment,
  Call,
  Expression,
  FunctionBody,
  GenericFor,
  NumericFor,
  Statement,
  Target,
  Variable,
} from "./syntax.ts";

/** The budget check that starts each loop iteration. */
function stepCode(line: number): string {
  return `if(--budget.steps<0)pause(${line});`;
}
/**
 * A numeric `for` is charged for this many iterations at once. Checking the budget in every
 * iteration would keep V8 from holding the loop's values in registers.
 */
const BATCH_TURNS = 32;
/** Every 2^SLOTS_SHIFT variables and arguments add to a call's stack cost. */
const SLOTS_SHIFT = 4;
/** The higher stack cost of a function that can yield. */
const GENERATOR_WEIGHT = 2;
const LOOPS: ReadonlySet<Statement["kind"]> = new Set([
  "while",
  "repeat",
  "numericFor",
  "genericFor",
]);

/** Code whose value is the main function. */
export function mainCode(chunk: ChunkCode, body: FunctionBody): string {
  return new FunctionCode(chunk, body.scope).write(body);
}

class FunctionCode extends ExpressionCode {
  #variables = 0;
  #functions = 0;

  write({ parameters, arg, block, scope }: FunctionBody): string {
    const { chunk } = this;
    const { canYield, hasEnvironments } = chunk.features;
    const names = parameters.map((parameter) => this.#declare(parameter));
    if (scope.hasVarargs) names.push("...rest");
    const firstSite = chunk.sites.length;
    let code = this.#block(block) + (block.at(-1)?.kind === "return" ? "" : "return NONE;");
    if (arg !== undefined) {
      code = `let ${this.#declare(arg)}${scope.usesVarargs ? "" : "=argTable(rest)"};${code}`;
    }
    if (scope.outer === undefined) code = chunk.readHostVariables() + code;
    const kept = Array.from({ length: this.keptMax }, (_, i) => `,t${i + 1}`).join("");
    if (chunk.sites.length > firstSite || hasEnvironments) {
      const slots = this.#variables + this.keptMax + 2 * this.parametersMax;
      const weight = (1 + (slots >> SLOTS_SHIFT)) * (canYield ? GENERATOR_WEIGHT : 1);
      const isCounted = this.hasCalls || hasEnvironments;
      const enter = `if((budget.depth+=${weight})>budget.limits.depthMax||--budget.steps<0)enter(${weight});`;
      const frame = hasEnvironments ? ["frames.push(environment);", "frames.pop();"] : ["", ""];
      const leave = isCounted ? `finally{${frame[1]}budget.depth-=${weight}}` : "";
      code =
        (isCounted ? enter : "") +
        `${frame[0]}try{${code}}catch(e){throw leaving(e,chunk,at)}${leave}`;
    }
    // JavaScript compiles a function in brackets at once, and others when they are first called.
    const head = `(${names.join()})`;
    const body = `{let at=0,t,u${kept};${code}}`;
    const isMain = scope.outer === undefined;
    if (canYield) code = `resumable(function*${head}${body})`;
    else code = isMain ? `(function${head}${body})` : `(${head}=>${body})`;
    return hasEnvironments ? this.#withEnvironment(code, isMain) : code;
  }

  /** A function inherits its creator's globals. */
  #withEnvironment(code: string, isMain: boolean): string {
    const outer = isMain ? this.chunk.hostGlobals() : "environment.table";
    return `withEnvironment(${outer},environment=>${code})`;
  }

  protected override functionCode(body: FunctionBody): string {
    this.#functions++;
    return new FunctionCode(this.chunk, body.scope).write(body);
  }

  #declare(variable: Variable): string {
    this.#variables++;
    return this.chunk.variable(variable);
  }

  #block(block: readonly Statement[]): string {
    const { isInLoop } = this;
    let code = "";
    for (const statement of block) {
      this.isInLoop = isInLoop || LOOPS.has(statement.kind);
      code += this.#statement(statement);
    }
    this.isInLoop = isInLoop;
    return code;
  }

  #condition(expression: Expression): string {
    return conditionCode(this, expression).text;
  }

  #statement(statement: Statement): string {
    switch (statement.kind) {
      case "local":
        return this.#local(statement.variables, statement.values);
      case "localFunction": {
        const name = this.#declare(statement.variable);
        return `let ${name}=${this.functionCode(statement.body)};`;
      }
      case "assign":
        return this.#assign(statement);
      case "callStatement": {
        this.statementCall = statement.call;
        const { text, type } = this.code(statement.call);
        const mayBeLast = type === "many" && !this.chunk.features.canYield;
        return mayBeLast ? `if(${text}===TAIL)settle(TAIL);` : `${text};`;
      }
      case "block":
        return `{${this.#block(statement.block)}}`;
      case "while":
        return `while(${this.#condition(statement.condition)}){${stepCode(statement.line)}${this.#block(statement.block)}}`;
      case "repeat": {
        const block = this.#block(statement.block);
        return `for(;;){${stepCode(statement.line)}${block}if(${this.#condition(statement.condition)})break;}`;
      }
      case "if": {
        const branches = statement.branches.map(
          ({ condition, block }) => `if(${this.#condition(condition)}){${this.#block(block)}}`,
        );
        const { otherwise } = statement;
        if (otherwise !== undefined) branches.push(`{${this.#block(otherwise)}}`);
        return branches.join("else ");
      }
      case "numericFor":
        return this.#numericFor(statement);
      case "genericFor":
        return this.#genericFor(statement);
      case "return":
        return `return ${this.#returned(statement.values)};`;
      case "break":
        return "break;";
    }
  }

  #local(variables: readonly Variable[], values: readonly Expression[]): string {
    // The new variables are not in scope in their initializers, so those are generated first.
    const names = variables.map((variable) => this.chunk.variable(variable));
    const bindings = this.#bind(names, values, (i, { value }) => {
      const variable = variables[i];
      if (typeof value === "function" && value.forSite && variable?.isAssigned === false)
        this.chunk.aliases.set(variable, value);
    });
    this.#variables += names.length;
    return `let ${bindings.join()};`;
  }

  /** `name=value` for each name, in the order of the values, as for one `let`. */
  #bind(
    names: readonly string[],
    values: readonly Expression[],
    bound?: (index: number, code: Code) => void,
  ): string[] {
    const bindings: string[] = [];
    values.forEach((value, i) => {
      const code = this.code(value);
      bound?.(i, code);
      if (i < values.length - 1 || code.type !== "many" || names.length <= values.length) {
        bindings.push(`${names[i] ?? this.chunk.unique("unused")}=${firstOf(code).text}`);
        return;
      }
      const all = this.chunk.unique("values");
      bindings.push(`${all}=${allOf(code)}`);
      names.slice(i).forEach((name, n) => {
        bindings.push(`${name}=${all}[${n}]`);
      });
    });
    return bindings.length < names.length
      ? [...bindings, ...names.slice(bindings.length)]
      : bindings;
  }

  #assign({ targets, values, line }: Assignment): string {
    if (targets.length === 1 && values.length === 1) {
      const target = targets[0]!;
      const place = this.#placeOf(target);
      const value = this.one(values[0]!);
      const isLate =
        target.kind === "index" &&
        [target.object, target.key].some((part) => isReadLate(part, this.scope, value));
      if (!isLate) return this.#store(target, place, value.text, line);
      const name = this.chunk.unique("value");
      return `{const ${name}=${value.text};${this.#store(target, place, name, line)}}`;
    }
    // Evaluate tables and keys, then the values; then assign from right to left.
    const bindings: string[] = [];
    const places = targets.map((target) =>
      this.#placeOf(target).map((code) => {
        const name = this.chunk.unique("place");
        bindings.push(`${name}=${code}`);
        return name;
      }),
    );
    const names = targets.map(() => this.chunk.unique("value"));
    bindings.push(...this.#bind(names, values));
    const stores = targets.map((target, i) => this.#store(target, places[i]!, names[i]!, line));
    return `{let ${bindings.join()};${stores.reverse().join("")}}`;
  }

  /** The table and key of an assignment target; empty for a local variable. */
  #placeOf(target: Target): string[] {
    if (target.kind === "variable") return [];
    if (target.kind === "global") return [this.chunk.globals(), JSON.stringify(target.name)];
    return [this.one(target.object).text, this.one(target.key).text];
  }

  #store(target: Target, place: readonly string[], value: string, line: number): string {
    if (target.kind === "variable") return `${this.chunk.variable(target.variable)}=${value};`;
    const name = target.kind === "index" ? describe(target.object, this.scope) : "";
    return `setIndex(${place.join()},${value},${this.chunk.operation(line, name)});`;
  }

  #returned(values: readonly Expression[]): string {
    const [only] = values;
    if (only === undefined) return "NONE";
    if (values.length > 1)
      return `[${this.list(values)
        .map(({ text }) => text)
        .join()}]`;
    if (only.kind === "call") return this.callCode(only, this.one(only.callee), true).text;
    if (only.kind === "method") return this.methodCode(only, this.one(only.object), true).text;
    return this.code(only).text;
  }

  #numericFor(loop: NumericFor): string {
    const { variable, block, line } = loop;
    const start = this.one(loop.start);
    const limit = this.one(loop.limit);
    const step = loop.step === undefined ? constantCode(1) : this.one(loop.step);
    const [end, stride, turns] = ["end", "step", "turns"].map((name) => this.chunk.unique(name));
    if (!variable.isAssigned) this.chunk.counters.add(variable);
    const own = this.#declare(variable);
    const functions = this.#functions;
    const statements = this.#block(block);
    // The variable is the counter itself, unless the script changes it or a closure may keep it.
    const isCopy = variable.isAssigned || this.#functions > functions;
    const counter = isCopy ? this.chunk.unique("counter") : own;
    const body = `{${isCopy ? `let ${own}=${counter};` : ""}${statements}}`;
    const site = this.chunk.operation(line);
    // The inner loop runs one batch. If it ends early, `turns` is nonzero and the outer loop ends
    // too. Each unary `+` tells V8 that the helper returns a number.
    const loopCode = (range: string, test: string, by: string): string =>
      `for(let ${counter}=${start.text},${range},${turns}=(${counter}=+startOf(${counter},${by}),0);` +
      `${turns}===0;){if((budget.steps-=${BATCH_TURNS})<0)pause(${line});` +
      `for(${turns}=${BATCH_TURNS};${turns}>0&&${test};${turns}--,${counter}+=${by})${body}}`;
    if (typeof step.value === "number") {
      const test = `${counter}${step.value > 0 ? "<=" : ">="}${end}`;
      return loopCode(`${end}=+limitOf(${counter},${limit.text},${site})`, test, step.text);
    }
    const to = this.chunk.unique("to");
    const range =
      `${to}=${limit.text},${stride}=+stepOf(${counter},${to},${step.text},${site}),` +
      `${end}=+limitOf(${counter},${to},${site})`;
    return loopCode(range, `(${stride}>0?${counter}<=${end}:${counter}>=${end})`, stride!);
  }

  #genericFor(loop: GenericFor): string {
    const { variables, values, block } = loop;
    const [only] = values;
    const call = values.length === 1 && only!.kind === "call" ? only : undefined;
    const callee = call?.callee.kind === "global" ? this.chunk.global(call.callee.name) : undefined;
    const way = typeof callee === "function" ? callee.loop : undefined;
    if (call?.parameters.length === 1 && way !== undefined) return this.#tableFor(loop, call, way);
    const state = ["next", "table", "last"].map((name) => this.chunk.unique(name));
    const [next, table, last] = state;
    const names = variables.map((variable) => this.#declare(variable));
    const results = this.chunk.unique("values");
    const site = this.chunk.call(loop.line, "local '(for generator)'", 2);
    const each = names.map((name, i) => `${name}=${results}[${i}]`);
    this.hasCalls = true;
    return (
      `{let ${this.#bind(state as string[], values).join()};for(;;){${stepCode(loop.line)}` +
      `at=${site};const ${results}=all(iterator(${next})(${table},${last}));` +
      `let ${each.join()};if(${names[0]}===undefined)break;${last}=${names[0]};` +
      `${this.#block(block)}}}`
    );
  }

  /** `pairs` and `ipairs` without calls. */
  #tableFor({ variables, block, line }: GenericFor, call: Call, way: "pairs" | "ipairs"): string {
    const [table, place, last] = ["table", "place", "last"].map((name) => this.chunk.unique(name));
    const names = variables.map((variable) => this.#declare(variable));
    const site = this.chunk.call(call.line, describe(call.callee, this.scope), 1);
    const argument = `(t=${this.one(call.parameters[0]!).text},at=${site},t)`;
    const [head, value] =
      way === "ipairs"
        ? [`${last}=1,${place};(${place}=${table}.get(${last}))!==undefined;${last}++`, place]
        : [
            `${place}=${table}.nextPlace(-1),${last};${place}>=0;` +
              `${place}=placeAfter(${table},${last},${place})`,
            `${table}.valueAt(${place})`,
          ];
    const key = way === "ipairs" ? last : `${last}=${table}.keyAt(${place})`;
    const bound = [key, value].map((text, i) =>
      names[i] === undefined ? text : `${names[i]}=${text}`,
    );
    const each = names.length === 1 ? bound.slice(0, 1) : [...bound, ...names.slice(2)];
    return (
      `{const ${table}=tableToLoop(${argument});for(let ${head}){${stepCode(line)}` +
      `let ${each.join()};${this.#block(block)}}}`
    );
  }
}
