/**
 * The methods that take `Many` items, once more without the array form. `bind`, `call` and
 * `Parameters` look only at the last overload, and cannot choose from a union. So these come last.
 */
import type { Methods } from "./methods.ts";

type WithArray = [...unknown[], readonly unknown[]];
type Spread<Name extends keyof Methods> = Exclude<Parameters<Methods[Name]>, WithArray>;

type ManyName = {
  [Name in keyof Methods]: [Spread<Name>] extends [never]
    ? never
    : [Parameters<Methods[Name]>] extends [Spread<Name>]
      ? never
      : Name;
}[keyof Methods];

export type SpreadMethods = {
  [Name in ManyName]: (...args: Spread<Name>) => ReturnType<Methods[Name]>;
};

/** The same for the client. */
export type RemoteSpreadMethods = {
  [Name in ManyName]: (...args: Spread<Name>) => Promise<ReturnType<Methods[Name]>>;
};
