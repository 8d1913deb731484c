/** Arguments that name the key of a record, for housekeeping, which has no request. */
import { Args } from "../base/args.ts";

/** Locates the key of a record. */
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

  /** Copies the record's key to argument 1, since the record may move or be freed. */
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
