/**
 * The order in which Lua 5.1 goes through the hash part of a table. `pairs`, cjson and cmsgpack show
 * it, so that two servers must agree on it.
 *
 * The hash part's size is a power of two. A key's hash selects its main node. On a collision, the
 * new key goes to the last free node if the occupant is in its own main node; otherwise the
 * occupant moves there. A traversal visits the nodes in ascending order.
 *
 * Tables find their keys without this: `Nodes` only says where Lua would have put them.
 */

/** Hashes at or above this are reduced modulo an odd number; smaller ones are masked. */
const ODD = 2 ** 32;

const double = new Float64Array(1);
const words = new Uint32Array(double.buffer);

/** Lua hashes objects by address; here each gets a number when it first needs one. */
const objectNumbers = new WeakMap<object, number>();
let lastObjectNumber = 0;

function hashOf(key: unknown): number {
  if (typeof key === "string") return hashText(key);
  if (typeof key === "number") {
    if (key === 0) return 0;
    double[0] = key;
    return ODD + ((words[0]! + words[1]!) >>> 0);
  }
  if (typeof key === "boolean") return key ? 1 : 0;
  return ODD + numberOf(key as object);
}

export function numberOf(object: object): number {
  return objectNumbers.getOrInsertComputed(object, () => ++lastObjectNumber);
}

/** Redis hashes every character, where plain Lua skips some of a long string. */
function hashText(text: string): number {
  let hash = text.length | 0;
  for (let i = text.length - 1; i >= 0; i--) {
    hash ^= ((hash << 5) + (hash >>> 2) + text.charCodeAt(i)) | 0;
  }
  return hash >>> 0;
}

export class Nodes {
  /** The entry at each node, or -1. */
  readonly entryAt: Int32Array;
  /** The hash of each entry. */
  readonly #hashes: number[] = [];
  /** All nodes from here on are taken. */
  #free: number;

  /** `count` is a power of two. */
  constructor(count: number) {
    this.entryAt = new Int32Array(count).fill(-1);
    this.#free = count;
  }

  /**
   * Computes the nodes of `keys[0], keys[2], ...` by replaying their insertion. The table starts
   * with `first` nodes and doubles when full, reinserting its keys from the last node to the first.
   */
  static of(keys: readonly unknown[], first: number): Nodes {
    let nodes = new Nodes(first);
    for (let entry = 0; entry * 2 < keys.length; entry++) {
      if (entry === nodes.entryAt.length) {
        const { entryAt } = nodes;
        const larger = new Nodes(entryAt.length * 2);
        for (let node = entryAt.length - 1; node >= 0; node--) {
          const moved = entryAt[node]!;
          larger.#place(moved, nodes.#hashes[moved]!);
        }
        nodes = larger;
      }
      nodes.#place(entry, hashOf(keys[entry * 2]));
    }
    return nodes;
  }

  /** The entry at the main node of a key, or -1. */
  entryAtHome(key: unknown): number {
    return this.entryAt[this.#home(hashOf(key))]!;
  }

  /** Gives a key's entry a node; false if none is free. */
  add(entry: number, key: unknown): boolean {
    return this.#place(entry, hashOf(key));
  }

  /** Reuses an entry for a new key. The entry must be at that key's main node. */
  rename(entry: number, key: unknown): void {
    this.#hashes[entry] = hashOf(key);
  }

  #place(entry: number, hash: number): boolean {
    const { entryAt } = this;
    let node = this.#home(hash);
    const other = entryAt[node]!;
    if (other >= 0) {
      do this.#free--;
      while (this.#free >= 0 && entryAt[this.#free]! >= 0);
      if (this.#free < 0) return false;
      if (this.#home(this.#hashes[other]!) === node) node = this.#free;
      else entryAt[this.#free] = other;
    }
    entryAt[node] = entry;
    this.#hashes[entry] = hash;
    return true;
  }

  #home(hash: number): number {
    const count = this.entryAt.length;
    return hash < ODD ? hash & (count - 1) : (hash - ODD) % ((count - 1) | 1);
  }
}
