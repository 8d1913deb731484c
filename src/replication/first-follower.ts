/** Until somebody follows a new primary, its writes would have one copy only. */
import type { JournalDeps } from "../journal/journal-deps.ts";
import type { Topic } from "../server/threads/rpc.ts";

const POLL_MS = 1;

/** Answered once another node gets this server's stream, or after so many milliseconds. */
export const FOLLOWED: Topic<number, null> = { name: "followed" };

export function whenFollowed(
  parts: JournalDeps,
  stream: { readonly isFollowed: boolean },
  limitMs: number,
  done: () => void,
): void {
  const { clock } = parts.context.store;
  const endMs = clock.monotonicMs() + limitMs;
  const poll = (): void => {
    if (stream.isFollowed || clock.monotonicMs() >= endMs) done();
    else parts.after(POLL_MS, poll);
  };
  poll();
}
