/** Refuses arguments that a method would ignore, as in `incr(key, 5)`. */
import { ARITIES } from "./arities.ts";
import { endsInCollection, ownArguments } from "./callbacks.ts";
import { isSignal } from "./signals.ts";

/** The methods that run a command but have no codec, and the most arguments that each takes. */
const OTHER_ARITIES: Readonly<Record<string, number>> = {
  multi: 0,
  exec: 0,
  publish: 2,
  spublish: 2,
  runScript: 3,
  blpop: 2,
  blpopBuffer: 2,
  brpop: 2,
  brpopBuffer: 2,
  blmove: 5,
  blmoveBuffer: 5,
  blmpop: 4,
  bzpopmin: 2,
  bzpopmax: 2,
  bzmpop: 4,
  xreadBlock: 2,
  xreadgroupBlock: 4,
};

const ARITY_OF: ReadonlyMap<string, number> = new Map([
  ...ARITIES.flatMap((names, arity) => names.split(/\s+/).map((name) => [name, arity] as const)),
  ...Object.entries(OTHER_ARITIES),
]);
const REMEDIES: Readonly<Record<string, string>> = {
  incr: "incrby",
  decr: "decrby",
  get: "mget",
  hget: "hmget",
  mset: "msetex",
  sismember: "smismember",
  zscore: "zmscore",
};

export function arityOf(name: string): number {
  return ARITY_OF.get(name) ?? Number.POSITIVE_INFINITY;
}

/** Whether the method serves as a callback, as in `keys.map(store.get)`. */
function isCallback(name: string, args: readonly unknown[], arity: number): boolean {
  const last = args.at(-1);
  // A hook or a listener gets a context or an event. In ioredis, `multi` takes a list of commands.
  if (arity === 0 && typeof last === "object" && name !== "multi") return true;
  // A stream's `map` passes `{ signal }`.
  if (args.length === arity + 1 && Object.keys(Object(last)).join() === "signal")
    return isSignal((last as { signal: unknown }).signal);
  return endsInCollection(args);
}

/** Throws if an argument would be ignored. Call it before the method has any effect. */
export function checkSurplus(name: string, args: readonly unknown[]): void {
  const arity = arityOf(name);
  if (args.length <= arity) return;
  const given = args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
  if (given.length <= arity || isCallback(name, given, arity)) return;
  const takes = arity === 1 ? "1 argument" : `${arity} arguments`;
  const remedy = Object.hasOwn(REMEDIES, name) ? `; did you mean ${REMEDIES[name]}()?` : "";
  throw new TypeError(`${name}() takes ${takes}, not ${given.length}${remedy}`);
}

/**
 * Makes the methods of `object` that have no codec check their arguments as the others do. An
 * `async` method rejects instead of throwing.
 */
export function checkOtherMethods(object: object): void {
  for (const name of Object.keys(OTHER_ARITIES)) {
    if (!Object.hasOwn(object, name)) continue;
    const method = Reflect.get(object, name) as (...args: unknown[]) => unknown;
    const isAsync = method.constructor.name === "AsyncFunction";
    const value = function (this: unknown, ...given: unknown[]): unknown {
      const args = ownArguments(name, given);
      try {
        checkSurplus(name, args);
      } catch (error) {
        if (isAsync) return Promise.reject(error);
        throw error;
      }
      return method.apply(this, args);
    };
    Object.defineProperties(value, { name: { value: name }, length: { value: method.length } });
    Object.defineProperty(object, name, { value });
  }
}
