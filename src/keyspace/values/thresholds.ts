/**
 * The limits on the number and length of elements in a small encoding: the current values of
 * `hash-max-listpack-entries` and similar directives. Each thread has one such object.
 *
 * A small value is converted under one lock. So it never exceeds SMALL_ELEMENTS_MAX elements or
 * SMALL_BYTES_MAX bytes, whatever the directives say.
 */

export const SMALL_ELEMENTS_MAX = 1024;
/** The largest value area of a short record. */
export const SMALL_BYTES_MAX = 0xffff;

export type Thresholds = {
  hashEntries: number;
  hashValue: number;
  setIntsetEntries: number;
  setEntries: number;
  setValue: number;
  zsetEntries: number;
  zsetValue: number;
  /**
   * As in the directive: a positive value is a number of elements, and -1 to -5 are sizes of 4 to
   * 64 KiB.
   */
  listSize: number;
  streamBytes: number;
  streamEntries: number;
  /** `stream-idmp-duration` and `stream-idmp-maxsize`. */
  streamTokenSeconds: number;
  streamTokens: number;
  hllSparseBytes: number;
};

export function defaultThresholds(): Thresholds {
  return {
    hashEntries: 512,
    hashValue: 64,
    setIntsetEntries: 512,
    setEntries: 128,
    setValue: 64,
    zsetEntries: 128,
    zsetValue: 64,
    listSize: -2,
    streamBytes: 4096,
    streamEntries: 100,
    streamTokenSeconds: 100,
    streamTokens: 100,
    hllSparseBytes: 3000,
  };
}
