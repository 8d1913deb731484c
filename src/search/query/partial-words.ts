/**
 * Splits a word of a query in a language without blanks. Where a prefix, suffix or infix is cut
 * off, the text around it is unknown, so the word at that end is tried at several lengths.
 */
import { toBinary } from "../../base/bytes.ts";
import type { Language } from "../text/languages.ts";
import { decoded } from "../text/terms.ts";

type Form = "exact" | "prefix" | "suffix" | "infix";
export type Piece = { readonly text: string; readonly form: Form };

/** Few Chinese words have more characters. */
const WORD_CHARS = 4;

/** Each way has at least two pieces, or leaves out punctuation. */
export function waysToSplit(
  word: string,
  form: Form,
  split: NonNullable<Language["split"]>,
): Piece[][] {
  const wordsIn = (text: string): string[] =>
    text === "" ? [] : split(text).map((span) => text.slice(...span));
  const exact = (text: string): Piece => ({ text, form: "exact" });
  const whole = wordsIn(word);
  if (whole.length === 0 || decoded(word) === word || decoded(word).includes("\ufffd")) return [];
  if (form === "exact") return whole[0] === word ? [] : [whole.map(exact)];
  const chars = [...decoded(word)];
  const part = (start: number, end?: number): string => toBinary(chars.slice(start, end).join(""));
  const lengths = (isOpen: boolean, own: string): Iterable<number> =>
    isOpen
      ? new Set([...Array.from({ length: WORD_CHARS }, (_, n) => n + 1), [...decoded(own)].length])
      : [0];
  const ways: Piece[][] = [];
  for (const head of lengths(form !== "prefix", whole[0]!)) {
    for (const tail of lengths(form !== "suffix", whole.at(-1)!)) {
      if (head + tail > chars.length) continue;
      const pieces = wordsIn(part(head, chars.length - tail)).map(exact);
      if (head > 0) pieces.unshift({ text: part(0, head), form: "suffix" });
      if (tail > 0) pieces.push({ text: part(-tail), form: "prefix" });
      if (pieces.length > 1) ways.push(pieces);
    }
  }
  return ways;
}
