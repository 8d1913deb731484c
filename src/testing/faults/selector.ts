/** Selects commands by their name, their keys or a function. */
import { toBinary } from "../../base/bytes.ts";
import { globMatchText } from "../../base/glob.ts";
import type { CommandSelector, SentCommand } from "../types.ts";

export const SELECTOR_FIELDS: readonly string[] = ["command", "key", "when"];

/** Throws unless `given` is an object with no other fields than these. */
export function checkFields(method: string, given: unknown, fields: readonly string[]): void {
  if (typeof given !== "object" || given === null)
    throw new TypeError(`${method}() takes an object with some of: ${fields.join(", ")}`);
  const other = Object.keys(given).find((name) => !fields.includes(name));
  if (other !== undefined)
    throw new TypeError(`${method}() has no option ${other}, only: ${fields.join(", ")}`);
}

export class Selector {
  /** In upper case; null for any command. */
  readonly names: readonly string[] | null;
  readonly #key: CommandSelector["key"];
  readonly #when: CommandSelector["when"];

  constructor({ command, key, when }: CommandSelector) {
    const names = command === undefined ? null : [command].flat();
    if (names?.some((name) => typeof name !== "string"))
      throw new TypeError("command is a name, or a list of names");
    if (key !== undefined && typeof key !== "string" && typeof key?.exec !== "function")
      throw new TypeError("key is a pattern as in KEYS, or a regular expression");
    if (when !== undefined && typeof when !== "function") throw new TypeError("when is a function");
    this.names = names?.map((name) => name.toUpperCase().replace("|", " ")) ?? null;
    this.#key = key;
    this.#when = when;
  }

  /** Like `matches`, but without calling the test's function. */
  mayMatch({ command, keys }: SentCommand): boolean {
    const pattern = this.#key;
    const isNamed = (name: string): boolean => command === name || command.startsWith(`${name} `);
    if (this.names?.some(isNamed) === false) return false;
    if (pattern === undefined) return true;
    return keys.some((key) =>
      typeof pattern === "string"
        ? globMatchText(toBinary(pattern), toBinary(key), false)
        : key.search(pattern) >= 0,
    );
  }

  matches(sent: SentCommand): boolean {
    return this.mayMatch(sent) && (this.#when === undefined || Boolean(this.#when(sent)));
  }
}

/** A command on one line, for an error message. */
export function showCommand({ args, command }: SentCommand): string {
  const word = (text: string): string => (/^[!-~]+$/.test(text) ? text : JSON.stringify(text));
  const line = [command, ...args.slice(0, 20).map((arg) => word(arg.slice(0, 100)))].join(" ");
  return line.length > 100 ? `${line.slice(0, 100)}…` : line;
}
