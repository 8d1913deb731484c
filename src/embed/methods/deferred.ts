/**
 * Splits a typed method into its request and the reading of its reply, for callers that get the
 * reply later: transactions, calls that wait, clients of a server.
 *
 * The method runs twice. The first run stops where it would call the store, and the second finds
 * the reply there. So every method calls the store exactly once, and does nothing before that which
 * cannot be done twice.
 */
import type { Caller } from "../caller.ts";
import { textOf } from "../reader.ts";
import { type CommandName, checkWord, nameOf } from "../request.ts";
import type { Word } from "../types.ts";
import { SortMethods } from "./sort.ts";

/** The methods that stand for one command each. */
export type Verb = Exclude<keyof SortMethods, `${string}Iterator`>;

export type Deferred = {
  /** The command's name, then its arguments. */
  readonly words: Word[];
  /**
   * What the method returns for a RESP3 reply whose strings are Buffers and whose maps are Maps.
   */
  result(reply: unknown): unknown;
};

const NO_REPLY = Symbol("no reply yet");

class StandIn {
  words: Word[] = [];
  value: unknown = NO_REPLY;
  readonly reader = {
    text: () => decoded(this.value),
    buffer: () => this.value,
    integer: () => this.value,
    isOk: () => this.value !== null,
    value: (asBuffers: boolean) => (asBuffers ? this.value : decoded(this.value)),
  };

  begin(name: CommandName): void {
    this.words = [nameOf(name)];
  }

  add(word: Word): void {
    checkWord(word, this.words.length);
    this.words.push(word);
  }

  runTimeless(): void {
    if (this.value === NO_REPLY) throw NO_REPLY;
  }

  reply(name: CommandName, asBuffers: boolean, words: readonly Word[]): unknown {
    this.begin(name);
    for (const word of words) this.add(word);
    this.runTimeless();
    return this.reader.value(asBuffers);
  }

  integer(name: CommandName, ...words: Word[]): unknown {
    return this.reply(name, false, words);
  }
}

const standIn = new StandIn();
const methods = new SortMethods(standIn as unknown as Caller);

function run(verb: Verb, args: readonly unknown[], reply: unknown): unknown {
  standIn.value = reply;
  return Reflect.apply(methods[verb], methods, args);
}

/** Throws the method's own TypeError for wrong arguments. */
export function defer(verb: Verb, given: readonly unknown[]): Deferred {
  // An iterator would be empty in the second run.
  const args = given.map((arg) => (isIterator(arg) ? [...arg] : arg));
  try {
    run(verb, args, NO_REPLY);
  } catch (thrown) {
    if (thrown !== NO_REPLY) throw thrown;
    return { words: standIn.words, result: (reply) => run(verb, args, reply) };
  }
  throw new Error(`${verb} did not call the store`);
}

function isIterator(value: unknown): value is IterableIterator<unknown> {
  return typeof (value as Iterator<unknown> | null | undefined)?.next === "function";
}

export function verbs(): Verb[] {
  const names: string[] = [];
  for (let of = SortMethods.prototype; of !== Object.prototype; of = Object.getPrototypeOf(of)) {
    names.push(...Object.getOwnPropertyNames(of));
  }
  return names.filter((name) => name !== "constructor" && !name.endsWith("Iterator")) as Verb[];
}

/** The same reply with text in place of bytes. */
export function decoded(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return textOf(value, 0, value.length);
  if (Array.isArray(value)) return value.map(decoded);
  if (!(value instanceof Map)) return value;
  return new Map(Array.from(value, ([key, entry]) => [decoded(key), decoded(entry)]));
}
