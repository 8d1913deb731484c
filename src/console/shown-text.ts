/** Stored bytes as the page shows them, with the escapes of `escapes.ts`, and the way back. */
import { fromBinary, toBinary } from "../base/bytes.ts";
import { escaped, oneLine, unescaped, visible } from "./escapes.ts";

export const SHOWN_BYTES = 1024;
export const NOT_TEXT: RegExp = /[\ufffd\x00-\x08\x0e-\x1f]/;

/** How a character beyond ASCII begins in UTF-8. */
const LEAD = /^[\xc2-\xf4][\x80-\xbf]/;
const BYTE = String.raw`\\x[\da-fA-F]{2}`;
/** In a pattern's brackets: a range with its two ends, or else one byte. */
const CLASS_ITEM = new RegExp(String.raw`(${BYTE}|[^\]\\])-(${BYTE}|.)|${BYTE}|\\.|[^\]]`, "gs");
const PATTERN_PART = new RegExp(String.raw`(\[\^?)((?:${CLASS_ITEM.source})*)|${BYTE}|\\.`, "gs");

/** At most `limit` bytes, and fewer if the cut would fall into a character of UTF-8. */
export function headOf(bytes: Buffer, limit: number): Buffer {
  const isInside = (at: number): boolean => (bytes[at] ?? 0) >> 6 === 0b10;
  let end = limit;
  while (end > limit - 3 && isInside(end)) end--;
  return bytes.subarray(0, isInside(end) ? limit : end);
}

/** For a place that has room for several lines. */
export function shown(bytes: Buffer, limit: number = SHOWN_BYTES): string {
  const text = visible(headOf(bytes, limit).toString("latin1"), (binary) =>
    binary.replace(/[\x80-\xff]+/g, (run) => {
      const decoded = LEAD.test(run) ? fromBinary(run) : "";
      return decoded !== "" && toBinary(decoded) === run ? decoded : escaped(run);
    }),
  );
  return bytes.length > limit ? `${text}…` : text;
}

export function shownLine(bytes: Buffer, limit: number = SHOWN_BYTES): string {
  return oneLine(shown(bytes, limit));
}

/** The bytes that a visitor means by a text as the page shows it. */
export function bytesShown(text: string): Buffer {
  return Buffer.from(unescaped(toBinary(text)), "latin1");
}

/** The pattern that matches exactly this shown text. */
export function literal(text: string): string {
  return text.replace(/\\(?!x[\da-fA-F]{2})|[*?[\]]/g, "\\$&");
}

function quotedByte(part: string): string {
  const byte = unescaped(part);
  return byte === part ? part : `\\${byte}`;
}

/** A quoted byte cannot begin a range, so this lists the bytes. Servers order them as signed. */
function spelledOut(from: string, to: string): string {
  const ends = [from, to].map((end) => (unescaped(end).charCodeAt(0) << 24) >> 24);
  let bytes = "";
  for (let n = Math.min(...ends); n <= Math.max(...ends); n++)
    bytes += `\\${String.fromCharCode(n & 0xff)}`;
  return bytes;
}

/** A pattern for the server, as a binary string, in which each `\xNN` stands for that byte. */
export function globOf(pattern: string): string {
  const itemOf = (item: string, from?: string, to?: string): string =>
    from === undefined ? quotedByte(item) : spelledOut(from, to!);
  return toBinary(pattern).replace(PATTERN_PART, (part, opening?: string, items?: string) =>
    opening === undefined ? quotedByte(part) : opening + items!.replace(CLASS_ITEM, itemOf),
  );
}

/** Undoes the \x escapes of visible UTF-8 in a quoted text. Both are binary strings. */
export function withUtf8(quoted: string): string {
  return quoted.replace(/\\\\|(?:\\x[89a-f][0-9a-f])+/g, (escapes) => {
    if (escapes === "\\\\") return escapes;
    const bytes = bytesShown(escapes);
    return toBinary(shown(bytes, bytes.length));
  });
}

/** A line of MONITOR, whose words the server has quoted. */
export function shownQuoted(binary: string): string {
  const head = fromBinary(withUtf8(binary));
  return head.length > SHOWN_BYTES ? `${head.slice(0, SHOWN_BYTES).toWellFormed()}…` : head;
}
