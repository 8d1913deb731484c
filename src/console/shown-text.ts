/** Stored bytes as the page shows them, with the escapes of `escapes.ts`, and the way back. */
import { fromBinary, toBinary } from "../base/bytes.ts";
import { escaped, oneLine, visible } from "./escapes.ts";

export const SHOWN_BYTES = 1024;
export const NOT_TEXT: RegExp = /[\ufffd\x00-\x08\x0e-\x1f]/;

/** How a character beyond ASCII begins in UTF-8. */
const LEAD = /^[\xc2-\xf4][\x80-\xbf]/;
const ESCAPE = /\\x([\da-fA-F]{2})/g;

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
  const byte = (_: string, hex: string): string => String.fromCharCode(Number.parseInt(hex, 16));
  return Buffer.from(toBinary(text).replace(ESCAPE, byte), "latin1");
}

/** The pattern that matches exactly this shown text. */
export function literal(text: string): string {
  return text.replace(/\\(?!x[\da-fA-F]{2})|[*?[\]]/g, "\\$&");
}

/** A pattern for SCAN, as a binary string, in which each `\xNN` matches that byte. */
export function globOf(pattern: string): string {
  return toBinary(pattern).replace(/\\(?:x([\da-fA-F]{2})|.)/gs, (quoted, hex?: string) =>
    hex === undefined ? quoted : `\\${String.fromCharCode(Number.parseInt(hex, 16))}`,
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
