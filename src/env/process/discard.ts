/** Returns RAM to the system while its addresses stay valid. That needs `node:ffi` on Linux. */

import { KERNEL } from "../linux/layouts.ts";
import { systemCalls } from "../linux/native.ts";
import { collectAllGarbage } from "../system.ts";

const PAGE_MASK = 4095n;

/** The whole pages within `bytes` then read as zeros. False where that is not possible. */
export function discardPages(bytes: Uint8Array): boolean {
  const native = systemCalls();
  if (native === null || bytes.length === 0) return native !== null;
  const address = native.addressOf(bytes);
  const start = (address + PAGE_MASK) & ~PAGE_MASK;
  const end = (address + BigInt(bytes.length)) & ~PAGE_MASK;
  return end <= start || native.c.madvise(start, end - start, KERNEL.MADV_DONTNEED) === 0;
}

/** Makes V8, and glibc where it can be called, return the free pages that they keep for reuse. */
export function shrinkProcess(): void {
  collectAllGarbage();
  systemCalls()?.trimMalloc();
}
