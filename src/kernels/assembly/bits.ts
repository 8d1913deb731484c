/** Kernels for bitmaps. `../kernel-set.ts` describes each kernel. */

export function countBits(at: usize, bytes: usize): i32 {
  const end = at + bytes;
  let count: u64 = 0;
  for (; at + 64 <= end; at += 64)
    count += inline.always(bitsOf32Bytes(at)) + inline.always(bitsOf32Bytes(at + 32));
  for (; at < end; at++) count += popcnt(u64(load<u8>(at)));
  return i32(count);
}

function bitsOf32Bytes(at: usize): u64 {
  const half = popcnt(load<u64>(at)) + popcnt(load<u64>(at, 8));
  return half + (popcnt(load<u64>(at, 16)) + popcnt(load<u64>(at, 24)));
}

export function countLeading(start: usize, bytes: usize, byte: i32): i32 {
  const end = start + bytes;
  const pattern = i8x16.splat(i8(byte));
  let at = start;
  for (; at + 32 <= end; at += 32) {
    const other = v128.or(v128.xor(v128.load(at), pattern), v128.xor(v128.load(at, 16), pattern));
    if (v128.any_true(other)) break;
  }
  while (at < end && i32(load<u8>(at)) === byte) at++;
  return i32(at - start);
}

export function combineBits(to: usize, from: usize, bytes: usize, table: i32): void {
  const neither = i32x4.splat(-(table & 1));
  const onlyFrom = i32x4.splat(-((table >> 1) & 1));
  const onlyTo = i32x4.splat(-((table >> 2) & 1));
  const both = i32x4.splat(-((table >> 3) & 1));
  // Any function of two bits is a sum, modulo 2, of some of 1, a, b and ab.
  const ofFrom = v128.xor(neither, onlyFrom);
  const ofTo = v128.xor(neither, onlyTo);
  const ofBoth = v128.xor(ofFrom, v128.xor(onlyTo, both));
  for (let i: usize = 0; i < bytes; i += 16) {
    const b = v128.load(from + i);
    const withA = v128.and(v128.load(to + i), v128.xor(ofTo, v128.and(b, ofBoth)));
    v128.store(to + i, v128.xor(withA, v128.xor(neither, v128.and(b, ofFrom))));
  }
}

export function clear(at: usize, bytes: usize): void {
  memory.fill(at, 0, bytes);
}
