/**
 * Overloads that take a value of an interface as a hash, since `Record` accepts only type aliases.
 * They are generic, which the mapped types of transactions and of the client would lose. So each of
 * those names its results here.
 */
import type { HsetexOptions } from "./hash.ts";
import type { XaddOptions } from "./stream.ts";
import type { MsetexOptions } from "./string.ts";
import type { Text, Value } from "./words.ts";

/** An object whose properties are all values. */
export type Flat<T> = object & { readonly [Name in keyof T]: Value } & {
  readonly [Symbol.iterator]?: never;
};

export interface RecordMethods<Count, Ok, Flag, Id> {
  hset<T extends Flat<T>>(key: Text, fields: T): Count;
  hsetex<T extends Flat<T>>(key: Text, fields: T, options?: HsetexOptions): Flag;
  mset<T extends Flat<T>>(pairs: T): Ok;
  msetnx<T extends Flat<T>>(pairs: T): Flag;
  msetex<T extends Flat<T>>(pairs: T, options?: MsetexOptions): Flag;
  xadd<T extends Flat<T>>(key: Text, fields: T, options?: XaddOptions): Id;
}
