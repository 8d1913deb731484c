/**
 * Parses a query. The dialects differ in precedence:
 *
 *   1        a run of plain words, then `|`, then `@field:`, then the blank, then `-` and `~`
 *   2 to 4   `@field:`, `-` and `~`, then the blank, then `|`
 *
 * A part that has only stopwords is null, and is left out of its parent.
 */
import { lowerText, upperText } from "../../base/bytes.ts";
import { SEARCH_DEPTH_MAX, SEARCH_ROWS_MAX, SEARCH_TEXT_BYTES_MAX } from "../../limits.ts";
import {
  type Definition,
  type Field,
  type FieldType,
  fieldNamed,
} from "../definitions/definition.ts";
import type { Language } from "../text/languages.ts";
import { foldCase, kindOf, PRESENT, SOUND, termOf, unescaped, wordsOf } from "../text/terms.ts";
import { numberOf, refuse, unsupported, WordReader } from "../word-reader.ts";
import {
  boundOf,
  checkEmpty,
  circleNode,
  countCondition,
  expandedNode,
  type Form,
  probeOf,
  splitNode,
  tagNode,
  termNode,
  wordNode,
} from "./conditions.ts";
import { COMPARISONS, type Token, Tokens } from "./query-tokens.ts";
import {
  allOf,
  anyOf,
  EVERYTHING,
  NOTHING,
  type Query,
  type QueryNode,
  queryOfAll,
} from "./query-tree.ts";
import type { ScoreOptions } from "./scorers.ts";

export type QuerySettings = ScoreOptions & {
  language: Language;
  timeoutMs: number;
  readonly failsOnTimeout: boolean;
  dialect: number;
  isVerbatim: boolean;
  /** False if tags only filter, and add nothing to a score. */
  scoresTags: boolean;
  /** For intersections without attributes of their own. */
  slop: number;
  inOrder: boolean;
  stopwords: ReadonlySet<string>;
  /** The fields in which words are sought. */
  fields: readonly Field[];
  readonly parameters: Map<string, string>;
  /** A shorter prefix, suffix or infix matches nothing. */
  readonly minPrefix: number;
  readonly searchRowsMax: number;
  readonly aggregateRowsMax: number;
  /** With a target, what Redis refuses is refused, even if it has a right answer. */
  readonly target: { readonly isCluster: boolean } | null;
};

type Configured =
  | "dialect"
  | "scorer"
  | "tanhFactor"
  | "failsOnTimeout"
  | "minPrefix"
  | `${"search" | "aggregate"}RowsMax`;

type Part = QueryNode | null;
type Fields = readonly Field[];

const ENDS = ["end", ")", "|", "=>"];
/** They tune Redis's graphs, and have no effect here. */
const VECTOR_HINTS = [
  "epsilon",
  "hybrid_policy",
  "batch_size",
  "shard_k_ratio",
  "use_search_history",
  "search_buffer_capacity",
];
const EDITS_MAX = 3;
/** The only places where Redis takes a lone `*`: as the whole query, or the whole filter of KNN. */
const ONLY_STAR = /^[\s(]*\*[\s)]*(?:$|=>\s*\[)/;

export function defaultSettings(
  definition: Definition,
  configured: Pick<QuerySettings, Configured>,
): QuerySettings {
  const { fields, language, payloadField, stopwords } = definition;
  return {
    ...configured,
    payload: null,
    payloadOf({ content }) {
      const payload = payloadField && content.values(payloadField)[0];
      return typeof payload === "string" ? payload : null;
    },
    language,
    timeoutMs: 0,
    isVerbatim: false,
    scoresTags: true,
    slop: Infinity,
    inOrder: false,
    stopwords,
    fields,
    parameters: new Map(),
    target: null,
  };
}

export function parseQuery(definition: Definition, text: string, settings: QuerySettings): Query {
  return new QueryParser(definition, text, settings).parse();
}

function joined(parts: readonly Part[], join: typeof anyOf): Part {
  const kept = parts.filter((part) => part !== null);
  return kept.length === 0 ? null : join(kept);
}

class QueryParser {
  private readonly definition: Definition;
  private readonly settings: QuerySettings;
  private readonly tokens: Tokens;
  private readonly isFirstDialect: boolean;
  private readonly query: Query = queryOfAll();
  /** Where words are sought unless the query names a field. */
  private readonly textFields: Fields;
  private readonly takesStar: boolean;
  private depth = 0;
  /** The operands outside of all parentheses, so far. */
  private operands = 0;
  private parameterBytes = 0;

  constructor(definition: Definition, text: string, settings: QuerySettings) {
    this.definition = definition;
    this.settings = settings;
    this.tokens = new Tokens(text, settings.dialect);
    this.isFirstDialect = settings.dialect === 1;
    this.takesStar = settings.target === null || ONLY_STAR.test(text);
    const { fields } = definition.hasFieldMasks ? settings : definition;
    this.textFields = fields.filter(({ type }) => type === "TEXT");
  }

  parse(): Query {
    const { query, settings, tokens } = this;
    query.timeoutMs = settings.timeoutMs;
    query.failsOnTimeout = settings.failsOnTimeout;
    query.root = (tokens.is("end") ? null : this.expression(this.textFields)) ?? NOTHING;
    tokens.expect("end");
    return query;
  }

  private expression(fields: Fields): Part {
    return this.isFirstDialect ? this.intersection(fields) : this.union(fields);
  }

  private intersection(fields: Fields, ends: readonly string[] = ENDS): Part {
    const parts: Part[] = [];
    do parts.push(this.isFirstDialect ? this.union(fields) : this.unary(fields));
    while (!ends.includes(this.tokens.next.kind));
    return this.allOf(parts);
  }

  private allOf(parts: readonly Part[]): Part {
    return joined(parts, (kept) => allOf(kept, this.settings.slop, this.settings.inOrder));
  }

  private union(fields: Fields): Part {
    const parts: Part[] = [];
    do parts.push(this.isFirstDialect ? this.unary(fields) : this.intersection(fields));
    while (this.tokens.take("|"));
    return joined(parts, anyOf);
  }

  private unary(fields: Fields): Part {
    const { tokens } = this;
    if (this.depth === 0) this.operands++;
    if (++this.depth > SEARCH_DEPTH_MAX)
      refuse(`ERR a query is limited to ${SEARCH_DEPTH_MAX} levels of nesting`);
    countCondition(this.query);
    const firstTerm = this.query.terms.length;
    let node: Part;
    if (tokens.is("-") || tokens.is("~")) {
      const kind = tokens.advance().kind === "-" ? "not" : "optional";
      const part = this.isFirstDialect
        ? this.intersection(fields, [...ENDS, "~", ...(kind === "not" ? ["-"] : [])])
        : this.unary(fields);
      node = part && { kind, part };
    } else node = this.atom(fields);
    if (tokens.take("=>")) {
      if (tokens.is("[")) this.nearest();
      else node = this.withAttributes(node, fields, firstTerm);
      if (tokens.take("=>")) this.nearest();
    }
    this.depth--;
    return node;
  }

  private atom(fields: Fields): Part {
    const { tokens } = this;
    if (tokens.take("(")) {
      const node = this.expression(fields);
      tokens.expect(")");
      return node;
    }
    if (tokens.is("field")) return this.ofField(fields);
    if (tokens.is("quoted")) return this.phrase(fields);
    if (tokens.is("%")) return this.fuzzy(fields);
    if (tokens.is("*") && !/[\w$\\\x80-\xff]/.test(tokens.following)) {
      // After a field it would also match the keys that lack the field.
      if (fields !== this.textFields || !this.takesStar) tokens.fail();
      tokens.advance();
      this.query.hasWeights = true;
      return EVERYTHING;
    }
    if (tokens.following === "(" && tokens.takeKeyword("ISMISSING")) return this.missing();
    const [text, form] = this.affixed();
    if (this.isTooShort(text, form)) return NOTHING;
    if (form !== "exact")
      return splitNode(this.query, fields, foldCase(text), form, this.settings.language);
    const parts = [this.word(fields, text)];
    while (this.isFirstDialect && tokens.is("word") && tokens.following !== "*")
      parts.push(this.word(fields, this.value()));
    return this.allOf(parts);
  }

  private get isParameter(): boolean {
    return !this.isFirstDialect && this.tokens.is("parameter");
  }

  /** A word, or a parameter that is read as that word would be. */
  private value(): string {
    return unescaped(this.isParameter ? this.parameter() : this.tokens.expect("word").text);
  }

  private quotedOrValue(): string {
    return this.tokens.is("quoted") ? unescaped(this.tokens.advance().text) : this.value();
  }

  private parameter(): string {
    const { settings, tokens } = this;
    const { text } = tokens.advance();
    const value = settings.parameters.get(text) ?? refuse(`No such parameter \`${text}\``);
    this.parameterBytes += value.length;
    if (this.parameterBytes > SEARCH_TEXT_BYTES_MAX)
      refuse(`ERR the parameters of a query are limited to ${SEARCH_TEXT_BYTES_MAX} bytes`);
    return value;
  }

  private affixed(): [string, Form] {
    const { tokens } = this;
    if (tokens.is("wildcard")) {
      const { text } = tokens.advance();
      const given = text[0] === "$" ? this.settings.parameters.get(text.slice(1)) : undefined;
      return [given ?? text, "wildcard"];
    }
    const isSuffix = tokens.take("*");
    const text = this.quotedOrValue();
    if (tokens.isAdjacent && tokens.take("*")) return [text, isSuffix ? "infix" : "prefix"];
    return [text, isSuffix ? "suffix" : "exact"];
  }

  private isTooShort(text: string, form: Form): boolean {
    const isAffix = form === "prefix" || form === "suffix" || form === "infix";
    return isAffix && text !== "" && text.length < this.settings.minPrefix;
  }

  private word(fields: Fields, text: string): Part {
    const { query, settings } = this;
    const word = foldCase(text);
    if (settings.stopwords.has(word)) return null;
    return settings.isVerbatim
      ? splitNode(query, fields, word, "exact", settings.language)
      : expandedNode(query, fields, word, settings.language);
  }

  private phrase(fields: Fields): Part {
    const { query, settings, tokens } = this;
    const token = tokens.advance();
    // Only a field that the query names is blamed for lacking INDEXEMPTY.
    const isUnnamed = fields === this.textFields;
    if (token.text === "" && isUnnamed && !fields.some(({ flags }) => flags.has("INDEXEMPTY")))
      return NOTHING;
    const all = token.text === "" ? [""] : wordsOf(token.text, new Set(), settings.language.split);
    const words = all.filter((word) => !settings.stopwords.has(word));
    // redis-om explains this error to its users.
    if (this.isFirstDialect && words.length < all.length) {
      for (const { 0: text, index } of token.text.matchAll(/[\w\x80-\xff]+/g))
        if (settings.stopwords.has(foldCase(text)))
          tokens.fail({ ...token, text, start: token.start + 1 + index });
    }
    const parts = words.map((word) => wordNode(query, fields, word, "exact"));
    return parts.length > 1 ? { kind: "and", parts, slop: 0, inOrder: true } : (parts[0] ?? null);
  }

  private fuzzy(fields: Fields): Part {
    let edits = 0;
    while (edits < EDITS_MAX && this.tokens.take("%")) edits++;
    const word = foldCase(this.quotedOrValue());
    for (let n = 0; n < edits; n++) this.tokens.expect("%");
    return wordNode(this.query, fields, word, { edits, matchesEmpty: !this.isFirstDialect });
  }

  private missing(): Part {
    const { tokens } = this;
    tokens.expect("(");
    const name = unescaped(tokens.expect("field").text);
    tokens.expect(")");
    const field = fieldNamed(this.definition, name);
    if (!field?.flags.has("INDEXMISSING"))
      refuse(`'ismissing' requires field '${name}' to be defined with 'INDEXMISSING'`);
    return { kind: "not", part: termNode(this.query, termOf(PRESENT, field.number, ""), 1, false) };
  }

  /** Null for a field that matches nothing. In dialect 1 a wrong name or type is such a field. */
  private field({ start, text }: Token, type: FieldType): Field | null {
    const field = fieldNamed(this.definition, unescaped(text));
    if (field?.type === type) return field.flags.has("NOINDEX") ? null : field;
    if (this.isFirstDialect) return null;
    const problem = field === undefined ? "Unknown field" : `Expected a ${type} field`;
    return refuse(`${problem} at offset ${start} near ${text}`);
  }

  private ofField(outer: Fields): Part {
    const { tokens } = this;
    const name = tokens.advance();
    if (!this.isFirstDialect && COMPARISONS.includes(tokens.next.kind))
      return this.comparison(name);
    const names = [name];
    while (tokens.take("|")) names.push(tokens.expect("word"));
    tokens.expect(":");
    if (names.length === 1 && tokens.take("{")) return this.tags(this.field(name, "TAG"));
    if (names.length === 1 && tokens.take("[")) return this.bracket(name);
    const named = new Set(names.map((one) => this.field(one, "TEXT")));
    const fields = outer.filter((field) => named.has(field) || !this.definition.hasFieldMasks);
    return this.isFirstDialect ? this.union(fields) : this.unary(fields);
  }

  private tags(field: Field | null): Part {
    const { tokens } = this;
    const parts: QueryNode[] = [];
    do {
      const { isParameter } = this;
      let [text, form] = this.affixed();
      while (form === "exact" && (tokens.is("word") || this.isParameter))
        text += ` ${this.value()}`;
      if (field === null || this.isTooShort(text, form)) continue;
      if (text === "" && !isParameter) checkEmpty([field], text, form);
      parts.push(tagNode(this.query, field, text, form));
    } while (tokens.take("|"));
    tokens.expect("}");
    const part = anyOf(parts);
    return this.settings.scoresTags ? part : { kind: "weight", part, weight: 0 };
  }

  private signed(): string {
    return this.tokens.take("-") ? String(-numberOf(this.value())) : this.value();
  }

  private comparison(name: Token): Part {
    const operator = this.tokens.advance().kind;
    const bound = { value: boundOf(this.signed()).value, isOpen: operator.length === 1 };
    const field = this.field(name, "NUMERIC");
    if (field === null) return NOTHING;
    const low = operator[0] === "<" ? boundOf("-inf") : bound;
    const high = operator[0] === ">" ? boundOf("inf") : bound;
    const part: QueryNode = { kind: "range", field, low, high };
    return operator === "!=" ? { kind: "not", part } : part;
  }

  private bracket(name: Token): Part {
    const { tokens } = this;
    if (!this.isFirstDialect && tokens.takeKeyword("VECTOR_RANGE")) return this.ball(name);
    const words: string[] = [];
    do words.push((tokens.take("(") ? "(" : "") + this.signed());
    while (!tokens.is("]") && words.length < 4);
    if (words.length === 3 || (words.length === 1 && this.isFirstDialect)) tokens.fail();
    tokens.expect("]");
    const field = this.field(name, words.length === 4 ? "GEO" : "NUMERIC");
    if (field === null) return NOTHING;
    if (words.length === 4) return circleNode(field, words);
    return { kind: "range", field, low: boundOf(words[0]!), high: boundOf(words.at(-1)!) };
  }

  private blob(): string {
    return this.isParameter ? this.parameter() : this.tokens.fail();
  }

  private ball(name: Token): Part {
    const radius = new WordReader([this.value()]).number("VECTOR_RANGE", 0, Infinity);
    const probe = probeOf(this.query, this.field(name, "VECTOR")!, this.blob(), {
      alias: "",
      radius,
    });
    this.tokens.expect("]");
    return { kind: "ball", probe };
  }

  /** The KNN clause ends the query, and everything before it is its filter. */
  private nearest(): void {
    const { query, tokens } = this;
    if (this.isFirstDialect) refuse("Syntax error: KNN needs DIALECT 2");
    const isStrict = this.settings.target !== null;
    if (isStrict && this.operands > 1) tokens.fail();
    tokens.expect("[");
    if (!tokens.takeKeyword("KNN")) tokens.fail();
    const count = new WordReader([this.value()]).integer("KNN", 0, SEARCH_ROWS_MAX);
    const field = this.field(tokens.expect("field"), "VECTOR")!;
    const probe = probeOf(query, field, this.blob(), {
      alias: `__${field.name}_score`,
      radius: Infinity,
    });
    const nearest = { probe, count, effort: field.shape!.effort };
    const set = (name: string, value: WordReader): void => {
      if (name === "as" || name === "yield_distance_as") probe.alias = this.alias(value, name);
      else if (isStrict && name === "ef_runtime" && field.shape!.algorithm === "FLAT")
        refuse("Error parsing vector similarity parameters: Invalid option");
      else if (name === "ef_runtime" || name === "search_window_size")
        nearest.effort = value.integer(upperText(name), 1);
      else if (!VECTOR_HINTS.includes(name)) unsupported(`the KNN option ${name}`);
    };
    while (!tokens.take("]"))
      set(lowerText(tokens.expect("word").text), new WordReader([this.value()]));
    if (tokens.take("=>")) this.attributes(set);
    if (!tokens.is("end")) tokens.fail();
    query.nearest = nearest;
  }

  /** The name of a distance. */
  private alias(value: WordReader, option: string): string {
    const name = value.text(option);
    if (this.settings.target !== null && fieldNamed(this.definition, name) !== undefined)
      refuse(`Property \`${name}\` already exists in schema`);
    return name;
  }

  private attributes(set: (name: string, value: WordReader) => void): void {
    const { tokens } = this;
    tokens.expect("{");
    while (tokens.is("parameter")) {
      const name = lowerText(tokens.advance().text);
      tokens.expect(":");
      set(name, new WordReader([this.value()]));
      if (!tokens.take(";")) break;
    }
    tokens.expect("}");
  }

  /** Applies $phonetic to the query's terms from `firstTerm` on. Sounds count by default. */
  private setPhonetic(value: WordReader, fields: Fields, firstTerm: number): void {
    const isOn = readBoolean(value, "phonetic");
    if (!fields.some(({ flags }) => flags.has("PHONETIC")))
      refuse("field does not support phonetics");
    if (isOn) return;
    for (const term of this.query.terms.slice(firstTerm))
      if (kindOf(term.name) === SOUND) term.mask = 0;
  }

  private withAttributes(part: Part, fields: Fields, firstTerm: number): Part {
    const order = part?.kind === "and" ? part : { slop: 0, inOrder: false };
    let weight = 1;
    this.attributes((name, value) => {
      if (name === "weight") weight = value.number(name, 0, 1e9);
      else if (name === "slop") order.slop = readSlop(value);
      else if (name === "inorder") order.inOrder = value.take("TRUE") || value.take("1");
      else if (name === "phonetic") this.setPhonetic(value, fields, firstTerm);
      else if (name === "yield_distance_as" && part?.kind === "ball")
        part.probe.alias = this.alias(value, name);
      else if (!VECTOR_HINTS.includes(name)) unsupported(`the attribute $${name}`);
    });
    return part === null || weight === 1 ? part : { kind: "weight", part, weight };
  }
}

function readBoolean(value: WordReader, name: string): boolean {
  if (value.take("TRUE") || value.take("1")) return true;
  if (value.take("FALSE") || value.take("0")) return false;
  return refuse(`Invalid value (${value.text(name)}) for \`${name}\``);
}

export function readSlop(reader: WordReader): number {
  const slop = reader.integer("SLOP", -1);
  return slop < 0 ? Infinity : slop;
}
