/** Indents JSON. It moves tokens and parses none, so long numbers and repeated names stay. */
const TOKENS = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const DEPTH_MAX = 32;

function isJson(text: string): boolean {
  try {
    return typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}

/** Other text is returned as it is. */
export function indented(text: string): string {
  if (!isJson(text)) return text;
  let depth = 0;
  const line = (): string => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  const spaced = (token: string): string => {
    if (token === "{" || token === "[") depth++;
    else if (token === "}" || token === "]") depth--;
    if (token === "}" || token === "]") return line() + token;
    if (token === "{" || token === "[" || token === ",") return token + line();
    return token === ":" ? ": " : token;
  };
  return (text.match(TOKENS) ?? []).map(spaced).join("");
}
