/**
 * The kernels: loops over bytes, whose operands are offsets into one memory and need no alignment.
 * `assembly/` has them in AssemblyScript, and `scalar.ts` has their twins in plain TypeScript.
 */

/** Writes a float32 to `out` for each of `rows` vectors of `bytes` bytes, `stride` bytes apart. */
export type RowKernel = (
  out: number,
  query: number,
  bytes: number,
  row: number,
  rows: number,
  stride: number,
) => void;

export type RowKernels = {
  /** Of float32. */
  readonly dotFloats: RowKernel;
  /** Of float32. */
  readonly squaredDistances: RowKernel;
  /** Of int8. */
  readonly dotBytes: RowKernel;
  readonly hammingDistances: RowKernel;
};

export type KernelSet = RowKernels & {
  /**
   * Sifts the rows of search/vectors/sketches.ts, which have `bytes` of signs, a multiple of 16,
   * then f32 length, f32 bias, a word, and one unused. `query` has its signs, then an f32 cosine
   * for each number of differing signs, shifted right by `shift`. Writes the estimate `bias - scale
   * * length * cosine` and the word of each row where that is not above `limit`, and counts them.
   */
  siftSketches(
    out: number,
    query: number,
    bytes: number,
    row: number,
    rows: number,
    shift: number,
    scale: number,
    limit: number,
  ): number;
  /**
   * Its twin is in `structures/table-prefetch.ts`, since that needs no scratch space and reaches all
   * chunks. `firstUnit` is the pointer to the start of this memory.
   */
  prefetchTables?(
    rows: number,
    count: number,
    capacities: number,
    firstUnit: number,
    units: number,
  ): number;
  clear(at: number, bytes: number): void;
  countBits(at: number, bytes: number): number;
  /** How many bytes at the start are `byte`. */
  countLeading(at: number, bytes: number, byte: number): number;
  /**
   * Replaces each bit `a` of `to` with bit `2a + b` of the truth table, where `b` is the bit of
   * `from`. `bytes` is a multiple of 16.
   */
  combineBits(to: number, from: number, bytes: number, table: number): void;
  /** Raises registers of a byte each to packed ones of 6 bits. `count` is a multiple of 16. */
  mergeRegisters(to: number, packed: number, count: number): void;
  /** Packs a multiple of 16 registers, and clears the 4 bytes after them. */
  packRegisters(packed: number, from: number, count: number): void;
  /** Like `mergeRegisters`, but both sides are packed, and `count` is at least 32. */
  raisePacked(to: number, from: number, count: number): void;
  /**
   * For each pair of 64-bit words, XORed with those of `key`, adds the XOR of the halves of their
   * 128-bit product to the word at `sum`.
   */
  mixPairs(sum: number, key: number, at: number, pairs: number): void;
  /** Adds stripes of 64 bytes to the eight lanes of XXH3, and scrambles these after every 16. */
  hashStripes(lanes: number, secret: number, at: number, stripes: number): void;
};
