/**
 * Reuses the buffers in which a copy of the dataset is sent. With a new one for each piece, V8
 * would run a full collection every dozen megabytes.
 *
 * A link may keep a buffer until it is written. It writes in order, so a buffer is free once the
 * link has no more bytes pending than were sent after it.
 */
import type { StreamClient } from "../server/session/stream-client.ts";

/** A larger buffer is used once. */
const REUSED_BYTES_MAX = 1 << 18;

export type Receiver = Pick<StreamClient, "outputBytes" | "stream">;

export class SendBuffers {
  /** In the order in which they become free: when `end` bytes are written. */
  private readonly buffers: { readonly bytes: Uint8Array; readonly end: number }[] = [];
  private sentBytes = 0;

  /**
   * Sends the `length` bytes that `fill` writes. A receiver that is left out of one call must be
   * left out of all later ones.
   */
  send(receivers: readonly Receiver[], length: number, fill: (to: Uint8Array) => void): void {
    let pending = 0;
    for (const { outputBytes } of receivers) pending = Math.max(pending, outputBytes);
    const bytes = this.take(length, this.sentBytes - pending);
    fill(bytes);
    this.sentBytes += length;
    let isKept = false;
    for (const receiver of receivers) if (!receiver.stream(bytes, 0, length)) isKept = true;
    if (bytes.length > REUSED_BYTES_MAX) return;
    if (isKept) this.buffers.push({ bytes, end: this.sentBytes });
    else this.buffers.unshift({ bytes, end: Number.NEGATIVE_INFINITY });
  }

  /** Drops the free buffers that are too short, so that their number stays bounded. */
  private take(length: number, writtenBytes: number): Uint8Array {
    const { buffers } = this;
    while (buffers.length > 0 && buffers[0]!.end <= writtenBytes) {
      const { bytes } = buffers.shift()!;
      if (bytes.length >= length) return bytes;
    }
    // With some room, it also fits the later pieces that are a little longer.
    return new Uint8Array(length > REUSED_BYTES_MAX ? length : 1 << (32 - Math.clz32(length - 1)));
  }
}
