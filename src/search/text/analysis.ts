/** Turns the values of a key into what queries test: terms, positions, numbers and vectors. */
import { strip } from "../../base/text.ts";
import { INDEXED_BYTES_MAX } from "../../limits.ts";
import {
  type Definition,
  type Field,
  isAnalyzed,
  type Locator,
} from "../definitions/definition.ts";
import type { Row, Value } from "../row-values.ts";
import { isMeasurable, type Vector, vectorOfBlob, vectorOfList } from "../vectors/vectors.ts";
import { numberOf } from "../word-reader.ts";
import { findLanguage, type Language } from "./languages.ts";
import { pointOf } from "./points.ts";
import {
  FREQUENCY_MASK,
  foldCase,
  GAP,
  kindOf,
  MASK_SHIFT,
  PRESENT,
  SOUND,
  STEM,
  soundOf,
  TAG,
  termOf,
  WORD,
  wordsOf,
} from "./terms.ts";

/** A hash has only strings. `undefined` is a value that no field accepts, such as an object. */
export type Raw = string | number | boolean | null | undefined | readonly Raw[];

/** The value of a key, valid while its shard stays locked. */
export type Content = {
  values(locator: Locator): readonly Raw[];
  /** The first match as a reply shows it. With `asArray`, a reply shows all matches as JSON. */
  shown(locator: Locator, asArray: boolean): Value | undefined;
  /** Adds everything, as a reply without RETURN shows it. */
  showAll(into: Row, asArray: boolean): void;
};

/** All of a key's value that its analysis depends on. */
export type Source = {
  /** By field. */
  readonly values: readonly (readonly Raw[])[];
  readonly score: number;
  readonly language: Language;
};

export type Analysis = {
  /** Postings by term; see terms.ts. */
  readonly terms: Map<string, number>;
  /** The terms of its text in order. A stem or sound follows its word, and shares its position. */
  readonly tokens: string[];
  /** By field. GEO has longitude and latitude by turns. */
  readonly numbers: number[][];
  readonly vectors: Vector[][];
  /** By field, where `hasColumn` and it has a value: that text, or null if it is no short text. */
  readonly columns: Map<number, string | null>;
  /** The weighted number of words. */
  length: number;
  /** Of its most frequent word. */
  maxFrequency: number;
  readonly score: number;
};

const STEMMED_LENGTH_MIN = 4;
/** Of a field's weight. */
const STEM_SHARE = 0.2;
const SORTABLE_COLUMN_BYTES = 1024;
const TAG_COLUMN_BYTES = 64;
const LENGTH_MAX = 0x7fffffff;
const SHOWN_BYTES = 64;

/** Whether sorting and grouping can read the field without the key's value. */
export function hasColumn(field: Field): boolean {
  const { flags, type } = field;
  return isAnalyzed(field) && (type === "TAG" || type === "NUMERIC" || flags.has("SORTABLE"));
}

export function languageOf({ language, languageField }: Definition, content: Content): Language {
  const own = languageField && content.values(languageField)[0];
  return (typeof own === "string" && findLanguage(own)) || language;
}

export function sourceOf(definition: Definition, content: Content): Source {
  const { fields, score, scoreField } = definition;
  const own = scoreField === null ? Number.NaN : numberOf(String(content.values(scoreField)[0]));
  return {
    values: fields.map((field) => (isAnalyzed(field) ? content.values(field) : [])),
    score: Number.isFinite(own) ? own : score,
    language: languageOf(definition, content),
  };
}

/** If a value does not fit its field, returns why: as in Redis, the key is then left out. */
export function analyze(definition: Definition, source: Source): Analysis | string {
  const analysis: Analysis = {
    terms: new Map(),
    tokens: [],
    numbers: definition.fields.map(() => []),
    vectors: definition.fields.map(() => []),
    columns: new Map(),
    length: 0,
    maxFrequency: 0,
    score: source.score,
  };
  let bytes = 0;
  for (const field of definition.fields) {
    const values = source.values[field.number]!;
    if (values.length === 0) continue;
    if (field.flags.has("INDEXMISSING")) post(analysis, termOf(PRESENT, field.number, ""), 1, 1);
    if (hasColumn(field)) addColumn(analysis, definition, field, values[0]);
    const flat = definition.isJson && field.shape === null ? values.flat() : values;
    for (const [n, value] of flat.entries()) {
      bytes += typeof value === "string" ? value.length : 8;
      if (bytes > INDEXED_BYTES_MAX) return `The values exceed ${INDEXED_BYTES_MAX} bytes`;
      if (value === null) continue;
      if (field.type === "TEXT" && n > 0 && definition.hasPositions) analysis.tokens.push(GAP);
      if (field.type === "TEXT" && typeof value === "string")
        addText(analysis, definition, field, value, source.language);
      else if (!addValue(analysis, definition, field, value)) return misfit(field, value);
    }
  }
  return analysis;
}

function misfit({ name, type }: Field, value: Raw): string {
  if (typeof value === "string" && type === "NUMERIC")
    return `Invalid numeric value: '${value.slice(0, SHOWN_BYTES)}'`;
  return `The value of ${name} does not fit a ${type} field`;
}

function addColumn({ columns }: Analysis, { isJson }: Definition, field: Field, first: Raw): void {
  // A number is among the document's values.
  if (field.type === "NUMERIC" && (!isJson || typeof first === "number")) return;
  const most = field.flags.has("SORTABLE") ? SORTABLE_COLUMN_BYTES : TAG_COLUMN_BYTES;
  columns.set(field.number, typeof first === "string" && first.length <= most ? first : null);
}

function addValue(analysis: Analysis, definition: Definition, field: Field, value: Raw): boolean {
  const isOfHash = !definition.isJson && typeof value === "string";
  switch (field.type) {
    case "TEXT":
      return false;
    case "TAG":
      if (typeof value !== "string" && typeof value !== "boolean") return false;
      for (const tag of tagsOf(field, String(value)))
        analysis.terms.set(termOf(TAG, field.number, tag), (1 << MASK_SHIFT) | 1);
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
      // The other fields still find a key whose vector has a NaN.
      if (vector !== null && isMeasurable(vector)) analysis.vectors[field.number]!.push(vector);
      return vector !== null;
    }
  }
}

/** Returns the term's frequency so far. */
function post({ terms }: Analysis, term: string, bit: number, frequency: number): number {
  const old = terms.get(term) ?? 0;
  const sum = Math.min((old & FREQUENCY_MASK) + frequency, FREQUENCY_MASK);
  terms.set(term, (old & ~FREQUENCY_MASK) | (bit << MASK_SHIFT) | sum);
  return sum;
}

/** As in Redis, a word counts as often as its field weighs, rounded down but at least once. */
function addText(
  analysis: Analysis,
  { hasPositions, stopwords }: Definition,
  field: Field,
  text: string,
  language: Language,
): void {
  if (field.flags.has("NOINDEX")) return;
  const frequency = Math.max(1, Math.floor(field.weight));
  const ofStem = Math.max(1, Math.floor(STEM_SHARE * field.weight));
  const isEmpty = text === "" && field.flags.has("INDEXEMPTY");
  for (const word of isEmpty ? [""] : wordsOf(text, stopwords, language.split)) {
    analysis.length = Math.min(analysis.length + frequency, LENGTH_MAX);
    for (const term of termsOfWord(field, word, language)) {
      const isStem = kindOf(term) === STEM;
      const sum = post(analysis, term, field.bit, isStem ? ofStem : frequency);
      analysis.maxFrequency = Math.max(analysis.maxFrequency, sum);
      if (hasPositions) analysis.tokens.push(term);
    }
  }
}

export function termsOfWord({ flags, group }: Field, word: string, language: Language): string[] {
  const terms = [termOf(WORD, group, word)];
  const stem = word.length < STEMMED_LENGTH_MIN || flags.has("NOSTEM") ? word : language.stem(word);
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
