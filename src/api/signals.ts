/** The option `{ signal }`, which may end the arguments of any call of the client. */

export type CallOptions = {
  /** Rejects the call. A write that was sent already rejects with "LOST", since it may have run. */
  readonly signal?: AbortSignal | undefined;
};

/** The methods that take an object as data, and the first and last place of one. */
const DATA_PLACES: ReadonlyMap<string, readonly [number, number]> = new Map(
  Object.entries({
    "mset msetnx msetex xread xreadBuffer": [0, 0],
    "hset hsetex xadd zadd geoadd": [1, 1],
    "jsonSet jsonMerge jsonArrIndex xreadgroup xreadgroupBuffer": [2, 2],
    jsonArrAppend: [2, Infinity],
    jsonArrInsert: [3, Infinity],
  } as const).flatMap(([names, places]) => names.split(" ").map((name) => [name, places] as const)),
);

/** The tag also works for a signal of another realm, such as jsdom's. */
export function isSignal(value: unknown): value is AbortSignal {
  return (
    (value as { [Symbol.toStringTag]?: string } | null)?.[Symbol.toStringTag] === "AbortSignal"
  );
}

/**
 * Removes the option from `args`, and returns its value. A property `signal` with any other value
 * is data, such as a field of a hash, and stays. Outside of data, `undefined` means no signal.
 */
export function takeSignal(name: string, args: unknown[]): AbortSignal | undefined {
  const at = args.length - 1;
  const last = at < 0 ? null : args[at];
  if (typeof last !== "object" || last === null || Array.isArray(last)) return undefined;
  // The context of a test runner's hook inherits a signal, which is not meant for the call.
  if (!Object.hasOwn(last, "signal")) return undefined;
  const { signal, ...others } = last as { signal?: unknown };
  if (signal === undefined) {
    const [first, end] = DATA_PLACES.get(name) ?? [-1, -1];
    if (first <= at && at <= end) return undefined;
  } else if (!isSignal(signal)) return undefined;
  if (Object.keys(others).length > 0) args[at] = others;
  else args.pop();
  return signal;
}
