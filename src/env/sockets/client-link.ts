/** Makes the link of a client's connection, on the server thread that will serve it. */
import type { StartableLink } from "./net-link.ts";
import { type AcceptedHandle, SocketLink } from "./socket-link.ts";

/** `path` is the unix socket's own, null for TCP. */
export function clientLink(
  handle: AcceptedHandle,
  path: string | null,
  keepAliveSeconds: number,
): StartableLink {
  return new SocketLink(handle, path, keepAliveSeconds);
}
