/** Splits a command line with Node's parser. What is known or allowed is up to the caller. */
import { parseArgs } from "node:util";

export type Argument = {
  /** As it was given. */
  readonly word: string;
  /** Without dashes; undefined for a positional argument. */
  readonly name: string | undefined;
  readonly value: string | undefined;
};

/** `valueNames` are the options that take a value. One dash is as good as two. */
export function scanArguments(words: readonly string[], valueNames: readonly string[]): Argument[] {
  const { tokens } = parseArgs({
    args: words.map((word) => word.replace(/^-(?=[^-=])/, "--")),
    options: Object.fromEntries(valueNames.map((name) => [name, { type: "string" }] as const)),
    strict: false,
    tokens: true,
  });
  return tokens.flatMap((token): Argument[] => {
    const word = words[token.index]!;
    if (token.kind === "option-terminator") return [];
    if (token.kind === "positional") return [{ word, name: undefined, value: undefined }];
    const value = token.inlineValue === false ? words[token.index + 1] : token.value;
    return [{ word, name: token.name, value }];
  });
}
