/** Visits the nodes of a syntax tree in the order of their statements. */
import { type Expression, FunctionScope, type Statement, Variable } from "./syntax.ts";

export type Node = Expression | Statement;

/** `visit` returns the parts of a node that remain to be looked at; null for all of them. */
export function walk(
  block: readonly Statement[],
  visit: (node: Node) => readonly unknown[] | null,
): void {
  // No recursion: a chain of operators is as deep as it is long.
  const open: unknown[] = [block];
  while (open.length > 0) {
    const part = open.pop();
    const isLeaf = part instanceof Variable || part instanceof FunctionScope;
    if (isLeaf || typeof part !== "object" || part === null) continue;
    const inner = ("kind" in part ? visit(part as Node) : null) ?? Object.values(part);
    for (let i = inner.length - 1; i >= 0; i--) open.push(inner[i]);
  }
}
