/** The wait of a shutdown for the replicas, and for the followers of this member's scopes. */
import type { JournalDeps } from "../journal/journal-deps.ts";
import type { Topic } from "../server/threads/rpc.ts";
import type { Copies } from "./filtered/copies.ts";
import type { Waiters } from "./waits.ts";

/** Runs `drain` for so many milliseconds. */
export const DRAIN: Topic<number, null> = { name: "drain" };

/** How often it checks that those it waits for are still there. */
const POLL_MS = 10;

export type DrainHost = {
  readonly copies: Copies;
  readonly waiters: Waiters;
  findOffset(found: (offset: number) => void): void;
};

/** Calls back once all that are connected have the log so far, or after `waitMs`. */
export function drain(parts: JournalDeps, host: DrainHost, waitMs: number, done: () => void): void {
  const { after, context } = parts;
  const { clock } = context.store;
  const endMs = clock.monotonicMs() + waitMs;
  const wasFrozen = context.isFrozen;
  const isAborted = (): boolean => wasFrozen && !context.isFrozen;
  const isLate = (): boolean => clock.monotonicMs() >= endMs;

  const awaitFollowers = (offset: number): void => {
    const isAnyBehind = host.copies.feeds.some(
      (feed) => feed.isOfScope && feed.acknowledged < offset,
    );
    if (isAnyBehind && !isAborted() && !isLate()) after(POLL_MS, () => awaitFollowers(offset));
    else done();
  };

  const awaitReplicas = (): void => {
    const count = context.replication.replicas.length;
    const next = (): void => {
      if (host.copies.feeds.length === 0) done();
      else host.findOffset((offset) => parts.soon(() => awaitFollowers(offset)));
    };
    if (count === 0 || isLate()) {
      next();
      return;
    }
    // A replica that has gone will not answer.
    const isAnyGone = (): boolean => context.replication.replicas.length < count;
    let isOver = false;
    const end = host.waiters.waitHere(count, () => {
      isOver = true;
      if (isAnyGone()) awaitReplicas();
      else next();
    });
    const poll = (): void => {
      if (isOver || isLate() || isAnyGone()) end();
      else after(POLL_MS, poll);
    };
    after(POLL_MS, poll);
  };

  awaitReplicas();
}
