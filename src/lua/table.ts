/**
 * Lua values in JavaScript: nil is undefined, strings have one character per byte, functions are
 * functions, and tables are of this class.
 *
 * A table has an array part and a hash part with exactly the sizes that Lua 5.1 gives them, since
 * scripts see them: in `#` of a table with holes, and in the order of `pairs`. The hash part is a
 * list of keys and values, with an index when it gets longer; where Lua would have put the keys is
 * computed only when their order is needed (`order.ts`).
 */

import { spend } from "./budget.ts";
import { claim } from "./memory.ts";
import { Nodes } from "./order.ts";

export type LuaValue = undefined | boolean | number | string | LuaFunction | LuaTable | LuaObject;

/** A function returns one value as it is, and any other number of values as an array. */
export type LuaResult = LuaValue | readonly LuaValue[];

export interface LuaFunction {
  (...args: LuaValue[]): LuaResult;
  /**
   * Set on library functions, which scripts see as C functions. "one": always returns one value.
   */
  readonly native?: "one" | "any";
  /** Marks an iterator that compiled `for` loops inline. */
  readonly loop?: "pairs" | "ipairs";
  /**
   * Returns a version specialized for one call site. `isConstant` says which of its first arguments
   * never change. It may return anything if the result is not used.
   */
  readonly forSite?: (isConstant: readonly boolean[], isResultUsed: boolean) => LuaFunction;
  /** The same function as a generator, if it may yield. */
  readonly resumable?: (...args: LuaValue[]) => Generator<LuaResult, LuaResult, LuaResult>;
  /** Where its globals are, if a script may change that. */
  readonly environment?: Environment;
}

export interface Environment {
  table: LuaTable;
  /** The function whose globals these are. */
  owner?: LuaFunction;
}

/** An opaque value, such as `cjson.null` or a coroutine. */
export class LuaObject {
  readonly type: "userdata" | "thread";
  meta: LuaTable | undefined = undefined;

  constructor(type: "userdata" | "thread") {
    this.type = type;
  }
}

/** Returned instead of a position when the key to continue from is not in the table. */
export const NO_KEY = -2;
/** Maximum size of the array part, however dense the keys are. */
const ARRAY_MAX = 2 ** 26;
/** Tables with more keys than this get an index. */
const SCANNED_MAX = 8;
/** Processing 2^STEP_SHIFT entries costs one budget step. */
const STEP_SHIFT = 3;
/** Bytes needed per existing element while a table doubles. */
const GROWTH_BYTES = 24;
const NO_ENTRIES: LuaValue[] = [];
/** A sentinel capacity: the entries are deferred assignments. */
const DEFERRED = -1;
/** More assignments than this are not worth deferring, since each read scans them. */
export const DEFERRED_MAX = 16;

export class LuaTable {
  meta: LuaTable | undefined = undefined;
  isReadonly = false;
  /** The array part, up to the highest index ever set. */
  array: LuaValue[] = [];
  /** Capacity of Lua's array part. */
  size = 0;
  /** Alternating keys and values, in insertion order. */
  #entries: LuaValue[] = NO_ENTRIES;
  /** From each key to the offset of its value. */
  #index: Map<LuaValue, number> | undefined = undefined;
  /** Nodes of the hash part: a power of two, 0, or DEFERRED. */
  #capacity = 0;
  /** The capacity when the first of `#entries` was added. */
  #firstCapacity = 0;
  /** The entries' nodes; undefined while they can be derived from insertion order. */
  #nodes: Nodes | undefined = undefined;
  /** An entry was set to nil: its node may be given to another key. */
  #hasHoles = false;
  /** True if a key is numeric, and so may move to the array part when the table grows. */
  #hasNumbers = false;
  /** The position of the last `next` call, so that a traversal continues without a lookup. */
  visited = -1;

  /** Builds a table as if by assigning `t[1], t[2], ...`. Takes ownership of `list`. */
  static of(list: LuaValue[]): LuaTable {
    const table = new LuaTable();
    if (list.includes(undefined)) {
      for (let i = 0; i < list.length; i++) table.set(i + 1, list[i]);
    } else {
      table.array = list;
      table.size = list.length === 0 ? 0 : powerAbove(list.length);
    }
    return table;
  }

  /** Builds a table from alternating keys and values. The keys are distinct strings. */
  static record(entries: LuaValue[]): LuaTable {
    const table = LuaTable.sized(0, entries.length / 2);
    if (entries.length <= SCANNED_MAX * 2 && !entries.includes(undefined)) table.#entries = entries;
    else for (let i = 0; i < entries.length; i += 2) table.set(entries[i], entries[i + 1]);
    return table;
  }

  /**
   * Builds a table as if by assignment, from alternating string keys and values. Most such tables
   * are only read by key, which needs no nodes.
   */
  static assigned(entries: LuaValue[]): LuaTable {
    const table = new LuaTable();
    if (entries.length === 0) return table;
    table.#entries = entries;
    table.#capacity = DEFERRED;
    return table;
  }

  #assignDeferred(): void {
    const entries = this.#entries;
    this.#clearHash(0);
    for (let i = 0; i < entries.length; i += 2) this.set(entries[i], entries[i + 1]);
  }

  /** An empty table with presized array and hash parts. */
  static sized(elements: number, keys: number): LuaTable {
    const table = new LuaTable();
    table.size = elements;
    if (keys > 0) table.#clearHash(powerAbove(keys));
    return table;
  }

  get(key: LuaValue): LuaValue {
    if (typeof key === "number" && key > 0 && key <= this.array.length) {
      const value = this.array[key - 1];
      if (value !== undefined) return value;
    }
    const index = this.#index;
    if (index !== undefined) {
      const at = index.get(key);
      return at === undefined ? undefined : this.#entries[at];
    }
    const entries = this.#entries;
    // The last deferred assignment to a key wins.
    for (let i = entries.length - 2; i >= 0; i -= 2) if (entries[i] === key) return entries[i + 1];
    return undefined;
  }

  /** Like `t[key] = value` without metatables. The key is neither nil nor NaN. */
  set(key: LuaValue, value: LuaValue): void {
    if (typeof key === "number" && this.#isElement(key)) {
      const { array } = this;
      if (key <= array.length) array[key - 1] = value;
      else if (value !== undefined) {
        while (array.length < key - 1) array.push(undefined);
        array.push(value);
      }
      return;
    }
    if (typeof key === "string") claim(key.length);
    const at = this.#find(key);
    if (at < 0) {
      this.#add(key, value);
      return;
    }
    this.#entries[at] = value;
    if (value === undefined) this.#hasHoles = true;
  }

  /** Grows the array part to `elements`, as a table constructor does at its end. */
  reserve(elements: number): void {
    if (this.#capacity === DEFERRED) this.#assignDeferred();
    if (elements > this.size) this.#resize(elements, this.#capacity);
  }

  /** `#t`: the same border that Lua finds, an n where t[n] is set and t[n + 1] is nil. */
  get length(): number {
    const { array, size } = this;
    if (size > 0 && (array.length < size || array[size - 1] === undefined)) {
      let present = 0;
      let absent = size;
      while (absent - present > 1) {
        const middle = (present + absent) >> 1;
        if (middle > array.length || array[middle - 1] === undefined) absent = middle;
        else present = middle;
      }
      return present;
    }
    if (this.#capacity === 0) return size;
    let present = size;
    let absent = size + 1;
    while (this.get(absent) !== undefined) {
      present = absent;
      absent *= 2;
      if (absent > 0x7fffffff) {
        let n = 1;
        while (this.get(n) !== undefined) n++;
        return n - 1;
      }
    }
    while (absent - present > 1) {
      const middle = Math.floor((present + absent) / 2);
      if (this.get(middle) === undefined) absent = middle;
      else present = middle;
    }
    return present;
  }

  /** All entries are in `array`, which has no holes. */
  get isList(): boolean {
    return this.#capacity === 0 && !this.array.includes(undefined);
  }

  // A place is a traversal position. The array part is numbered first, then the nodes.

  /** The position of the next value after `place`, or -1. Pass -1 to start. */
  nextPlace(place: number): number {
    const { array, size } = this;
    let next = place + 1;
    for (; next < array.length; next++) if (array[next] !== undefined) return next;
    if (this.#capacity === 0) return -1;
    const { entryAt } = this.#placed();
    const entries = this.#entries;
    for (let node = Math.max(next - size, 0); node < entryAt.length; node++) {
      const entry = entryAt[node]!;
      if (entry >= 0 && entries[entry * 2 + 1] !== undefined) return size + node;
    }
    return -1;
  }

  keyAt(place: number): LuaValue {
    if (place < this.size) return place + 1;
    return this.#entries[this.#entryAt(place) * 2];
  }

  valueAt(place: number): LuaValue {
    if (place < this.size) return this.array[place];
    return this.#entries[this.#entryAt(place) * 2 + 1];
  }

  /**
   * The position after `key`, last seen at `place`. Looks the key up if the table has changed.
   * Returns NO_KEY if it is gone; a key that was only set to nil is still found.
   */
  placeAfter(key: LuaValue, place: number): number {
    if (this.#isAt(key, place)) return this.nextPlace(place);
    if (typeof key === "number" && this.#isElement(key)) return this.nextPlace(key - 1);
    const at = this.#find(key);
    if (at < 0) return NO_KEY;
    spend(this.#capacity >> STEP_SHIFT);
    return this.nextPlace(this.size + this.#placed().entryAt.indexOf(at >> 1));
  }

  #isAt(key: LuaValue, place: number): boolean {
    if (place < this.size) return place + 1 === key;
    const entry = this.#capacity === 0 ? -1 : this.#entryAt(place);
    return entry >= 0 && this.#entries[entry * 2] === key;
  }

  #entryAt(place: number): number {
    return this.#placed().entryAt[place - this.size] ?? -1;
  }

  #placed(): Nodes {
    if (this.#capacity === DEFERRED) this.#assignDeferred();
    this.#nodes ??= Nodes.of(this.#entries, this.#firstCapacity);
    return this.#nodes;
  }

  #isElement(key: number): boolean {
    return key >= 1 && key <= this.size && Number.isInteger(key);
  }

  /** The offset of a key's value in the entries, or -1. */
  #find(key: LuaValue): number {
    if (this.#capacity === DEFERRED) this.#assignDeferred();
    if (this.#index !== undefined) return this.#index.get(key) ?? -1;
    const entries = this.#entries;
    for (let i = 0; i < entries.length; i += 2) if (entries[i] === key) return i + 1;
    return -1;
  }

  /** Adds a key that the hash part does not have. Like Lua, it takes a node even for nil. */
  #add(key: LuaValue, value: LuaValue): void {
    if (this.#nodes === undefined && !this.#hasHoles) {
      if (this.#entries.length < this.#capacity * 2) this.#append(key, value);
      else if (this.size > 0 || this.#hasNumbers || typeof key === "number") this.#grow(key, value);
      else this.#double(key, value);
      return;
    }
    const nodes = this.#placed();
    const entries = this.#entries;
    const home = nodes.entryAtHome(key);
    if (home >= 0 && entries[home * 2 + 1] === undefined) {
      this.#index?.delete(entries[home * 2]);
      this.#index?.set(key, home * 2 + 1);
      entries[home * 2] = key;
      entries[home * 2 + 1] = value;
      nodes.rename(home, key);
      if (typeof key === "number") this.#hasNumbers = true;
    } else if (nodes.add(entries.length / 2, key)) this.#append(key, value);
    else this.#grow(key, value);
  }

  /** Adds a key after the others; there is room. */
  #append(key: LuaValue, value: LuaValue): void {
    const entries = this.#entries;
    entries.push(key, value);
    if (value === undefined) this.#hasHoles = true;
    if (typeof key === "number") this.#hasNumbers = true;
    if (this.#index !== undefined) this.#index.set(key, entries.length - 1);
    else if (entries.length > SCANNED_MAX * 2) {
      this.#index = new Map();
      for (let i = 0; i < entries.length; i += 2) this.#index.set(entries[i], i + 1);
    }
  }

  /** Doubles a table that, even with the new key, has no array part, numeric keys or holes. */
  #double(key: LuaValue, value: LuaValue): void {
    claim(2 * this.#entries.length * GROWTH_BYTES);
    if (this.#capacity === 0) this.#clearHash(1);
    else this.#capacity *= 2;
    this.#append(key, value);
  }

  /**
   * Grows the table for one more key. The array part becomes the largest power of two that is more
   * than half full. The hash part is sized for the remaining keys.
   */
  #grow(key: LuaValue, value: LuaValue): void {
    if (this.#capacity === 0 && this.#extendsList(key)) {
      spend(this.size >> STEP_SHIFT);
      claim(this.size * GROWTH_BYTES);
      this.size = powerAbove(this.size + 1);
      this.set(key, value);
      return;
    }
    /** Keys above 2^(i - 1) and up to 2^i. */
    const counts = new Array<number>(27).fill(0);
    let total = 1;
    let numbers = 0;
    const count = (key: LuaValue): void => {
      if (typeof key !== "number" || key < 1 || key > ARRAY_MAX || !Number.isInteger(key)) return;
      counts[32 - Math.clz32(key - 1)]!++;
      numbers++;
    };
    const { array } = this;
    spend((array.length + this.#entries.length) >> STEP_SHIFT);
    claim((array.length + 2 * this.#entries.length) * GROWTH_BYTES);
    for (let i = 0; i < array.length; i++) {
      if (array[i] === undefined) continue;
      count(i + 1);
      total++;
    }
    const entries = this.#entries;
    for (let i = 0; i < entries.length; i += 2) {
      if (entries[i + 1] === undefined) continue;
      count(entries[i]);
      total++;
    }
    count(key);
    let size = 0;
    let inArray = 0;
    for (let i = 0, power = 1, below = 0; power / 2 < numbers; i++, power *= 2) {
      below += counts[i]!;
      if (counts[i]! > 0 && below > power / 2) {
        size = power;
        inArray = below;
      }
      if (below === numbers) break;
    }
    this.#resize(size, total - inArray);
    this.set(key, value);
  }

  /** The key follows an array part that is full and has no holes. */
  #extendsList(key: LuaValue): boolean {
    const { array, size } = this;
    const isNext = key === size + 1 && size < ARRAY_MAX;
    return isNext && array.length === size && !array.includes(undefined);
  }

  /** Adds all keys again: those that leave the array part, then the hash part, last node first. */
  #resize(size: number, keys: number): void {
    const entries = this.#entries;
    const entryAt = entries.length === 0 ? [] : this.#placed().entryAt;
    const leaving = this.array.length > size ? this.array.splice(size) : [];
    this.size = size;
    this.#clearHash(keys === 0 ? 0 : powerAbove(keys));
    for (let i = 0; i < leaving.length; i++) {
      if (leaving[i] !== undefined) this.set(size + i + 1, leaving[i]);
    }
    for (let node = entryAt.length - 1; node >= 0; node--) {
      const entry = entryAt[node]!;
      const value = entry < 0 ? undefined : entries[entry * 2 + 1];
      if (value !== undefined) this.set(entries[entry * 2], value);
    }
  }

  #clearHash(capacity: number): void {
    this.#entries = capacity === 0 ? NO_ENTRIES : [];
    this.#index = undefined;
    this.#capacity = capacity;
    this.#firstCapacity = capacity;
    this.#nodes = undefined;
    this.#hasHoles = false;
    this.#hasNumbers = false;
  }
}

/** The smallest power of two that is not below `n`, which is at least 1. */
function powerAbove(n: number): number {
  return n <= 1 ? 1 : (1 << (31 - Math.clz32(n - 1))) * 2;
}
