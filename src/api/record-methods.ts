/**
 * Overloads that take a value of an interface as a hash, since `Record` accepts only type aliases.
 * They are generic, which the mapped types of transactions and of the client would lose. So each of
 * those names its results here.
 */
import type { HsetexOptions } from "./hash.ts";
import type { CallOptions } from "./signals.ts";
import type { XaddOptions } from "./stream.ts";
import type { MsetexOptions, ValuePairs } from "./string.ts";
import type { Text, Value } from "./words.ts";

/** An object whose properties are all values. */
export type Flat<T> = object & { readonly [Name in keyof T]: Value } & {
  readonly [Symbol.iterator]?: never;
};

/**
 * Pairs, or a value of an interface. The last branch is never taken: it makes TypeScript infer a
 * whole union for `T`, where the first would give it one member.
 */
export type PairsOf<T> = [T] extends [unknown]
  ? ValuePairs | (unknown extends T ? never : T & Flat<T>)
  : T & Flat<T>;

/**
 * In the store and the client, these replace the plain signatures. TypeScript infers no parameters
 * for a wrapper of a method that has a generic overload beside a plain one.
 */
export type RecordName = "hsetex" | "mset" | "msetex" | "msetnx" | "xadd";

export interface RecordMethods<Count, Ok, Flag, Id> {
  hset<T extends Flat<T>>(key: Text, fields: T): Count;
  /** Sets fields, and their expiry. False if a condition failed. */
  hsetex<T>(key: Text, fields: PairsOf<T>, options?: HsetexOptions): Flag;
  /** Sets several keys atomically. */
  mset<T>(pairs: PairsOf<T>): Ok;
  /** Like `mset`, but only if none of the keys exists. */
  msetnx<T>(pairs: PairsOf<T>): Flag;
  /** Like `mset`, with a condition or an expiry. */
  msetex<T>(pairs: PairsOf<T>, options?: MsetexOptions): Flag;
  /** Appends an entry, and returns its ID. */
  xadd<T>(key: Text, fields: PairsOf<T>, options?: XaddOptions): Id;
}

/** The client's forms with a signal. */
export interface AbortableRecordMethods {
  hset<T extends Flat<T>>(key: Text, fields: T, options?: CallOptions): Promise<number>;
  hsetex<T>(key: Text, fields: PairsOf<T>, options?: HsetexOptions & CallOptions): Promise<boolean>;
  mset<T>(pairs: PairsOf<T>, options?: CallOptions): Promise<"OK">;
  msetnx<T>(pairs: PairsOf<T>, options?: CallOptions): Promise<boolean>;
  msetex<T>(pairs: PairsOf<T>, options?: MsetexOptions & CallOptions): Promise<boolean>;
  xadd<T>(
    key: Text,
    fields: PairsOf<T>,
    options?: XaddOptions & CallOptions,
  ): Promise<string | null>;
}
