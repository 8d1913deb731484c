/** Runs a method call of a store as a command, for the embedded store and for the test kit. */
import type { Args } from "../base/args.ts";
import { REPLY_BYTES_MAX } from "../limits.ts";
import type { Reply } from "../protocol/reply.ts";
import { DONE, FORWARDED } from "../server/dispatch/outcome.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { StoreSession } from "./session.ts";

/**
 * A caller cannot be parked, so the command is retried. `beforeRetry` may wait, or throw. Returns
 * true if another thread runs the command, and the session is held for its reply.
 */
export function executeDirect(
  { context: { store }, dispatcher }: ServerThread,
  session: StoreSession,
  args: Args,
  reply: Reply,
  beforeRetry: ((retries: number) => void) | null,
): boolean {
  let retries = 0;
  for (; ; retries++) {
    store.touches = !session.noTouch;
    reply.proto = 3;
    reply.limit = REPLY_BYTES_MAX;
    const outcome = dispatcher.execute(session, args, reply);
    if (outcome === FORWARDED) return true;
    if (outcome === DONE) break;
    beforeRetry?.(retries);
  }
  if (retries > 0) store.blockCopy.finish();
  return false;
}
