/**
 * Tells from its text whether a library may change its own variables between calls: by assigning to
 * one that was declared while it loaded, or by changing a table that was made then. Whatever is not
 * understood counts as a change.
 */
import { parse } from "../lua/parser.ts";
import type { Expression, FunctionBody, Statement, Variable } from "../lua/syntax.ts";
import { type Node, walk } from "../lua/walk.ts";

/** They change the table that is their first argument. */
const CHANGERS = /^(?:rawset|setmetatable|table\.(?:insert|remove|sort))$/;
/** Through these, a function can reach a changer under another name. */
const ALIASES = /^(?:table|_G|getfenv|setfenv|load|loadstring)$/;
const MAKERS = /^(?:(?:redis|server)\.p?call|cjson\.decode|cmsgpack\.unpack)$/;
const LOADING_CALLS = /^(?:redis|server)\.(?:register_function|log)$/;

/** "name" for a global, "name.field" for a field of one, and otherwise empty. */
function pathOf(node: Node): string {
  if (node.kind === "global") return node.name;
  const isField = node.kind === "index" && node.object.kind === "global";
  if (!isField || node.key.kind !== "constant") return "";
  return `${pathOf(node.object)}.${String(node.key.value)}`;
}

class Survey {
  /** Loading makes a table that a function could reach. */
  keepsTable = false;
  /** Loading calls the library's own functions, so their variables may outlive it too. */
  callsItself = false;
  hasTables = false;
  /** The tables that functions change; null for one that the text does not name. */
  readonly changed: (Expression | null)[] = [];
  /** The variables that a function uses from outside itself. */
  readonly captured = new Set<Variable>();
  /** The variables that begin as a new table. */
  readonly fresh = new Set<Variable>();
  readonly #bodies: FunctionBody[] = [];

  constructor(block: readonly Statement[]) {
    walk(block, (node) => this.#skipBody(node) ?? this.#visitLoading(node));
    for (const body of this.#bodies) {
      for (const variable of body.scope.upvalues) this.captured.add(variable);
      this.hasTables ||= body.arg !== undefined;
      walk(body.block, (node) => this.#skipBody(node) ?? this.#visitRunning(node));
    }
  }

  #skipBody(node: Node): [] | null {
    if (node.kind !== "function" && node.kind !== "localFunction") return null;
    this.#bodies.push(node.body);
    return [];
  }

  #visitLoading(node: Node): readonly unknown[] | null {
    if (node.kind === "table") this.keepsTable = true;
    if (node.kind === "method" || node.kind === "genericFor") this.callsItself = true;
    if (node.kind !== "call") return null;
    if (!LOADING_CALLS.test(pathOf(node.callee))) {
      this.callsItself = true;
      return null;
    }
    // No function sees the named arguments of a registration, or its list of flags.
    const inner = (part: Expression): Expression[] =>
      part.kind === "table" ? part.fields.flatMap(({ value }) => inner(value)) : [part];
    return node.parameters.flatMap(inner);
  }

  #visitRunning(node: Node): readonly unknown[] | null {
    if (node.kind === "table") this.hasTables = true;
    // A metatable can pass a write on to any other table.
    if (node.kind === "constant" && node.value === "__newindex") this.changed.push(null);
    if (node.kind === "local")
      for (const [at, variable] of node.variables.entries()) {
        const value = node.values[at];
        const isMade = value?.kind === "call" && MAKERS.test(pathOf(value.callee));
        if (isMade || value?.kind === "table") this.fresh.add(variable);
      }
    if (node.kind === "assign")
      for (const target of node.targets)
        if (target.kind === "index") this.changed.push(target.object);
    if (node.kind === "call" && CHANGERS.test(pathOf(node.callee))) {
      const [table = null] = node.parameters;
      if (table?.kind !== "table") this.changed.push(table);
      return node.parameters;
    }
    const path = pathOf(node);
    if (CHANGERS.test(path) || ALIASES.test(path) || path.startsWith("_G."))
      this.changed.push(null);
    return path === "" ? null : [];
  }
}

/** The text must compile. */
export function keepsState(code: string): boolean {
  const { block, scope } = parse(code, "");
  const { callsItself, captured, changed, fresh, hasTables, keepsTable } = new Survey(block);
  const outlivesCall = (variable: Variable): boolean =>
    captured.has(variable) && (callsItself || variable.owner === scope);
  if (captured.values().some((variable) => variable.isAssignedWithin && outlivesCall(variable)))
    return true;
  const isOwn = (table: Expression | null): boolean =>
    table?.kind === "variable" &&
    fresh.has(table.variable) &&
    !table.variable.isAssigned &&
    !outlivesCall(table.variable);
  return (keepsTable || (callsItself && hasTables)) && !changed.every(isOwn);
}
