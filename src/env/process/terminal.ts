/** What a command-line tool has of its process: words, standard streams, a person at a keyboard. */

import { closeSync, fsyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { toBinary } from "../../base/bytes.ts";

export type Terminal = {
  readonly words: readonly string[];
  /** True if a person types the input, and if one reads the output. */
  readonly isTyped: boolean;
  readonly isShown: boolean;
  variable(name: string): string | undefined;
  /** Text is a binary string: one character per byte. */
  print(text: string): void;
  complain(text: string): void;
  /** All of standard input. */
  input(): Promise<Buffer>;
  /** Standard input as it comes. */
  chunks(): AsyncIterable<Buffer>;
  /** Lines of standard input as binary strings, as they come. */
  lines(): AsyncIterable<string>;
  /** Asks a person for lines until `answer` says that it is over, or the input ends. */
  converse(
    prompt: () => string,
    complete: (line: string) => string[],
    answer: (line: string) => Promise<boolean>,
  ): Promise<void>;
  sleep(ms: number): Promise<void>;
  /** Asks for one line, on standard error. The answer is empty if the input ends. */
  question(prompt: string, isSecret: boolean): Promise<string>;
  /** From now on Ctrl-C and SIGTERM call `run` and do not end the process. */
  onInterrupt(run: () => void): void;
  readFile(path: string | URL): Buffer;
  /** Returns when the bytes are on disk. Position 0 makes the file, which must not exist. */
  writeFile(path: string, position: number, bytes: Uint8Array): void;
  /** Sets the exit code. */
  exit(code: number): void;
  /** Ends the process at once. */
  abort(code: number): void;
};

const LF = 10;

async function* inputLines(): AsyncGenerator<string> {
  let parts: Buffer[] = [];
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    let from = 0;
    for (let at = chunk.indexOf(LF); at >= 0; at = chunk.indexOf(LF, from)) {
      parts.push(chunk.subarray(from, at));
      yield Buffer.concat(parts).toString("latin1");
      parts = [];
      from = at + 1;
    }
    parts.push(chunk.subarray(from));
  }
  const last = Buffer.concat(parts);
  if (last.length > 0) yield last.toString("latin1");
}

async function converse(
  prompt: () => string,
  complete: (line: string) => string[],
  answer: (line: string) => Promise<boolean>,
): Promise<void> {
  const { createInterface } = process.getBuiltinModule("node:readline");
  const lines = createInterface({
    input: process.stdin,
    output: process.stdout,
    completer: (line: string) => [complete(line), line],
    removeHistoryDuplicates: true,
  });
  // Also in the middle of a command that never ends, such as MONITOR.
  lines.on("SIGINT", () => process.exit(0));
  lines.setPrompt(prompt());
  lines.prompt();
  for await (const line of lines) {
    if (!(await answer(toBinary(line)))) break;
    lines.setPrompt(prompt());
    lines.prompt();
  }
  lines.close();
}

function question(prompt: string, isSecret: boolean): Promise<string> {
  // Without an output, readline echoes nothing.
  const output = isSecret ? undefined : process.stderr;
  const { createInterface } = process.getBuiltinModule("node:readline");
  const lines = createInterface({ input: process.stdin, output, terminal: true });
  if (isSecret) process.stderr.write(prompt);
  return new Promise((resolve) => {
    lines.on("close", () => resolve(""));
    lines.question(prompt, (answer) => {
      if (isSecret) process.stderr.write("\n");
      resolve(answer);
      lines.close();
    });
  });
}

function writeFile(path: string, position: number, bytes: Uint8Array): void {
  const file = openSync(path, position === 0 ? "wx" : "r+", 0o600);
  try {
    for (let at = 0; at < bytes.length;) {
      at += writeSync(file, bytes, at, bytes.length - at, position + at);
    }
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** npx passes on a Ctrl-C that the terminal has sent to both of them: the two count as one. */
const SAME_INTERRUPT_MS = 200;

function onInterrupt(run: () => void): void {
  let lastMs = -Infinity;
  const heard = (): void => {
    if (performance.now() - lastMs < SAME_INTERRUPT_MS) return;
    lastMs = performance.now();
    run();
  };
  process.on("SIGINT", heard).on("SIGTERM", heard);
}

export function systemTerminal(words: readonly string[]): Terminal {
  // Whoever reads the output may stop early, as `head` does.
  process.stdout.on("error", () => process.exit(0));
  return {
    words,
    isTyped: process.stdin.isTTY === true,
    isShown: process.stdout.isTTY === true,
    variable: (name) => process.env[name],
    print: (text) => void process.stdout.write(text, "latin1"),
    complain: (text) => void process.stderr.write(text, "latin1"),
    async input() {
      const parts: Buffer[] = [];
      for await (const chunk of process.stdin as AsyncIterable<Buffer>) parts.push(chunk);
      return Buffer.concat(parts);
    },
    chunks: () => process.stdin,
    lines: inputLines,
    converse,
    question,
    onInterrupt,
    readFile: (path) => readFileSync(path),
    writeFile,
    abort: (code) => process.exit(code),
    sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    exit(code) {
      process.exitCode = code;
    },
  };
}
