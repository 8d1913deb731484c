/** Ends a connection whose descriptor belongs to a thread that cannot do so itself. */
import { adoptHandle } from "./handle-pipe.ts";
import { type AcceptedHandle, remoteOf } from "./socket-link.ts";
import { newShutdownRequest, type WriteRequest } from "./stream-binding.ts";

type Borrowed = AcceptedHandle & { shutdown(request: WriteRequest): number };

/**
 * Sends the peer the end of the stream. `remote` is its address, or null for a unix socket; nothing
 * happens if the descriptor leads elsewhere by now.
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
