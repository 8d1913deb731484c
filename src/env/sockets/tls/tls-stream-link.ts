/** TLS over a link that has no handle, such as those of the portable I/O path. */
import type { TLSSocket } from "node:tls";
import { randomHex } from "../../entropy.ts";
import type { Link, LinkHandler } from "../../env.ts";
import { PacedOutput, WINDOW_BYTES } from "../buffers/paced-output.ts";
import { streamOf } from "../link-stream.ts";
import { relayFrom } from "../relay/relay.ts";
import {
  CLIENT_WINDOW_BYTES,
  commonNameOf,
  forgetRefused,
  keepsRefused,
  startTls,
  type TlsRole,
} from "./tls-handshake.ts";

export class TlsStreamLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  readonly isSecure: true = true;
  readonly wireHandler: LinkHandler;
  handler: LinkHandler | null = null;
  private readonly below: Link;
  private readonly socket: TLSSocket;
  private readonly output: PacedOutput;
  private readonly isClient: boolean;
  private isTrusted = false;
  private isEnding = false;
  private isRelayed = false;

  constructor(below: Link, role: TlsRole) {
    this.below = below;
    this.isClient = role.clientCertificate === null;
    this.remote = below.remote;
    this.local = below.local;
    this.descriptor = below.descriptor;
    const { handler, stream: wire } = streamOf(below);
    const onClose = (): void => {
      if (role.clientCertificate !== null) {
        wire.destroy();
        return;
      }
      // A replica must receive all input that has arrived, including the part not yet decrypted.
      wire.push(null);
      this.closeAfterInput();
      handler.onDrain();
    };
    this.wireHandler = { ...handler, onClose };
    const socket = startTls(wire, role, {
      remote: this.remote,
      trusted: () => this.trust(),
      failed: () => void this.socket.destroy(),
    });
    this.socket = socket;
    this.output = new PacedOutput({
      buffered: () => socket.writableLength,
      send: (bytes) => void socket.write(Buffer.from(bytes), this.written),
    });
    if (role.clientCertificate !== null) this.output.windowBytes = CLIENT_WINDOW_BYTES;
    socket.cork();
    socket.on("end", () => (this.isTrusted ? this.handler?.onEnd() : socket.destroy()));
    socket.once("close", () => {
      wire.destroy();
      forgetRefused(this);
      this.output.close();
      this.handler?.onClose();
    });
  }

  private trust(): void {
    this.isTrusted = true;
    this.socket.on("data", (chunk: Buffer) => {
      this.handler?.onData(new Uint8Array(chunk), chunk.length);
    });
    this.socket.uncork();
    if (this.isEnding) this.end();
  }

  private closeAfterInput(): void {
    const { socket } = this;
    if (!this.isTrusted || socket.readableEnded) socket.destroy();
    else socket.once("end", () => socket.destroy());
  }

  write(source: Uint8Array, start: number, end: number): boolean {
    return this.output.write(source, start, end);
  }

  private readonly written = (error?: Error | null): void => {
    if (error || this.socket.destroyed) return;
    this.output.feed();
    if (this.isEnding) this.end();
    else if (this.pending() === 0) this.handler?.onDrain();
  };

  carryStream(): void {
    this.output.windowBytes = WINDOW_BYTES;
  }

  peerName(): string | undefined {
    return this.isTrusted ? commonNameOf(this.socket) : undefined;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.output.writeShared(chunk, done);
  }

  pending(): number {
    return this.output.pending;
  }

  unsent(): number {
    return this.pending();
  }

  inTransit(): number {
    const isFull = this.below.pending() > (this.below.inTransit?.() ?? 0);
    return isFull || this.socket.destroyed ? 0 : this.pending();
  }

  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  giveAway(): string {
    this.isRelayed = true;
    this.carryStream();
    const name = `zerohop relay ${randomHex(12)}`;
    this.handler = relayFrom(this, name, () => this.socket.destroy());
    return name;
  }

  end(): void {
    this.isEnding = true;
    const { socket } = this;
    const isRefused = !this.isClient && !this.isTrusted && !socket.destroyed;
    if (isRefused && !keepsRefused(this)) socket.destroy();
    else if (this.isTrusted && this.output.isFed && !socket.writableEnded)
      socket.end(() => socket.destroy());
  }

  destroy(): void {
    if (!this.isRelayed) this.socket.destroy();
  }
}
