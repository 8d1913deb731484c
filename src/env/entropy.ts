/**
 * Random numbers that nobody can guess: hash keys, ids, names of sockets and temporary files.
 *
 * Where the system has /dev/urandom it is read directly: Node's crypto module gives the same bytes
 * but loading it adds 0.7 MB to the heap, which can cost the opening of a store a full collection.
 */
import { closeSync, openSync, readSync } from "node:fs";
import type { RandomSource } from "./env.ts";
import { isWindows } from "./runtime.ts";

const DEVICE = "/dev/urandom";

/** `count` random bytes. */
export function randomBytes(count: number): Uint8Array {
  const bytes = new Uint8Array(count);
  if (!readDevice(bytes)) process.getBuiltinModule("node:crypto").randomFillSync(bytes);
  return bytes;
}

/** False where there is no device. */
function readDevice(bytes: Uint8Array): boolean {
  // There the path names a file that any user can create.
  if (isWindows) return false;
  let file: number;
  try {
    file = openSync(DEVICE, "r");
  } catch {
    return false;
  }
  try {
    return readSync(file, bytes, 0, bytes.length, null) === bytes.length;
  } catch {
    return false;
  } finally {
    closeSync(file);
  }
}

/** `bytes` random bytes in lower-case hexadecimal. */
export function randomHex(bytes: number): string {
  return Buffer.from(randomBytes(bytes)).toString("hex");
}

const BATCH_BYTES = 512;
let batch: number[] = [];

/** Numbers straight from the system, a batch at a time: not for hot loops. */
export const entropy: RandomSource = {
  u32(): number {
    if (batch.length === 0) batch = [...new Uint32Array(randomBytes(BATCH_BYTES).buffer)];
    return batch.pop()!;
  },
  below(n: number): number {
    return Math.floor((entropy.u32() / 2 ** 32) * n);
  },
};
