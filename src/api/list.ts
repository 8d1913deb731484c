/** Commands on lists, as methods. Indices count from 0, negative ones from the end. */
import { asBytes, asText, type Codecs } from "./codec.ts";
import { checkOptions, optionKinds } from "./options.ts";
import { countedWords, type Text, type Word } from "./words.ts";

const LPOS_OPTIONS = optionKinds(["RANK", "COUNT", "MAXLEN"], []);

/** An end of a list. */
export type ListEnd = "LEFT" | "RIGHT";

export type LposOptions = {
  /** Begin with the second match, and so on; a negative one searches from the end. */
  RANK?: number | undefined;
  /** Return up to so many indices, 0 for all. */
  COUNT?: number | undefined;
  /** Look at so many elements only. */
  MAXLEN?: number | undefined;
};

/** What `lmpop` took, and of which key. */
export type PoppedElements<Element> = { key: Element; elements: Element[] };

export interface ListMethods {
  /** Adds elements at the left end, one after another; the length of the list. */
  lpush(key: Text, ...elements: Text[]): number;

  /** Adds elements at the right end; the length of the list. */
  rpush(key: Text, ...elements: Text[]): number;

  /** As `lpush`, to a list that is there; 0 if none is. */
  lpushx(key: Text, ...elements: Text[]): number;

  /** As `rpush`, to a list that is there; 0 if none is. */
  rpushx(key: Text, ...elements: Text[]): number;

  /** Takes the first element, null without a key. */
  lpop(key: Text): string | null;

  /** Takes up to so many. */
  lpop(key: Text, count: number): string[];

  /** Takes the last element, null without a key. */
  rpop(key: Text): string | null;

  /** Takes up to so many, the last one first. */
  rpop(key: Text, count: number): string[];

  lpopBuffer(key: Text): Buffer | null;

  lpopBuffer(key: Text, count: number): Buffer[];

  rpopBuffer(key: Text): Buffer | null;

  rpopBuffer(key: Text, count: number): Buffer[];

  /**
   * Takes up to `count` elements at an end of the first of these lists that is there; null if none
   * is. Default: `count` 1.
   */
  lmpop(keys: readonly Text[], end: ListEnd, count?: number): PoppedElements<string> | null;

  lmpopBuffer(keys: readonly Text[], end: ListEnd, count?: number): PoppedElements<Buffer> | null;

  /** Moves an element from an end of one list to an end of another; null if there is none. */
  lmove(source: Text, destination: Text, from: ListEnd, to: ListEnd): string | null;

  lmoveBuffer(source: Text, destination: Text, from: ListEnd, to: ListEnd): Buffer | null;

  /** `lmove` from the right to the left. */
  rpoplpush(source: Text, destination: Text): string | null;

  rpoplpushBuffer(source: Text, destination: Text): Buffer | null;

  /** Number of elements, 0 without a key. */
  llen(key: Text): number;

  /** Elements from `start` to `stop`, both included; `lrange(key, 0, -1)` is the whole list. */
  lrange(key: Text, start: number, stop: number): string[];

  lrangeBuffer(key: Text, start: number, stop: number): Buffer[];

  /** The element at an index, null if there is none. */
  lindex(key: Text, index: number): string | null;

  lindexBuffer(key: Text, index: number): Buffer | null;

  /** With COUNT: the indices of equal elements. */
  lpos(key: Text, element: Text, options: LposOptions & { COUNT: number }): number[];

  /** Index of the first equal element, null if there is none. */
  lpos(key: Text, element: Text, options?: LposOptions): number | null;

  /** Replaces the element at an index; throws if there is none. */
  lset(key: Text, index: number, element: Text): "OK";

  /**
   * Puts an element beside the first one that is equal to `pivot`; the length of the list, -1 if
   * there is no such element, 0 without a key.
   */
  linsert(key: Text, where: "BEFORE" | "AFTER", pivot: Text, element: Text): number;

  /**
   * Removes up to `count` elements that are equal to one, with a negative count from the end, with 0
   * all; how many it removed.
   */
  lrem(key: Text, count: number, element: Text): number;

  /** Keeps the elements from `start` to `stop`, both included, and removes the others. */
  ltrim(key: Text, start: number, stop: number): "OK";
}

export const LIST_CODECS: Codecs<ListMethods> = {
  lpush: asText("LPUSH", (key, ...elements) => [key, ...elements]),
  rpush: asText("RPUSH", (key, ...elements) => [key, ...elements]),
  lpushx: asText("LPUSHX", (key, ...elements) => [key, ...elements]),
  rpushx: asText("RPUSHX", (key, ...elements) => [key, ...elements]),
  lpop: asText("LPOP", countedWords, poppedElements<string>),
  rpop: asText("RPOP", countedWords, poppedElements<string>),
  lpopBuffer: asBytes("LPOP", countedWords, poppedElements<Buffer>),
  rpopBuffer: asBytes("RPOP", countedWords, poppedElements<Buffer>),
  lmpop: asText(
    "LMPOP",
    (keys, end, count = 1) => [keys.length, ...keys, end, "COUNT", count],
    popped<string>,
  ),
  lmpopBuffer: asBytes(
    "LMPOP",
    (keys, end, count = 1) => [keys.length, ...keys, end, "COUNT", count],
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
