/** HIGHLIGHT and SUMMARIZE: marks the words that have matched, and cuts around them. */

import { type Definition, type Field, fieldNamed } from "../definitions/definition.ts";
import { type Document, isInFields } from "../index/document.ts";
import { Allowance, type Row } from "../row-values.ts";
import { languageOf, termsOfWord } from "../text/analysis.ts";
import type { Language } from "../text/languages.ts";
import { occurrencesIn } from "../text/occurrences.ts";
import { kindOf, SPACE_BYTES, WORD } from "../text/terms.ts";
import { refuse, type WordReader } from "../word-reader.ts";
import { Matcher } from "./matcher.ts";
import type { Traversal } from "./traversal.ts";

/** No names means all TEXT fields. */
export type Highlight = { names: string[]; open: string; close: string };
export type Summary = { names: string[]; fragments: number; words: number; separator: string };

type Match = { readonly start: number; readonly end: number; readonly at: number; term: string };

/** The terms by which a document matches, and its words that have one of them. */
type Matched = { readonly terms: ReadonlySet<string>; readonly words: ReadonlySet<string> };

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
  private readonly traversal: Traversal;
  private readonly matcher: Matcher;
  private readonly highlight: Highlight | null;
  private readonly summary: Summary | null;

  constructor(traversal: Traversal, options: Options) {
    const { definition } = traversal.index;
    this.definition = definition;
    this.fields = changedFields(definition, options);
    this.traversal = traversal;
    this.matcher = new Matcher(definition, traversal.query, null);
    this.highlight = options.highlight;
    this.summary = options.summary;
  }

  /** Changes the texts of the row that are named like TEXT fields. */
  apply(row: Row, document: Document): void {
    const matched = this.matchedBy(document);
    const { languageField, language: usual } = this.definition;
    const language = languageField ? languageOf(this.definition, document.content) : usual;
    for (const field of this.fields) {
      const text = row.get(field.name);
      if (typeof text !== "string") continue;
      const [highlight, summary] = [
        appliesTo(this.highlight, field),
        appliesTo(this.summary, field),
      ];
      if (highlight === null && summary === null) continue;
      const matches = this.matchesIn(text, field, matched, language);
      const added = (highlight?.open.length ?? 0) + (highlight?.close.length ?? 0);
      new Allowance().takeBytes(matches.length * (added + (summary?.separator.length ?? 0)));
      const whole = summary === null;
      row.set(
        field.name,
        whole
          ? marked(text, 0, text.length, matches, highlight)
          : summarized(
              text,
              matches,
              summary,
              highlight,
              language.split ? AT_CHARACTERS : AT_WORDS,
            ),
      );
    }
  }

  private matchedBy(document: Document): Matched {
    const terms = new Set<string>();
    const names = new Set<string>();
    this.matcher.eachMatchedLeaf(this.traversal.query.root, document, (leaf) => {
      if (leaf.kind === "pattern")
        document.eachFitting(leaf, (name, posting) => isInFields(posting, leaf) && terms.add(name));
      else if (!terms.has(leaf.name)) {
        terms.add(leaf.name);
        if (kindOf(leaf.name) !== WORD) document.addWordsOf(leaf, names);
      }
    });
    for (const name of terms) if (kindOf(name) === WORD) names.add(name);
    return { terms, words: new Set([...names].map((name) => name.slice(SPACE_BYTES))) };
  }

  private matchesIn(text: string, field: Field, matched: Matched, language: Language): Match[] {
    const { definition, traversal } = this;
    if (matched.terms.size === 0) return [];
    const occurrences = occurrencesIn(text, {
      // The index does not know the words of such a field.
      words: field.flags.has("NOINDEX") ? null : matched.words,
      stopwords: definition.stopwords,
      split: language.split,
      reach: FRAGMENT_GAP,
      spend: (bytes) => traversal.spend(bytes >> 2),
    });
    const termsByWord = new Map<string, string | undefined>();
    return occurrences.flatMap(({ at, end, start, word }) => {
      if (!termsByWord.has(word)) {
        const terms = termsOfWord(field, word, language);
        termsByWord.set(
          word,
          terms.findLast((one) => matched.terms.has(one)),
        );
      }
      const term = termsByWord.get(word);
      return term === undefined ? [] : [{ start, end, at, term }];
    });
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

/** Where a summary may begin and end. */
type Cuts = {
  /** At or after `at`, and at most `limit`. */
  start(text: string, at: number, limit: number): number;
  /** At or before `at`, and at least `limit`. */
  end(text: string, at: number, limit: number): number;
};

function isWithinCharacter(text: string, at: number): boolean {
  return (text.charCodeAt(at) & 0xc0) === 0x80;
}

/** For a language without blanks. */
const AT_CHARACTERS: Cuts = {
  start(text, at, limit) {
    let start = at;
    while (start < limit && isWithinCharacter(text, start)) start++;
    return start;
  },
  end(text, at, limit) {
    let end = Math.min(at, text.length);
    while (end > limit && isWithinCharacter(text, end)) end--;
    return end;
  },
};

const AT_WORDS: Cuts = {
  start: nextWord,
  end: (text, at, limit) => AT_CHARACTERS.end(text, previousEnd(text, at, limit), limit),
};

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
  cuts: Cuts,
): string {
  const tidy = (part: string): string => part.replace(/[ \t\r\n\f\v]+/g, " ");
  if (matches.length === 0) {
    const most = (count * words + 1) * WORD_BYTES;
    return tidy(text.length <= most ? text : text.slice(0, cuts.end(text, most, 0)));
  }
  const fragments = bestFragments(matches, count);
  const parts = fragments.map((fragment, n) => {
    const [first, last] = [fragment[0]!, fragment.at(-1)!];
    const context = words - (last.at - first.at + 1 - fragment.length);
    if (context <= 0) return marked(text, first.start, last.end, fragment, tags);
    const bytes = Math.floor(context / 2) * WORD_BYTES;
    const from = Math.max(first.start - bytes, fragments[n - 1]?.at(-1)?.end ?? 0);
    const to = Math.min(last.end + bytes, fragments[n + 1]?.[0]?.start ?? Infinity);
    const [start, end] = [cuts.start(text, from, first.start), cuts.end(text, to, last.end)];
    return marked(text, start, Math.max(end, last.end), fragment, tags);
  });
  return parts.map((part) => tidy(part) + separator).join("");
}
