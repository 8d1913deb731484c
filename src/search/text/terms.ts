/**
 * How text becomes terms. A term is a binary string: two bytes for its space, then the word or tag.
 * Each TAG field has its own space. TEXT fields share theirs in groups of 16, and a document's
 * posting says which fields of the group have the word.
 */
import { doubleMetaphone } from "double-metaphone";
import { fromBinary, lowerText, toBinary } from "../../base/bytes.ts";

export const WORD = 0;
export const STEM = 1;
export const SOUND = 2;
export const TAG = 3;
/** The document has a value in a field with INDEXMISSING. */
export const PRESENT = 4;
export const SPACE_BYTES = 2;
export const GROUP_FIELDS = 16;

/** A posting is a mask of fields above a weighted frequency. */
export const MASK_SHIFT = 16;
export const FREQUENCY_MASK = 0xffff;

/** Among a document's tokens: lies between two values of a field, so that no phrase spans them. */
export const GAP = "";
export const GAP_POSITIONS = 99;

/** Longer words are neither stemmed nor matched by sound or spelling. */
export const NATURAL_WORD_MAX = 64;

export const DEFAULT_STOPWORDS: string =
  "a an and are as at be but by for if in into is it no not of on or such that the their then " +
  "there these they this to was will with";

const SOUNDS_MAX = 4;
const NOT_ASCII = /[\x80-\xff]/;
const SEPARATORS = /\\.|[^\w\x80-\xff]/gs;

export function termOf(kind: number, number: number, text: string): string {
  return String.fromCharCode((kind << 4) | (number >> 8), number & 0xff) + text;
}

export function kindOf(term: string): number {
  return term.charCodeAt(0) >> 4;
}

/** The characters of UTF-8 text. */
export function decoded(text: string): string {
  return NOT_ASCII.test(text) ? fromBinary(text) : text;
}

/** Lower case: by Unicode for valid UTF-8, else of ASCII letters only. */
export function foldCase(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase();
  const characters = decoded(text);
  if (characters.includes("\ufffd")) return lowerText(text);
  return toBinary(characters.toLowerCase());
}

/** How a SORTABLE field keeps a text: in lower case, with "ss" for "ß" and one form of sigma. */
export function sortingForm(text: string): string {
  const lower = foldCase(text);
  if (!NOT_ASCII.test(lower)) return lower;
  return lower.replaceAll(toBinary("ß"), "ss").replaceAll(toBinary("ς"), toBinary("σ"));
}

export function unescaped(text: string): string {
  return text.includes("\\") ? text.replace(/\\([^a-zA-Z0-9\x80-\xff])/g, "$1") : text;
}

export type Span = readonly [start: number, end: number];
/** See `Language.split`. */
export type Split = ((run: string) => Span[]) | null;

/** Splits at blanks and punctuation, unless a backslash precedes them. */
function eachRun(text: string, visit: (run: string, start: number) => void): void {
  const padded = `${text}  `;
  let start = 0;
  SEPARATORS.lastIndex = 0;
  for (let found = SEPARATORS.exec(padded); found !== null; found = SEPARATORS.exec(padded)) {
    if (found[0].length > 1) continue;
    if (found.index > start) visit(padded.slice(start, found.index), start);
    start = found.index + 1;
  }
}

/** In lower case. */
export function wordsOf(text: string, stopwords: ReadonlySet<string>, split: Split): string[] {
  if (split !== null) return spansOf(text, stopwords, split).map(({ word }) => word);
  const words: string[] = [];
  eachRun(foldCase(text), (run) => {
    const word = unescaped(run);
    if (!stopwords.has(word)) words.push(word);
  });
  return words;
}

/** Like `wordsOf`, with the place of each word in the text. */
export function spansOf(
  text: string,
  stopwords: ReadonlySet<string>,
  split: Split,
): { word: string; start: number; end: number }[] {
  const spans: ReturnType<typeof spansOf> = [];
  eachRun(text, (run, at) => {
    for (const [start, end] of split?.(run) ?? [[0, run.length]]) {
      const word = unescaped(foldCase(run.slice(start, end)));
      if (!stopwords.has(word)) spans.push({ word, start: at + start, end: at + end });
    }
  });
  return spans;
}

/** The first sounds of a word, which are all that Redis compares. Empty if it has no usable one. */
export function soundOf(word: string): string {
  if (word.length < 3 || word.length > NATURAL_WORD_MAX) return "";
  return doubleMetaphone(word)[0].slice(0, SOUNDS_MAX);
}

/** Tests whether a word is within so many insertions, deletions and replacements of `sought`. */
export function fuzzyTest(sought: string, edits: number): (word: string) => boolean {
  const a = decoded(sought);
  const row = new Int32Array(a.length + 1);
  return (word) => {
    const b = decoded(word);
    if (Math.abs(a.length - b.length) > edits) return false;
    for (let i = 0; i <= a.length; i++) row[i] = i;
    for (let j = 0; j < b.length; j++) {
      let diagonal = j;
      let least = (row[0] = j + 1);
      for (let i = 1; i <= a.length; i++) {
        const replaced = diagonal + (a.charCodeAt(i - 1) === b.charCodeAt(j) ? 0 : 1);
        diagonal = row[i]!;
        row[i] = Math.min(replaced, diagonal + 1, row[i - 1]! + 1);
        least = Math.min(least, row[i]!);
      }
      if (least > edits) return false;
    }
    return row[a.length]! <= edits;
  };
}
