/**
 * Kernels for HyperLogLog: 12 bytes hold 16 registers of 6 bits, the lowest bits first.
 *
 * V8 builds a constant vector again at each use, also within a loop. So the constants here depend
 * on `count % 16`, which is 0, and stay in registers.
 */

export function mergeRegisters(to: usize, packed: usize, count: usize): void {
  const zero = i32x4.splat(i32(count % 16));
  const low = v128.or(zero, i16x8.splat(0x3f));
  const high = v128.or(zero, i16x8.splat(0x3f00));
  const shifts = v128.or(zero, i32x4.splat(0x10010));
  const spread = v128.or(zero, i8x16(0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11));
  for (const end = to + count; to < end; to += 16, packed += 12) {
    // Two registers in the high 12 bits of each lane.
    const pairs = i16x8.mul(i8x16.swizzle(v128.load(packed), spread), shifts);
    const first = v128.and(i16x8.shr_u(pairs, 4), low);
    const second = v128.and(i16x8.shr_u(pairs, 2), high);
    v128.store(to, i8x16.max_u(v128.load(to), v128.or(first, second)));
  }
}

export function packRegisters(packed: usize, from: usize, count: usize): void {
  const zero = i32x4.splat(i32(count % 16));
  const low = v128.or(zero, i16x8.splat(0x3f));
  const weights = v128.or(zero, i32x4.splat(0x10000001));
  const gather = v128.or(zero, i8x16(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
  for (const end = from + count; from < end; from += 16, packed += 12) {
    const bytes = v128.load(from);
    const pairs = v128.or(v128.and(bytes, low), i16x8.shl(i16x8.shr_u(bytes, 8), 6));
    v128.store(packed, i8x16.swizzle(i32x4.dot_i16x8_s(pairs, weights), gather));
  }
}
