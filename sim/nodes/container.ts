/** The memory limit of a simulated server. It has plenty of room, except during a shortage. */
import type { Container } from "../../src/base/memory-budget.ts";

const LIMIT_BYTES: number = 2 ** 30;
/** What the budget leaves free of such a limit. */
const MARGIN_BYTES: number = 28 << 20;

export class SimContainer implements Container {
  readonly limitBytes: number = LIMIT_BYTES;
  /** What is left for the buffers of clients; below 0, the process is within its margin. */
  roomBytes: number = Number.POSITIVE_INFINITY;
  readonly bufferBytes: () => number;

  constructor(bufferBytes: () => number) {
    this.bufferBytes = bufferBytes;
  }

  residentBytes(): number {
    return Math.max(0, LIMIT_BYTES - MARGIN_BYTES - this.roomBytes) + this.bufferBytes();
  }

  objectBytesLeft(): number {
    return LIMIT_BYTES;
  }

  collectYoungGarbage(): void {}

  collectGarbage(): void {}

  shrink(): void {}
}
