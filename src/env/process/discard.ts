/** Returns RAM to the system while its addresses stay valid. That needs `node:ffi` on Linux. */

import { KERNEL } from "../linux/layouts.ts";
import { systemCalls } from "../linux/native.ts";
import { collectAllGarbage } from "../system.ts";

/** The whole pages within a range. Arm kernels may have pages of 16 or 64 KiB. */
export function wholePages(
  address: bigint,
  bytes: number,
  pageBytes: number,
): { start: bigint; end: bigint } {
  const mask = BigInt(pageBytes - 1);
  return { start: (address + mask) & ~mask, end: (address + BigInt(bytes)) & ~mask };
}

/** The whole pages within `bytes` then read as zeros. False where that is not possible. */
export function discardPages(bytes: Uint8Array): boolean {
  const native = systemCalls();
  if (native === null || bytes.length === 0) return native !== null;
  // The kernel rounds a length up to its pages, which would reach into live data.
  const { start, end } = wholePages(native.addressOf(bytes), bytes.length, native.c.getpagesize());
  return end <= start || native.c.madvise(start, end - start, KERNEL.MADV_DONTNEED) === 0;
}

/** Makes V8, and glibc where it can be called, return the free pages that they keep for reuse. */
export function shrinkProcess(): void {
  collectAllGarbage();
  systemCalls()?.trimMalloc();
}
