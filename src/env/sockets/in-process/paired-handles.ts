/**
 * A network within one thread, with no ports or descriptors. Its handles imitate libuv's, so its
 * links are of the same classes as those of real clients.
 */
import { setImmediate } from "node:timers";
import type { Link, LinkHandler } from "../../env.ts";
import type { Network } from "../../network.ts";
import { READ_BYTES, readBuffer } from "../buffers/read-buffer.ts";
import { batchedLink } from "../client-link.ts";
import { SocketLink, type StreamHandle } from "../libuv/socket-link.ts";
import { END_OF_STREAM, reportRead, reportWritten } from "../libuv/stream-binding.ts";

export const PAIRED_HOST = "127.0.0.1";

type Accept = (link: Link) => LinkHandler | null;

class PairedHandle implements StreamHandle {
  readonly bytesWritten = 0;
  peer: PairedHandle = this;
  onread = (): void => {};
  /** Null stands for the end of the stream. */
  private readonly input: (Uint8Array | null)[] = [];
  private isReading = false;

  private receive(chunk: Uint8Array | null): void {
    if (this.input.push(chunk) === 1) setImmediate(this.deliver);
  }

  private readonly deliver = (): void => {
    while (this.isReading && this.input.length > 0) {
      const chunk = this.input.shift();
      if (chunk) readBuffer.set(chunk);
      reportRead(chunk?.length ?? END_OF_STREAM);
      this.onread();
    }
  };

  writeBuffer(_request: unknown, bytes: Uint8Array): number {
    for (let at = 0; at < bytes.length; at += READ_BYTES)
      this.peer.receive(Buffer.from(bytes.subarray(at, at + READ_BYTES)));
    reportWritten();
    return 0;
  }

  readStart(): number {
    this.isReading = true;
    setImmediate(this.deliver);
    return 0;
  }

  readStop(): number {
    this.isReading = false;
    return 0;
  }

  close(closed: () => void = () => {}): void {
    this.readStop();
    this.peer.receive(null);
    setImmediate(closed);
  }

  /** Always fails, so the link closes instead. That is safe, since no output is ever pending. */
  shutdown(): number {
    return END_OF_STREAM;
  }

  getpeername(name: { address?: string }): number {
    name.address = PAIRED_HOST;
    return 0;
  }

  getsockname(name: { address?: string }): number {
    return this.getpeername(name);
  }

  setNoDelay(): number {
    return 0;
  }

  setKeepAlive(): number {
    return 0;
  }

  useUserBuffer(): void {}

  unref(): void {}
}

/** Ports are only names here, and hosts are ignored. */
export function pairedNetwork(): Network {
  const listeners = new Map<number, Accept>();
  const join = (accepted: Accept, opened: Accept): void => {
    const [near, far] = [new PairedHandle(), new PairedHandle()];
    [near.peer, far.peer] = [far, near];
    const ends = [
      [batchedLink(new SocketLink(far, null, 0)), accepted],
      [new SocketLink(near, null, 0), opened],
    ] as const;
    for (const [link, handlerOf] of ends) {
      link.handler = handlerOf(link);
      if (link.handler === null) link.destroy();
      else link.start();
    }
  };
  return {
    listen({ port }, accepted) {
      listeners.set(port, accepted);
      return { port, close: () => void listeners.delete(port) };
    },
    connect({ port }, opened) {
      let isWanted = true;
      setImmediate(() => {
        if (!isWanted) return;
        const accepted = listeners.get(port);
        if (accepted === undefined) opened(null, true);
        else join(accepted, (link) => opened(link, false));
      });
      return () => {
        isWanted = false;
      };
    },
  };
}
