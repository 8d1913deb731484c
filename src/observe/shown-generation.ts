/**
 * The generation of a cluster node's data, in shared memory. The journal's thread writes it, and
 * the main thread ranks the node by it. There are two copies, so that no reader waits for a writer.
 *
 *   word 0   the number of writes so far; its lowest bit names the current copy
 *   byte 8   two copies of four doubles
 */
import { fence, isStill } from "../env/memory-order.ts";

const FIELDS = 4;

export const SHOWN_GENERATION_BYTES: number = 8 + 2 * FIELDS * 8;

/** The shard is 0 if the data has no generation. */
export type GenerationFields = {
  readonly shard: number;
  readonly epoch: number;
  readonly ms: number;
  readonly history: number;
};

export class ShownGeneration {
  private readonly writes: Int32Array;
  private readonly copies: Float64Array;

  constructor(buffer: SharedArrayBuffer, at: number) {
    this.writes = new Int32Array(buffer, at, 1);
    this.copies = new Float64Array(buffer, at + 8, 2 * FIELDS);
  }

  write(generation: GenerationFields | null): void {
    const { shard = 0, epoch = 0, ms = 0, history = 0 } = generation ?? {};
    const next = Atomics.load(this.writes, 0) + 1;
    fence();
    this.copies.set([shard, epoch, ms, history], (next & 1) * FIELDS);
    Atomics.store(this.writes, 0, next);
  }

  /** One generation, and an offset that was read while that was the current one. */
  read(offsetNow: () => number): GenerationFields & { readonly offset: number } {
    for (;;) {
      const writes = Atomics.load(this.writes, 0);
      const at = (writes & 1) * FIELDS;
      const [shard = 0, epoch = 0, ms = 0, history = 0] = this.copies.subarray(at, at + FIELDS);
      const offset = offsetNow();
      if (isStill(this.writes, 0, writes)) return { shard, epoch, ms, history, offset };
    }
  }
}
