/**
 * How text becomes terms. A term is a binary string: two bytes for its space, then the word or tag.
 * Each TAG field has its own space. TEXT fields share theirs in groups of 16, and a document's
 * posting says which fields of the group have the word.
 */
import { doubleMetaphone } from "double-metaphone";
import { stem } from "porter2";
import { lowerText } from "../base/bytes.ts";

export const WORD = 0;
export const STEM = 1;
export const SOUND = 2;
export const TAG = 3;
/** The document has a value in a field with INDEXMISSING. */
export const PRESENT = 4;
export const SPACE_BYTES = 2;
export const GROUP_FIELDS = 16;

/** A posting is a mask of fields above a weighted frequency, which is counted in sixteenths. */
export const MASK_SHIFT = 16;
export const FREQUENCY_MASK = 0xffff;
export const ONCE = 16;

/** Longer words are neither stemmed nor matched by sound or spelling. */
export const NATURAL_WORD_MAX = 64;

export const DEFAULT_STOPWORDS: string =
  "a an and are as at be but by for if in into is it no not of on or such that the their then " +
  "there these they this to was will with";

const NOT_ASCII = /[\x80-\xff]/;
const SEPARATORS = /\\.|[^\w\x80-\xff]/gs;

export function termOf(kind: number, number: number, text: string): string {
  return String.fromCharCode((kind << 4) | (number >> 8), number & 0xff) + text;
}

/** The characters of UTF-8 text. */
export function decoded(text: string): string {
  return NOT_ASCII.test(text) ? Buffer.from(text, "latin1").toString("utf8") : text;
}

/** Lower case: by Unicode for valid UTF-8, else of ASCII letters only. */
export function foldCase(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase();
  const characters = decoded(text);
  if (characters.includes("\ufffd")) return lowerText(text);
  return Buffer.from(characters.toLowerCase(), "utf8").toString("latin1");
}

export function unescaped(text: string): string {
  return text.includes("\\") ? text.replace(/\\([^a-zA-Z0-9\x80-\xff])/g, "$1") : text;
}

/** Splits at blanks and punctuation, unless a backslash precedes them. */
export function wordsOf(text: string, stopwords: ReadonlySet<string>): string[] {
  const folded = `${foldCase(text)}  `;
  const words: string[] = [];
  let start = 0;
  SEPARATORS.lastIndex = 0;
  for (let found = SEPARATORS.exec(folded); found !== null; found = SEPARATORS.exec(folded)) {
    if (found[0].length > 1) continue;
    const word = unescaped(folded.slice(start, found.index));
    if (word !== "" && !stopwords.has(word)) words.push(word);
    start = found.index + 1;
  }
  return words;
}

export function stemOf(word: string): string {
  return word.length > NATURAL_WORD_MAX ? word : stem(word);
}

/** Empty for a word without a usable sound. */
export function soundOf(word: string): string {
  return word.length < 3 || word.length > NATURAL_WORD_MAX ? "" : doubleMetaphone(word)[0];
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
