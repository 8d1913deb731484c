/** Keeps the first items by some order: a binary heap with the last of them on top. */
export class BestItems<T> {
  private readonly items: T[] = [];
  private readonly limit: number;
  private readonly compare: (a: T, b: T) => number;

  constructor(limit: number, compare: (a: T, b: T) => number) {
    this.limit = limit;
    this.compare = compare;
  }

  /** The item that a new one must precede; undefined while there is room. */
  get threshold(): T | undefined {
    return this.items.length < this.limit ? undefined : this.items[0];
  }

  /** Returns the item that has no place any more, which may be the new one. */
  add(item: T): T | undefined {
    const { compare, items } = this;
    if (items.length >= this.limit) {
      const last = items[0];
      if (last === undefined || compare(item, last) >= 0) return item;
      this.sink(item);
      return last;
    }
    let at = items.length;
    for (; at > 0 && compare(item, items[(at - 1) >> 1]!) > 0; at = (at - 1) >> 1)
      items[at] = items[(at - 1) >> 1]!;
    items[at] = item;
    return undefined;
  }

  takeLast(): T | undefined {
    const { items } = this;
    const last = items[0];
    const moved = items.pop();
    if (items.length > 0) this.sink(moved!);
    return last;
  }

  private sink(item: T): void {
    const { compare, items } = this;
    let at = 0;
    for (let child = 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && compare(items[child + 1]!, items[child]!) > 0) child++;
      if (compare(items[child]!, item) <= 0) break;
      items[at] = items[child]!;
      at = child;
    }
    items[at] = item;
  }
}
