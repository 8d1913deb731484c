/** The text that JSON.GET answers with. */
import type { ByteRange } from "../base/byte-range.ts";
import { orReason, refuse } from "../base/refuse.ts";
import { JSON_REPLY_BYTES_MAX } from "../limits.ts";
import { COLON, COMMA, closes, opens, QUOTE } from "./characters.ts";
import { findMatches, type JsonDocument } from "./document.ts";
import type { Path } from "./path.ts";
import { stringEnd, valueAt, valueEnd } from "./read.ts";
import { quote } from "./scalars.ts";
import { TextBuffer, tooLong } from "./text-buffer.ts";
import { WorkBudget } from "./work-budget.ts";

export const NO_PATH = "ERR Path does not exist";
const EXPECTED_BYTES = 128;

export type Layout = { indent: string; newline: string; space: string };

/** One path gives its matches, several an object by path. Legacy paths give their first match. */
export function printMatches(doc: JsonDocument, paths: readonly Path[]): ByteRange | string {
  const isLegacy = paths.every((path) => path.isLegacy);
  const budget = new WorkBudget();
  const firstMatch = (path: Path): ByteRange => {
    const found = findMatches(doc, path, budget).find(({ matches }) => matches.length > 0);
    return found === undefined ? refuse(NO_PATH) : valueAt(found.doc, found.matches[0]!);
  };
  return orReason(() => {
    if (isLegacy && paths.length === 1) return firstMatch(paths[0]!);
    const output = new TextBuffer(EXPECTED_BYTES, JSON_REPLY_BYTES_MAX);
    const isObject = paths.length > 1;
    for (const path of isObject ? new Map(paths.map((one) => [one.text, one])).values() : paths) {
      if (isObject) output.add(`${output.end === 0 ? "{" : ","}${quote(path.text)}:`);
      if (isLegacy) {
        const { source, start, end } = firstMatch(path);
        output.copy(source, start, end);
        continue;
      }
      output.add("[");
      const first = output.end;
      for (const { doc: text, matches } of findMatches(doc, path, budget)) {
        for (const at of matches) {
          if (output.end > first) output.add(",");
          output.copy(text.source, at, valueEnd(text, at));
        }
      }
      output.add("]");
    }
    if (isObject) output.add("}");
    return output;
  });
}

/** Calls `visit` wherever the layout puts a text and so many indents. */
function eachBreak(
  { source, start, end }: ByteRange,
  { newline, space }: Layout,
  visit: (at: number, text: string, indents: number) => void,
): void {
  for (let i = start, depth = 0; i < end;) {
    const byte = source[i++]!;
    if (byte === QUOTE) i = stringEnd(source, i - 1);
    else if (byte === COLON) visit(i, space, 0);
    else if (byte === COMMA) visit(i, newline, depth);
    else if (closes(byte)) visit(i - 1, newline, --depth);
    else if (opens(byte) && closes(source[i]!)) i++;
    else if (opens(byte)) visit(i, newline, ++depth);
  }
}

/** Measures the result first, so that refusing it takes no memory. */
export function layOut(doc: ByteRange, layout: Layout): ByteRange | string {
  const { source, start, end } = doc;
  const { indent } = layout;
  let bytes = end - start;
  eachBreak(doc, layout, (_at, text, indents) => {
    bytes += text.length + indents * indent.length;
  });
  if (bytes > JSON_REPLY_BYTES_MAX) return tooLong(JSON_REPLY_BYTES_MAX);
  const output = new TextBuffer(bytes, bytes);
  let copied = start;
  eachBreak(doc, layout, (at, text, indents) => {
    output.copy(source, copied, at);
    copied = at;
    output.add(text);
    for (let i = 0; i < indents && indent !== ""; i++) output.add(indent);
  });
  output.copy(source, copied, end);
  return output;
}
