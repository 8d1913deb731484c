/** Reads the options of a search command from its words, which are binary strings. */
import { upperText } from "../base/bytes.ts";
import { Refusal } from "../base/refuse.ts";

const ERROR_CHARS_MAX = 512;

/** Truncates the text, since it may quote a query of any length. */
export function refuse(text: string): never {
  throw new Refusal(text.slice(0, ERROR_CHARS_MAX));
}

export function unsupported(feature: string): never {
  refuse(`ERR ${feature} is not supported`);
}

/** NaN if the text is no number. */
export function numberOf(text: string): number {
  if (/^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i.test(text)) return Number(text);
  if (!/^[-+]?inf(?:inity)?$/i.test(text)) return Number.NaN;
  return text[0] === "-" ? -Infinity : Infinity;
}

export class WordReader {
  at = 0;
  private readonly words: readonly string[];

  constructor(words: readonly string[]) {
    this.words = words;
  }

  get hasMore(): boolean {
    return this.at < this.words.length;
  }

  /** The next word in upper case, without consuming it. */
  peek(ahead = 0): string {
    return upperText(this.words[this.at + ahead] ?? "");
  }

  /** Consumes the next word if it is this keyword. */
  take(keyword: string): boolean {
    const isNext = this.words[this.at]?.length === keyword.length && this.peek() === keyword;
    if (isNext) this.at++;
    return isNext;
  }

  /** `option` names the option in the error. */
  text(option: string): string {
    return this.words[this.at++] ?? badArgument(option, "Expected an argument, but none provided");
  }

  keyword(option: string): string {
    return upperText(this.text(option));
  }

  number(option: string, min: number, max: number): number {
    const value = numberOf(this.text(option));
    if (Number.isNaN(value)) badArgument(option, WRONG_TYPE);
    if (value < min || value > max) badArgument(option, "Value is outside acceptable bounds");
    return value;
  }

  integer(option: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.number(option, min, max);
    return Number.isInteger(value) ? value : badArgument(option, WRONG_TYPE);
  }

  /** A count, then that many words. */
  list(option: string, limit?: number): string[] {
    const list: string[] = [];
    for (let left = this.integer(option, 0, limit); left > 0; left--) list.push(this.text(option));
    return list;
  }
}

const WRONG_TYPE = "Could not convert argument to expected type";

export function badArgument(option: string, reason: string): never {
  refuse(`Bad arguments for ${option}: ${reason}`);
}
