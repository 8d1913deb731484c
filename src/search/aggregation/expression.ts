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
  /**
   * Set for the FILTER of an index. There, a property that the row lacks makes a comparison false,
   * is null for `&&`, `||` and `exists`, and is an error anywhere else.
   */
  readonly isStrict?: boolean;
};

/** From the loosest to the tightest. */
const LEVELS = [["||"], ["&&"], ["==", "!=", "<", "<=", ">", ">="], ["+", "-"], ["*", "/", "%"]];
const COMPARISON_LEVEL = 2;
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
    const areNumbers = typeof a === "number" || typeof b === "number";
    if (areNumbers && (Number.isNaN(operandOf(a)) || Number.isNaN(operandOf(b)))) return 0;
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
  /** In a strict scope: the expressions that only read a property, and its name. */
  private readonly properties: Map<Expression, string> = new Map();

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
    const parts = [this.binary(level + 1)];
    const operators: string[] = [];
    while (LEVELS[level]!.includes(this.token)) {
      operators.push(this.advance());
      parts.push(this.binary(level + 1));
    }
    if (operators.length === 0) return parts[0]!;
    const compared =
      level === COMPARISON_LEVEL ? parts.flatMap((part) => this.properties.get(part) ?? []) : [];
    const operands = level < COMPARISON_LEVEL ? parts.map((part) => this.orNull(part)) : parts;
    const first = operands[0]!;
    const rest = operators.map((operator, n) => [operator, operands[n + 1]!] as const);
    return (row) => {
      for (const name of compared) if (!row.has(name)) return 0;
      let value = first(row);
      for (const [operator, right] of rest) value = apply(operator, value, right, row);
      return value;
    };
  }

  private unary(): Expression {
    if (++this.depth > SEARCH_DEPTH_MAX)
      refuse(`ERR an expression is limited to ${SEARCH_DEPTH_MAX} levels of nesting`);
    // The sign of a number is a part of it, so -2 ^ 2 is 4.
    if (this.token === "-" && /\d/.test(this.text[this.end] ?? ""))
      this.token = this.advance() + this.token;
    const sign = ["!", "-", "+"].includes(this.token) ? this.advance() : "";
    const operand = this.operand(sign);
    const power = this.take("^") ? this.unary() : null;
    this.depth--;
    if (power !== null) return (row) => apply("^", operand(row), power, row);
    if (sign === "!") return (row) => Number(!isTrue(operand(row)));
    return sign === "" ? operand : (row) => apply(sign, 0, operand, row);
  }

  private operand(sign: string): Expression {
    // `!` applies to all that follows, up to the next `&&` or `||`.
    if (sign === "!") return this.binary(COMPARISON_LEVEL);
    return sign === "" ? this.atom() : this.unary();
  }

  private atom(): Expression {
    if (this.take("(")) {
      const inner = this.binary(0);
      this.expect(")");
      return inner;
    }
    if (!/^(?:\w|["'@$.-].)/s.test(this.token)) this.fail();
    const token = this.advance();
    if (this.take("(")) return this.call(lowerText(token));
    if (token[0] === "@") return this.property(unescaped(token.slice(1)));
    const value = this.constant(token);
    return () => value;
  }

  private property(name: string): Expression {
    this.scope.need(name);
    if (!this.scope.isStrict) return (row) => row.get(name) ?? null;
    const read: Expression = (row) => (row.has(name) ? row.get(name)! : refuse(`No ${name}`));
    this.properties.set(read, name);
    return read;
  }

  private orNull(part: Expression): Expression {
    const name = this.properties.get(part);
    return name === undefined ? part : (row) => row.get(name) ?? null;
  }

  private constant(token: string): Value {
    const rest = token.slice(1);
    if (token[0] === '"' || token[0] === "'") return unescaped(rest.slice(0, -1));
    if (token[0] === "$")
      return this.scope.parameters.get(rest) ?? refuse(`No such parameter \`${rest}\``);
    if (token === "NULL") return null;
    return Number.isNaN(numberOf(token)) ? refuse(`Unknown symbol '${token}'`) : numberOf(token);
  }

  private argumentsOf(name: string, min: number, max: number): Expression[] {
    const parts: Expression[] = [];
    do parts.push(this.binary(0));
    while (this.take(","));
    this.expect(")");
    if (parts.length < min || parts.length > max)
      refuse(`Invalid arguments for function '${name}'`);
    return parts;
  }

  private call(name: string): Expression {
    if (name === "case") {
      // The branch that is not taken may be one that would fail.
      const [test, yes, no] = this.argumentsOf(name, 3, 3);
      return (row) => plain((isTrue(test!(row)) ? yes! : no!)(row));
    }
    const [min, max, call] = builtinNamed(name);
    const parts = this.argumentsOf(name, min, max);
    if (name === "exists") parts[0] = this.orNull(parts[0]!);
    return (row) => {
      const allowance = new Allowance();
      return call(parts.map((part) => allowance.take(plain(part(row)))));
    };
  }
}
