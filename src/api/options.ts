/**
 * Validates callers' options. A mistake throws a TypeError that says what to write instead; nothing
 * is silently ignored.
 */
import { nearest } from "../base/nearest.ts";

/** Describes a value for an error message: "null", "a string", "an Array". */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  const { constructor: maker } = Object(value) as { constructor?: { name?: string } };
  const name = typeof value === "object" ? maker?.name || "object" : typeof value;
  return `${/^(?!ui)[aeiou]/i.test(name) ? "an" : "a"} ${name}`;
}

/** Maps each option's name to whether it is a boolean flag. */
export type OptionKinds = ReadonlyMap<string, boolean>;

/** `words` names the options that take a value, and `flags` the boolean ones. */
export function optionKinds(words: readonly string[], flags: readonly string[]): OptionKinds {
  return new Map([
    ...words.map((name) => [name, false] as const),
    ...flags.map((name) => [name, true] as const),
  ]);
}

/** `example` shows a correct call in error messages: "set(key, value, { EX: 60 })". */
export function checkOptions(options: object, kinds: OptionKinds, example: string): void {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw new TypeError(`options are ${kindOf(options)}: write them as in ${example}`);
  }
  for (const name in options) {
    const isFlag = kinds.get(name);
    if (isFlag === undefined) throw unknownOption(name, kinds, example);
    if (!isFlag) continue;
    const value = (options as Record<string, unknown>)[name];
    if (value !== undefined && typeof value !== "boolean") {
      throw new TypeError(`option ${name} is ${kindOf(value)}: true or false`);
    }
  }
}

function unknownOption(name: string, kinds: OptionKinds, example: string): TypeError {
  const meant = nearest(name, kinds.keys());
  const hint = meant === undefined ? `write them as in ${example}` : `did you mean ${meant}?`;
  return new TypeError(`unknown option ${name}; ${hint}`);
}
