/** Finds some words in a long text without splitting all of it. */
import { toBinary } from "../../base/bytes.ts";
import { foldCase, type Split, spansOf } from "./terms.ts";

/** `at` numbers the words. Only its differences up to the `reach` of the search are exact. */
export type Occurrence = { word: string; start: number; end: number; at: number };

export type Search = {
  /** In lower case; null for all. */
  readonly words: ReadonlySet<string> | null;
  readonly stopwords: ReadonlySet<string>;
  readonly split: Split;
  readonly reach: number;
  /** Told how many bytes were split. */
  spend(bytes: number): void;
};

/** With more words, splitting the text costs less than seeking each. */
const SOUGHT_MAX = 64;
const WINDOW_BYTES = 48;
const FULL_STOP = toBinary("。");
/** The only letters whose lower case has more bytes. */
const GROWING = new RegExp(["İ", "Ⱥ", "Ⱦ"].map(toBinary).join("|"));
const SEPARATOR = /[^\w\x80-\xff\\]/;
/** A part of a word in which the text can have no backslash. */
const UNESCAPED = /[a-z0-9\x80-\xff]+/;

/** Offsets within all occurrences and some other words, the last first. Null if unknown. */
function likelyOffsets(text: string, words: ReadonlySet<string> | null): number[] | null {
  if (words === null || words.size > SOUGHT_MAX) return null;
  const isAscii = Buffer.byteLength(text) === text.length;
  const folded = isAscii ? text.toLowerCase() : foldCase(text);
  if (!isAscii && (folded.length !== text.length || GROWING.test(text))) return null;
  const offsets: number[] = [];
  for (const word of words) {
    const part = UNESCAPED.exec(word)?.[0];
    if (part === undefined) return null;
    for (let at = folded.indexOf(part); at >= 0; at = folded.indexOf(part, at + part.length))
      offsets.push(at);
  }
  return offsets.sort((a, b) => b - a);
}

/** Whether the text can be cut before this offset without a change to its words. */
function isBoundary(text: string, at: number, split: Split): boolean {
  // A run of pure ASCII is not segmented, so a cut must not create one.
  if (split !== null && text.endsWith(FULL_STOP, at)) return text.charCodeAt(at) >= 0x80;
  return SEPARATOR.test(text[at - 1]!) && text[at - 2] !== "\\";
}

export function occurrencesIn(text: string, search: Search): Occurrence[] {
  const { reach, split, stopwords, words } = search;
  const offsets = likelyOffsets(text, words);
  const found: Occurrence[] = [];
  let at = 0;
  for (let from = 0; from < text.length;) {
    if (offsets !== null && at - (found.at(-1)?.at ?? -Infinity) > reach) {
      while (offsets.at(-1)! < from) offsets.pop();
      let start = offsets.pop();
      if (start === undefined) break;
      while (start > from && !isBoundary(text, start, split)) start--;
      from = start;
    }
    let to = offsets === null ? text.length : from + WINDOW_BYTES;
    while (to < text.length && !isBoundary(text, to, split)) to++;
    for (const { end, start, word } of spansOf(text.slice(from, to), stopwords, split)) {
      if (words === null || words.has(word))
        found.push({ word, start: from + start, end: from + end, at });
      at++;
    }
    search.spend(to - from);
    from = to;
  }
  return found;
}
