/**
 * How stored text appears on the page. Different text looks different: whatever could not be seen
 * becomes `\xNN`, and so does a backslash that would read as such an escape. The program and the
 * page share this.
 */

const FALSE_ESCAPE = /\\(?=x[\da-fA-F]{2})/g;
const ESCAPE = /\\x[\da-fA-F]{2}/g;
/** Joiners, selectors and marks belong to scripts and emoji, but after ASCII they make twins. */
const UNSEEN =
  /^[ \n]|[ \n]$| (?=\n)|(?<![^\0-\x7f])[\p{Join_C}\p{M}]|(?![ \n\p{Join_C}\p{M}])[\p{C}\p{Z}\p{DI}]/gu;
/** Scripts in which a joiner or selector changes nothing that one can see. */
const UNJOINED =
  /(?<=[\p{sc=Latn}\p{sc=Grek}\p{sc=Cyrl}\p{sc=Hani}\p{sc=Hira}\p{sc=Kana}\p{sc=Hang}])\p{DI}+/gu;
/** A character with the marks, or the Korean vowels and finals, that can merge with it. */
const CLUSTER = /(.)([\p{M}\u1160-\u11ff]*)/gsu;

const ESCAPES = Array.from({ length: 256 }, (_, n) => `\\x${n.toString(16).padStart(2, "0")}`);
const UTF8 = new TextEncoder();

/** Every byte of a binary string as an escape. */
export function escaped(binary: string): string {
  let text = "";
  for (let i = 0; i < binary.length; i++) text += ESCAPES[binary.charCodeAt(i)];
  return text;
}

/** The only reader of escapes. It makes each one the byte that it names, in a binary string. */
export function unescaped(binary: string): string {
  return binary.replace(ESCAPE, (escape) =>
    String.fromCharCode(Number.parseInt(escape.slice(2), 16)),
  );
}

/** The text that a shown text stands for. Throws a URIError if its bytes are not UTF-8. */
export function textShown(shown: string): string {
  return shown.replace(RegExp(`(?:${ESCAPE.source})+`, "g"), (run) =>
    decodeURIComponent(escaped(unescaped(run)).replaceAll("\\x", "%")),
  );
}

function escapedText(text: string): string {
  return Array.from(UTF8.encode(text), (byte) => ESCAPES[byte]).join("");
}

/** Of the spellings that Unicode draws alike, only the composed one (NFC) is drawn. */
function withoutTwins(text: string): string {
  const isComposed = (part: string): boolean => part.normalize() === part;
  if (isComposed(text)) return text;
  return text.replace(CLUSTER, (cluster, base: string, marks: string) => {
    if (isComposed(cluster)) return cluster;
    return isComposed(base) ? base + escapedText(marks) : escapedText(cluster);
  });
}

/** For a binary string, `decode` makes text of it, with escapes for the bytes that are none. */
export function visible(text: string, decode: (binary: string) => string = String): string {
  return withoutTwins(decode(text.replace(FALSE_ESCAPE, "\\x5c")))
    .replace(UNJOINED, escapedText)
    .replace(UNSEEN, escapedText);
}

export function oneLine(shown: string): string {
  return shown.replaceAll("\n", "\\x0a");
}

export function visibleLine(text: string): string {
  return oneLine(visible(text));
}
