/**
 * Keys that a command uses without naming them. A value may have a *link* to another key of its
 * database, as a time series has to the destination of a rule.
 */
import { Args } from "../../base/args.ts";
import { copyLong } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import type { StoreContext } from "../context.ts";

/** Each linked key has an `Args` of its own, and is the argument at this index. */
export const LINKED = 1;

/** The most keys, and the largest buffer, that `clear` keeps for reuse. */
const KEPT_KEYS = 64;
const KEPT_BYTES = 256;

export class LinkedKeys {
  count = 0;
  /** The index, in the request, of the key whose links are being added. */
  origin = 1;
  readonly #store: StoreContext;
  readonly #keys: Args[] = [];
  /** For each key, whether the command would create it. */
  readonly #areNew: boolean[] = [];
  readonly #origins: number[] = [];

  constructor(store: StoreContext) {
    this.#store = store;
  }

  at(n: number): Args {
    return this.#keys[n]!;
  }

  isNew(n: number): boolean {
    return this.#areNew[n]!;
  }

  originOf(n: number): number {
    return this.#origins[n]!;
  }

  /** Adds a linked key, copying its name. The returned `Args` are valid until `clear`. */
  add(source: Uint8Array, start: number, end: number, isNew = false): Args {
    const length = end - start;
    const key = (this.#keys[this.count] ??= new Args(LINKED + 1));
    this.#origins[this.count] = this.origin;
    this.#areNew[this.count++] = isNew;
    if (length > key.buffer.length) {
      key.buffer = new Uint8Array(Math.max(length, KEPT_BYTES));
      key.view = new DataView(key.buffer.buffer);
    }
    copyLong(key.buffer, 0, source, start, length);
    key.count = LINKED + 1;
    key.end[LINKED] = length;
    key.slot[LINKED] = keySlot(key.buffer, 0, length);
    key.hash[LINKED] = this.#store.table.hash(key.view, 0, length);
    return key;
  }

  clear(): void {
    const keys = this.#keys;
    for (let n = 0; n < this.count && n < keys.length; n++)
      if (n === KEPT_KEYS || keys[n]!.buffer.length > KEPT_BYTES) keys.length = n;
    this.count = 0;
    this.origin = 1;
  }
}
