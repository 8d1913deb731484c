/** Takes unhandled rejections before the test runner, which would report them without a cause. */

/** Returns true if it has taken the rejection. */
type Taker = (reason: unknown) => boolean;

const takers = new Set<Taker>();
let isHooked = false;

/** Others wrap `process.emit` too, so the hook is never removed. */
function hook(): void {
  const emit = process.emit as (...values: unknown[]) => boolean;
  Reflect.set(process, "emit", function (this: unknown, ...values: unknown[]): boolean {
    const [event, reason] = values;
    const isTaken = event === "unhandledRejection" && takers.values().some((take) => take(reason));
    return isTaken || emit.apply(this, values);
  });
  isHooked = true;
}

/** One listener is the runner's. Vitest, too, leaves rejections to any other. */
export function hasOwnRejectionListener(): boolean {
  return process.listenerCount("unhandledRejection") > 1;
}

/** Lasts until the result is disposed of. */
export function takeUnhandledRejections(taker: Taker): Disposable {
  if (!isHooked) hook();
  takers.add(taker);
  return { [Symbol.dispose]: () => void takers.delete(taker) };
}
