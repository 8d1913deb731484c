/** The least that a snapshot costs one thread: no table, no lock, no disk, and compiled code. */
import { writeFileEnd, writeKey } from "../src/rdb/file.ts";
import { RdbWriter } from "../src/rdb/writer.ts";

const KEY_BYTES = 16;
const PIECE_BYTES = 1 << 19;

/** Returns what encodes, compresses and sums the data of DEBUG POPULATE from one flat array. */
export function flatSnapshot(keys: number, valueBytes: number): () => void {
  const stride = KEY_BYTES + valueBytes;
  const buffer = Buffer.alloc(keys * stride);
  const lengths = Uint8Array.from({ length: keys }, (_, n) => {
    buffer.write(`value:${n}`, n * stride + KEY_BYTES);
    return buffer.write(`key:${n}`, n * stride);
  });
  const bytes = new Uint8Array(buffer.buffer);
  return () => {
    const to = new RdbWriter();
    for (let n = 0, at = 0; n < keys; n++, at += stride) {
      writeKey(to, 0, 0, bytes, at, at + lengths[n]!);
      to.string(bytes, at + KEY_BYTES, at + stride);
      if (to.length >= PIECE_BYTES) to.drain();
    }
    writeFileEnd(to);
  };
}
