/** The expressions of VSIM's FILTER, over the top-level fields of an element's attributes. */

import { toBinary } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import { strip } from "../../base/text.ts";

/** Booleans are 1 and 0, and as in Redis have no literals. Strings have one character per byte. */
type Value = number | string | null | readonly Value[];
type Fields = Readonly<Record<string, unknown>>;
type Operator = { readonly precedence: number; apply(a: Value, b: Value): Value | boolean };
/** In postfix order, so that neither compiling nor running recurses. */
type Step = { value: Value } | { field: string } | Operator;

const BLANKS = String.raw`[\t-\r ]*`;
const NUMBER = String.raw`(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?`;
const LITERAL = String.raw`-?(?=\d)${NUMBER}|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|null\b`;
const LIST = String.raw`\[${BLANKS}(?:(?:${LITERAL})${BLANKS}(?:,${BLANKS}|(?=\])))*\]`;
const OPERAND = new RegExp(String.raw`${BLANKS}(?:(${LITERAL})|\.([\w-]+)|(${LIST}))`, "sy");
const PREFIX = /[\t-\r ]*(\(|!(?!=)|not\b)/y;
const INFIX = /[\t-\r ]*(\*\*|[<>=!]=|&&|\|\||[-+*/%<>)]|(?:and|or|in)\b)/y;
const WHOLE_NUMBER = new RegExp(`^${BLANKS}[-+]?${NUMBER}$`);

function numberOf(value: Value): number {
  if (typeof value === "string") return WHOLE_NUMBER.test(value) ? Number(value) : 0;
  return typeof value === "number" ? value : 0;
}

function isTrue(value: Value): boolean {
  return value !== 0 && value !== "" && value !== null;
}

function areEqual(a: Value, b: Value): boolean {
  if (a === null || b === null || (typeof a === "string" && typeof b === "string")) return a === b;
  return numberOf(a) === numberOf(b);
}

function isIn(a: Value, b: Value): boolean {
  if (typeof b === "string") return typeof a === "string" && b.includes(a);
  return Array.isArray(b) && b.some((one) => areEqual(a, one));
}

function numeric(precedence: number, of: (a: number, b: number) => number | boolean): Operator {
  return { precedence, apply: (a, b) => of(numberOf(a), numberOf(b)) };
}

const OR: Operator = { precedence: 0, apply: (a, b) => isTrue(a) || isTrue(b) };
const AND: Operator = { precedence: 1, apply: (a, b) => isTrue(a) && isTrue(b) };
const POWER: Operator = numeric(5, (a, b) => a ** b);
const NOT: Operator = { precedence: 6, apply: (_, b) => !isTrue(b) };
const OPERATORS: Readonly<Record<string, Operator>> = {
  or: OR,
  "||": OR,
  and: AND,
  "&&": AND,
  "==": { precedence: 2, apply: areEqual },
  "!=": { precedence: 2, apply: (a, b) => !areEqual(a, b) },
  in: { precedence: 2, apply: isIn },
  "<": numeric(2, (a, b) => a < b),
  "<=": numeric(2, (a, b) => a <= b),
  ">": numeric(2, (a, b) => a > b),
  ">=": numeric(2, (a, b) => a >= b),
  "+": numeric(3, (a, b) => a + b),
  "-": numeric(3, (a, b) => a - b),
  "*": numeric(4, (a, b) => a * b),
  "/": numeric(4, (a, b) => a / b),
  "%": numeric(4, (a, b) => a % b),
  "**": POWER,
};

function literalOf(text: string): Value {
  if (/^["']/.test(text)) return text.slice(1, -1).replace(/\\(.)/gs, "$1");
  return text === "null" ? null : Number(text);
}

function operandOf([, literal, field, list]: RegExpExecArray): Step {
  if (field !== undefined) return { field };
  if (literal !== undefined) return { value: literalOf(literal) };
  return { value: (list!.match(new RegExp(LITERAL, "gs")) ?? []).map(literalOf) };
}

/** The shunting-yard algorithm. Null in `waiting` is an open parenthesis. */
function stepsOf(text: string): Step[] {
  const steps: Step[] = [];
  const waiting: (Operator | null)[] = [];
  let at = 0;
  const take = (token: RegExp): RegExpExecArray | null => {
    token.lastIndex = at;
    const found = token.exec(text);
    if (found !== null) at = token.lastIndex;
    return found;
  };
  const release = (precedence: number): void => {
    while ((waiting.at(-1)?.precedence ?? -1) >= precedence) steps.push(waiting.pop()!);
  };
  const fail = (): never => refuse(`ERR syntax error in FILTER expression near: ${text}`);
  for (;;) {
    for (let prefix = take(PREFIX); prefix !== null; prefix = take(PREFIX))
      waiting.push(prefix[1] === "(" ? null : NOT);
    steps.push(operandOf(take(OPERAND) ?? fail()));
    let infix = take(INFIX)?.[1];
    for (; infix === ")"; infix = take(INFIX)?.[1]) {
      release(0);
      if (waiting.pop() !== null) fail();
    }
    if (infix === undefined) break;
    const operator = OPERATORS[infix]!;
    release(operator.precedence + (operator === POWER ? 1 : 0));
    waiting.push(operator);
  }
  release(0);
  return waiting.length > 0 || strip(text.slice(at)) !== "" ? fail() : steps;
}

/** Undefined for what an expression cannot use: an object, or an array within an array. */
function valueOf(json: unknown, isNested = false): Value | undefined {
  if (typeof json === "boolean") return Number(json);
  if (typeof json !== "object" || json === null) return json as Value | undefined;
  const items = Array.isArray(json) && !isNested ? json.map((one) => valueOf(one, true)) : null;
  return items === null || items.includes(undefined) ? undefined : (items as Value[]);
}

/** An escaped character becomes its UTF-8 bytes, like one that is written out. */
function fieldsOf(attributes: string): Fields | null {
  const unescape = (escapes: string): string =>
    escapes[1] !== "u"
      ? escapes
      : JSON.stringify(toBinary(JSON.parse(`"${escapes}"`))).slice(1, -1);
  try {
    const fields = JSON.parse(attributes.replace(/(?:\\u[\da-fA-F]{4})+|\\./g, unescape));
    return typeof fields === "object" && !Array.isArray(fields) ? fields : null;
  } catch {
    return null;
  }
}

/** Refuses a malformed expression. Attributes that lack one of its fields do not match. */
export function compileFilter(text: string): (attributes: string) => boolean {
  const steps = stepsOf(text);
  return (attributes) => {
    const fields = fieldsOf(attributes) ?? {};
    const stack: Value[] = [];
    for (const step of steps) {
      let value: Value | boolean | undefined;
      if ("value" in step) value = step.value;
      else if ("field" in step)
        value = Object.hasOwn(fields, step.field) ? valueOf(fields[step.field]) : undefined;
      else {
        const b = stack.pop()!;
        value = step.apply(step === NOT ? null : stack.pop()!, b);
      }
      if (value === undefined) return false;
      stack.push(typeof value === "boolean" ? Number(value) : value);
    }
    return isTrue(stack[0]!);
  };
}
