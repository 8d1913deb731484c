/** Selects commands by their name, their keys, their connection or a function. */
import { toBinary } from "../../base/bytes.ts";
import { globMatchText } from "../../base/glob.ts";
import type { CommandSelector, SentCommand } from "../types.ts";

export const SELECTOR_FIELDS: readonly string[] = [
  "command",
  "connectionName",
  "key",
  "when",
  "write",
];

/** What the kit knows of a command beyond what it shows to the test. */
export type Details = {
  readonly isWrite: boolean;
  readonly isHttp: boolean;
  readonly connectionName: string;
  /** The requests that arrived together with it, itself included. Known only during a trial. */
  readonly batch: readonly SentCommand[];
  /** Gives the name of its script. Null for other commands, and for an unknown hash. */
  readonly script: (() => string) | null;
};

export const details: WeakMap<SentCommand, Details> = new WeakMap();

export type Pattern = string | RegExp;

export function checkPattern(name: string, pattern: Pattern | undefined): void {
  if (pattern !== undefined && typeof pattern !== "string" && typeof pattern?.exec !== "function")
    throw new TypeError(`${name} is a pattern as in KEYS, or a regular expression`);
}

export function fits(text: string, pattern: Pattern): boolean {
  if (typeof pattern !== "string") return text.search(pattern) >= 0;
  return globMatchText(toBinary(pattern), toBinary(text), false);
}

/** Clients choose between a script's text and its hash, so EVALSHA counts as EVAL. */
export function nameOf({ command }: SentCommand): string {
  return command.replace(/^EVALSHA/, "EVAL");
}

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
  readonly #conditions: CommandSelector;

  constructor({ command, connectionName, key, when, write }: CommandSelector) {
    const names = command === undefined ? null : [command].flat();
    if (names?.some((name) => typeof name !== "string"))
      throw new TypeError("command is a name, or a list of names");
    checkPattern("key", key);
    checkPattern("connectionName", connectionName);
    if (when !== undefined && typeof when !== "function") throw new TypeError("when is a function");
    if (write !== undefined && typeof write !== "boolean")
      throw new TypeError("write is true or false");
    this.names = names?.map((name) => name.toUpperCase().replace("|", " ")) ?? null;
    this.#conditions = { connectionName, key, when, write };
  }

  /** Like `matches`, but without calling the test's function. */
  mayMatch(sent: SentCommand): boolean {
    const { connectionName, key, write } = this.#conditions;
    const known = details.get(sent)!;
    const isNamed = (name: string): boolean =>
      sent.command === name || nameOf(sent) === name || sent.command.startsWith(`${name} `);
    return (
      (this.names === null || this.names.some(isNamed)) &&
      (write === undefined || write === known.isWrite) &&
      (connectionName === undefined || fits(known.connectionName, connectionName)) &&
      (key === undefined || sent.keys.some((each) => fits(each, key)))
    );
  }

  matches(sent: SentCommand): boolean {
    const { when } = this.#conditions;
    return this.mayMatch(sent) && (when === undefined || Boolean(when(sent)));
  }
}

const BATCH_SHOWN = 6;
const KEYS_SHOWN = 3;

/** A command on one line, for an error message. A script has its name, and its first keys. */
export function showCommand(sent: SentCommand): string {
  const { args, command, keys } = sent;
  const word = (text: string): string => (/^[!-~]+$/.test(text) ? text : JSON.stringify(text));
  const script = details.get(sent)!.script?.() ?? "unknown script";
  const firstKeys = keys.length > KEYS_SHOWN ? [keys[0]!, "..."] : keys;
  const [head, words] = command.startsWith("EVAL")
    ? [`${command} (${script})`, firstKeys]
    : [command, args];
  const line = [head, ...words.slice(0, 20).map((arg) => word(arg.slice(0, 100)))].join(" ");
  return line.length > 100 ? `${line.slice(0, 100)}…` : line;
}

export function showBatch(batch: readonly SentCommand[]): string {
  const shown = batch.slice(0, BATCH_SHOWN).map(showCommand).join("; ");
  return batch.length > BATCH_SHOWN ? `${shown}; and ${batch.length - BATCH_SHOWN} more` : shown;
}
