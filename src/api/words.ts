/** The arguments of a command. */
import { kindOf } from "./options.ts";

/** A key, or other bytes. Strings are stored as UTF-8. */
export type Text = string | Uint8Array;
/** A value, element, field or member. A number is stored as its decimal string. */
export type Value = Text | number | bigint;
/**
 * The last arguments of a method: any number of items, or one array of them. An array beside other
 * items throws.
 */
export type Many<Item> = (Item | readonly Item[])[];
/** An argument of `call`. Numbers are sent as decimal strings, integers with all digits. */
export type Word = Text | number | bigint;

const WORDS = "a string, a number, a Buffer or a Uint8Array";

/** Throws unless `word` is a valid argument. `index` is its position, for the error message. */
export function checkWord(word: unknown, index: number): void {
  const kind = typeof word;
  if (kind === "string" || kind === "number" || kind === "bigint" || isUint8Array(word)) return;
  throw wrongWord(word, index);
}

/** A number's text has at most 17 digits of its own, so a larger integer goes as a bigint. */
export function exactNumber(number: number): number | bigint {
  const isLarge = Math.abs(number) > Number.MAX_SAFE_INTEGER && Number.isFinite(number);
  return isLarge ? BigInt(number) : number;
}

/**
 * Like `checkWord`, for a call that is sent later or again. Returns a copy of bytes, since the
 * caller may reuse them.
 */
export function fixedWord(word: unknown, index: number): Word {
  if (typeof word === "string" || typeof word === "bigint") return word;
  if (typeof word === "number") return exactNumber(word);
  if (!isUint8Array(word)) throw wrongWord(word, index);
  const copy = Buffer.allocUnsafe(trueLength(word)!);
  if (copy.length > 0) copy.set(word);
  return copy;
}

/** Applies `fixedWord` to a whole command, in place. */
export function fixedWords(words: Word[]): Word[] {
  if (words.length === 0) throw new TypeError("a call needs the name of a command");
  for (let i = 0; i < words.length; i++) words[i] = fixedWord(words[i], i);
  return words;
}

export function wrongWord(word: unknown, index: number): TypeError {
  const kind = kindOf(word);
  if (index === 0) return new TypeError(`the command is ${kind}: write call("GET", key)`);
  const list = Array.isArray(word) ? "; spread a list with ..." : "";
  return new TypeError(`argument ${index} is ${kind}: ${WORDS}${list}`);
}

/** Returns a built-in getter of typed arrays, bypassing any override in a subclass. */
function trueGetter<T>(name: string | symbol): (of: object) => T | undefined {
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as object;
  const { get } = Object.getOwnPropertyDescriptor(typedArray, name) as { get(): T | undefined };
  return (of) => get.call(of);
}

const trueName = trueGetter<string>(Symbol.toStringTag);
export const trueLength: (of: object) => number | undefined = trueGetter<number>("length");

/**
 * Also true for a Uint8Array from another `node:vm` context, where `instanceof` fails. Neither this
 * check nor reading the array runs the caller's code.
 */
export function isUint8Array(word: unknown): word is Uint8Array {
  return typeof word === "object" && word !== null && trueName(word) === "Uint8Array";
}

/** The items of a `Many`. An array beside other arguments is left for `checkWord` to refuse. */
export function listOf<Item extends Word>(
  items: readonly (Item | readonly Item[])[],
): readonly Item[] {
  return items.length === 1 && Array.isArray(items[0]) ? items[0] : (items as Item[]);
}

/** Like `listOf`, for items that are tuples. */
export function tuplesOf<Item extends readonly [Word, ...unknown[]]>(
  items: Many<Item>,
): readonly Item[] {
  const first: unknown = items[0];
  const isList = items.length === 1 && Array.isArray(first) && first.every(Array.isArray);
  return (isList ? items[0] : items) as readonly Item[];
}

/** For an argument that should be an array: a lone string must not be read as its characters. */
function arrayOf<Item>(items: readonly Item[]): readonly Item[] {
  return typeof items === "string" || isUint8Array(items) ? [items as Item] : items;
}

/** A count, then the items. */
export function countedList(items: readonly Word[]): Word[] {
  return [arrayOf(items).length, ...arrayOf(items)];
}

export function keyAndList(key: Text, ...items: Many<Word>): Word[] {
  const list = listOf(items);
  const words = new Array<Word>(1 + list.length);
  words[0] = key;
  for (let i = 0; i < list.length; i++) words[i + 1] = list[i]!;
  return words;
}

/** A key, and a count if there is one. */
export function countedWords(key: Text, count?: number): Word[] {
  return count === undefined ? [key] : [key, count];
}

/** The whole command for `runScript`. */
export function scriptWords(source: string, keys: readonly Text[], args: readonly Word[]): Word[] {
  if (!Array.isArray(keys) || !Array.isArray(args))
    throw new TypeError('keys and args are arrays: runScript(source, ["key"], [1])');
  const words = new Array<Word>(3 + keys.length + args.length);
  words[0] = "EVAL";
  words[1] = source;
  words[2] = keys.length;
  for (let i = 0; i < keys.length; i++) words[3 + i] = keys[i]!;
  for (let i = 0; i < args.length; i++) words[3 + keys.length + i] = args[i]!;
  return words;
}
