/**
 * Tells from its text whether a library may change its own variables between calls: by assigning to
 * one that was declared while it loaded, or by changing a table that was made then. It follows the
 * load, and then the registered functions. Whatever is not understood counts as a change.
 */
import { parse } from "../lua/parser.ts";
import type {
  Expression,
  FunctionBody,
  FunctionScope,
  Statement,
  Variable,
} from "../lua/syntax.ts";
import { type Node, walk } from "../lua/walk.ts";
import { type Arguments, BuiltIns, isBuiltIn } from "./built-in-flow.ts";
import { Cell, Flow, Table, Unfollowed, type Value } from "./value-flow.ts";

/** All calls of a function share this. The results of a call are not told apart. */
type Frame = { readonly varargs: Cell; readonly results: Cell };

function nameOf(key: Expression | undefined): string | null {
  return key?.kind === "constant" && typeof key.value === "string" ? key.value : null;
}

function hasManyValues(last: Expression | undefined): boolean {
  return last?.kind === "call" || last?.kind === "method" || last?.kind === "varargs";
}

/** Follows either the load, or all calls after it. */
class Phase {
  readonly variables: Map<Variable, Cell> = new Map();
  readonly frames: Map<FunctionBody, Frame> = new Map();
  /** The variables that the functions made in this phase use from outside themselves. */
  readonly captured: Set<Variable> = new Set();
  readonly builtIns: BuiltIns;
  readonly #flow: Flow;
  readonly #load: Phase | null;

  constructor(flow: Flow, load: Phase | null) {
    this.#flow = flow;
    this.#load = load;
    this.builtIns = new BuiltIns(flow, {
      made: new Table(load === null),
      call: (callee, given, into) => this.call(callee, given, into),
      change: (tables, change) => this.#change(tables, change),
    });
  }

  enter(body: FunctionBody): Frame {
    const known = this.frames.get(body);
    if (known !== undefined) return known;
    const frame = { varargs: new Cell(), results: new Cell() };
    this.frames.set(body, frame);
    if (body.arg !== undefined)
      this.#flow.store(this.#newTable(this.#cellOf(body.arg)), null, frame.varargs);
    this.#flow.later(() => walk(body.block, (node) => this.#statement(node, body)));
    return frame;
  }

  call(callee: Cell, given: Arguments, into: Cell): void {
    const flow = this.#flow;
    flow.each(callee, (value) => {
      if (value instanceof Table) {
        // The standard library returns tables of functions, and iterators that change when called.
        if (value === this.#load?.builtIns.made) throw new Unfollowed();
        if (value === this.builtIns.made) flow.add(into, value);
      } else if (typeof value === "string") {
        this.builtIns.call(value, given, into);
      } else {
        const { results, varargs } = this.enter(value);
        const { parameters } = value;
        for (const [at, one] of parameters.entries())
          flow.pour(given.fixed[at] ?? given.rest, this.#cellOf(one));
        for (const one of [...given.fixed.slice(parameters.length), given.rest])
          flow.pour(one, varargs);
        flow.pour(results, into);
      }
    });
  }

  #cellOf(variable: Variable): Cell {
    return this.variables.getOrInsertComputed(variable, () => new Cell());
  }

  #newTable(into: Cell): Table {
    const table = new Table(this.#load === null);
    this.#flow.add(into, table);
    return table;
  }

  #change(tables: Cell, change: (table: Table) => void): void {
    this.#flow.each(tables, (table) => {
      if (!(table instanceof Table)) return;
      if (table.isKept && this.#load !== null) throw new Unfollowed();
      change(table);
    });
  }

  /** Returns the parts that `walk` has yet to visit. */
  #statement(node: Node, body: FunctionBody): readonly unknown[] | null {
    const flow = this.#flow;
    const statement = node as Statement;
    switch (statement.kind) {
      case "local": {
        const { fixed, rest } = this.#list(statement.values, body);
        for (const [at, variable] of statement.variables.entries())
          flow.pour(fixed[at] ?? rest, this.#cellOf(variable));
        return [];
      }
      case "localFunction":
        this.#makeFunction(statement.body, this.#cellOf(statement.variable));
        return [];
      case "assign": {
        const { fixed, rest } = this.#list(statement.values, body);
        for (const [at, target] of statement.targets.entries())
          this.#assign(target, fixed[at] ?? rest, body);
        return [];
      }
      case "return":
        for (const value of statement.values)
          flow.pour(this.#value(value, body), this.frames.get(body)!.results);
        return [];
      case "genericFor": {
        const { fixed, rest } = this.#list(statement.values, body);
        const [iterator = rest, subject = rest, first = rest] = fixed;
        const [results, control] = [new Cell(), new Cell()];
        for (const source of [first, results]) flow.pour(source, control);
        this.call(iterator, { fixed: [subject, control], rest: new Cell() }, results);
        for (const variable of statement.variables) flow.pour(results, this.#cellOf(variable));
        return [statement.block];
      }
      case "block":
      case "break":
      case "callStatement":
      case "if":
      case "numericFor":
      case "repeat":
      case "while":
        return null;
      default:
        // A condition, a bound, or a call whose results are dropped.
        this.#value(node as Expression, body);
        return [];
    }
  }

  #assign(target: Expression, from: Cell, body: FunctionBody): void {
    if (target.kind === "variable") this.#flow.pour(from, this.#cellOf(target.variable));
    if (target.kind !== "index") return;
    const key = this.#value(target.key, body);
    this.#change(this.#value(target.object, body), (table) => {
      this.#flow.store(table, nameOf(target.key), from);
      this.#flow.store(table, null, key);
    });
  }

  #list(expressions: readonly Expression[], body: FunctionBody): Arguments {
    const fixed = expressions.map((one) => this.#value(one, body));
    return { fixed, rest: hasManyValues(expressions.at(-1)) ? fixed.pop()! : new Cell() };
  }

  #makeFunction(body: FunctionBody, into: Cell): void {
    for (const variable of body.scope.upvalues) this.captured.add(variable);
    this.#flow.add(into, body);
  }

  #value(expression: Expression, body: FunctionBody): Cell {
    const cell = new Cell();
    if (expression.kind !== "constant") this.#flow.later(() => this.#fill(cell, expression, body));
    return cell;
  }

  #fill(into: Cell, expression: Expression, body: FunctionBody): void {
    const flow = this.#flow;
    const follow = (inner: Expression): Cell => this.#value(inner, body);
    switch (expression.kind) {
      case "variable":
        this.#readVariable(expression.variable, body.scope, into);
        break;
      case "global":
        if (!isBuiltIn(expression.name)) throw new Unfollowed();
        flow.add(into, expression.name);
        break;
      case "index":
        follow(expression.key);
        this.#index(follow(expression.object), nameOf(expression.key), into);
        break;
      case "call":
        this.call(follow(expression.callee), this.#list(expression.parameters, body), into);
        break;
      case "method": {
        const [object, method] = [follow(expression.object), new Cell()];
        const { fixed, rest } = this.#list(expression.parameters, body);
        this.#index(object, expression.name, method);
        this.call(method, { fixed: [object, ...fixed], rest }, into);
        break;
      }
      case "table": {
        const table = this.#newTable(into);
        for (const { key, value } of expression.fields) {
          flow.store(table, nameOf(key), follow(value));
          if (key !== undefined) flow.store(table, null, follow(key));
        }
        break;
      }
      case "function":
        this.#makeFunction(expression.body, into);
        break;
      case "varargs":
        flow.pour(this.frames.get(body)!.varargs, into);
        break;
      case "group":
        flow.pour(follow(expression.inner), into);
        break;
      case "logical":
        flow.pour(follow(expression.left), into);
        flow.pour(follow(expression.right), into);
        break;
      case "binary":
        follow(expression.left);
        follow(expression.right);
        break;
      case "unary":
        follow(expression.operand);
        break;
      case "constant":
    }
  }

  #readVariable(variable: Variable, scope: FunctionScope, into: Cell): void {
    this.#flow.pour(this.#cellOf(variable), into);
    const loaded = variable.owner === scope ? undefined : this.#load?.variables.get(variable);
    if (loaded !== undefined) this.#flow.pour(loaded, into);
  }

  #index(object: Cell, name: string | null, into: Cell): void {
    this.#flow.read(object, name, into);
    // The object may be a string. Its other methods neither call back nor return an iterator.
    for (const method of this.#load === null ? ["gsub", "gmatch", "gfind"] : ["gsub"])
      if (name === null || name === method) this.#flow.add(into, `string.${method}`);
  }
}

function changesNothing(main: FunctionBody): boolean {
  const flow = new Flow();
  const load = new Phase(flow, null);
  load.enter(main);
  flow.settle();
  const loadedScopes = new Set(load.frames.keys().map(({ scope }) => scope));
  const kept = [...load.captured].filter(({ owner }) => loadedScopes.has(owner));
  if (kept.some(({ isAssignedWithin }) => isAssignedWithin)) return false;
  const loaded = (one: Variable): Value[] => [...(load.variables.get(one)?.values ?? [])];
  // An iterator may itself be registered.
  const { made, registered } = load.builtIns;
  const hasTables = kept.flatMap(loaded).some((value) => value instanceof Table);
  if (!hasTables && !registered.values.has(made)) return true;
  const calls = new Phase(flow, load);
  const words = new Cell();
  flow.add(words, calls.builtIns.made);
  calls.call(registered, { fixed: [words, words], rest: new Cell() }, new Cell());
  flow.settle();
  return true;
}

/** The text must compile. */
export function keepsState(code: string): boolean {
  const { block, scope } = parse(code, "");
  try {
    return !changesNothing({ block, scope, parameters: [], arg: undefined });
  } catch (error) {
    if (error instanceof Unfollowed) return true;
    throw error;
  }
}
