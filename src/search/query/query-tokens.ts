/** Splits a query into tokens. As in Redis, punctuation without a meaning only separates words. */
import { upperText } from "../../base/bytes.ts";
import { SEARCH_TEXT_BYTES_MAX } from "../../limits.ts";
import { refuse } from "../word-reader.ts";

export type Token = {
  /** One of KINDS, "end", or the text of an operator. */
  readonly kind: string;
  /** As written, without the quotes or the sign in front. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
};

const KINDS = ["wildcard", "wildcard", "quoted", "quoted", "field", "parameter", "word"];

function grammar(hasSingleQuotes: boolean): RegExp {
  const letter = String.raw`(?:[\w\x80-\xff]|\\[^a-zA-Z0-9\x80-\xff])`;
  const single = String.raw`'((?:[^'\\]|\\.)*)'`;
  const double = String.raw`"((?:[^"\\]|\\.)*)"`;
  const exponent = String.raw`(?:[eE][-+]?\d+)?`;
  const number = String.raw`-?(?:\d{1,400}(?:\.\d*)?${exponent}|[iI]nf(?:inity)?|INF)`;
  const choices = [
    `w${single}`,
    hasSingleQuotes ? `w${double}` : "((?!))",
    double,
    hasSingleQuotes ? String.raw`(?<![\w\x80-\xff])${single}` : "((?!))",
    `@(${letter}+)`,
    String.raw`\$(${letter}+)`,
    String.raw`((?:${number}|(?<!\w)-?\.\d+${exponent})(?!${letter})|${letter}+)`,
    String.raw`=>|[=!<>]=|[-<>~|(){}[\]:;%*"]`,
  ];
  return new RegExp(choices.join("|"), "gs");
}

const grammars: RegExp[] = [];
/** Operators that are always whole tokens, and what may make a token more than its letters. */
const SINGLE = "|(){}[]:;%*~";
const CONTINUING = "\\'\".+-";

function isLetter(code: number): boolean {
  const lower = code | 0x20;
  return (
    (lower >= 0x61 && lower <= 0x7a) ||
    (code >= 0x30 && code <= 0x39) ||
    code === 0x5f ||
    code >= 0x80
  );
}

/** The commonest tokens, without the grammar. Null for any other. */
function plainToken(text: string, from: number): Token | null {
  const start = text[from] === " " ? from + 1 : from;
  if (start >= text.length) return null;
  const char = text[start]!;
  const first = char === "@" ? start + 1 : start;
  let end = first;
  while (end < text.length && isLetter(text.charCodeAt(end))) end++;
  if (end === first)
    return SINGLE.includes(char) ? { kind: char, text: char, start, end: start + 1 } : null;
  if (end < text.length && CONTINUING.includes(text[end]!)) return null;
  return { kind: first > start ? "field" : "word", text: text.slice(first, end), start, end };
}

export const COMPARISONS: readonly string[] = ["==", "!=", "<", "<=", ">", ">="];

export class Tokens {
  /** The token that comes next. */
  next: Token = { kind: "", text: "", start: 0, end: 0 };
  private last: Token = this.next;
  private readonly text: string;
  private readonly grammar: RegExp;

  constructor(text: string, dialect: number) {
    if (text.length > SEARCH_TEXT_BYTES_MAX)
      refuse(`ERR a query is limited to ${SEARCH_TEXT_BYTES_MAX} bytes`);
    this.text = text;
    this.grammar = grammars[dialect] ??= grammar(dialect > 1);
    this.advance();
  }

  /** Nothing lies between the last token and the next. */
  get isAdjacent(): boolean {
    return this.last.end === this.next.start;
  }

  /** The character that follows the next token. */
  get following(): string {
    return this.text[this.next.end] ?? "";
  }

  advance(): Token {
    this.last = this.next;
    do this.next = plainToken(this.text, this.next.end) ?? this.read(this.next.end);
    while (this.last.kind !== "field" && COMPARISONS.includes(this.next.kind));
    return this.last;
  }

  private read(from: number): Token {
    const { grammar, text } = this;
    grammar.lastIndex = from;
    const found = from < text.length ? grammar.exec(text) : null;
    if (found === null) return { kind: "end", text: "", start: text.length, end: text.length };
    let group = KINDS.length;
    while (found[group] === undefined) group--;
    const kind = group === 0 ? found[0] : KINDS[group - 1]!;
    return { kind, text: found[group]!, start: found.index, end: grammar.lastIndex };
  }

  is(kind: string): boolean {
    return this.next.kind === kind;
  }

  take(kind: string): boolean {
    const isNext = this.is(kind);
    if (isNext) this.advance();
    return isNext;
  }

  takeKeyword(keyword: string): boolean {
    return upperText(this.next.text) === keyword && this.take("word");
  }

  expect(kind: string): Token {
    return this.is(kind) ? this.advance() : this.fail();
  }

  fail(token: Token = this.next): never {
    refuse(`Syntax error at offset ${token.start} near ${token.text || this.last.text}`);
  }
}
