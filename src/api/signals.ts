/** The option `{ signal }`, which may end the arguments of any call of the client. */

export type CallOptions = {
  /** Rejects the call. A write that was sent already rejects with "LOST", since it may have run. */
  readonly signal?: AbortSignal | undefined;
};

/** The methods that take any JSON value, and the first and last place of one. */
const JSON_PLACES: ReadonlyMap<string, readonly [number, number]> = new Map([
  ["jsonSet", [2, 2]],
  ["jsonMerge", [2, 2]],
  ["jsonArrIndex", [2, 2]],
  ["vsetattr", [2, 2]],
  ["jsonArrAppend", [2, Infinity]],
  ["jsonArrInsert", [3, Infinity]],
]);

/** The tag also works for a signal of another realm, such as jsdom's. */
export function isSignal(value: unknown): value is AbortSignal {
  return (value as { [Symbol.toStringTag]?: string } | null)?.[Symbol.toStringTag] === "AbortSignal";
}

/**
 * Removes the option from `args`, and returns its value. A property `signal` with any other value
 * is data, such as a field of a hash, and stays.
 */
export function takeSignal(name: string, args: unknown[]): AbortSignal | undefined {
  const at = args.length - 1;
  const last = at < 0 ? null : args[at];
  if (typeof last !== "object" || last === null || !("signal" in last)) return undefined;
  // The context of a test runner's hook inherits a signal, which is not meant for the call.
  if (!Object.hasOwn(last, "signal")) return undefined;
  const { signal, ...others } = last;
  if (signal === undefined) {
    const [first, end] = JSON_PLACES.get(name) ?? [-1, -1];
    if (first <= at && at <= end) return undefined;
  } else if (!isSignal(signal)) return undefined;
  if (Object.keys(others).length > 0) args[at] = others;
  else args.pop();
  return signal;
}
