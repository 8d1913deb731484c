/**
 * The command line in redis-server's syntax: `[file] [--name value ...] ... [-]`. Options become
 * lines of a configuration file; `load` reads them after all else.
 */
import { lowerText } from "../base/bytes.ts";
import { quote, splitWords } from "./quoting.ts";

export type CommandLine = { file: string | null; stdin: boolean; settings: string[] };

export function parseCommandLine(argv: readonly string[]): CommandLine {
  const first = argv[0];
  const file = first === undefined || first.startsWith("-") ? null : first;
  const reader = new OptionReader();
  let stdin = false;
  for (let i = file === null ? 0 : 1; i < argv.length; i++) {
    const word = argv[i]!;
    if (word === "-" && (i === 0 || i === argv.length - 1)) stdin = true;
    else reader.add(word, argv[i + 1]);
  }
  return { file, stdin, settings: reader.lines };
}

class OptionReader {
  readonly lines: string[] = [];
  /** The name that was last given has no value yet, so the next word is one, even "--x". */
  #needsValue = false;

  add(word: string, next: string | undefined): void {
    if (!this.#needsValue && word.startsWith("--")) {
      this.#addName(word, next);
    } else {
      const value = quote(word);
      const last = this.lines.pop();
      this.lines.push(last === undefined ? value : `${last} ${value}`);
      this.#needsValue = false;
    }
  }

  /** `word` may hold its value too: "--port 6380". It is not quoted, as in Redis. */
  #addName(word: string, next: string | undefined): void {
    const bare = splitWords(word)?.length === 1;
    // An empty list may be left out of a generated command line: --save --port 6380.
    const empty = lowerText(word) === "--save" && (next === undefined || next.startsWith("--"));
    this.lines.push(word.slice(2) + (bare && empty ? ' ""' : ""));
    this.#needsValue = bare && !empty;
  }
}
