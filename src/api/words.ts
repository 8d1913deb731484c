/** The arguments of a command. */
import { kindOf } from "./options.ts";

/** A key or a value; text stands for its UTF-8 bytes. */
export type Text = string | Uint8Array;
/** What `call` takes: numbers stand for their decimal text. */
export type Word = Text | number | bigint;

const WORDS = "a string, a number, a Buffer or a Uint8Array";

/** Throws unless `word` can stand at this index of a request. */
export function checkWord(word: unknown, index: number): void {
  const kind = typeof word;
  if (kind === "string" || kind === "number" || kind === "bigint" || isUint8Array(word)) return;
  throw wrongWord(word, index);
}

export function wrongWord(word: unknown, index: number): TypeError {
  const kind = kindOf(word);
  if (index === 0) return new TypeError(`the command is ${kind}: write call("GET", key)`);
  const list = Array.isArray(word) ? "; spread a list with ..." : "";
  return new TypeError(`argument ${index} is ${kind}: ${WORDS}${list}`);
}

/** A getter of every typed array, whatever its class says of itself. */
function trueGetter<T>(name: string | symbol): (of: object) => T | undefined {
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as object;
  const { get } = Object.getOwnPropertyDescriptor(typedArray, name) as { get(): T | undefined };
  return (of) => get.call(of);
}

const trueName = trueGetter<string>(Symbol.toStringTag);
export const trueLength: (of: object) => number | undefined = trueGetter<number>("length");

/**
 * True for one that was made in another context of `node:vm` too, which is no instance of ours.
 * Neither this nor what is read of it runs code of the caller's.
 */
export function isUint8Array(word: unknown): word is Uint8Array {
  return typeof word === "object" && word !== null && trueName(word) === "Uint8Array";
}

/** A key, and a count if there is one. */
export function countedWords(key: Text, count?: number): Word[] {
  return count === undefined ? [key] : [key, count];
}
