/**
 * The link of a session whose client is its own thread. A node sends requests to itself through
 * such a link, so that its own part of a query follows the same rules as the other nodes' parts,
 * and needs no socket.
 */
import type { Link, LinkHandler } from "../env/env.ts";

export class Loopback implements Link {
  readonly remote: string = "loopback:0";
  readonly local: string = "";
  readonly descriptor: number = -1;
  private readonly client: LinkHandler;
  private readonly soon: (run: () => void) => void;
  private readonly output: Uint8Array[] = [];

  /** `client` is called only outside of a turn. */
  constructor(client: LinkHandler, soon: (run: () => void) => void) {
    this.client = client;
    this.soon = soon;
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    const copy = new Uint8Array(source.subarray(start, end));
    if (this.output.push(copy) === 1) this.soon(() => this.deliver());
    return true;
  }

  private deliver(): void {
    for (const bytes of this.output.splice(0)) this.client.onData(bytes, bytes.length);
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.write(chunk, 0, chunk.length);
    done();
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.soon(() => this.client.onClose());
  }

  pending(): number {
    return 0;
  }

  unsent(): number {
    return 0;
  }

  pause(): void {}

  resume(): void {}
}
