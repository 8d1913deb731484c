/**
 * How stored text appears on the page. Different text looks different: whatever could not be seen
 * becomes `\xNN`, and so does a backslash that would read as such an escape. The program and the
 * page share this.
 */

const FALSE_ESCAPE = /\\(?=x[\da-fA-F]{2})/g;
/** Joiners, selectors and marks belong to scripts and emoji, but after ASCII they make twins. */
const UNSEEN =
  /^[ \n]|[ \n]$| (?=\n)|(?<![^\0-\x7f])[\p{Join_C}\p{M}]|(?![ \n\p{Join_C}\p{M}])[\p{C}\p{Z}\p{DI}]/gu;

const ESCAPES = Array.from({ length: 256 }, (_, n) => `\\x${n.toString(16).padStart(2, "0")}`);
const UTF8 = new TextEncoder();

/** Every byte of a binary string as an escape. */
export function escaped(binary: string): string {
  let text = "";
  for (let i = 0; i < binary.length; i++) text += ESCAPES[binary.charCodeAt(i)];
  return text;
}

/** For a binary string, `decode` makes text of it, with escapes for the bytes that are none. */
export function visible(text: string, decode: (binary: string) => string = String): string {
  return decode(text.replace(FALSE_ESCAPE, "\\x5c")).replace(UNSEEN, (one) =>
    escaped(one < "\x80" ? one : String.fromCharCode(...UTF8.encode(one))),
  );
}

export function oneLine(shown: string): string {
  return shown.replaceAll("\n", "\\x0a");
}

export function visibleLine(text: string): string {
  return oneLine(visible(text));
}
