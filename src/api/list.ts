/** List methods. Indexes start at 0, and negative ones count from the end. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import {
  countedList,
  countedWords,
  keyAndList,
  type Many,
  type Text,
  type Value,
  type Word,
} from "./words.ts";

const LPOS_OPTIONS = optionKinds(["RANK", "COUNT", "MAXLEN"], []);

/** An end of a list. */
export type ListEnd = "LEFT" | "RIGHT";

export type LposOptions = {
  /** The match to start with: 2 skips the first. A negative rank searches from the tail. */
  RANK?: number | undefined;
  /** Return up to this many indexes; 0 returns all. */
  COUNT?: number | undefined;
  /** Compare at most this many elements. */
  MAXLEN?: number | undefined;
};

/** The elements that `lmpop` removed, and the key of their list. */
export type PoppedElements<Element> = { key: Element; elements: Element[] };

export interface ListMethods {
  /** Prepends elements, one after another. Returns the new length. */
  lpush(key: Text, ...elements: Many<Value>): number;

  /** Appends elements. Returns the new length. */
  rpush(key: Text, ...elements: Many<Value>): number;

  /** Like `lpush`, but does nothing and returns 0 if the key is missing. */
  lpushx(key: Text, ...elements: Many<Value>): number;

  /** Like `rpush`, but does nothing and returns 0 if the key is missing. */
  rpushx(key: Text, ...elements: Many<Value>): number;

  /** Removes and returns the first element, or null if the key is missing. */
  lpop(key: Text): string | null;

  /** Removes and returns up to `count` elements from the head. */
  lpop(key: Text, count: number): string[];

  /** Removes and returns the last element, or null if the key is missing. */
  rpop(key: Text): string | null;

  /** Removes and returns up to `count` elements from the tail, last first. */
  rpop(key: Text, count: number): string[];

  lpopBuffer(key: Text): Buffer | null;

  lpopBuffer(key: Text, count: number): Buffer[];

  rpopBuffer(key: Text): Buffer | null;

  rpopBuffer(key: Text, count: number): Buffer[];

  /**
   * Pops up to `count` elements (default 1) from the first non-empty list. Null if all are empty.
   */
  lmpop(keys: readonly Text[], end: ListEnd, count?: number): PoppedElements<string> | null;

  lmpopBuffer(keys: readonly Text[], end: ListEnd, count?: number): PoppedElements<Buffer> | null;

  /** Moves an element between lists and returns it, or null if `source` is missing. */
  lmove(source: Text, destination: Text, from: ListEnd, to: ListEnd): string | null;

  lmoveBuffer(source: Text, destination: Text, from: ListEnd, to: ListEnd): Buffer | null;

  /** Like `lmove` from "RIGHT" to "LEFT". */
  rpoplpush(source: Text, destination: Text): string | null;

  rpoplpushBuffer(source: Text, destination: Text): Buffer | null;

  /** Returns the length of a list, or 0 if the key is missing. */
  llen(key: Text): number;

  /** Returns the elements from `start` to `stop`, inclusive. 0 to -1 is the whole list. */
  lrange(key: Text, start: number, stop: number): string[];

  lrangeBuffer(key: Text, start: number, stop: number): Buffer[];

  /** Returns the element at `index`, or null if there is none. */
  lindex(key: Text, index: number): string | null;

  lindexBuffer(key: Text, index: number): Buffer | null;

  /** With COUNT, returns the indexes of the matching elements. */
  lpos(key: Text, element: Value, options: LposOptions & { COUNT: number }): number[];

  /** Returns the index of the first matching element, or null if there is none. */
  lpos(key: Text, element: Value, options?: LposOptions): number | null;

  /** Replaces the element at `index`. Throws if there is none. */
  lset(key: Text, index: number, element: Value): "OK";

  /**
   * Inserts an element next to the first occurrence of `pivot`. Returns the new length, -1 if
   * `pivot` is not found, or 0 if the key is missing.
   */
  linsert(key: Text, where: "BEFORE" | "AFTER", pivot: Value, element: Value): number;

  /**
   * Removes up to `count` occurrences of an element, and returns how many it removed. A negative
   * `count` starts from the tail, and 0 removes all.
   */
  lrem(key: Text, count: number, element: Value): number;

  /** Trims a list to the elements from `start` to `stop`, inclusive. */
  ltrim(key: Text, start: number, stop: number): "OK";
}

export const LIST_CODECS: Codecs<ListMethods> = {
  lpush: asText("LPUSH", keyAndList),
  rpush: asText("RPUSH", keyAndList),
  lpushx: asText("LPUSHX", keyAndList),
  rpushx: asText("RPUSHX", keyAndList),
  lpop: asText("LPOP", countedWords, poppedElements<string>),
  rpop: asText("RPOP", countedWords, poppedElements<string>),
  lpopBuffer: asBytes("LPOP", countedWords, poppedElements<Buffer>),
  rpopBuffer: asBytes("RPOP", countedWords, poppedElements<Buffer>),
  lmpop: asText(
    "LMPOP",
    (keys, end, count = 1) => [...countedList(keys), end, "COUNT", count],
    popped<string>,
  ),
  lmpopBuffer: asBytes(
    "LMPOP",
    (keys, end, count = 1) => [...countedList(keys), end, "COUNT", count],
    popped<Buffer>,
  ),
  lmove: asText("LMOVE", (source, destination, from, to) => [source, destination, from, to]),
  lmoveBuffer: asBytes("LMOVE", (source, destination, from, to) => [source, destination, from, to]),
  rpoplpush: asText("RPOPLPUSH", (source, destination) => [source, destination]),
  rpoplpushBuffer: asBytes("RPOPLPUSH", (source, destination) => [source, destination]),
  llen: asText("LLEN", (key) => [key]),
  lrange: asText("LRANGE", (key, start, stop) => [key, start, stop]),
  lrangeBuffer: asBytes("LRANGE", (key, start, stop) => [key, start, stop]),
  lindex: asText("LINDEX", (key, index) => [key, index]),
  lindexBuffer: asBytes("LINDEX", (key, index) => [key, index]),
  lpos: asText("LPOS", (key, element, options = {}) => {
    checkOptions(options, LPOS_OPTIONS, "lpos(key, element, { RANK: -1 })");
    const words: Word[] = [key, element];
    for (const name of LPOS_OPTIONS.keys()) {
      const value = options[name as keyof LposOptions];
      if (value !== undefined) words.push(name, value);
    }
    return words;
  }),
  lset: asText("LSET", (key, index, element) => [key, index, element]),
  linsert: asText("LINSERT", (key, where, pivot, element) => [key, where, pivot, element]),
  lrem: asText("LREM", (key, count, element) => [key, count, element]),
  ltrim: asText("LTRIM", (key, start, stop) => [key, start, stop]),
};

function popped<Element>(reply: [Element, Element[]] | null): PoppedElements<Element> | null {
  return reply === null ? null : { key: reply[0], elements: reply[1] };
}

/** With a count, a missing key gives an empty array. */
function poppedElements<Element>(
  reply: Element | Element[] | null,
  [, count]: readonly unknown[],
): Element | Element[] | null {
  return count === undefined ? reply : (reply ?? []);
}
