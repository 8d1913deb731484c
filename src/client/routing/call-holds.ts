/**
 * Which waiting calls hold up a later one. Writes keep their order. A read and a write keep theirs
 * if they share a key. Reads have no order among themselves.
 */

export type Ordered = {
  /** Rises with each call. */
  readonly number: number;
  /** Any other call counts as a write. */
  readonly onlyReads: boolean;
  /** As binary strings. Null if it may touch any key. */
  readonly keys: readonly string[] | null;
};

/** Waiting reads, or waiting writes. Their keys are found when a call of the other kind asks. */
class Claims {
  /** The numbers of the earliest call: of all, of those on any key, and of those on each key. */
  first: number = Infinity;
  #firstOnAny: number = Infinity;
  #firstByKey: Map<string, number> | null = null;
  readonly #unread: Ordered[] = [];

  add(call: Ordered): void {
    this.first = Math.min(this.first, call.number);
    this.#unread.push(call);
  }

  /** Whether an earlier call may touch a key of this one. */
  touch(call: Ordered): boolean {
    const { number } = call;
    if (this.first >= number) return false;
    if (call.keys === null) return true;
    const byKey = (this.#firstByKey ??= new Map());
    for (const each of this.#unread.splice(0)) {
      if (each.keys === null) this.#firstOnAny = Math.min(this.#firstOnAny, each.number);
      for (const key of each.keys ?? [])
        if (each.number < (byKey.get(key) ?? Infinity)) byKey.set(key, each.number);
    }
    return call.keys.some((key) => Math.min(this.#firstOnAny, byKey.get(key) ?? Infinity) < number);
  }
}

/** The waiting calls of a lane, or of a server. */
export class Holds {
  /** Why they wait; null if nothing has failed. */
  reason: Error | null = null;
  readonly #reads = new Claims();
  readonly #writes = new Claims();
  #firstBar: number = Infinity;

  /** With `barsAll`, it waits for something that every later call needs too, such as a connection. */
  add(call: Ordered, reason: Error | null, barsAll: boolean): void {
    this.reason ??= reason;
    if (barsAll) this.#firstBar = Math.min(this.#firstBar, call.number);
    (call.onlyReads ? this.#reads : this.#writes).add(call);
  }

  holdUp(call: Ordered): boolean {
    if (this.#firstBar < call.number) return true;
    if (call.onlyReads) return this.#writes.touch(call);
    return this.#writes.first < call.number || this.#reads.touch(call);
  }
}
