/** Arguments that a method ignores, as in `incr(key, 5)`. Only TypeScript refuses them. */
import { ARITIES } from "./arities.ts";

const ARITY_OF: ReadonlyMap<string, number> = new Map(
  ARITIES.flatMap((names, arity) => names.split(/\s+/).map((name) => [name, arity] as const)),
);
const REMEDIES: Readonly<Record<string, string>> = {
  incr: "incrby",
  decr: "decrby",
  get: "mget",
  hget: "hmget",
  mset: "msetex",
  sismember: "smismember",
  zscore: "zmscore",
};

/** By method: the index that `Array.from` or an iterator's `map` would pass next. */
const nextIndex = new Map<string, number>();

export function arityOf(name: string): number {
  return ARITY_OF.get(name) ?? Number.POSITIVE_INFINITY;
}

/** Whether the method serves as a callback, as in `keys.map(store.get, store)`. */
function isCallback(name: string, args: readonly unknown[], arity: number): boolean {
  const last = args.at(-1);
  // A hook or a listener gets a context or an event.
  if (arity === 0 && typeof last === "object") return true;
  if (args.length >= 3 && typeof last === "object" && last !== null) {
    const [value, key] = args.slice(-3);
    const { get, has } = last as Partial<Map<unknown, unknown>>;
    if (typeof has === "function" && has.call(last, key)) return true;
    if (get === undefined && Object.is(Reflect.get(last, String(key)), value)) return true;
  }
  const isIndex = args.length === arity + 1 && (last === 0 || last === nextIndex.get(name));
  if (isIndex) nextIndex.set(name, (last as number) + 1);
  return isIndex;
}

/** Calls `warn` if an argument is ignored. The text is the same for all calls of one method. */
export function checkSurplus(
  name: string,
  args: readonly unknown[],
  warn: (text: string) => void,
): void {
  const arity = arityOf(name);
  if (args.length <= arity) return;
  const given = args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
  if (given.length <= arity || isCallback(name, given, arity)) return;
  const takes = arity === 1 ? "1 argument" : `${arity} arguments`;
  const remedy = Object.hasOwn(REMEDIES, name) ? `; did you mean ${REMEDIES[name]}()?` : "";
  warn(`${name}() takes ${takes}, and ignores any more${remedy}`);
}
