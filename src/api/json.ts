/**
 * JSON methods. Values pass through `JSON.stringify` and `JSON.parse`. Paths must be JSONPath, so a
 * result always has one entry for each match, which is null if the match has the wrong type.
 */
import { asText, type Codecs } from "./codec.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import { type Many, type Text, tuplesOf } from "./words.ts";

export type JsonValue =
  null | boolean | number | string | JsonValue[] | { [name: string]: JsonValue };

export type JsonSetOptions = {
  /** Only if the path has no value. */
  NX?: boolean;
  /** Only if the path has a value. */
  XX?: boolean;
};

export interface JsonMethods {
  /** Sets the value at `path`, where `$` is the whole document. Returns null if nothing was set. */
  jsonSet(key: Text, path: string, value: unknown, options?: JsonSetOptions): "OK" | null;

  /** Like `jsonSet`, for several values atomically. */
  jsonMset(...entries: Many<readonly [key: Text, path: string, value: unknown]>): "OK" | null;

  /** Applies a merge patch (RFC 7396), in which null removes a member. */
  jsonMerge(key: Text, path: string, patch: unknown): "OK" | null;

  /** Returns the document, or an array of the matches of `path`. Null if the key is missing. */
  jsonGet(key: Text, path?: string): JsonValue;

  /** Like `jsonGet`, for several keys. */
  jsonMget(keys: readonly Text[], path?: string): JsonValue[];

  /** Deletes the matching values, and returns their number. */
  jsonDel(key: Text, path?: string): number;

  /** Empties arrays and objects, and sets numbers to 0. Returns the number of values cleared. */
  jsonClear(key: Text, path?: string): number;

  /** Returns the type of each match, or null if the key is missing. */
  jsonType(key: Text, path?: string): string[] | null;

  /** Adds to each matching number. Returns the new values, with null for other types. */
  jsonNumIncrBy(key: Text, path: string, by: number | bigint): (number | bigint | null)[];

  /** Like `jsonNumIncrBy`, but multiplies. */
  jsonNumMultBy(key: Text, path: string, by: number | bigint): (number | bigint | null)[];

  /** Inverts each matching boolean. Returns the new values, with null for other types. */
  jsonToggle(key: Text, path: string): (boolean | null)[];

  /** Appends to each matching string. Returns the lengths in bytes, with null for other types. */
  jsonStrAppend(key: Text, path: string, suffix: string): (number | null)[];

  /** Returns the length in bytes of each matching string, with null for other types. */
  jsonStrLen(key: Text, path?: string): (number | null)[];

  /** Appends to each matching array. Returns the new lengths, with null for other types. */
  jsonArrAppend(key: Text, path: string, ...values: unknown[]): (number | null)[];

  /** Like `jsonArrAppend`, but inserts before `index`. */
  jsonArrInsert(key: Text, path: string, index: number, ...values: unknown[]): (number | null)[];

  /** Returns the first index of `value` in each array, or -1. `stop` is exclusive; 0 is the end. */
  jsonArrIndex(
    key: Text,
    path: string,
    value: unknown,
    start?: number,
    stop?: number,
  ): (number | null)[];

  /** Returns the length of each matching array, with null for other types. */
  jsonArrLen(key: Text, path?: string): (number | null)[];

  /** Removes and returns an element of each array, by default the last. */
  jsonArrPop(key: Text, path?: string, index?: number): JsonValue[];

  /** Trims each array to the inclusive range `start` to `stop`. Returns the new lengths. */
  jsonArrTrim(key: Text, path: string, start: number, stop: number): (number | null)[];

  /** Returns the keys of each matching object, with null for other types. */
  jsonObjKeys(key: Text, path?: string): (string[] | null)[];

  /** Returns the number of keys in each matching object, with null for other types. */
  jsonObjLen(key: Text, path?: string): (number | null)[];
}

const SET_OPTIONS = optionKinds([], ["NX", "XX"]);

function jsonPath(path: string): string {
  if (typeof path === "string" && /^\$(?:$|[.[])/.test(path)) return path;
  throw new TypeError('the path must be JSONPath, such as "$" or "$.name"');
}

function stringify(value: unknown): string {
  const text = JSON.stringify(value);
  if (text === undefined) throw new TypeError(`the value is ${kindOf(value)}, which JSON lacks`);
  return text;
}

const parse = (text: string | null): JsonValue => (text === null ? null : JSON.parse(text));
const parseEach = (texts: (string | null)[]): JsonValue[] => texts.map(parse);
const pathOrWhole = (path?: string): string => (path === undefined ? "." : jsonPath(path));
const withPath = (key: Text, path = "$"): Text[] => [key, jsonPath(path)];
const withValue = (key: Text, path: string, value: unknown): Text[] => [
  key,
  jsonPath(path),
  stringify(value),
];

export const JSON_CODECS: Codecs<JsonMethods> = {
  jsonSet: asText("JSON.SET", (key, path, value, options = {}) => {
    checkOptions(options, SET_OPTIONS, 'jsonSet(key, "$", value, { NX: true })');
    return [
      ...withValue(key, path, value),
      ...(["NX", "XX"] as const).filter((flag) => options[flag]),
    ];
  }),
  jsonMset: asText("JSON.MSET", (...entries) =>
    tuplesOf<readonly [Text, string, unknown]>(entries).flatMap((entry) => withValue(...entry)),
  ),
  jsonMerge: asText("JSON.MERGE", withValue),
  jsonGet: asText("JSON.GET", (key, path) => [key, pathOrWhole(path)], parse),
  jsonMget: asText(
    "JSON.MGET",
    (keys, path) => {
      if (!Array.isArray(keys)) throw new TypeError(`the keys are ${kindOf(keys)}: give an array`);
      return [...keys, pathOrWhole(path)];
    },
    parseEach,
  ),
  jsonDel: asText("JSON.DEL", withPath),
  jsonClear: asText("JSON.CLEAR", withPath),
  jsonType: asText("JSON.TYPE", withPath, ([types]: [string[] | null]) => types),
  jsonNumIncrBy: asText("JSON.NUMINCRBY", (key, path, by) => [key, jsonPath(path), by]),
  jsonNumMultBy: asText("JSON.NUMMULTBY", (key, path, by) => [key, jsonPath(path), by]),
  jsonToggle: asText("JSON.TOGGLE", withPath, (bits: (number | null)[]) =>
    bits.map((bit) => (bit === null ? null : bit === 1)),
  ),
  jsonStrAppend: asText("JSON.STRAPPEND", withValue),
  jsonStrLen: asText("JSON.STRLEN", withPath),
  jsonArrAppend: asText("JSON.ARRAPPEND", (key, path, ...values) => [
    key,
    jsonPath(path),
    ...values.map(stringify),
  ]),
  jsonArrInsert: asText("JSON.ARRINSERT", (key, path, index, ...values) => [
    key,
    jsonPath(path),
    index,
    ...values.map(stringify),
  ]),
  jsonArrIndex: asText("JSON.ARRINDEX", (key, path, value, start = 0, stop = 0) => [
    ...withValue(key, path, value),
    start,
    stop,
  ]),
  jsonArrLen: asText("JSON.ARRLEN", withPath),
  jsonArrPop: asText(
    "JSON.ARRPOP",
    (key, path, index = -1) => [...withPath(key, path), index],
    parseEach,
  ),
  jsonArrTrim: asText("JSON.ARRTRIM", (key, path, start, stop) => [
    key,
    jsonPath(path),
    start,
    stop,
  ]),
  jsonObjKeys: asText("JSON.OBJKEYS", withPath),
  jsonObjLen: asText("JSON.OBJLEN", withPath),
};
