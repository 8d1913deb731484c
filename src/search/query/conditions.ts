/** Makes the leaves of a query: the terms that a word stands for, ranges, circles and probes. */
import { lowerText, toBinary } from "../../base/bytes.ts";
import { globMatchText } from "../../base/glob.ts";
import { SEARCH_CONDITIONS_MAX, SEARCH_PATTERN_BYTES_MAX } from "../../limits.ts";
import type { Field } from "../definitions/definition.ts";
import type { Language } from "../text/languages.ts";
import {
  decoded,
  foldCase,
  fuzzyTest,
  SOUND,
  STEM,
  soundOf,
  TAG,
  termOf,
  WORD,
} from "../text/terms.ts";
import { blobBytes, isMeasurable, vectorOfBlob } from "../vectors/vectors.ts";
import { numberOf, refuse } from "../word-reader.ts";
import { waysToSplit } from "./partial-words.ts";
import {
  allOf,
  anyOf,
  type Bound,
  type Pattern,
  type Probe,
  type Query,
  type QueryNode,
  type Term,
} from "./query-tree.ts";

type Fuzzy = { readonly edits: number; readonly matchesEmpty: boolean };

/** How a word or tag is compared. */
export type Form = "exact" | "prefix" | "suffix" | "infix" | "wildcard" | Fuzzy;

const NOT_ASCII = /[^\0-\x7f]/gu;
const SIGMAS = [toBinary("σ"), toBinary("ς")];
const METRES: Readonly<Record<string, number>> = { m: 1, km: 1000, mi: 1609.34, ft: 0.3048 };

export function countCondition(query: Query): void {
  if (++query.size > SEARCH_CONDITIONS_MAX)
    refuse(`ERR a query is limited to ${SEARCH_CONDITIONS_MAX} conditions`);
}

export function termNode(query: Query, name: string, mask: number, isText: boolean): Term {
  const term: Term = { kind: "term", name, mask, isText, number: query.terms.length };
  countCondition(query);
  query.terms.push(term);
  query.hasWeights = true;
  return term;
}

function testOf(text: string, form: Form): (other: string) => boolean {
  if (form === "prefix") return () => true;
  if (text.length > SEARCH_PATTERN_BYTES_MAX)
    refuse(`ERR a pattern is limited to ${SEARCH_PATTERN_BYTES_MAX} bytes`);
  if (typeof form === "object") {
    const isNear = fuzzyTest(text, form.edits);
    return (other) => (other !== "" || form.matchesEmpty) && isNear(other);
  }
  if (form === "suffix") return (other) => other.endsWith(text);
  if (form === "infix") return (other) => other.includes(text);
  const glob = text.replace(/\\.|\[/gs, (found) => (found === "[" ? "\\[" : found));
  if (!glob.includes("?")) return (other) => globMatchText(glob, other, false);
  // "?" stands for a character, so each gets one byte: its own if the pattern has it.
  const known = [...new Set(decoded(glob).match(NOT_ASCII))];
  const narrow = (bytes: string): string =>
    decoded(bytes).replace(NOT_ASCII, (one) => String.fromCharCode(0x81 + known.indexOf(one)));
  const isNarrow = known.length < 0x7f && !known.includes("\ufffd");
  const pattern = isNarrow ? narrow(glob) : glob;
  return (other) => globMatchText(pattern, isNarrow ? narrow(other) : other, false);
}

type Space = { readonly name: string; readonly mask: number; readonly isText: boolean };

function leaf(query: Query, { isText, mask, name }: Space, text: string, form: Form): QueryNode {
  if (form === "exact") return termNode(query, name + text, mask, isText);
  countCondition(query);
  let prefix = name;
  if (form === "prefix") prefix += text;
  if (form === "wildcard") prefix += /^[^*?\\]*/.exec(text)![0];
  let literal = form === "suffix" || form === "infix" ? text : "";
  // Without a prefix to seek, a wildcard goes by its first run of plain characters.
  if (form === "wildcard" && prefix === name) literal = /^[*?]*([^*?\\]*)/.exec(text)![1]!;
  // Stars alone also match the empty tag.
  const isAny = form === "wildcard" && !isText && /^\*+$/.test(text);
  const test = isAny ? () => true : testOf(text, form);
  const pattern: Pattern = { kind: "pattern", prefix, literal, mask, isText, test };
  query.patterns.push(pattern);
  query.hasWeights = true;
  return pattern;
}

/** The Greek sigma has two lower cases, and which one a text gets depends on what follows it. */
function foldedLeaf(query: Query, space: Space, text: string, form: Form): QueryNode {
  const isLiteral = form !== "wildcard" && typeof form !== "object";
  if (!isLiteral || !SIGMAS.includes(text.slice(-2))) return leaf(query, space, text, form);
  return anyOf(SIGMAS.map((sigma) => leaf(query, space, text.slice(0, -2) + sigma, form)));
}

function spacesOf(kind: number, fields: readonly Field[]): Space[] {
  const spaces: { name: string; mask: number; isText: true }[] = [];
  for (const { bit, group } of fields) {
    const name = termOf(kind, group, "");
    const same = spaces.findLast((space) => space.name === name);
    if (same === undefined) spaces.push({ name, mask: bit, isText: true });
    else same.mask |= bit;
  }
  return spaces;
}

export function checkEmpty(fields: readonly Field[], text: string, form: Form): void {
  if (text === "" && form === "exact" && !fields.some(({ flags }) => flags.has("INDEXEMPTY")))
    refuse("Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
}

export function tagNode(query: Query, field: Field, tag: string, form: Form): QueryNode {
  const space = { name: termOf(TAG, field.number, ""), mask: 1, isText: false };
  return field.flags.has("CASESENSITIVE")
    ? leaf(query, space, tag, form)
    : foldedLeaf(query, space, foldCase(tag), form);
}

/** `word` is in lower case. */
export function wordNode(
  query: Query,
  fields: readonly Field[],
  word: string,
  form: Form,
): QueryNode {
  checkEmpty(fields, word, form);
  return anyOf(spacesOf(WORD, fields).map((space) => foldedLeaf(query, space, word, form)));
}

/** As `wordNode`; in a language without blanks, the text may also be several words. */
export function splitNode(
  query: Query,
  fields: readonly Field[],
  word: string,
  form: Form,
  language: Language,
): QueryNode {
  return anyOf(splitParts(query, fields, word, form, language));
}

function splitParts(
  query: Query,
  fields: readonly Field[],
  word: string,
  form: Form,
  { split }: Language,
): QueryNode[] {
  const parts = [wordNode(query, fields, word, form)];
  if (split === null || form === "wildcard" || typeof form === "object") return parts;
  for (const pieces of waysToSplit(word, form, split)) {
    const nodes = pieces.map((piece) => wordNode(query, fields, piece.text, piece.form));
    parts.push(form === "exact" ? allOf(nodes) : allOf(nodes, 0, true));
  }
  return parts;
}

/** The word, or another with its stem or its sound, or all the words that it splits into. */
export function expandedNode(
  query: Query,
  fields: readonly Field[],
  word: string,
  language: Language,
): QueryNode {
  const parts = splitParts(query, fields, word, "exact", language);
  const add = (kind: number, some: readonly Field[], text: string): void => {
    for (const space of spacesOf(kind, some)) parts.push(leaf(query, space, text, "exact"));
  };
  const stem = language.stem(word);
  const stemmed = fields.filter(({ flags }) => !flags.has("NOSTEM"));
  const phonetic = fields.filter(({ flags }) => flags.has("PHONETIC"));
  add(STEM, stemmed, stem);
  if (stem !== word) add(WORD, stemmed, stem);
  if (phonetic.length > 0) add(SOUND, phonetic, soundOf(word));
  return anyOf(parts);
}

/** A number, which "(" in front excludes. */
export function boundOf(text: string): Bound {
  const isOpen = text.startsWith("(");
  const value = numberOf(isOpen ? text.slice(1) : text);
  return Number.isNaN(value) ? refuse(`Syntax error: bad range bound ${text}`) : { value, isOpen };
}

/** The words are longitude, latitude, radius and unit. */
export function circleNode(field: Field, words: readonly string[]): QueryNode {
  const [longitude, latitude, radius] = words.map(numberOf) as [number, number, number];
  const unit = lowerText(words[3]!);
  if (!Object.hasOwn(METRES, unit)) refuse("Invalid GeoFilter unit");
  // A center may lie nearer to a pole than a document can.
  if (!(Math.abs(longitude) <= 180 && Math.abs(latitude) <= 90))
    refuse("Invalid GeoFilter lat/lon");
  if (!(radius > 0)) refuse("Invalid GeoFilter radius");
  return { kind: "circle", field, longitude, latitude, metres: radius * METRES[unit]! };
}

const PROBES_MAX = 64;

export function probeOf(
  query: Query,
  field: Field,
  blob: string,
  { alias, radius }: Pick<Probe, "alias" | "radius">,
): Probe {
  const bytes = blobBytes(field.shape!);
  const problem = "Error parsing vector similarity query: query vector";
  if (blob.length !== bytes)
    refuse(
      `${problem} blob size (${blob.length}) does not match index's expected size (${bytes}).`,
    );
  const vector = vectorOfBlob(field.shape!, blob)!;
  if (!isMeasurable(vector)) refuse(`${problem} is not finite`);
  const probe = { field, vector: new Uint8Array(vector.buffer), alias, radius };
  if (query.probes.push(probe) > PROBES_MAX)
    refuse(`ERR a query is limited to ${PROBES_MAX} vectors`);
  return probe;
}
