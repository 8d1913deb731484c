/**
 * The bits of a chunk, in Redis's two formats. They fill 32-bit words from the lowest bit on.
 *
 * Uncompressed, a sample is a u64 and an f64. Compressed chunks use Gorilla coding (Pelkonen et
 * al., 2015). Their first sample is in the header, and each other one is:
 *
 *   time    0 if it is as far from the last one as that was from its predecessor. Otherwise one to
 *           six 1s, a 0 unless there are six, and the change in 5, 8, 11, 15, 32 or 64 bits.
 *   value   0 if it is the last one. Otherwise the bits that differ, without the zeros around them:
 *           10, and the bits in the same window as before; or
 *           11, the leading zeros in 5 bits, the length minus 1 in 6, and the bits.
 */
import type { Samples } from "./samples.ts";

const CHANGE_BITS: readonly number[] = [0, 5, 8, 11, 15, 32, 64];
const WIDEST = 6;
/** The most that a sample takes in either format. */
export const SAMPLE_WORDS_MAX = 5;
export const PLAIN_SAMPLE_BYTES = 16;
const WORD = 2 ** 32;
/** Every NaN is stored as this high half, with a low half of 0. */
const NAN_HIGH = 0x7ff80000;

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}

const NO_WORDS: Int32Array = new Int32Array(0);

/** The state of a chunk after its last sample, and a position in its bits. */
export class Coder {
  isCompressed = true;
  count = 0;
  bits = 0;
  firstTime = 0;
  firstHigh = 0;
  firstLow = 0;
  lastTime = 0;
  lastHigh = 0;
  lastLow = 0;
  delta = 0;
  /** The zeros around the window. */
  leading = 0;
  trailing = 0;
  #words = NO_WORDS;
  #base = 0;

  /** Begins an empty chunk. */
  reset(isCompressed: boolean): void {
    this.isCompressed = isCompressed;
    this.count = this.bits = this.delta = 0;
    this.firstTime = this.firstHigh = this.firstLow = 0;
    this.lastTime = this.lastHigh = this.lastLow = 0;
    this.leading = this.trailing = 32;
  }

  /** Writes the lowest 1 to 32 bits of `value`. The bits after them in their word become 0. */
  #put(value: number, length: number): void {
    const words = this.#words;
    const at = this.#base + (this.bits >>> 5);
    const offset = this.bits & 31;
    const bits = value & (-1 >>> (32 - length));
    words[at] = (words[at]! & ~(-1 << offset)) | (bits << offset);
    if (offset + length > 32) words[at + 1] = bits >>> (32 - offset);
    this.bits += length;
  }

  /** Reads 1 to 32 bits. */
  #take(length: number): number {
    const words = this.#words;
    const at = this.#base + (this.bits >>> 5);
    const offset = this.bits & 31;
    let bits = words[at]! >> offset;
    if (offset + length > 32) bits = (bits & ~(-1 << (32 - offset))) | (words[at + 1]! << -offset);
    this.bits += length;
    return bits & (-1 >>> (32 - length));
  }

  /** Encodes a later sample. The chunk's bits begin at `words[base]`. */
  append(words: Int32Array, base: number, time: number, value: number): void {
    this.#words = words;
    this.#base = base;
    double[0] = value;
    const high = Number.isNaN(value) ? NAN_HIGH : halves[1]!;
    const low = Number.isNaN(value) ? 0 : halves[0]!;
    if (!this.isCompressed) {
      this.#putWide(time);
      this.#put(low, 32);
      this.#put(high, 32);
    } else if (this.count > 0) {
      this.#putChange(time - this.lastTime - this.delta);
      this.delta = time - this.lastTime;
      this.#putDifference(high ^ this.lastHigh, low ^ this.lastLow);
    }
    if (this.count++ === 0) {
      this.firstTime = time;
      this.firstHigh = high;
      this.firstLow = low;
    }
    this.lastTime = time;
    this.lastHigh = high;
    this.lastLow = low;
  }

  #putWide(integer: number): void {
    this.#put(integer | 0, 32);
    this.#put(Math.floor(integer / WORD), 32);
  }

  #takeWide(): number {
    const low = this.#take(32) >>> 0;
    return this.#take(32) * WORD + low;
  }

  #putChange(change: number): void {
    if (change === 0) {
      this.#put(0, 1);
    } else if (change !== (change | 0)) {
      this.#put(-1, WIDEST);
      this.#putWide(change);
    } else {
      const needed = 33 - Math.clz32(change < 0 ? ~change : change);
      let ones = 1;
      while (CHANGE_BITS[ones]! < needed) ones++;
      this.#put((1 << ones) - 1, ones + 1);
      this.#put(change, CHANGE_BITS[ones]!);
    }
  }

  /** After its first 1. */
  #takeChange(): number {
    let ones = 1;
    while (ones < WIDEST && this.#take(1) !== 0) ones++;
    if (ones === WIDEST) return this.#takeWide();
    const length = CHANGE_BITS[ones]!;
    return (this.#take(length) << (32 - length)) >> (32 - length);
  }

  #putDifference(high: number, low: number): void {
    if ((high | low) === 0) {
      this.#put(0, 1);
      return;
    }
    const leading = Math.min(Math.clz32(high), 31);
    const trailing = low === 0 ? 32 + trailingZeros(high) : trailingZeros(low);
    const waste = leading - this.leading + trailing - this.trailing;
    // A new window takes 11 bits.
    if (leading >= this.leading && trailing >= this.trailing && waste < 11) {
      this.#put(0b01, 2);
    } else {
      this.#put(0b11 | (leading << 2) | ((63 - leading - trailing) << 7), 13);
      this.leading = leading;
      this.trailing = trailing;
    }
    const first = this.trailing;
    const end = 64 - this.leading;
    if (first < 32) this.#put(low >>> first, 32 - first);
    const highFirst = Math.max(first, 32);
    this.#put(high >>> (highFirst - 32), end - highFirst);
  }

  /** After its first 1. False if the bits are damaged. */
  #takeDifference(): boolean {
    if (this.#take(1) !== 0) {
      const window = this.#take(11);
      this.leading = window & 31;
      this.trailing = 63 - this.leading - (window >>> 5);
    }
    const first = this.trailing;
    const end = 64 - this.leading;
    if (first < 0 || first >= end) return false;
    // With at most 31 leading zeros, the window ends in the high half.
    if (first < 32) this.lastLow ^= this.#take(32 - first) << first;
    const highFirst = Math.max(first, 32);
    this.lastHigh ^= this.#take(end - highFirst) << (highFirst - 32);
    return true;
  }

  /**
   * Decodes the chunk whose header is in this object, at least up to the time `until`. After all
   * samples, the state is that of the bits, whatever the header said. False if they are damaged.
   */
  decode(words: Int32Array, base: number, into: Samples, until: number): boolean {
    const { count, isCompressed } = this;
    into.reset(count + 1);
    const { times, halves: values } = into;
    this.#words = words;
    this.#base = base;
    this.bits = 0;
    this.lastHigh = this.firstHigh;
    this.lastLow = this.firstLow;
    this.leading = this.trailing = 32;
    let [time, delta, n, isSound] = [this.firstTime, 0, 0, true];
    while (n < count && isSound) {
      if (!isCompressed) {
        time = this.#takeWide();
        this.lastLow = this.#take(32);
        this.lastHigh = this.#take(32);
      } else if (n > 0) {
        if (this.#take(1) !== 0) delta += this.#takeChange();
        time += delta;
        if (this.#take(1) !== 0) isSound = this.#takeDifference();
      }
      times[n] = time;
      values[2 * n] = this.lastLow;
      values[2 * n++ + 1] = this.lastHigh;
      if (time >= until) break;
    }
    into.end = n;
    this.lastTime = time;
    this.delta = delta;
    this.#words = NO_WORDS;
    return isSound;
  }
}
