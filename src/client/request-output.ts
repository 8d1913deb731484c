/** The requests that a connection has yet to send. */
import { RequestText } from "../protocol/request-text.ts";

/** Up to this length, a loop is cheaper than a call into Node. */
const SHORT_CHARS_MAX = 24;
/** With its length before it, and the ends of both lines. */
const SHORT_BYTES_MAX: number = SHORT_CHARS_MAX + 7;
const DOLLAR = 36;
const ZERO = 48;
const CR = 13;
const LF = 10;

export class RequestOutput extends RequestText {
  /**
   * Appends the words from `from` on, as long as they are short ASCII or numbers and fit the
   * buffer. Returns the place of the first that is left.
   */
  shortWords(words: readonly unknown[], from: number): number {
    const { bytes } = this;
    const lastAt = bytes.length - SHORT_BYTES_MAX;
    let end = this.length;
    let i = from;
    for (; i < words.length && end <= lastAt; i++) {
      const given = words[i];
      const word = typeof given === "number" ? `${given}` : given;
      if (typeof word !== "string") break;
      const { length } = word;
      if (length > SHORT_CHARS_MAX) break;
      let at = end;
      bytes[at++] = DOLLAR;
      if (length >= 10) bytes[at++] = ZERO + ((length / 10) | 0);
      bytes[at++] = ZERO + (length % 10);
      bytes[at++] = CR;
      bytes[at++] = LF;
      let all = 0;
      for (let k = 0; k < length; k++) all |= bytes[at++] = word.charCodeAt(k);
      if (all > 127) break;
      bytes[at] = CR;
      bytes[at + 1] = LF;
      end = at + 2;
    }
    this.length = end;
    this.missing -= i - from;
    return i;
  }
}
