/**
 * A Bloom filter for each shard, of the keys that are kept for the snapshot. The walk checks every
 * key, and a lookup in the table of kept keys costs far more than the filter.
 */
import { KEPT_FILTER_WORDS, keptFilterAt } from "../../memory/layout.ts";

const MULTIPLIER: number = 0x9e3779b1 | 0;
const SHIFT: number = Math.clz32(32 * KEPT_FILTER_WORDS - 1);

/** The hash is not keyed, since a collision only costs one table lookup. */
function bitOf(view: DataView, start: number, end: number): number {
  let hash = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) hash = mix(hash, view.getInt32(at, true));
  for (; at < end; at++) hash = mix(hash, view.getUint8(at));
  return hash >>> SHIFT;
}

function mix(hash: number, word: number): number {
  return Math.imul(((hash << 13) | (hash >>> 19)) ^ word, MULTIPLIER);
}

export class KeptFilter {
  private readonly words: Int32Array;

  constructor(control: Int32Array, shards: number) {
    this.words = control.subarray(keptFilterAt(shards));
  }

  clear(shard: number): void {
    this.words.fill(0, shard * KEPT_FILTER_WORDS, (shard + 1) * KEPT_FILTER_WORDS);
  }

  add(shard: number, view: DataView, start: number, end: number): void {
    const bit = bitOf(view, start, end);
    const at = shard * KEPT_FILTER_WORDS + (bit >>> 5);
    this.words[at] = this.words[at]! | (1 << (bit & 31));
  }

  mayHave(shard: number, view: DataView, start: number, end: number): boolean {
    const bit = bitOf(view, start, end);
    return (this.words[shard * KEPT_FILTER_WORDS + (bit >>> 5)]! & (1 << (bit & 31))) !== 0;
  }
}
