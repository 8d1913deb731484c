/**
 * The words of `redis.call` as the arguments of a command. They lie one after another in a buffer
 * that serves every call of a thread.
 */

import { tryBytes } from "../base/allocate.ts";
import { Args } from "../base/args.ts";
import { writeLatin1 } from "../base/bytes.ts";
import { formatDouble } from "../base/double.ts";
import type { LuaValue } from "../lua/table.ts";

const INITIAL_BYTES = 1024;
/** A larger buffer is given up after the call that needed it. */
const KEPT_BYTES: number = 64 * 1024;

const NO_WORDS = "Please specify at least one argument for this redis lib call";
const WRONG_TYPE = "Lua redis lib command arguments must be strings or integers";

export class CallWords {
  readonly args: Args = new Args();

  constructor() {
    this.#allocate(INITIAL_BYTES);
  }

  /** Sets `args`. Returns what is wrong with the words, without an error code, or undefined. */
  fill(words: readonly LuaValue[]): string | undefined {
    if (words.length === 0) return NO_WORDS;
    const { args } = this;
    args.reserve(words.length);
    args.count = words.length;
    args.named = undefined;
    args.isPlaced = false;
    let at = 0;
    for (let i = 0; i < words.length; i++) {
      const text = wordOf(words[i]);
      if (text === undefined) return WRONG_TYPE;
      if (at + text.length > args.buffer.length) this.#grow(at, at + text.length);
      args.start[i] = at;
      at = writeLatin1(args.buffer, at, text);
      args.end[i] = at;
    }
    return undefined;
  }

  /** Gives up what only a large call needed. */
  shrink(): void {
    if (this.args.buffer.length > KEPT_BYTES) this.#allocate(INITIAL_BYTES);
    this.args.shrink();
  }

  #grow(used: number, bytes: number): void {
    const { buffer } = this.args;
    this.#allocate(Math.max(bytes, buffer.length * 2));
    this.args.buffer.set(buffer.subarray(0, used));
  }

  #allocate(bytes: number): void {
    const { args } = this;
    const buffer = tryBytes(bytes);
    // The script sees it as "not enough memory".
    if (buffer === null) throw new RangeError("Array buffer allocation failed");
    args.buffer = buffer;
    args.view = new DataView(args.buffer.buffer);
  }
}

/** A number is written in full where it is a whole one, and in as few digits as it needs. */
function wordOf(word: LuaValue): string | undefined {
  if (typeof word === "string") return word;
  if (typeof word !== "number") return undefined;
  return word === 0 ? "0" : formatDouble(word);
}
