/** How stored bytes appear on the page. */

export const SHOWN_BYTES = 1024;
export const NOT_TEXT: RegExp = /[\ufffd\x00-\x08\x0e-\x1f]/;

/** At most `limit` bytes, and fewer if the cut would fall into a character of UTF-8. */
export function headOf(bytes: Buffer, limit: number): Buffer {
  const isInside = (at: number): boolean => (bytes[at] ?? 0) >> 6 === 0b10;
  let end = limit;
  while (end > limit - 3 && isInside(end)) end--;
  return bytes.subarray(0, isInside(end) ? limit : end);
}

/** Text as it is, anything else with \x escapes. */
export function shown(bytes: Buffer, limit: number = SHOWN_BYTES): string {
  const head = headOf(bytes, limit);
  const text = NOT_TEXT.test(head.toString())
    ? head
        .toString("latin1")
        .replace(/[^ -~]/g, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`)
    : head.toString();
  return bytes.length > limit ? `${text}…` : text;
}

/** Undoes the \x escapes of printable UTF-8 in a quoted text. Both are binary strings. */
export function withUtf8(quoted: string): string {
  return quoted.replace(/\\\\|(?:\\x[89a-f][0-9a-f])+/g, (escapes) => {
    if (escapes === "\\\\") return escapes;
    const bytes = Buffer.from(escapes.replaceAll("\\x", ""), "hex");
    // U+200D joins the parts of an emoji.
    return /\ufffd|(?!\u200d)\p{C}/u.test(bytes.toString()) ? escapes : bytes.toString("latin1");
  });
}
