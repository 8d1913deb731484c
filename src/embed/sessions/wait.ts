/** One call that waits, as a promise. */

import { CLOSED, StoreError } from "../../api/errors.ts";
import type { Word } from "../../api/words.ts";
import type { Caller } from "../caller.ts";
import { LocalConnection, requestOf } from "./local-connection.ts";

/**
 * Resolves with the reply, with Buffers for strings, or with null on timeout. Rejects on an abort
 * or when the handle closes, unless the command has popped something, so no element is lost.
 */
export function waitFor(
  caller: Caller,
  words: readonly Word[],
  signal?: AbortSignal,
): Promise<unknown> {
  signal?.throwIfAborted();
  const { session, thread } = caller;
  const request = requestOf(words);
  return new Promise((resolve, reject) => {
    const abort = (): void => connection.interrupt();
    const connection = new LocalConnection(thread, session.db, {
      reply(value) {
        if (value instanceof StoreError) reject(value);
        else if (value !== null || !connection.wasInterrupted) resolve(value);
        else reject(signal?.aborted ? signal.reason : new StoreError(CLOSED));
        connection.halt();
      },
      closed() {
        signal?.removeEventListener("abort", abort);
        try {
          thread.attend();
          reject(new StoreError(connection.closeError));
        } catch (closedOrBroken) {
          reject(closedOrBroken);
        }
      },
    });
    signal?.addEventListener("abort", abort);
    connection.send(request);
  });
}
