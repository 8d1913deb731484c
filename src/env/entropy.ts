/** Random numbers that nobody can guess: hash keys, ids, names of sockets and temporary files. */
import type { RandomSource } from "./env.ts";

/** `count` random bytes. */
export function randomBytes(count: number): Uint8Array {
  return process.getBuiltinModule("node:crypto").randomFillSync(new Uint8Array(count));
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
