/** Ends a connection on behalf of a stuck thread, which owns the descriptor. */
import { adoptHandle } from "./handle-pipe.ts";
import { type AcceptedHandle, remoteOf } from "./socket-link.ts";
import { newShutdownRequest, type WriteRequest } from "./stream-binding.ts";

type Borrowed = AcceptedHandle & { shutdown(request: WriteRequest): number };

/**
 * Sends the peer the end of the stream. `remote` is the peer's address, or null for a Unix socket.
 * Nothing happens if the descriptor has been reused for another peer.
 *
 * The borrowed handle is never closed, since that would close the owner's descriptor. That costs a
 * few hundred bytes, and Node has no other way to call shutdown(2).
 */
export function hangUp(descriptor: number, remote: string | null): void {
  const handle = adoptHandle(descriptor, remote === null) as Borrowed | null;
  if (handle === null) return;
  handle.unref();
  if (remote !== null && remoteOf(handle) !== remote) return;
  const request = newShutdownRequest();
  request.handle = handle;
  request.oncomplete = () => {};
  handle.shutdown(request);
}
