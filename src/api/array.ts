/** Arrays: values by index, with gaps. */
import { asBytes, asText, type Codecs, isOne } from "./codec.ts";
import { keyAndList, listOf, type Many, type Text, type Value } from "./words.ts";

/** A `bigint` is needed only above 2^53. */
export type ArrayIndex = number | bigint;
export type ArrayElement = { index: ArrayIndex; value: string };

export interface ArrayMethods {
  /** Sets the elements from `index` on, and returns how many are new. */
  arset(key: Text, index: ArrayIndex, ...values: Many<Value>): number;

  /** Returns the element at an index, or null for a gap. */
  arget(key: Text, index: ArrayIndex): string | null;

  argetBuffer(key: Text, index: ArrayIndex): Buffer | null;

  /** Returns the elements at several indexes. */
  armget(key: Text, ...indexes: Many<ArrayIndex>): (string | null)[];

  /** Returns a range of indexes, including both ends and the gaps. */
  argetrange(key: Text, start: ArrayIndex, end: ArrayIndex): (string | null)[];

  /** Returns up to `limit` elements of a range with their indexes, without the gaps. */
  arscan(key: Text, start: ArrayIndex, end: ArrayIndex, limit?: number): ArrayElement[];

  /** Deletes elements, and returns how many. */
  ardel(key: Text, ...indexes: Many<ArrayIndex>): number;

  /** Deletes the elements in a range, and returns how many. */
  ardelrange(key: Text, start: ArrayIndex, end: ArrayIndex): number;

  /** Returns the number of elements, without the gaps. */
  arcount(key: Text): number;

  /** Returns the highest index plus one. */
  arlen(key: Text): ArrayIndex;

  /** Writes at the insert position, and returns the last index that it wrote. */
  arinsert(key: Text, ...values: Many<Value>): ArrayIndex;

  /** Like `arinsert`, but wraps around at `size`. */
  arring(key: Text, size: number, ...values: Many<Value>): ArrayIndex;

  /** Sets the insert position. Returns false if the key does not exist. */
  arseek(key: Text, index: ArrayIndex): boolean;

  /** Returns the elements in front of the insert position, the oldest first. */
  arlastitems(key: Text, count: number): (string | null)[];
}

export const ARRAY_CODECS: Codecs<ArrayMethods> = {
  arset: asText("ARSET", (key, n, ...values) => ([key, n] as Value[]).concat(listOf(values))),
  arget: asText("ARGET", (key, index) => [key, index]),
  argetBuffer: asBytes("ARGET", (key, index) => [key, index]),
  armget: asText("ARMGET", keyAndList),
  argetrange: asText("ARGETRANGE", (key, start, end) => [key, start, end]),
  arscan: asText(
    "ARSCAN",
    (key, start, end, limit) => [key, start, end, ...(limit === undefined ? [] : ["LIMIT", limit])],
    (pairs: [ArrayIndex, string][]) => pairs.map(([index, value]) => ({ index, value })),
  ),
  ardel: asText("ARDEL", keyAndList),
  ardelrange: asText("ARDELRANGE", (key, start, end) => [key, start, end]),
  arcount: asText("ARCOUNT", (key) => [key]),
  arlen: asText("ARLEN", (key) => [key]),
  arinsert: asText("ARINSERT", keyAndList),
  arring: asText("ARRING", (key, n, ...values) => [key, n, ...listOf(values)]),
  arseek: asText("ARSEEK", (key, index) => [key, index], isOne),
  arlastitems: asText("ARLASTITEMS", (key, count) => [key, count]),
};
