/**
 * Generates operators, inline if both operands are short and of the expected type. In a loop, long
 * numeric operands are first stored in temporaries. The helpers are slow there: V8 does not always
 * inline them, and compiles them for all the values that any script has given them.
 */

import {
  type Code,
  constantCode,
  describe,
  isPlain,
  isReadLate,
  type Type,
  type Writer,
} from "./chunk-code.ts";
import type { Binary, Expression, Logical, Unary } from "./syntax.ts";

/** For each operator: its JavaScript form, its operand type, and the helper for other types. */
const OPERATORS: Readonly<Record<string, readonly [string, Type, string] | undefined>> = {
  "+": ["+", "number", "add"],
  "-": ["-", "number", "subtract"],
  "*": ["*", "number", "multiply"],
  "/": ["/", "number", "divide"],
  "%": ["%", "number", "remainder"],
  "^": ["", "any", "raise"],
  "..": ["+", "string", "concatenate"],
  "<": ["<", "number", "isLess"],
  "<=": ["<=", "number", "isAtMost"],
  ">": [">", "number", "isMore"],
  ">=": [">=", "number", "isAtLeast"],
};

/** Limit on the operands' combined length. Huge inline expressions take seconds to compile. */
const IN_LINE_MAX = 1000;

/** With one side of these types, `==` needs no metatable. */
const IDENTICAL: ReadonlySet<Type> = new Set<Type>(["nil", "boolean", "number", "string"]);

/** `a` is the code already generated for the left operand. */
export function binaryCode(writer: Writer, binary: Binary, a: Code): Code {
  const b = writer.one(binary.right);
  const inLine = writer.isInLoop ? namedSidesCode(writer, binary, a, b) : null;
  if (inLine !== null) return inLine;
  const hasCall = a.hasCall || b.hasCall;
  if (binary.operator !== ".." && isReadLate(binary.left, writer.scope, b)) {
    const late = writer.keep();
    const code = operationCode(writer, binary, a, { ...b, text: late });
    return { ...code, text: `(${late}=${b.text},${code.text})`, hasCall };
  }
  return { ...operationCode(writer, binary, a, b), hasCall };
}

/** Null if the operation is left to a helper. */
function namedSidesCode(writer: Writer, binary: Binary, a: Code, b: Code): Code | null {
  if (OPERATORS[binary.operator]?.[1] !== "number") return null;
  if (a.text.length + b.text.length > IN_LINE_MAX) return null;
  // Like Lua, read a local variable after evaluating the right operand.
  const isLocal = binary.left.kind === "variable" && binary.left.variable.owner === writer.scope;
  const isLate = isLocal || isReadLate(binary.left, writer.scope, b);
  const staysPut = isLate || a.value !== undefined || (isShort(a) && isShort(b));
  if (!staysPut && b.text.includes("(u=")) return null;
  const steps: string[] = [];
  const named = (code: Code, name: string): Code => {
    steps.push(`${name}=${code.text}`);
    return { ...code, text: name };
  };
  const left = staysPut ? a : named(a, isShort(b) ? "t" : "u");
  const { text, type } = operationCode(writer, binary, left, isShort(b) ? b : named(b, "t"));
  return { text: `(${[...steps, text].join()})`, type, hasCall: a.hasCall || b.hasCall };
}

/** True if the code is safe to emit twice. */
function isShort(code: Code): boolean {
  return isPlain(code) || code.value !== undefined;
}

/** Modulo of two numbers. JavaScript's operator agrees with Lua's on small natural numbers. */
function moduloCode(a: Code, b: Code): string {
  const general = `modulo(${a.text},${b.text})`;
  const { value } = b;
  if (!isShort(a) || typeof value !== "number" || value <= 0 || (value | 0) !== value)
    return general;
  return `((${a.text}&0x7fffffff)===${a.text}?(${a.text}|0)%${value}:${general})`;
}

function operationCode(
  writer: Writer,
  { operator, left, right, line }: Binary,
  a: Code,
  b: Code,
): Pick<Code, "text" | "type"> {
  const slow = (name: string): string => {
    const { scope, chunk } = writer;
    const site = chunk.operation(line, describe(left, scope), describe(right, scope));
    return `${name}(${a.text},${b.text},${site})`;
  };
  if (operator === "==" || operator === "~=") {
    const isSame = operator === "==";
    const isSimple = IDENTICAL.has(a.type) || IDENTICAL.has(b.type);
    const text = isSimple
      ? `(${a.text}${isSame ? "=" : "!"}==${b.text})`
      : `${isSame ? "" : "!"}${slow("isEqual")}`;
    return { text, type: "boolean" };
  }
  const [sign, expected, name] = OPERATORS[operator]!;
  const isOrder = name.startsWith("is");
  const type = isOrder ? "boolean" : "any";
  const unknown = [a, b].filter((code) => code.type !== expected);
  const native = sign === "%" ? moduloCode(a, b) : `${a.text}${sign}${b.text}`;
  const simple = operator === ".." ? `inParts(${native})` : native;
  if (sign === "") return { text: slow(name), type };
  if (unknown.length === 0) return { text: `(${simple})`, type: isOrder ? type : expected };
  const canTest = isShort(a) && isShort(b) && unknown.every((code) => code.type === "any");
  if (!canTest) return { text: slow(name), type };
  const test = unknown.map(({ text }) => `typeof ${text}==="${expected}"`).join("&&");
  return { text: `(${test}?${simple}:${slow(name)})`, type };
}

export function unaryCode(writer: Writer, unary: Unary): Code {
  const { operator, operand, line } = unary;
  if (operator === "not") return conditionCode(writer, unary);
  const code = writer.one(operand);
  if (operator === "-" && typeof code.value === "number") return constantCode(-code.value);
  const site = writer.chunk.operation(line, describe(operand, writer.scope));
  const name = operator === "-" ? "negate" : "lengthOf";
  return { text: `${name}(${code.text},${site})`, type: "any", hasCall: code.hasCall };
}

/** Whether an expression is neither nil nor false. */
export function conditionCode(writer: Writer, expression: Expression): Code {
  if (expression.kind === "group") return conditionCode(writer, expression.inner);
  if (expression.kind === "logical") return joined(writer, expression, conditionCode);
  if (expression.kind === "unary" && expression.operator === "not") {
    const { text, hasCall } = conditionCode(writer, expression.operand);
    return { text: `!${text}`, type: "boolean", hasCall };
  }
  const code = writer.one(expression);
  const isSimple = isPlain(code) || code.type === "boolean";
  const text = isSimple ? truth(code.text, code.type) : truthOfT(code);
  return { text, type: "boolean", hasCall: code.hasCall };
}

/** `a and b`, `a or b` as values. */
export function logicalCode(writer: Writer, logical: Logical): Code {
  const { text, hasCall } = valueInT(writer, logical);
  return { text: `(${text},t)`, type: "any", hasCall };
}

/** Tests an expression for truth and leaves its value in `t`. */
function valueInT(writer: Writer, expression: Expression): Code {
  if (expression.kind === "group") return valueInT(writer, expression.inner);
  if (expression.kind === "logical") return joined(writer, expression, valueInT);
  const code = writer.one(expression);
  return { text: truthOfT(code), type: "boolean", hasCall: code.hasCall };
}

/** Flattens a chain of the same operator. */
function joined(
  writer: Writer,
  logical: Logical,
  operandCode: (writer: Writer, operand: Expression) => Code,
): Code {
  const { operator } = logical;
  const operands: Expression[] = [];
  let left: Expression = logical;
  for (; left.kind === "logical" && left.operator === operator; left = left.left) {
    operands.push(left.right);
  }
  const codes = [left, ...operands.reverse()].map((operand) => operandCode(writer, operand));
  return {
    text: `(${codes.map(({ text }) => text).join(operator === "and" ? "&&" : "||")})`,
    type: "boolean",
    hasCall: codes.some(({ hasCall }) => hasCall),
  };
}

function truthOfT({ text, type }: Code): string {
  return `(t=${text},${truth("t", type)})`;
}

function truth(text: string, type: Type): string {
  if (type === "boolean") return text;
  if (type === "any") return `(${text}!==undefined&&${text}!==false)`;
  return type === "nil" ? "false" : "true";
}
