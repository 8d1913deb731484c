/**
 * Errors that depend only on the stored data, such as a wrong type: the same command may succeed on
 * another copy. Some have a code word of their own. The others share "ERR" on the wire, so they are
 * marked where they are defined.
 */

const CODES: ReadonlySet<string> = new Set([
  "WRONGTYPE",
  "BUSYKEY",
  "BUSYGROUP",
  "NOGROUP",
  "INVALIDOBJ",
]);
const texts: Set<string> = new Set();
const templates: (readonly [before: string, after: string])[] = [];

/** Marks a constant. Never call it with text from a request. */
export function dataError(text: string): string {
  texts.add(text);
  return text;
}

/** Like `dataError`, for a message with a name in it. */
export function dataErrorAbout(before: string, after: string): (name: string) => string {
  templates.push([before, after]);
  return (name) => before + name + after;
}

export function isDataError(text: string): boolean {
  if (texts.has(text) || CODES.has(text.split(" ", 1)[0]!)) return true;
  return templates.some(([before, after]) => text.startsWith(before) && text.endsWith(after));
}
