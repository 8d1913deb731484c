/**
 * A connection that was taken back from a stuck thread (`HandlePipe.recall`) still has a duplicate
 * descriptor in that thread's pipe. The duplicate keeps the connection open after a plain close, so
 * such a connection is shut down first.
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

/** Shuts down a recalled connection. In any case calls `close`, which must close the handle. */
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
