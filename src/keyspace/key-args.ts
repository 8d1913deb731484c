/**
 * Arguments that name a key of which only the record is known, for what housekeeping does to it.
 */
import { Args } from "../base/args.ts";

/** Where a database says that the key of a record is. */
type Records = {
  bytesOf(p: number): Uint8Array;
  keyAt(p: number): number;
  keyLength(p: number): number;
};

const INITIAL_BYTES = 256;
const KEY = 1;

export class KeyArgs extends Args {
  constructor() {
    super();
    this.resize(INITIAL_BYTES);
    this.count = KEY + 1;
  }

  private resize(bytes: number): void {
    this.buffer = new Uint8Array(bytes);
    this.view = new DataView(this.buffer.buffer);
  }

  /** Makes argument 1 a copy of the record's key, since the record may move or go. */
  setKey(records: Records, p: number, slot: number, hash: number): void {
    const start = records.keyAt(p);
    const length = records.keyLength(p);
    if (length > this.buffer.length) this.resize(length);
    else if (length <= INITIAL_BYTES && this.buffer.length > INITIAL_BYTES) {
      this.resize(INITIAL_BYTES);
    }
    this.buffer.set(records.bytesOf(p).subarray(start, start + length));
    this.start[KEY] = 0;
    this.end[KEY] = length;
    this.slot[KEY] = slot;
    this.hash[KEY] = hash;
  }
}
