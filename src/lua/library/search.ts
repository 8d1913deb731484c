/** `find`, `match`, `gmatch` and `gsub` of the string library. */

import { TextBuilder } from "../../base/text.ts";
import { index } from "../access.ts";
import { spend } from "../budget.ts";
import { callBack, first, NONE } from "../call.ts";
import { fail, failArgument, NATIVE } from "../errors.ts";
import { typeOf } from "../metatable.ts";
import { isTrue, toText } from "../operate.ts";
import type { LuaFunction, LuaResult, LuaValue } from "../table.ts";
import { intArgument, integerArgument, textArgument } from "./arguments.ts";
import { native } from "./library.ts";
import { Matcher } from "./pattern.ts";

const SPECIAL = /[$()*+\-.?[^%]/;

export function find(
  text: LuaValue,
  pattern: LuaValue,
  from: LuaValue,
  isPlain: LuaValue,
): LuaResult {
  const within = textArgument(text, 1);
  const sought = textArgument(pattern, 2);
  const start = startOf(within, from);
  if (!isTrue(isPlain) && SPECIAL.test(sought.split("\0", 1)[0]!)) {
    return search(within, sought, start, true);
  }
  spend((within.length - start) >> 4);
  const at = within.indexOf(sought, start);
  return at < 0 ? undefined : [at + 1, at + sought.length];
}

export function match(text: LuaValue, pattern: LuaValue, from: LuaValue): LuaResult {
  const within = textArgument(text, 1);
  return search(within, textArgument(pattern, 2), startOf(within, from), false);
}

function startOf(text: string, from: LuaValue): number {
  const position = integerArgument(from, 3, 1);
  const start = position < 0 ? position + text.length : position - 1;
  return Math.min(Math.max(start, 0), text.length);
}

function search(text: string, pattern: string, start: number, isFind: boolean): LuaResult {
  const matcher = new Matcher(text, pattern, true);
  for (let at = start; at <= text.length; at++) {
    const end = matcher.match(at);
    if (end >= 0) {
      return isFind ? [at + 1, end, ...matcher.foundCaptures()] : matcher.captures(at, end);
    }
    if (matcher.isAnchored) break;
  }
  return undefined;
}

export function gmatch(text: LuaValue, pattern: LuaValue): LuaFunction {
  const matcher = new Matcher(textArgument(text, 1), textArgument(pattern, 2), false);
  let at = 0;
  const next = (): LuaResult => {
    for (; at <= matcher.text.length; at++) {
      const start = at;
      const end = matcher.match(start);
      if (end < 0) continue;
      at = Math.max(end, start + 1);
      return matcher.captures(start, end);
    }
    return NONE;
  };
  return native(next);
}

export function gsub(
  text: LuaValue,
  pattern: LuaValue,
  replacement: LuaValue,
  maxCount: LuaValue,
): LuaResult {
  const within = textArgument(text, 1);
  const matcher = new Matcher(within, textArgument(pattern, 2), true);
  const limit = intArgument(maxCount, 4, within.length + 1);
  const template = toText(replacement);
  if (template === undefined && !["function", "table"].includes(typeOf(replacement))) {
    failArgument(3, "string/function/table expected");
  }
  const result = new TextBuilder();
  let copied = 0;
  let at = 0;
  let count = 0;
  while (count < limit) {
    const end = matcher.match(at);
    if (end >= 0) {
      count++;
      if (at > copied) result.add(within.slice(copied, at));
      if (template === undefined) result.add(replaced(matcher, replacement, at, end));
      else addTemplate(result, template, matcher, at, end);
      copied = end;
    }
    if (end > at) at = end;
    else if (at < within.length) at++;
    else break;
    if (matcher.isAnchored) break;
  }
  return [result.text() + within.slice(copied), count];
}

/** The replacement from a function or table. For nil or false, the match stays unchanged. */
function replaced(matcher: Matcher, replacement: LuaValue, start: number, end: number): string {
  const value =
    typeof replacement === "function"
      ? first(callBack(NATIVE, replacement, ...matcher.captures(start, end)))
      : index(replacement, matcher.capture(0, start, end), NATIVE);
  if (!isTrue(value)) return matcher.text.slice(start, end);
  return toText(value) ?? fail(`invalid replacement value (a ${typeOf(value)})`);
}

/** A text with `%1` for a capture and `%0` for the whole match. */
function addTemplate(
  result: TextBuilder,
  template: string,
  matcher: Matcher,
  start: number,
  end: number,
): void {
  let at = 0;
  for (let mark = template.indexOf("%"); mark >= 0; mark = template.indexOf("%", at)) {
    spend(1);
    if (mark > at) result.add(template.slice(at, mark));
    // A trailing "%" escapes the terminating zero byte of C.
    const next = template[mark + 1] ?? "\0";
    if (next < "0" || next > "9") result.add(next);
    else if (next === "0") result.add(matcher.text.slice(start, end));
    else result.add(toText(matcher.capture(Number(next) - 1, start, end))!);
    at = mark + 2;
  }
  result.add(template.slice(at));
}
