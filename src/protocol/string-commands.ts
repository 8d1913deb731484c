/** The commands that set strings: one MSET for several of a slot, else a SET for each. */
import { RequestText } from "./request-text.ts";

/** An MSET ends with this many keys, or once it has this many bytes. */
const JOINED_KEYS_MAX = 256;
const JOINED_BYTES_MAX = 1 << 15;

export class StringCommands {
  private readonly beginCommand: (name: string, words: number) => RequestText;
  /** The keys and values that wait for their MSET, their number and their slot. */
  private readonly joined: RequestText = new RequestText();
  private count = 0;
  private slot = -1;
  /** Where the current string goes. */
  private to: RequestText = this.joined;

  constructor(beginCommand: (name: string, words: number) => RequestText) {
    this.beginCommand = beginCommand;
  }

  get pendingBytes(): number {
    return this.joined.length;
  }

  /**
   * The caller puts a key and its value into the result, and then calls `end`. A `slot` of -1 asks
   * for a SET. A SET may overtake the strings that wait, since all keys differ.
   */
  begin(slot: number, expiryMs: number): RequestText {
    if (slot < 0 || expiryMs > 0) {
      this.to = this.beginCommand("SET", expiryMs > 0 ? 5 : 3);
      return this.to;
    }
    const isFull = this.count === JOINED_KEYS_MAX || this.joined.length >= JOINED_BYTES_MAX;
    if (slot !== this.slot || isFull) this.flush();
    this.slot = slot;
    this.count++;
    this.to = this.joined;
    return this.to;
  }

  end(expiryMs: number): void {
    if (expiryMs <= 0) return;
    this.to.text("PXAT");
    this.to.integer(expiryMs);
  }

  /** Writes the command for the strings that wait. */
  flush(): void {
    const { count, joined } = this;
    if (count === 0) return;
    const to = this.beginCommand(count === 1 ? "SET" : "MSET", 1 + 2 * count);
    to.rest(joined.bytes, joined.view, 0, joined.length);
    joined.clear();
    this.count = 0;
  }
}
