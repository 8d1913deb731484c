/**
 * Proves from its text that a script touches only the keys that it is given. Such a script never
 * waits for a lock once it has started, so any number of them can run at the same time.
 *
 * The proof holds if `redis.call` is only ever called directly, with a constant command whose keys
 * are elements of an unchanged KEYS. Whatever is not understood counts against the script.
 */
import { latin1Bytes } from "../base/bytes.ts";
import type { CommandTable } from "../commands/table.ts";
import { parse } from "../lua/parser.ts";
import {
  type Expression,
  FunctionScope,
  type GenericFor,
  type Statement,
  Variable,
} from "../lua/syntax.ts";
import { ROUTE_CHANNEL } from "../topology/route-bits.ts";

/** Globals through which a script could change KEYS, or make a call that its text does not show. */
const WATCHED: ReadonlySet<string> = new Set(
  "KEYS redis server _G load loadstring getfenv setfenv".split(" "),
);
const KEYLESS: ReadonlySet<string> = new Set(["time", "ping", "echo"]);

type Node = Expression | Statement;

function isGlobal(node: Expression | undefined, name: string): boolean {
  return node?.kind === "global" && node.name === name;
}

/** `NAME` of `redis.NAME`, or null. */
function redisField(node: Expression): string | null {
  if (node.kind !== "index" || node.key.kind !== "constant") return null;
  return isGlobal(node.object, "redis") || isGlobal(node.object, "server")
    ? String(node.key.value)
    : null;
}

function isRedisCall(node: Expression): boolean {
  const field = redisField(node);
  return field === "call" || field === "pcall";
}

function isElementOfKeys(node: Expression | undefined): boolean {
  return node?.kind === "index" && isGlobal(node.object, "KEYS");
}

/** Whether this is `NAME(KEYS)`. */
function isCallWithKeys(node: Expression | undefined, name: string): boolean {
  if (node?.kind !== "call" || node.parameters.length !== 1) return false;
  return isGlobal(node.callee, name) && isGlobal(node.parameters[0], "KEYS");
}

function isLoopOverKeys({ values }: GenericFor): boolean {
  const isOfKeys = isCallWithKeys(values[0], "ipairs") || isCallWithKeys(values[0], "pairs");
  return isOfKeys && values.length === 1;
}

/** What a script does with KEYS and `redis.call`. */
class Uses {
  /** The arguments of each `redis.call`. */
  readonly calls: (readonly Expression[])[] = [];
  /** A watched global is used in a way that is not understood. */
  escapes = false;
  /** Variables whose first value is an element of KEYS. */
  private readonly keys: Set<Variable> = new Set();

  constructor(block: readonly Statement[]) {
    // No recursion: a chain of operators is as deep as it is long.
    const open: unknown[] = [block];
    while (open.length > 0 && !this.escapes) {
      const part = open.pop();
      const isLeaf = part instanceof Variable || part instanceof FunctionScope;
      if (isLeaf || typeof part !== "object" || part === null) continue;
      const inner = "kind" in part ? this.visit(part as Node) : null;
      for (const child of inner ?? Object.values(part)) open.push(child);
    }
  }

  /** Returns the parts of a node that remain to be looked at; null for all of them. */
  private visit(node: Node): readonly unknown[] | null {
    switch (node.kind) {
      case "global":
        this.escapes = WATCHED.has(node.name);
        return [];
      case "index":
        if (isElementOfKeys(node)) return [node.key];
        return redisField(node) === null || isRedisCall(node) ? null : [];
      case "unary":
        return isGlobal(node.operand, "KEYS") ? [] : null;
      case "call":
        if (!isRedisCall(node.callee)) return isCallWithKeys(node, "unpack") ? [] : null;
        this.calls.push(node.parameters);
        return node.parameters;
      case "assign":
        this.escapes = node.targets.some(isElementOfKeys);
        return null;
      case "local":
        for (const [i, variable] of node.variables.entries()) {
          if (isElementOfKeys(node.values[i])) this.keys.add(variable);
        }
        return null;
      case "genericFor":
        if (!isLoopOverKeys(node)) return null;
        if (node.variables[1] !== undefined) this.keys.add(node.variables[1]);
        return node.block;
      default:
        return null;
    }
  }

  /** Whether all values of an expression are declared keys, or nil. */
  isKey(node: Expression): boolean {
    if (node.kind === "variable") return this.keys.has(node.variable) && !node.variable.isAssigned;
    return isElementOfKeys(node) || isCallWithKeys(node, "unpack");
  }
}

function isConfinedCall(words: readonly Expression[], uses: Uses, commands: CommandTable): boolean {
  const [name] = words;
  if (name?.kind !== "constant" || typeof name.value !== "string") return false;
  const command = commands.lookup(latin1Bytes(name.value), 0, name.value.length);
  if (command === null) return false;
  if (KEYLESS.has(command.name)) return true;
  // The messages of two scripts must not interleave.
  if (!command.locksFixedKeys || (command.routing & ROUTE_CHANNEL) !== 0) return false;
  const { keyFirst, keyLast, keyStep } = command;
  const end = words.length - 1;
  // The last argument may give any number of values.
  const isOpen = ["call", "method", "varargs"].includes(words[end]!.kind);
  const last = keyLast >= 0 ? keyLast : isOpen ? Math.max(end, keyFirst) : end + 1 + keyLast;
  for (let at = keyFirst; at <= last; at += isOpen ? 1 : keyStep) {
    if (!uses.isKey(words[Math.min(at, end)]!)) return false;
  }
  return true;
}

/** `text` must be known to compile. */
export function isConfined(text: string, commands: CommandTable): boolean {
  const uses = new Uses(parse(text, "").block);
  return !uses.escapes && uses.calls.every((words) => isConfinedCall(words, uses, commands));
}
