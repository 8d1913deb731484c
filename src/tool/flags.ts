/**
 * The command line of `zerohop cluster VERB` and `zerohop console`, and the flags that they share.
 */

import { nearest } from "../base/nearest.ts";
import type { Access } from "../client/peers.ts";
import { scanArguments } from "../env/process/arguments.ts";
import type { Terminal } from "../env/process/terminal.ts";

/** A request that was turned down before anything changed. */
export class Refusal extends Error {
  /** What the user can do about it. */
  readonly advice: string;

  constructor(reason: string, advice: string) {
    super(reason);
    this.advice = advice;
  }
}

/** A name that ends in "=" takes a value. */
export const ACCESS_FLAGS: readonly string[] = ["user=", "tls", "ca=", "cert=", "key=", "map="];

export class Flags {
  /** The words that are no flags. */
  readonly words: string[] = [];
  readonly #values = new Map<string, string[]>();
  readonly #program: string;

  constructor(program: string, words: readonly string[], known: readonly string[]) {
    this.#program = program;
    const valueNames = known.filter((name) => name.endsWith("=")).map((name) => name.slice(0, -1));
    for (const { name, value: given, word } of scanArguments(words, valueNames)) {
      if (name === undefined) {
        this.words.push(word);
      } else if (known.includes(`${name}=`)) {
        const value = given ?? this.refuse(`--${name} needs a value.`);
        this.#values.set(name, [...this.all(name), value]);
      } else if (known.includes(name)) {
        if (given !== undefined) this.refuse(`--${name} takes no value.`);
        this.#values.set(name, []);
      } else {
        const near = nearest(
          name,
          known.map((each) => each.replace("=", "")),
        );
        this.refuse(`unknown option ${word}.${near ? ` Did you mean --${near}?` : ""}`);
      }
    }
  }

  refuse(reason: string): never {
    throw new Refusal(reason, `See: zerohop ${this.#program} --help`);
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  all(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  text(name: string): string | undefined {
    return this.all(name).at(-1);
  }

  count(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    return /^\d+$/.test(text) ? Number(text) : this.refuse(`--${name} ${text} is no whole number.`);
  }

  /** The values of a flag that looks like `--map A=B`. */
  pairs(name: string): [string, string][] {
    return this.all(name).map((text) => {
      const [, a, b] =
        /^(.+)=(.+)$/.exec(text) ?? this.refuse(`--${name} ${text} is not like A=B.`);
      return [a!, b!];
    });
  }
}

/** How to reach the servers, without the password. */
export function accessOf(flags: Flags, terminal: Terminal): Access {
  const given = ["ca", "cert", "key"].filter((name) => flags.has(name));
  const files = given.map((name) => [name, terminal.readFile(flags.text(name)!)]);
  return {
    username: flags.text("user"),
    tls: flags.has("tls") || files.length > 0 ? Object.fromEntries(files) : undefined,
    addressMap: Object.fromEntries(flags.pairs("map")),
  };
}
