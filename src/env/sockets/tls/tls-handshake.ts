/**
 * Opens a TLS session and checks the peer. As in Redis, a certificate must come from a trusted
 * authority, and its names are not checked.
 */

import type { Duplex } from "node:stream";
import type { SecureContext, TLSSocket } from "node:tls";
import { toBinary } from "../../../base/bytes.ts";
import { systemTimers } from "../../system.ts";

export const HANDSHAKE_MS = 30_000;
/**
 * The maximum size of a write to a client. Node keeps a buffer as large as the largest write until
 * the connection closes, and a record of this size fits in the buffer left by the handshake.
 */
export const CLIENT_WINDOW_BYTES = 16_320;

/** How many refused links may stay open. Each takes as much memory as an admitted connection. */
const REFUSED_MAX = 128;
/** This thread's links that were ended before their handshake, and only have an error to send. */
const refused: Set<object> = new Set();

/** Whether a refused link may stay open to send its error. Call `forgetRefused` when it closes. */
export function keepsRefused(link: object): boolean {
  if (refused.size < REFUSED_MAX) refused.add(link);
  return refused.has(link);
}

export function forgetRefused(link: object): void {
  refused.delete(link);
}

export type TlsRole = {
  readonly context: SecureContext;
  /** Whether a client must show a certificate; null for the side that connects. */
  readonly clientCertificate: "yes" | "optional" | "no" | null;
  failed(reason: string): void;
};

export type TlsOwner = {
  readonly remote: string;
  trusted(): void;
  /** The handshake or the session has failed. The owner must destroy the socket. */
  failed(): void;
};

export function startTls(wire: Duplex, role: TlsRole, owner: TlsOwner): TLSSocket {
  const socket = openSocket(wire, role);
  let isTrusted = false;
  const fail = (error: Error): void => {
    if (!isTrusted) role.failed(`${error.message.trim()} (addr=${owner.remote})`);
    owner.failed();
  };
  const stopTimer = systemTimers.after(HANDSHAKE_MS, () => fail(new Error("no handshake")));
  socket.on("error", fail);
  // A socket without a Node server reports damaged records only through this event.
  socket.on("_tlsError", () => owner.failed());
  socket.once(role.clientCertificate === null ? "secureConnect" : "secure", () => {
    stopTimer();
    const distrust = distrustOf(socket, role);
    isTrusted = distrust === null;
    if (distrust === null) owner.trusted();
    else fail(distrust);
  });
  return socket.once("close", stopTimer);
}

/** See `Link.peerName`. */
export function commonNameOf(socket: TLSSocket): string | undefined {
  const name: unknown = socket.getPeerCertificate()?.subject?.CN;
  return typeof name === "string" ? toBinary(name) : undefined;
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

/**
 * Returns why the peer's certificate is rejected, or null. This check is needed because Node checks
 * a client's certificate only in its own servers.
 */
function distrustOf(socket: TLSSocket, { clientCertificate }: TlsRole): Error | null {
  if (clientCertificate === "no") return null;
  // Check that a certificate exists: a session resumed without one reports no verification error.
  if (clientCertificate !== null && socket.getPeerX509Certificate() === undefined)
    return clientCertificate === "optional" ? null : new Error("peer did not return a certificate");
  return (socket as unknown as { ssl: { verifyError(): Error | null } }).ssl.verifyError() ?? null;
}
