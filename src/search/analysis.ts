/** Turns the values of a key into what queries test: terms, numbers and vectors. */
import { strip } from "../base/text.ts";
import { INDEXED_BYTES_MAX } from "../limits.ts";
import type { Definition, Field, Locator } from "./definition.ts";
import type { Row, Value } from "./row-values.ts";
import {
  FREQUENCY_MASK,
  foldCase,
  MASK_SHIFT,
  ONCE,
  PRESENT,
  SOUND,
  STEM,
  soundOf,
  stemOf,
  TAG,
  termOf,
  WORD,
  wordsOf,
} from "./terms.ts";
import { vectorOfBlob, vectorOfList } from "./vectors.ts";
import { numberOf } from "./word-reader.ts";

/** A hash has only strings. `undefined` is a value that no field accepts, such as an object. */
export type Raw = string | number | boolean | null | undefined | readonly Raw[];

/** The value of a key, valid while its shard stays locked. */
export type Content = {
  values(locator: Locator): readonly Raw[];
  /** The first match as a reply shows it, or all matches as a JSON array. */
  shown(locator: Locator, asArray: boolean): Value | undefined;
  /** Adds everything, as a reply without RETURN shows it. */
  showAll(into: Row, asArray: boolean): void;
};

export type Analysis = {
  /** Postings by term; see terms.ts. */
  readonly terms: Map<string, number>;
  /** By field. GEO has longitude and latitude by turns. */
  readonly numbers: number[][];
  readonly vectors: Float32Array[][];
  /** The weighted number of words, in the unit of frequencies. */
  length: number;
  score: number;
};

const STEMMED_LENGTH_MIN = 4;
const LATITUDE_MAX = 85.05112878;

/** Null if a value does not fit its field: as in Redis, the key is then left out of the index. */
export function analyze(definition: Definition, content: Content): Analysis | null {
  const { fields, score, scoreField } = definition;
  const analysis: Analysis = { terms: new Map(), numbers: [], vectors: [], length: 0, score };
  let bytes = 0;
  for (const field of fields) {
    analysis.numbers.push([]);
    analysis.vectors.push([]);
    if (field.flags.has("NOINDEX") && !field.flags.has("SORTABLE")) continue;
    const values = content.values(field);
    if (values.length > 0 && field.flags.has("INDEXMISSING"))
      post(analysis, termOf(PRESENT, field.number, ""), 1, ONCE);
    for (const value of definition.isJson && field.shape === null ? values.flat() : values) {
      bytes += typeof value === "string" ? value.length : 8;
      if (bytes > INDEXED_BYTES_MAX) return null;
      if (value !== null && !addValue(analysis, definition, field, value)) return null;
    }
  }
  const own = scoreField === null ? Number.NaN : numberOf(String(content.values(scoreField)[0]));
  if (Number.isFinite(own)) analysis.score = own;
  return analysis;
}

function addValue(analysis: Analysis, definition: Definition, field: Field, value: Raw): boolean {
  const isOfHash = !definition.isJson && typeof value === "string";
  switch (field.type) {
    case "TEXT":
      if (typeof value !== "string") return false;
      if (!field.flags.has("NOINDEX")) addText(analysis, definition, field, value);
      return true;
    case "TAG":
      if (typeof value !== "string" && typeof value !== "boolean") return false;
      for (const tag of tagsOf(field, String(value)))
        post(analysis, termOf(TAG, field.number, tag), 1, ONCE);
      return true;
    case "NUMERIC": {
      const number = isOfHash ? numberOf(value) : value;
      if (typeof number !== "number" || Number.isNaN(number)) return false;
      analysis.numbers[field.number]!.push(number);
      return true;
    }
    case "GEO": {
      const point = typeof value === "string" ? pointOf(value) : null;
      if (point !== null) analysis.numbers[field.number]!.push(point[0], point[1]);
      return point !== null;
    }
    case "VECTOR": {
      const list = Array.isArray(value) ? value : [];
      const vector = isOfHash
        ? vectorOfBlob(field.shape!, value)
        : vectorOfList(field.shape!, list);
      if (vector !== null) analysis.vectors[field.number]!.push(vector);
      return vector !== null;
    }
  }
}

function post({ terms }: Analysis, term: string, bit: number, frequency: number): void {
  const old = terms.get(term) ?? 0;
  const sum = Math.min((old & FREQUENCY_MASK) + frequency, FREQUENCY_MASK);
  terms.set(term, (old & ~FREQUENCY_MASK) | (bit << MASK_SHIFT) | sum);
}

function addText(analysis: Analysis, { stopwords }: Definition, field: Field, text: string): void {
  const frequency = Math.min(Math.ceil(field.weight * ONCE), FREQUENCY_MASK);
  const isEmpty = text === "" && field.flags.has("INDEXEMPTY");
  for (const word of isEmpty ? [""] : wordsOf(text, stopwords)) {
    analysis.length += frequency;
    for (const term of termsOfWord(field, word)) post(analysis, term, field.bit, frequency);
  }
}

export function termsOfWord({ flags, group }: Field, word: string): string[] {
  const terms = [termOf(WORD, group, word)];
  const stem = word.length < STEMMED_LENGTH_MIN || flags.has("NOSTEM") ? word : stemOf(word);
  if (stem !== word) terms.push(termOf(STEM, group, stem));
  const sound = flags.has("PHONETIC") ? soundOf(word) : "";
  if (sound !== "") terms.push(termOf(SOUND, group, sound));
  return terms;
}

export function tagsOf({ flags, separator }: Field, text: string): string[] {
  return (separator === "" ? [text] : text.split(separator).map((tag) => strip(tag)))
    .filter((tag) => tag !== "" || flags.has("INDEXEMPTY"))
    .map((tag) => (flags.has("CASESENSITIVE") ? tag : foldCase(tag)));
}

export function isOnEarth(longitude: number, latitude: number): boolean {
  return Math.abs(longitude) <= 180 && Math.abs(latitude) <= LATITUDE_MAX;
}

/** Reads "longitude,latitude". */
export function pointOf(text: string): [number, number] | null {
  const parts = strip(text).split(/[, ]+/, 3).map(numberOf);
  return parts.length === 2 && isOnEarth(parts[0]!, parts[1]!) ? [parts[0]!, parts[1]!] : null;
}
