/**
 * TLS over any other link. It can be written to at once; no byte of the application passes in
 * either direction before the peer's certificate has been checked. As in Redis, a certificate must
 * come from a trusted authority, and its names are not looked at.
 */

import type { Duplex } from "node:stream";
import type { SecureContext, TLSSocket } from "node:tls";
import { randomHex } from "../entropy.ts";
import type { Link, LinkHandler } from "../env.ts";
import { systemTimers } from "../system.ts";
import { streamOf } from "./link-stream.ts";
import { PacedOutput } from "./paced-output.ts";
import { relayFrom } from "./relay.ts";

const HANDSHAKE_MS = 30_000;

export type TlsRole = {
  readonly context: SecureContext;
  /** Whether a client must show a certificate; null for the side that connects. */
  readonly clientCertificate: "yes" | "optional" | "no" | null;
  failed(reason: string): void;
};

/** Puts TLS on a link and offers the result. Returns the handler for the link below. */
export function withTls(
  below: Link,
  role: TlsRole,
  offer: (link: Link) => LinkHandler | null,
): LinkHandler {
  const { handler, stream: wire } = streamOf(below);
  const link = new TlsLink(below, wire, role);
  link.handler = offer(link);
  if (link.handler === null) link.end();
  return {
    ...handler,
    onClose() {
      if (role.clientCertificate !== null) {
        wire.destroy();
        return;
      }
      // A replica must get all that has come, also what is yet to be decrypted.
      wire.push(null);
      link.closeAfterInput();
      handler.onDrain();
    },
  };
}

function openSocket(wire: Duplex, { clientCertificate, context }: TlsRole): TLSSocket {
  const tls = process.getBuiltinModule("node:tls");
  if (clientCertificate === null) {
    return tls.connect({
      socket: wire,
      secureContext: context,
      checkServerIdentity: () => undefined,
    });
  }
  const socket = new tls.TLSSocket(wire, {
    isServer: true,
    secureContext: context,
    requestCert: clientCertificate !== "no",
    rejectUnauthorized: clientCertificate === "yes",
  });
  socket.disableRenegotiation();
  return socket;
}

/** Node checks a client's certificate only in its own servers. */
function distrustOf(socket: TLSSocket, { clientCertificate }: TlsRole): Error | null {
  if (clientCertificate === "no") return null;
  // A session that resumes without a certificate has no error of verification.
  if (clientCertificate !== null && socket.getPeerX509Certificate() === undefined)
    return clientCertificate === "optional" ? null : new Error("peer did not return a certificate");
  return (socket as unknown as { ssl: { verifyError(): Error | null } }).ssl.verifyError() ?? null;
}

class TlsLink implements Link {
  readonly remote: string;
  readonly local: string;
  readonly descriptor: number;
  readonly isSecure: true = true;
  handler: LinkHandler | null = null;
  private readonly below: Link;
  private readonly socket: TLSSocket;
  private readonly output: PacedOutput;
  private isTrusted = false;
  private isEnding = false;
  private isRelayed = false;

  constructor(below: Link, wire: Duplex, role: TlsRole) {
    this.below = below;
    this.remote = below.remote;
    this.local = below.local;
    this.descriptor = below.descriptor;
    const socket = openSocket(wire, role);
    this.socket = socket;
    this.output = new PacedOutput({
      buffered: () => socket.writableLength,
      send: (bytes) => void socket.write(Buffer.from(bytes), this.written),
    });
    const fail = (error: Error): void => {
      if (!this.isTrusted) role.failed(`${error.message.trim()} (addr=${this.remote})`);
      socket.destroy();
    };
    const stopTimer = systemTimers.after(HANDSHAKE_MS, () => fail(new Error("no handshake")));
    socket.cork();
    socket.on("error", fail);
    // A socket that belongs to no server of Node's reports damaged records under this name only.
    socket.on("_tlsError", () => socket.destroy());
    socket.once(role.clientCertificate === null ? "secureConnect" : "secure", () => {
      stopTimer();
      const distrust = distrustOf(socket, role);
      if (distrust === null) this.trust();
      else fail(distrust);
    });
    socket.on("end", () => (this.isTrusted ? this.handler?.onEnd() : socket.destroy()));
    socket.once("close", () => {
      stopTimer();
      wire.destroy();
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

  closeAfterInput(): void {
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

  peerName(): string | undefined {
    const name: unknown = this.isTrusted
      ? this.socket.getPeerCertificate()?.subject?.CN
      : undefined;
    return typeof name === "string" ? Buffer.from(name).toString("latin1") : undefined;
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

  leaveRing(): void {
    this.below.leaveRing?.();
  }

  giveAway(): string {
    this.leaveRing();
    this.isRelayed = true;
    const name = `zerohop relay ${randomHex(12)}`;
    this.handler = relayFrom(this, name, () => this.socket.destroy());
    return name;
  }

  end(): void {
    this.isEnding = true;
    const { socket } = this;
    if (this.isTrusted && this.output.isFed && !socket.writableEnded)
      socket.end(() => socket.destroy());
  }

  destroy(): void {
    if (!this.isRelayed) this.socket.destroy();
  }
}
