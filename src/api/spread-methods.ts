/**
 * The methods that take `Many` items, once more without the array form, so that a spy accepts a
 * fake like `(...keys: Text[]) => 1`. Spies look only at the last overload, so these come last.
 */
import type { Methods } from "./methods.ts";

/** Leaves out the array of a `Many`, but keeps an item that is a tuple. */
type Single<Item> = Item extends readonly unknown[]
  ? number extends Item["length"]
    ? never
    : Item
  : Item;

type Spread<Args> = { [At in keyof Args]: At extends number ? Single<Args[At]> : Args[At] };

/** The type of the rest parameter's items, if there is one. */
type RestOf<Args extends unknown[]> = number extends Args["length"] ? Args[99] : never;

type IsMany<Rest> = [Rest] extends [Single<Rest>]
  ? false
  : [Rest] extends [Single<Rest> | readonly Single<Rest>[]]
    ? true
    : false;

type ManyName = {
  [Name in keyof Methods]: IsMany<RestOf<Parameters<Methods[Name]>>> extends true ? Name : never;
}[keyof Methods];

/** As a method, it can be replaced by a fake that takes fewer kinds of arguments. */
type SpreadMethod<Name extends ManyName, Result> = {
  method(...args: Extract<Spread<Parameters<Methods[Name]>>, unknown[]>): Result;
}["method"];

export type SpreadMethods = {
  [Name in ManyName]: SpreadMethod<Name, ReturnType<Methods[Name]>>;
};

/** The same for the client. */
export type RemoteSpreadMethods = {
  [Name in ManyName]: SpreadMethod<Name, Promise<ReturnType<Methods[Name]>>>;
};
