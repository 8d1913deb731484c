/**
 * TLS over another link. The new link accepts writes at once, but no application data passes in
 * either direction before the peer's certificate has been checked.
 */
import type { Link, LinkHandler } from "../../env.ts";
import { SocketLink } from "../libuv/socket-link.ts";
import { hasTlsHandle, TlsHandleLink } from "./tls-handle-link.ts";
import type { TlsRole } from "./tls-handshake.ts";
import { TlsStreamLink } from "./tls-stream-link.ts";

/**
 * Wraps a link in TLS and passes the new link to `offer`. Returns the handler for the link below.
 */
export function withTls(
  below: Link,
  role: TlsRole,
  offer: (link: Link) => LinkHandler | null,
): LinkHandler {
  // TLS can take over a handle only before its link starts reading. The links of a paused node have
  // already started, so they use a stream.
  const link =
    below instanceof SocketLink && below.handler === null && hasTlsHandle()
      ? new TlsHandleLink(below, role)
      : new TlsStreamLink(below, role);
  link.handler = offer(link);
  if (link.handler === null) link.end();
  return link.wireHandler;
}
