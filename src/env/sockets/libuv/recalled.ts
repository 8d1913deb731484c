/**
 * A connection that was recalled from a stuck thread leaves a descriptor in that thread's pipe.
 * Until the thread reads that descriptor, closing the connection's other descriptors does not end
 * the connection.
 */
import { newShutdownRequest, type WriteRequest } from "./stream-binding.ts";

type Handle = { close(closed?: () => void): void };
type Stream = Handle & { readStop(): number; shutdown(request: WriteRequest): number };

/** This thread's handles of recalled connections. */
export const recalled: WeakSet<Handle> = new WeakSet();

/** Closes a handle that has no write under way, so that the peer sees the connection end. */
export function closeConnection(handle: Handle, closed?: () => void): void {
  shutDownIfRecalled(handle, () => handle.close(closed));
}

/** Like `closeConnection`, but the caller's `close` closes the handle. */
export function shutDownIfRecalled(handle: Handle, close: () => void): void {
  if (recalled.has(handle)) {
    const stream = handle as Stream;
    const request = newShutdownRequest();
    request.handle = stream;
    request.oncomplete = close;
    stream.readStop();
    if (stream.shutdown(request) === 0) return;
  }
  close();
}
