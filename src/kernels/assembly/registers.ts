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

/**
 * A vector that begins 2 bytes before a group of 12 has whole registers in each lane. It overlaps
 * its neighbors, and a load would wait for their stores, so odd and even groups take a pass each.
 */
export function raisePacked(to: usize, from: usize, count: usize): void {
  const last = (count / 4) * 3 - 12;
  const eight: i64 = 0x820820820820;
  const tops = v128.or(i32x4.splat(i32(count % 16)), i64x2(eight << 16, eight));
  for (let first: usize = 10; first <= 22; first += 12) {
    for (let i = first; i < last - 2; i += 24) {
      const a = v128.load(to + i);
      const b = v128.load(from + i);
      const differing = v128.xor(a, b);
      // The top bit of each register says whether `b` wins: by that bit, or else by the other five.
      const byRest = i64x2.sub(v128.or(b, tops), v128.andnot(a, tops));
      const wins = v128.and(v128.bitselect(b, byRest, differing), tops);
      const mask = i64x2.sub(i64x2.add(wins, wins), i64x2.shr_u(wins, 5));
      v128.store(to + i, v128.xor(a, v128.and(differing, mask)));
    }
  }
  // At the ends, a vector would rewrite bytes that another thread may own.
  raiseGroup(to, from);
  raiseGroup(to + last, from + last);
}

function raiseGroup(to: usize, from: usize): void {
  for (let i: usize = 0; i < 12; i += 3) {
    const a = load<u32>(to + i);
    const b = load<u32>(from + i);
    let larger: u32 = 0;
    for (let mask: u32 = 63; mask < 1 << 24; mask <<= 6) larger |= max(a & mask, b & mask);
    store<u16>(to + i, u16(larger));
    store<u8>(to + i, u8(larger >> 16), 2);
  }
}
