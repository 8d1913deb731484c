/** HIGHLIGHT and SUMMARIZE: marks the words that have matched, and cuts around them. */

import { type Definition, type Field, fieldNamed } from "../definitions/definition.ts";
import { type Document, isInFields } from "../index/document.ts";
import { Allowance, type Row } from "../row-values.ts";
import { languageOf, termsOfWord } from "../text/analysis.ts";
import { spansOf } from "../text/terms.ts";
import { refuse, type WordReader } from "../word-reader.ts";
import { Matcher } from "./matcher.ts";
import type { Query } from "./query-tree.ts";

/** No names means all TEXT fields. */
export type Highlight = { names: string[]; open: string; close: string };
export type Summary = { names: string[]; fragments: number; words: number; separator: string };

type Match = { readonly start: number; readonly end: number; readonly at: number; term: string };

/** Context is measured in words of this many bytes. */
const WORD_BYTES = 6;
/** Matches with more words between them are in different fragments. */
const FRAGMENT_GAP = 8;
const LETTER = /[\w\x80-\xff]/;

function readNames(reader: WordReader, definition: Definition): string[] {
  if (!definition.hasPositions || definition.options.includes("NOHL"))
    refuse("Cannot use highlight/summarize because NOOFSETS was specified at index level");
  const names = reader.take("FIELDS") ? reader.list("FIELDS") : [];
  for (const name of names)
    if (!fieldNamed(definition, name)) refuse(`No such property \`${name}\``);
  return names;
}

export function readHighlight(reader: WordReader, definition: Definition): Highlight {
  const names = readNames(reader, definition);
  if (!reader.take("TAGS")) return { names, open: "<b>", close: "</b>" };
  return { names, open: reader.text("TAGS"), close: reader.text("TAGS") };
}

export function readSummary(reader: WordReader, definition: Definition): Summary {
  const summary = {
    names: readNames(reader, definition),
    fragments: 3,
    words: 20,
    separator: "... ",
  };
  for (;;) {
    if (reader.take("FRAGS")) summary.fragments = reader.integer("FRAGS");
    else if (reader.take("LEN")) summary.words = reader.integer("LEN");
    else if (reader.take("SEPARATOR")) summary.separator = reader.text("SEPARATOR");
    else return summary;
  }
}

function appliesTo<T extends Highlight | Summary>(option: T | null, { name }: Field): T | null {
  return option && (option.names.length === 0 || option.names.includes(name)) ? option : null;
}

type Options = {
  readonly highlight: Highlight | null;
  readonly summary: Summary | null;
  /** The list of RETURN. */
  readonly returned: readonly unknown[] | null;
};

/** Without RETURN, the FIELDS of either option limit the other one too. */
function changedFields({ fields }: Definition, { highlight, returned, summary }: Options): Field[] {
  const names = returned === null ? [...(highlight?.names ?? []), ...(summary?.names ?? [])] : [];
  return fields.filter(
    ({ name, type }) => type === "TEXT" && (names.length === 0 || names.includes(name)),
  );
}

export class Highlighter {
  private readonly definition: Definition;
  private readonly fields: readonly Field[];
  private readonly query: Query;
  private readonly matcher: Matcher;
  private readonly highlight: Highlight | null;
  private readonly summary: Summary | null;

  constructor(definition: Definition, query: Query, options: Options) {
    this.definition = definition;
    this.fields = changedFields(definition, options);
    this.query = query;
    this.matcher = new Matcher(definition, query, null);
    this.highlight = options.highlight;
    this.summary = options.summary;
  }

  /** Changes the texts of the row that are named like TEXT fields. */
  apply(row: Row, document: Document): void {
    const terms = new Set<string>();
    this.matcher.eachMatchedLeaf(this.query.root, document, (leaf) => {
      if (leaf.kind === "term") terms.add(leaf.name);
      else
        document.eachFitting(leaf, (name, posting) => isInFields(posting, leaf) && terms.add(name));
    });
    if (terms.size === 0) return;
    for (const field of this.fields) {
      const text = row.get(field.name);
      if (typeof text !== "string") continue;
      const [highlight, summary] = [
        appliesTo(this.highlight, field),
        appliesTo(this.summary, field),
      ];
      if (highlight === null && summary === null) continue;
      const matches = this.matchesIn(text, field, terms, document);
      const added = (highlight?.open.length ?? 0) + (highlight?.close.length ?? 0);
      new Allowance().takeBytes(matches.length * (added + (summary?.separator.length ?? 0)));
      const whole = summary === null;
      row.set(
        field.name,
        whole
          ? marked(text, 0, text.length, matches, highlight)
          : summarized(text, matches, summary, highlight),
      );
    }
  }

  private matchesIn(
    text: string,
    field: Field,
    terms: ReadonlySet<string>,
    document: Document,
  ): Match[] {
    const language = languageOf(this.definition, document.content);
    const matches: Match[] = [];
    let at = 0;
    for (const { end, start, word } of spansOf(text, this.definition.stopwords, language.split)) {
      const term = termsOfWord(field, word, language).findLast((one) => terms.has(one));
      if (term !== undefined) matches.push({ start, end, at, term });
      at++;
    }
    return matches;
  }
}

function marked(
  text: string,
  start: number,
  end: number,
  matches: readonly Match[],
  tags: Highlight | null,
): string {
  let result = "";
  let at = start;
  for (const match of tags === null ? [] : matches) {
    result += text.slice(at, match.start) + tags!.open + text.slice(match.start, match.end);
    result += tags!.close;
    at = match.end;
  }
  return result + text.slice(at, end);
}

/** The fragments with the most different terms, in the order of the text. */
function bestFragments(matches: readonly Match[], count: number): Match[][] {
  const fragments: Match[][] = [];
  for (const [n, match] of matches.entries()) {
    if (n === 0 || match.at - matches[n - 1]!.at > FRAGMENT_GAP) fragments.push([]);
    fragments.at(-1)!.push(match);
  }
  return fragments
    .map((fragment) => ({ fragment, terms: new Set(fragment.map(({ term }) => term)).size }))
    .sort((a, b) => b.terms - a.terms)
    .slice(0, count)
    .map(({ fragment }) => fragment)
    .sort((a, b) => a[0]!.at - b[0]!.at);
}

/** The start of the first word after the one at `at`, but at most `limit`. */
function nextWord(text: string, at: number, limit: number): number {
  let start = at;
  while (start < limit && LETTER.test(text[start]!)) start++;
  while (start < limit && !LETTER.test(text[start]!)) start++;
  return start;
}

/** The end of the last word before the one at `at`, but at least `limit`. */
function previousEnd(text: string, at: number, limit: number): number {
  let last = Math.min(at, text.length - 1);
  while (last > limit && LETTER.test(text[last]!)) last--;
  while (last > limit && !LETTER.test(text[last]!)) last--;
  return last + 1;
}

function summarized(
  text: string,
  matches: readonly Match[],
  { fragments: count, separator, words }: Summary,
  tags: Highlight | null,
): string {
  const tidy = (part: string): string => part.replace(/[ \t\r\n\f\v]+/g, " ");
  if (matches.length === 0) {
    const most = (count * words + 1) * WORD_BYTES;
    return tidy(text.length <= most ? text : text.slice(0, previousEnd(text, most, 0)));
  }
  const fragments = bestFragments(matches, count);
  const parts = fragments.map((fragment, n) => {
    const [first, last] = [fragment[0]!, fragment.at(-1)!];
    const context = words - (last.at - first.at + 1 - fragment.length);
    if (context <= 0) return marked(text, first.start, last.end, fragment, tags);
    const bytes = (context >> 1) * WORD_BYTES;
    const from = Math.max(first.start - bytes, fragments[n - 1]?.at(-1)?.end ?? 0);
    const to = Math.min(last.end + bytes, fragments[n + 1]?.[0]?.start ?? Infinity);
    const [start, end] = [nextWord(text, from, first.start), previousEnd(text, to, last.end)];
    return marked(text, start, Math.max(end, last.end), fragment, tags);
  });
  return parts.map((part) => tidy(part) + separator).join("");
}
