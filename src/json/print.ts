/** The text that JSON.GET answers with. */
import type { ByteRange } from "../base/byte-range.ts";
import { JSON_REPLY_BYTES_MAX } from "../limits.ts";
import { COLON, COMMA, closes, opens, QUOTE } from "./characters.ts";
import type { Path } from "./path.ts";
import { stringEnd, valueAt, valueEnd } from "./read.ts";
import { orReason, refuse } from "./refuse.ts";
import { quote } from "./scalars.ts";
import { select } from "./select.ts";
import { TextBuffer } from "./text-buffer.ts";
import { WorkBudget } from "./work-budget.ts";

export const NO_PATH = "ERR Path does not exist";
const EXPECTED_BYTES = 128;

export type Layout = { indent: string; newline: string; space: string };

/** One path gives its matches, several an object by path. Legacy paths give their first match. */
export function printMatches(doc: ByteRange, paths: readonly Path[]): ByteRange | string {
  const isLegacy = paths.every((path) => path.isLegacy);
  const budget = new WorkBudget();
  const matchesOf = (path: Path): number[] => {
    const matches = select(path, doc, budget);
    if (typeof matches === "string") refuse(matches);
    return isLegacy ? [matches[0] ?? refuse(NO_PATH)] : matches;
  };
  return orReason(() => {
    if (isLegacy && paths.length === 1) return valueAt(doc, matchesOf(paths[0]!)[0]!);
    const output = new TextBuffer(EXPECTED_BYTES, JSON_REPLY_BYTES_MAX);
    const isObject = paths.length > 1;
    for (const path of isObject ? new Map(paths.map((one) => [one.text, one])).values() : paths) {
      if (isObject) output.add(`${output.end === 0 ? "{" : ","}${quote(path.text)}:`);
      if (!isLegacy) output.add("[");
      matchesOf(path).forEach((at, i) => {
        if (i > 0) output.add(",");
        output.copy(doc.source, at, valueEnd(doc, at));
      });
      if (!isLegacy) output.add("]");
    }
    if (isObject) output.add("}");
    return output;
  });
}

export function layOut(
  { source, start, end }: ByteRange,
  { indent, newline, space }: Layout,
): ByteRange | string {
  const output = new TextBuffer(end - start, JSON_REPLY_BYTES_MAX);
  let copied = start;
  const insert = (at: number, text: string, indents: number): void => {
    output.copy(source, copied, at);
    copied = at;
    output.add(text);
    for (let i = 0; i < indents && indent !== ""; i++) output.add(indent);
  };
  return orReason(() => {
    for (let i = start, depth = 0; i < end; ) {
      const byte = source[i++]!;
      if (byte === QUOTE) i = stringEnd(source, i - 1);
      else if (byte === COLON) insert(i, space, 0);
      else if (byte === COMMA) insert(i, newline, depth);
      else if (closes(byte)) insert(i - 1, newline, --depth);
      else if (opens(byte) && closes(source[i]!)) i++;
      else if (opens(byte)) insert(i, newline, ++depth);
    }
    output.copy(source, copied, end);
    return output;
  });
}
