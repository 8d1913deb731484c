/**
 * Parses Lua expressions. Lua 5.1 emits code while parsing, and attributes each operation to the
 * last line read at that moment. `need` marks those moments.
 */

import { Lexer, NAME, NUMBER, STRING } from "./lexer.ts";
import { Scopes } from "./scope.ts";
import type {
  BinaryOperator,
  Call,
  Constructor,
  Expression,
  Field,
  FunctionBody,
  MethodCall,
} from "./syntax.ts";

/** How strongly an operator binds to its left and to its right. */
const BINDING: Readonly<Record<string, readonly [number, number] | undefined>> = {
  or: [1, 1],
  and: [2, 2],
  "<": [3, 3],
  ">": [3, 3],
  "<=": [3, 3],
  ">=": [3, 3],
  "~=": [3, 3],
  "==": [3, 3],
  "..": [5, 4],
  "+": [6, 6],
  "-": [6, 6],
  "*": [7, 7],
  "/": [7, 7],
  "%": [7, 7],
  "^": [10, 9],
};
const UNARY_BINDING = 8;

/** Nesting limit. Lua counts syntax levels together with C calls. */
export const LEVELS_MAX = 199;

export abstract class ExpressionReader {
  protected readonly lexer: Lexer;
  protected readonly scopes: Scopes;
  protected level = 0;

  constructor(source: string, chunk: string) {
    this.lexer = new Lexer(source, chunk);
    this.scopes = new Scopes(this.lexer);
  }

  /** After the word `function` and its name. */
  protected abstract body(isMethod: boolean, line: number): FunctionBody;

  protected at(token: string): boolean {
    return this.lexer.token === token;
  }

  protected take(token: string): boolean {
    if (this.lexer.token !== token) return false;
    this.lexer.next();
    return true;
  }

  protected expect(token: string): void {
    if (!this.take(token)) this.lexer.failNear(`'${token}' expected`);
  }

  /** Expects the token that closes `opening`, which is on `line`. */
  protected close(token: string, opening: string, line: number): void {
    if (this.take(token)) return;
    this.lexer.failNear(
      line === this.lexer.line
        ? `'${token}' expected`
        : `'${token}' expected (to close '${opening}' at line ${line})`,
    );
  }

  protected name(): string {
    const { text } = this.lexer;
    this.expect(NAME);
    return text;
  }

  protected enter(): void {
    if (++this.level > LEVELS_MAX) this.lexer.fail("chunk has too many syntax levels");
  }

  /** Records the current line for errors in a table or global read. Lua emits the read here. */
  protected need(expression: Expression): Expression {
    const inner = expression.kind === "group" ? expression.inner : expression;
    if ((inner.kind === "index" || inner.kind === "global") && inner.line === 0) {
      inner.line = this.lexer.lastLine;
    }
    return expression;
  }

  protected expression(limit = 0): Expression {
    this.enter();
    const { lexer } = this;
    const operator = lexer.token;
    let left: Expression;
    if (operator === "not" || operator === "-" || operator === "#") {
      lexer.next();
      const operand = this.need(this.expression(UNARY_BINDING));
      left = { kind: "unary", operator, operand, line: lexer.lastLine };
    } else left = this.#simple();
    for (;;) {
      const binding = BINDING[lexer.token];
      if (binding === undefined || binding[0] <= limit) break;
      const operator = lexer.token;
      lexer.next();
      this.need(left);
      const right = this.need(this.expression(binding[1]));
      left =
        operator === "and" || operator === "or"
          ? { kind: "logical", operator, left, right }
          : {
              kind: "binary",
              operator: operator as BinaryOperator,
              left,
              right,
              line: lexer.lastLine,
            };
    }
    this.level--;
    return left;
  }

  /** Parses one or more expressions, calling `need` on all except the last. */
  protected list(): Expression[] {
    const list = [this.expression()];
    while (this.take(",")) {
      this.need(list.at(-1)!);
      list.push(this.expression());
    }
    return list;
  }

  #simple(): Expression {
    const { lexer } = this;
    switch (lexer.token) {
      case NUMBER:
        return this.#constant(lexer.number);
      case STRING:
        return this.#constant(lexer.text);
      case "nil":
        return this.#constant(undefined);
      case "true":
        return this.#constant(true);
      case "false":
        return this.#constant(false);
      case "...": {
        const { current } = this.scopes;
        if (!current.hasVarargs) lexer.failNear("cannot use '...' outside a vararg function");
        current.usesVarargs = true;
        lexer.next();
        return { kind: "varargs" };
      }
      case "{":
        return this.#table();
      case "function":
        lexer.next();
        return { kind: "function", body: this.body(false, lexer.line) };
      default:
        return this.suffixed();
    }
  }

  #constant(value: undefined | boolean | number | string): Expression {
    this.lexer.next();
    return { kind: "constant", value };
  }

  /** A name or parenthesized expression, followed by any indexing and calls. */
  protected suffixed(): Expression {
    const { lexer } = this;
    let left = this.#prefix();
    for (;;) {
      switch (lexer.token) {
        case ".":
          left = this.field(left);
          break;
        case "[": {
          this.need(left);
          left = { kind: "index", object: left, key: this.#key(), line: 0 };
          break;
        }
        case ":": {
          lexer.next();
          const name = this.name();
          this.need(left);
          left = this.#call({ kind: "method", object: left, name, nameLine: lexer.lastLine });
          break;
        }
        case "(":
        case "{":
        case STRING:
          left = this.#call({ kind: "call", callee: this.need(left) });
          break;
        default:
          return left;
      }
    }
  }

  /** `.name` */
  protected field(object: Expression): Expression {
    this.need(object);
    this.lexer.next();
    return { kind: "index", object, key: { kind: "constant", value: this.name() }, line: 0 };
  }

  #prefix(): Expression {
    const { lexer } = this;
    if (lexer.token === "(") {
      const { line } = lexer;
      lexer.next();
      const inner = this.expression();
      this.close(")", "(", line);
      return { kind: "group", inner: this.need(inner) };
    }
    if (lexer.token !== NAME) lexer.failNear("unexpected symbol");
    return this.variable();
  }

  protected variable(): Expression {
    const name = this.name();
    const variable = this.scopes.find(name);
    return variable === undefined
      ? { kind: "global", name, line: 0 }
      : { kind: "variable", variable };
  }

  /** `[key]` */
  #key(): Expression {
    this.lexer.next();
    const key = this.need(this.expression());
    this.expect("]");
    return key;
  }

  #call(
    what: Omit<Call, "parameters" | "line"> | Omit<MethodCall, "parameters" | "line">,
  ): Expression {
    const { lexer } = this;
    const { line } = lexer;
    let parameters: Expression[] = [];
    if (lexer.token === "(") {
      if (line !== lexer.lastLine) {
        lexer.failNear("ambiguous syntax (function call x new statement)");
      }
      lexer.next();
      if (!this.at(")")) parameters = this.list();
      this.close(")", "(", line);
      if (parameters.length > 0) this.need(parameters.at(-1)!);
    } else if (lexer.token === "{") parameters = [this.#table()];
    else if (lexer.token === STRING) parameters = [this.#constant(lexer.text)];
    else lexer.failNear("function arguments expected");
    return { ...what, parameters, line };
  }

  #table(): Constructor {
    const { lexer } = this;
    const { line } = lexer;
    const fields: Field[] = [];
    this.expect("{");
    while (lexer.token !== "}") {
      // Lua evaluates a list element when it reaches the next field.
      const last = fields.at(-1);
      if (last !== undefined && last.key === undefined) this.need(last.value);
      fields.push(this.#field());
      if (!this.take(",") && !this.take(";")) break;
    }
    this.close("}", "{", line);
    const last = fields.findLast((field) => field.key === undefined);
    if (last !== undefined) this.need(last.value);
    return { kind: "table", fields };
  }

  #field(): Field {
    const { lexer } = this;
    let key: Expression | undefined;
    if (lexer.token === "[") key = this.#key();
    else if (lexer.token === NAME && lexer.peek() === "=") {
      key = { kind: "constant", value: this.name() };
    }
    if (key !== undefined) this.expect("=");
    const value = this.expression();
    if (key !== undefined) this.need(value);
    return { key, value, line: lexer.lastLine };
  }
}
