/**
 * What a Lua script works with, as JavaScript values: nil is undefined, strings have one character
 * per byte, functions are functions, and tables are of this class.
 *
 * A table has an array part and a hash part with exactly the sizes that Lua 5.1 gives them, since
 * scripts see them: in `#` of a table with holes, and in the order of `pairs`. The hash part is a
 * list of keys and values, with an index when it gets longer; where Lua would have put the keys is
 * worked out when somebody asks for their order (`order.ts`).
 */

import { spend } from "./budget.ts";
import { claim } from "./memory.ts";
import { Nodes } from "./order.ts";

export type LuaValue = undefined | boolean | number | string | LuaFunction | LuaTable | LuaObject;

/** A function returns one value as it is, and any other number of values as an array. */
export type LuaResult = LuaValue | readonly LuaValue[];

export interface LuaFunction {
  (...args: LuaValue[]): LuaResult;
  /** Functions of libraries: C functions, for a script. "one" if it always returns one value. */
  readonly native?: "one" | "any";
  /** The function goes through a table in a `for`, which compiled code does itself. */
  readonly loop?: "pairs" | "ipairs";
  /**
   * Returns the same function for one call site only. `isConstant` says which of its first
   * arguments never change. It may return anything if the result is not used.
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

/** A value that scripts can only hand around: `cjson.null`, a coroutine. */
export class LuaObject {
  readonly type: "userdata" | "thread";
  meta: LuaTable | undefined = undefined;

  constructor(type: "userdata" | "thread") {
    this.type = type;
  }
}

/** Instead of a place: the key that a traversal should go on from is not in the table. */
export const NO_KEY = -2;
/** Array parts end here, however dense the keys after are. */
const ARRAY_MAX = 2 ** 26;
/** More keys than this have an index. */
const SCANNED_MAX = 8;
/** Work on so many entries, as a power of two, counts like one step of a script. */
const STEP_SHIFT = 3;
/** What a table takes for each element that it has, while it grows to twice as many. */
const GROWTH_BYTES = 24;
const NO_ENTRIES: LuaValue[] = [];
/** In place of a capacity: the entries are assignments that have not been made yet. */
const DEFERRED = -1;
/** More assignments than this are not worth deferring, since each read scans them. */
export const DEFERRED_MAX = 16;

export class LuaTable {
  meta: LuaTable | undefined = undefined;
  isReadonly = false;
  /** The array part up to the last element that was ever set; nothing is after it. */
  array: LuaValue[] = [];
  /** Elements for which Lua's array part has room. */
  size = 0;
  /** Keys and values in turn, in the order in which they were added. */
  #entries: LuaValue[] = NO_ENTRIES;
  /** From each key to the offset of its value. */
  #index: Map<LuaValue, number> | undefined = undefined;
  /** Nodes of the hash part: a power of two, 0, or DEFERRED. */
  #capacity = 0;
  /** Nodes that it had when the first of `#entries` was added. */
  #firstCapacity = 0;
  /** Where the entries are; undefined while that follows from their order alone. */
  #nodes: Nodes | undefined = undefined;
  /** An entry was set to nil: its node may be given to another key. */
  #hasHoles = false;
  /** A key is a number, and might belong into the array part when the table grows. */
  #hasNumbers = false;
  /** Where `next` was last: a traversal goes on from there without a search. */
  visited = -1;

  /** The table that `t[1], t[2], ... = ...` makes of an empty one. Takes the list over. */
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

  /** The table with these keys and values in turn, the keys being different strings. */
  static record(entries: LuaValue[]): LuaTable {
    const table = LuaTable.sized(0, entries.length / 2);
    if (entries.length <= SCANNED_MAX * 2 && !entries.includes(undefined)) table.#entries = entries;
    else for (let i = 0; i < entries.length; i += 2) table.set(entries[i], entries[i + 1]);
    return table;
  }

  /**
   * The table that assignments of these keys and values in turn make of an empty one, the keys
   * being strings. Most such tables are only read by key, which needs no nodes.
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

  /** An empty table with room for so many elements and other keys. */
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
    // Of deferred assignments to one key, the last counts.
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

  /** Makes room for so many elements in the array part, as a constructor does at its end. */
  reserve(elements: number): void {
    if (this.#capacity === DEFERRED) this.#assignDeferred();
    if (elements > this.size) this.#resize(elements, this.#capacity);
  }

  /** `#t`: an n with t[n] and without t[n + 1], and the same one that Lua finds. */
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

  // Places number everything that a traversal can visit: the array part, then the nodes.

  /** The place of the next value after `place`, or -1; begins with -1. */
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
   * The next place after a key that was last seen at `place`: the table may have changed since, and
   * then the key is looked for. NO_KEY if it is gone; one that was only set to nil is still there.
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

  /** Grows a table that has no array part, no numbers and no holes, and stays so. */
  #double(key: LuaValue, value: LuaValue): void {
    claim(2 * this.#entries.length * GROWTH_BYTES);
    if (this.#capacity === 0) this.#clearHash(1);
    else this.#capacity *= 2;
    this.#append(key, value);
  }

  /**
   * Grows the table for one more key. The array part gets the largest power of two of which more
   * than half is in use, the hash part what the other keys need.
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
