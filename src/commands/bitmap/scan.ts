/** Counts and finds bits in a range of a string. */
import type { ByteRange } from "../../base/byte-range.ts";
import { BLOCK_BYTES, instanceFor } from "../../kernels/instance.ts";
import { bitsOf } from "../../kernels/scalar.ts";

/** Shorter ranges are faster without a kernel call. */
const KERNEL_BYTES_MIN = 32;

/** The byte at index `byte`, with bits outside `from..to` cleared. */
function byteWithin({ source, start }: ByteRange, byte: number, from: number, to: number): number {
  let bits = source[start + byte]!;
  const first = byte * 8;
  if (from > first) bits &= 0xff >> (from - first);
  if (to < first + 8) bits &= 0xff << (first + 8 - to);
  return bits;
}

/** Number of whole bytes to pass to the kernel, starting at `byte` and within bits `from..to`. */
function bytesForKernel(byte: number, from: number, to: number): number {
  const bytes = Math.floor(to / 8) - byte;
  return byte * 8 < from || bytes < KERNEL_BYTES_MIN ? 0 : Math.min(bytes, BLOCK_BYTES);
}

/** How many bits are set from bit `from` up to bit `to`. */
export function countBits(range: ByteRange, from: number, to: number): number {
  let count = 0;
  let byte = Math.floor(from / 8);
  const end = Math.ceil(to / 8);
  while (byte < end) {
    const bytes = bytesForKernel(byte, from, to);
    if (bytes === 0) {
      count += bitsOf(byteWithin(range, byte++, from, to));
    } else {
      const kernels = instanceFor(range.source);
      count += kernels.run.countBits(kernels.input(range.source, range.start + byte, bytes), bytes);
      byte += bytes;
    }
  }
  return count;
}

/** Offset of the first bit equal to `bit` in `from..to`, or -1. */
export function findBit(range: ByteRange, from: number, to: number, bit: number): number {
  const { source, start } = range;
  const none = bit === 1 ? 0 : 0xff;
  let byte = Math.floor(from / 8);
  const end = Math.ceil(to / 8);
  while (byte < end) {
    const bytes = source[start + byte] === none ? bytesForKernel(byte, from, to) : 0;
    if (bytes > 0) {
      const kernels = instanceFor(source);
      byte += kernels.run.countLeading(kernels.input(source, start + byte, bytes), bytes, none);
      if (byte >= end) break;
    }
    const bits = source[start + byte]!;
    for (let at = Math.max(byte * 8, from); at < Math.min(byte * 8 + 8, to); at++) {
      if (((bits >> (7 - (at % 8))) & 1) === bit) return at;
    }
    byte++;
  }
  return -1;
}
