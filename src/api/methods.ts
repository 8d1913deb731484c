/**
 * The typed methods of the embedded store and of the client. To add one, declare it in the
 * interface of its data type and give it a codec in the same file.
 */

import { ARRAY_CODECS, type ArrayMethods } from "./array.ts";
import { BITMAP_CODECS, type BitmapMethods } from "./bitmap.ts";
import { ownArguments } from "./callbacks.ts";
import type { Codec, Codecs } from "./codec.ts";
import { FILTER_CODECS, type FilterMethods } from "./filters.ts";
import { GEO_CODECS, type GeoMethods } from "./geo.ts";
import { HASH_CODECS, type HashMethods } from "./hash.ts";
import { HYPERLOGLOG_CODECS, type HyperLogLogMethods } from "./hyperloglog.ts";
import { JSON_CODECS, type JsonMethods } from "./json.ts";
import { KEY_CODECS, type KeyMethods } from "./keys.ts";
import { LIST_CODECS, type ListMethods } from "./list.ts";
import { AS_TEXT, type Reading } from "./reply-decoder.ts";
import { SET_CODECS, type SetMethods } from "./set.ts";
import { SKETCH_CODECS, type SketchMethods } from "./sketches.ts";
import { SORT_CODECS, type SortMethods } from "./sort.ts";
import { SORTED_SET_CODECS, type SortedSetMethods } from "./sorted-set.ts";
import { STREAM_CODECS, type StreamMethods } from "./stream.ts";
import { STREAM_GROUP_CODECS, type StreamGroupMethods } from "./stream-groups.ts";
import { STRING_CODECS, type StringMethods } from "./string.ts";
import { withText } from "./text.ts";
import { TIME_SERIES_CODECS, type TimeSeriesMethods } from "./time-series.ts";
import { VECTOR_SET_CODECS, type VectorSetMethods } from "./vector-set.ts";
import { fixedWord, type Word } from "./words.ts";

export interface Methods
  extends StringMethods,
    BitmapMethods,
    HyperLogLogMethods,
    HashMethods,
    ListMethods,
    ArrayMethods,
    SetMethods,
    SortedSetMethods,
    GeoMethods,
    StreamMethods,
    StreamGroupMethods,
    JsonMethods,
    FilterMethods,
    SketchMethods,
    VectorSetMethods,
    TimeSeriesMethods,
    SortMethods,
    KeyMethods {}

/** The methods that run exactly one command. */
export type MethodName = Exclude<keyof Methods, `${string}Iterator`>;

export type AnyCodec = Codec<unknown[], unknown>;

const TYPED_CODECS: Codecs<Methods> = {
  ...STRING_CODECS,
  ...BITMAP_CODECS,
  ...HYPERLOGLOG_CODECS,
  ...HASH_CODECS,
  ...LIST_CODECS,
  ...ARRAY_CODECS,
  ...SET_CODECS,
  ...SORTED_SET_CODECS,
  ...GEO_CODECS,
  ...STREAM_CODECS,
  ...STREAM_GROUP_CODECS,
  ...JSON_CODECS,
  ...FILTER_CODECS,
  ...SKETCH_CODECS,
  ...VECTOR_SET_CODECS,
  ...TIME_SERIES_CODECS,
  ...SORT_CODECS,
  ...KEY_CODECS,
};

export const CODECS: Readonly<Record<MethodName, AnyCodec>> = TYPED_CODECS as Record<
  MethodName,
  AnyCodec
>;

export const METHOD_NAMES: readonly MethodName[] = Object.keys(CODECS) as MethodName[];

/** A call whose reply comes later: in a transaction, after blocking, or over a connection. */
export type PreparedCall = {
  /** The command's name, then its arguments. */
  readonly words: Word[];
  /** Whether `decode` needs Buffers for strings. Otherwise it takes text too. */
  readonly asBuffers: boolean;
  /** Takes the RESP3 reply, with Buffers for strings. */
  decode(reply: unknown): unknown;
  readonly read: Reading;
};

type Preparer = (given: readonly unknown[]) => PreparedCall;

const preparers = new Map<MethodName, Preparer>();

function newPreparer(name: MethodName): Preparer {
  const { asBuffers, command, decode, encode, needsArgs, read } = CODECS[name];
  const decodersOf = (args: readonly unknown[]): Pick<PreparedCall, "decode" | "read"> => ({
    decode: (reply) => decode((asBuffers ? reply : withText(reply)) as never, args),
    read: (decoder) => read(decoder, args),
  });
  const shared = decodersOf([]);
  return (given) => {
    const args = ownArguments(name, given);
    const encoded = encode(...args);
    const words = new Array<Word>(1 + encoded.length);
    words[0] = command;
    for (let i = 1; i < words.length; i++) words[i] = fixedWord(encoded[i - 1], i);
    const decoders = needsArgs ? decodersOf(args) : shared;
    return { words, asBuffers, decode: decoders.decode, read: decoders.read };
  };
}

/** Throws a TypeError for wrong arguments. */
export function prepare(name: MethodName, given: readonly unknown[]): PreparedCall {
  const known = preparers.get(name);
  return (known ?? preparers.set(name, newPreparer(name)).get(name)!)(given);
}

/** A call of any command, whose reply is returned as text. */
export function prepareAny(words: Word[]): PreparedCall {
  return { words, asBuffers: false, decode: withText, read: AS_TEXT };
}

/** One page of a scan of keys or elements. */
export type Page = { cursor: string; keys?: unknown[]; elements?: unknown[] };

/** The methods that have an `…Iterator`. */
export const SCAN_NAMES: readonly MethodName[] = METHOD_NAMES.filter((name) =>
  /^[HSZ]?SCAN$/.test(CODECS[name].command),
);

/** Adds a cursor to an iterator's arguments, for one call of its scan method. */
export function withCursor(name: MethodName, args: unknown[], cursor: string): unknown[] {
  return ownArguments(name, args).toSpliced(CODECS[name].command === "SCAN" ? 0 : 1, 0, cursor);
}

/** Adds methods to a prototype the way a class declaration does: they are not enumerable. */
export function defineMethods(
  prototype: object,
  methods: Iterable<readonly [name: string, method: unknown]>,
): void {
  for (const [name, value] of methods) {
    Object.defineProperty(value, "name", { value: name });
    Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
  }
}
