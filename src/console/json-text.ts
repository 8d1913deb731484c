/**
 * Indents and splits JSON. It moves tokens and parses none, so long numbers and repeated names
 * stay.
 */
import { unescaped } from "./escapes.ts";
import type { JsonChild, JsonValue } from "./picture.ts";

const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const TYPES: Readonly<Record<string, string>> = {
  "{": "object",
  "[": "array",
  '"': "string",
  t: "boolean",
  f: "boolean",
  n: "null",
};
const DEPTH_MAX = 32;

function isJson(text: string): boolean {
  try {
    return typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}

export function jsonValue(text: string): JsonValue {
  const bytes = new TextEncoder().encode(text).length;
  return { type: TYPES[text[0]!] ?? "number", bytes, text };
}

/** The members or elements of a value whose text has no whitespace. */
export function childrenOf(text: string): JsonChild[] {
  const children: JsonChild[] = [];
  let depth = 0;
  let start = 1;
  let name: string | null = null;
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    const closes = token === "}" || token === "]";
    if (depth === 1 && token === ":") {
      name = JSON.parse(text.slice(start, index));
      start = index + 1;
    } else if (depth === 1 && (closes || token === ",")) {
      children.push({ step: name ?? children.length, ...jsonValue(text.slice(start, index)) });
      start = index + 1;
    }
    if (closes) depth--;
    else if (token === "{" || token === "[") depth++;
  }
  return children;
}

/** Other text is returned as it is. */
export function indented(text: string): string {
  return isJson(text) ? spacedOut(text) : text;
}

/** Of a text as the page shows it, with escapes for the bytes that could not be seen. */
export function showsJson(shown: string): boolean {
  return /^(?:\s|\\x..){0,99}[[{]/.test(shown) && isJson(unescaped(shown));
}

/** Likewise. In JSON, the escapes of whitespace can stand only between tokens. */
export function indentedShown(shown: string): string {
  return showsJson(shown) ? spacedOut(shown.replace(/\\x(?:0[9ad]|20)/g, " ")) : shown;
}

function spacedOut(text: string): string {
  let depth = 0;
  const line = (): string => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  const spaced = (token: string): string => {
    if (token === "{" || token === "[") depth++;
    else if (token === "}" || token === "]") depth--;
    if (token === "}" || token === "]") return line() + token;
    if (token === "{" || token === "[" || token === ",") return token + line();
    return token === ":" ? ": " : token;
  };
  return (text.match(TOKENS) ?? []).map(spaced).join("");
}
