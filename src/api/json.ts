/**
 * Commands on JSON documents. Values pass through `JSON.stringify` and `JSON.parse`. Paths are
 * JSONPath, so that a result has one shape: an entry for each match.
 */
import { asText, type Codecs } from "./codec.ts";
import { checkOptions, kindOf, optionKinds } from "./options.ts";
import type { Text } from "./words.ts";

export type JsonValue =
  | null
  | boolean
  | number
  | string
  | JsonValue[]
  | { [name: string]: JsonValue };

export type JsonSetOptions = {
  /** Only if the path has no value. */
  NX?: boolean;
  /** Only if it has one. */
  XX?: boolean;
};

export interface JsonMethods {
  /** Replaces the matches, or adds a member; `$` is the whole document. Null if nothing was set. */
  jsonSet(key: Text, path: string, value: unknown, options?: JsonSetOptions): "OK" | null;

  /** Several `jsonSet` in one atomic step. */
  jsonMset(...entries: (readonly [key: Text, path: string, value: unknown])[]): "OK" | null;

  /** Applies a merge patch (RFC 7396), in which null removes a member. */
  jsonMerge(key: Text, path: string, patch: unknown): "OK" | null;

  /** The document, or with a path the array of its matches. Null if the key is missing. */
  jsonGet(key: Text, path?: string): JsonValue;

  /** `jsonGet` for each key. */
  jsonMget(keys: readonly Text[], path?: string): JsonValue[];

  /** Returns how many values were removed. */
  jsonDel(key: Text, path?: string): number;

  /** Empties arrays and objects, and sets numbers to 0. Returns how many. */
  jsonClear(key: Text, path?: string): number;

  /** The type of each match. Null if the key is missing. */
  jsonType(key: Text, path?: string): string[] | null;

  /** Returns the new values. Here and below, a match of another type gives null. */
  jsonNumIncrBy(key: Text, path: string, by: number | bigint): (number | bigint | null)[];

  /** Returns the new values. */
  jsonNumMultBy(key: Text, path: string, by: number | bigint): (number | bigint | null)[];

  /** Returns the new values. */
  jsonToggle(key: Text, path: string): (boolean | null)[];

  /** Returns the new lengths in bytes. */
  jsonStrAppend(key: Text, path: string, suffix: string): (number | null)[];

  /** Lengths in bytes. */
  jsonStrLen(key: Text, path?: string): (number | null)[];

  /** Returns the new lengths. */
  jsonArrAppend(key: Text, path: string, ...values: unknown[]): (number | null)[];

  /** Inserts before `index`. Returns the new lengths. */
  jsonArrInsert(key: Text, path: string, index: number, ...values: unknown[]): (number | null)[];

  /** The first index of a value, or -1. `stop` is excluded, and 0 means the end. */
  jsonArrIndex(
    key: Text,
    path: string,
    value: unknown,
    start?: number,
    stop?: number,
  ): (number | null)[];

  /** Numbers of elements. */
  jsonArrLen(key: Text, path?: string): (number | null)[];

  /** Removes and returns an element of each array, by default the last. */
  jsonArrPop(key: Text, path?: string, index?: number): JsonValue[];

  /** Keeps the elements from `start` to `stop`, both included. Returns the new lengths. */
  jsonArrTrim(key: Text, path: string, start: number, stop: number): (number | null)[];

  /** The names of the members. */
  jsonObjKeys(key: Text, path?: string): (string[] | null)[];

  /** Numbers of members. */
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
  jsonMset: asText("JSON.MSET", (...entries) => entries.flatMap((entry) => withValue(...entry))),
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
