/**
 * A method may serve as a callback, as in `keys.map(store.del)`. It then also gets an index and the
 * collection, which must not become keys, counts or options.
 */
import { isUint8Array } from "./words.ts";

/** Methods whose own arguments may end in a number and an array, and how many they then have. */
const LOOKALIKES: ReadonlyMap<string, number | "any"> = new Map<string, number | "any">([
  ["hexpire", 3],
  ["hpexpire", 3],
  ["hexpireat", 3],
  ["hpexpireat", 3],
  ["arset", 3],
  ["arring", 3],
  ["xclaim", 5],
  ["xclaimJustid", 5],
  ["jsonArrAppend", "any"],
  ["jsonArrInsert", "any"],
]);

/** Whether the last arguments are an item, its index or key, and the collection that holds it. */
export function endsInCollection(args: readonly unknown[]): boolean {
  if (args.length < 3) return false;
  const last = args[args.length - 1];
  if (typeof last !== "object" || last === null) return false;
  const item = args[args.length - 3];
  const key = args[args.length - 2];
  // The tag also works for the collections of another `node:vm` context.
  const tag = (last as { [Symbol.toStringTag]?: string })[Symbol.toStringTag];
  if (tag === "Set") return Object.is(key, item);
  if (tag === "Map") {
    const map = last as Map<unknown, unknown>;
    return map.has(key) && Object.is(map.get(key), item);
  }
  if (typeof key !== "number" || isUint8Array(last)) return false;
  return key in last && Object.is((last as unknown[])[key], item);
}

/** The arguments that the program means, without those that a method such as `map` has added. */
export function ownArguments<Args extends readonly unknown[]>(name: string, args: Args): Args {
  if (!endsInCollection(args)) return args;
  const lookalike = LOOKALIKES.get(name);
  if (lookalike === "any" || lookalike === args.length) return args;
  return args.slice(0, -2) as unknown as Args;
}
