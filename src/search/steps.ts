/**
 * A query is a generator: after `yield shard` the code runs under that shard's lock, until the next
 * yield. It may also yield another generator, which then runs to its end. Unlike `yield*`, that
 * costs the outer ones nothing for each lock, but they cannot catch what it throws.
 */
export type Steps<T = void> = Generator<number | Steps, T, void>;

/** In place of a shard: go on without a lock; the same, once other clients have had their turn. */
export const UNLOCKED = -1;
export const PAUSE = -2;

export class Stepper<T> {
  /** The shard that the next step needs, UNLOCKED or PAUSE. */
  wanted: number = UNLOCKED;
  private readonly stack: Steps<unknown>[];

  constructor(steps: Steps<T>) {
    this.stack = [steps];
  }

  /** Null if there are more steps. */
  step(): T | null {
    const { stack } = this;
    for (;;) {
      const { done, value } = stack[stack.length - 1]!.next();
      if (done) {
        stack.pop();
        if (stack.length === 0) return value as T;
      } else if (typeof value === "number") {
        this.wanted = value;
        return null;
      } else stack.push(value);
    }
  }
}
