/** Compiles an expression of APPLY or FILTER to a closure. A missing value is null. */
import { lowerText } from "../../base/bytes.ts";
import { SEARCH_DEPTH_MAX, SEARCH_TEXT_BYTES_MAX } from "../../limits.ts";
import { Allowance, asNumber, compareValues, plain, type Row, type Value } from "../row-values.ts";
import { unescaped } from "../text/terms.ts";
import { numberOf, refuse } from "../word-reader.ts";
import { builtinNamed, isTrue } from "./expression-functions.ts";

export type Expression = (row: Row) => Value;

export type Scope = {
  /** Makes a property available in the rows, or refuses. */
  need(name: string): void;
  readonly parameters: ReadonlyMap<string, string>;
};

/** From the loosest to the tightest. */
const LEVELS = [["||"], ["&&"], ["==", "!=", "<", "<=", ">", ">="], ["+", "-"], ["*", "/", "%"]];
const TOKEN =
  /[\0- ]*((?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|[@$]?(?:[\w\x80-\xff]|\\.)+|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|&&|\|\||[=!<>]=|.?)/isy;

function operandOf(value: Value): number {
  const number = asNumber(value);
  if (typeof value !== "number" && Number.isNaN(number))
    refuse("Could not convert value to a number");
  return number;
}

function apply(operator: string, left: Value, right: Expression, row: Row): Value {
  const a = plain(left);
  if (operator === "||") return Number(isTrue(a) || isTrue(right(row)));
  if (operator === "&&") return Number(isTrue(a) && isTrue(right(row)));
  const b = plain(right(row));
  if (operator === "==" || operator === "!=") {
    const isEqual = a === null || b === null ? a === b : compareValues(a, b) === 0;
    return Number(isEqual === (operator === "=="));
  }
  if (a === null || b === null) return null;
  if (operator[0] === "<" || operator[0] === ">") {
    const order = compareValues(a, b);
    return Number(order === 0 ? operator.length === 2 : order < 0 === (operator[0] === "<"));
  }
  const x = operandOf(a);
  const y = operandOf(b);
  if (operator === "+") return x + y;
  if (operator === "-") return x - y;
  if (operator === "*") return x * y;
  if (operator === "/") return x / y;
  return operator === "%" ? x % y : x ** y;
}

export function parseExpression(text: string, scope: Scope): Expression {
  if (text.length > SEARCH_TEXT_BYTES_MAX)
    refuse(`ERR an expression is limited to ${SEARCH_TEXT_BYTES_MAX} bytes`);
  const parser = new ExpressionParser(text, scope);
  const expression = parser.binary(0);
  parser.expect("");
  return expression;
}

class ExpressionParser {
  private readonly text: string;
  private readonly scope: Scope;
  /** The next token, empty at the end, and the offset after it. */
  private token = "";
  private end = 0;
  private depth = 0;

  constructor(text: string, scope: Scope) {
    this.text = text;
    this.scope = scope;
    this.advance();
  }

  private advance(): string {
    const { token } = this;
    TOKEN.lastIndex = this.end;
    this.token = TOKEN.exec(this.text)![1]!;
    this.end = TOKEN.lastIndex;
    return token;
  }

  private take(token: string): boolean {
    return this.token === token && this.advance() === token;
  }

  expect(token: string): void {
    if (!this.take(token)) this.fail();
  }

  private fail(): never {
    refuse(`Syntax error at offset ${this.end - this.token.length} near '${this.token}'`);
  }

  /** A chain is a loop, so that its length costs no stack. */
  binary(level: number): Expression {
    if (level === LEVELS.length) return this.unary();
    const first = this.binary(level + 1);
    const rest: [string, Expression][] = [];
    while (LEVELS[level]!.includes(this.token)) rest.push([this.advance(), this.binary(level + 1)]);
    if (rest.length === 0) return first;
    return (row) => {
      let value = first(row);
      for (const [operator, right] of rest) value = apply(operator, value, right, row);
      return value;
    };
  }

  private unary(): Expression {
    if (++this.depth > SEARCH_DEPTH_MAX)
      refuse(`ERR an expression is limited to ${SEARCH_DEPTH_MAX} levels of nesting`);
    const sign = ["!", "-", "+"].includes(this.token) ? this.advance() : "";
    const operand = sign === "" ? this.atom() : this.unary();
    const power = this.take("^") ? this.unary() : null;
    this.depth--;
    if (power !== null) return (row) => apply("^", operand(row), power, row);
    if (sign === "!") return (row) => Number(!isTrue(operand(row)));
    return sign === "" ? operand : (row) => apply(sign, 0, operand, row);
  }

  private atom(): Expression {
    if (this.take("(")) {
      const inner = this.binary(0);
      this.expect(")");
      return inner;
    }
    if (!/^(?:\w|["'@$.].)/s.test(this.token)) this.fail();
    const token = this.advance();
    if (this.take("(")) return this.call(lowerText(token));
    if (token[0] === "@") {
      const name = unescaped(token.slice(1));
      this.scope.need(name);
      return (row) => row.get(name) ?? null;
    }
    const value = this.constant(token);
    return () => value;
  }

  private constant(token: string): Value {
    const rest = token.slice(1);
    if (token[0] === '"' || token[0] === "'") return unescaped(rest.slice(0, -1));
    if (token[0] === "$")
      return this.scope.parameters.get(rest) ?? refuse(`No such parameter \`${rest}\``);
    if (token === "NULL") return null;
    return Number.isNaN(numberOf(token)) ? refuse(`Unknown symbol '${token}'`) : numberOf(token);
  }

  private call(name: string): Expression {
    const [least, most, call] = builtinNamed(name);
    const parts: Expression[] = [];
    do parts.push(this.binary(0));
    while (this.take(","));
    this.expect(")");
    if (parts.length < least || parts.length > most)
      refuse(`Invalid arguments for function '${name}'`);
    return (row) => {
      const allowance = new Allowance();
      return call(parts.map((part) => allowance.take(plain(part(row)))));
    };
  }
}
