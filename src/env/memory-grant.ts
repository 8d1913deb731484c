/**
 * Asks whether the system would grant a buffer, without making one. A worker thread ends when the
 * system refuses it a buffer or a WebAssembly memory, where the main thread throws a RangeError.
 * Only growing a resizable buffer still throws.
 *
 * Such a probe must be detached to free it. But once a thread has detached any buffer, V8 checks
 * for that at every access to a typed array, for good. So the probe is an `mmap` where possible,
 * and is left out where the system refuses nothing.
 */
import { isMainThread } from "node:worker_threads";
import { systemCalls } from "./linux/native.ts";
import { addressSpaceLeft, largestAddressGap, mayRefuseMemory } from "./process/process-limits.ts";
import { isNode } from "./runtime.ts";

/**
 * Room that must remain for the collector. V8 collects garbage when it is refused memory, and ends
 * the process if it has no room for that.
 */
const COLLECTOR_BYTES = 64 * 1024 * 1024;

const isRefusalFatal = isNode && !isMainThread;

/** Whether so many bytes more may be asked for under `ulimit -v`. */
export function hasAddresses(bytes: number): boolean {
  return bytes + COLLECTOR_BYTES <= addressSpaceLeft();
}

/** False if asking for these bytes, within a range of `addresses`, would end this thread. */
export function isSafeToAllocate(bytes: number, addresses: number = bytes): boolean {
  if (!isRefusalFatal) return true;
  if (!hasAddresses(addresses) || addresses + COLLECTOR_BYTES > largestAddressGap()) return false;
  const most = bytes + COLLECTOR_BYTES;
  return systemCalls()?.mayMap(most) ?? (!mayRefuseMemory(most) || mayResizeTo(most));
}

function mayResizeTo(limit: number): boolean {
  let probe: ArrayBuffer | undefined;
  try {
    probe = new ArrayBuffer(0, { maxByteLength: limit });
    // The system accounts for the pages, though none is touched.
    probe.resize(limit);
    return true;
  } catch {
    // A RangeError.
    return false;
  } finally {
    // Frees it at once. Shrinking would write zeros to all of it first.
    probe?.transfer(0);
  }
}
