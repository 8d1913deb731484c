/**
 * How long calls of each command took: per command a histogram of nanoseconds in shared memory. All
 * threads add to the same one, atomically, which takes 24 KiB per command and not per thread as
 * well; few calls are timed.
 *
 * Buckets are those of Redis's histograms: every value up to 255 has its own, then every power of
 * two is cut into 128. So a value is known to 0.8%. A call that stands for others, because only
 * every n-th is timed, counts n times. A count is two words; a reader may come between them.
 *
 *   index 0..255     value = index
 *   index i >= 256   b = (i >>> 7) - 1; values (128 + (i & 127)) << b, as many as 1 << b
 *
 *   words            | count of bucket 0: low, high | bucket 1: low, high | ...
 *
 * The sums of each 64 buckets follow, so that a percentile is found without reading all buckets.
 */

/** Durations are capped at one second. */
const NS_MAX = 1_000_000_000;
const EXACT = 256;
const PART_BITS = 7;
const PARTS: number = 1 << PART_BITS;
/** Rounded up to cover the whole power-of-two range that contains one second. */
export const BUCKETS: number = (bucketOf(NS_MAX) | (PARTS - 1)) + 1;

/** LATENCY HISTOGRAM's bucket bounds are this times each power of two. */
const FIRST_LEVEL_NS = 1024;

export function bucketOf(ns: number): number {
  if (ns < EXACT) return ns | 0;
  const shift = 31 - PART_BITS - Math.clz32(ns);
  return ((shift + 1) << PART_BITS) + ((ns >>> shift) - PARTS);
}

function shiftOf(bucket: number): number {
  return bucket < EXACT ? 0 : (bucket >>> PART_BITS) - 1;
}

function lowestOf(bucket: number): number {
  return bucket < EXACT ? bucket : (PARTS + (bucket & (PARTS - 1))) << shiftOf(bucket);
}

function highestOf(bucket: number): number {
  return lowestOf(bucket) + (1 << shiftOf(bucket)) - 1;
}

export type Histogram = {
  /** The live counts, which may have grown beyond `total`. */
  cells: Int32Array;
  total: number;
};

const COUNT_WORDS = 2;
const LOW_END = 2 ** 32;
const GROUP_BITS = 6;
const CELLS: number = BUCKETS + (BUCKETS >>> GROUP_BITS);

function countAt(cells: Int32Array, cell: number): number {
  const low = cells[cell * COUNT_WORDS]!;
  const high = cells[cell * COUNT_WORDS + 1]!;
  // Nearly all counts fit 31 bits, which keeps the sums in integer arithmetic.
  return high === 0 && low >= 0 ? low : high * LOW_END + (low >>> 0);
}

export function latencyHistogramBytes(commands: number): number {
  return commands * CELLS * COUNT_WORDS * 4;
}

export class LatencyHistograms {
  readonly #words: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.#words = new Int32Array(buffer);
  }

  /** Counts a call `weight` times. */
  record(command: number, usec: number, weight: number): void {
    const ns = Math.min(Math.max(Math.floor(usec * 1000), 1), NS_MAX);
    const bucket = bucketOf(ns);
    this.#add(command * CELLS + bucket, weight);
    this.#add(command * CELLS + BUCKETS + (bucket >>> GROUP_BITS), weight);
  }

  #add(cell: number, weight: number): void {
    const before = Atomics.add(this.#words, cell * COUNT_WORDS, weight) >>> 0;
    if (before + weight >= LOW_END) Atomics.add(this.#words, cell * COUNT_WORDS + 1, 1);
  }

  /** A command's histogram, over all threads. */
  of(command: number): Histogram {
    const cells = this.#words.subarray(command * CELLS * COUNT_WORDS);
    let total = 0;
    for (let group = BUCKETS; group < CELLS; group++) total += countAt(cells, group);
    return { cells, total };
  }

  /** Forgets the calls of a command; one that is being counted may survive. */
  reset(command: number): void {
    const row = command * CELLS * COUNT_WORDS;
    this.#words.fill(0, row, row + CELLS * COUNT_WORDS);
  }
}

/**
 * Cumulative call counts by latency in microseconds, scaled to `calls`. There is one pair for
 * roughly each power of two at which the count grows.
 */
export function cumulativeCalls(
  { cells, total }: Histogram,
  calls: number,
): [usec: number, calls: number][] {
  const levels: [number, number][] = [];
  let sum = 0;
  let shown = 0;
  let next = 0;
  for (let level = FIRST_LEVEL_NS; next < BUCKETS && sum < total; level *= 2) {
    const bucket = Math.min(bucketOf(level), BUCKETS - 1);
    for (; next <= bucket; next++) sum += countAt(cells, next);
    const count = Math.round(Math.min(sum / total, 1) * calls);
    if (count > shown) levels.push([Math.floor(highestOf(bucket) / 1000), count]);
    shown = count;
  }
  return levels;
}

/**
 * Upper bound, in ns, of the bucket that holds the percentile (0 to 100); the lower bound for 0.
 */
export function valueAtPercentile({ cells, total }: Histogram, percentile: number): number {
  const wanted = Math.max(Math.floor((percentile / 100) * total + 0.5), 1);
  let sum = 0;
  let group = BUCKETS;
  for (; group < CELLS - 1; group++) {
    const count = countAt(cells, group);
    if (sum + count >= wanted) break;
    sum += count;
  }
  let bucket = (group - BUCKETS) << GROUP_BITS;
  for (const last = bucket + (1 << GROUP_BITS) - 1; bucket < last; bucket++) {
    sum += countAt(cells, bucket);
    if (sum >= wanted) break;
  }
  return percentile === 0 ? lowestOf(bucket) : highestOf(bucket);
}
