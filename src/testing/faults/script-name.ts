/** Scripts have no names, so a report calls one by its opening comment, or by its commands. */

const NAME_MAX = 48;
const OPENING_COMMENT = /^(?:#!.*)?\s*--(?:\[=*\[)?[\s-]*(\w.*)/;
const CALL = /call\s*\(\s*["'](\w[\w.]*)["']/g;

export function scriptName(text: string): string {
  const comment = OPENING_COMMENT.exec(text)?.[1]?.replace(/\]=*\].*/, "");
  const commands = new Set(Array.from(text.matchAll(CALL), ([, name]) => name!.toUpperCase()));
  const name = (comment ?? ([...commands].join(", ") || text)).replace(/\s+/g, " ").trim();
  return name.length > NAME_MAX ? `${name.slice(0, NAME_MAX)}…` : name;
}
