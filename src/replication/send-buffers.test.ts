import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../test/support/random.ts";
import { type Receiver, SendBuffers } from "./send-buffers.ts";

/** Keeps long writes without a copy, as a socket's link does, and reads them only when told to. */
class SlowReceiver implements Receiver {
  outputBytes = 0;
  readonly written: number[] = [];
  private readonly queue: Uint8Array[] = [];

  stream(bytes: Uint8Array, start: number, end: number): boolean {
    const isCopied = end - start < 20;
    this.queue.push(isCopied ? bytes.slice(start, end) : bytes.subarray(start, end));
    this.outputBytes += end - start;
    return isCopied;
  }

  write(most: number): void {
    for (let left = most; left > 0 && this.queue.length > 0;) {
      const first = this.queue.shift()!;
      const part = first.subarray(0, left);
      if (part.length < first.length) this.queue.unshift(first.subarray(part.length));
      this.written.push(...part);
      this.outputBytes -= part.length;
      left -= part.length;
    }
  }
}

test("buffers are reused, but never while the slowest receiver has them", () => {
  const seed = testSeed(331);
  const random = new Random(seed);
  const buffers = new SendBuffers();
  const receivers = [new SlowReceiver(), new SlowReceiver()];
  const sent: number[] = [];
  const used = new Set<Uint8Array>();
  for (let n = 0; n < 2000; n++) {
    const piece = random.bytes(random.between(1, 60));
    sent.push(...piece);
    buffers.send(receivers, piece.length, (to) => {
      used.add(to);
      to.set(piece);
    });
    for (const receiver of receivers) {
      if (receiver.outputBytes > 300 || random.chance(0.3)) receiver.write(random.between(1, 200));
    }
  }
  for (const receiver of receivers) {
    receiver.write(sent.length);
    assert.deepEqual(receiver.written, sent, seedText(seed));
  }
  assert.ok(used.size < 400, `${used.size} buffers, ${seedText(seed)}`);
});
