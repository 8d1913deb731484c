/** Makes a shutdown wait for the replicas, and for the followers of this member's scopes. */

import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import type { Primary } from "./primary.ts";

/** Runs `drain` for this many milliseconds. */
export const DRAIN: Topic<number, null> = { name: "drain" };

export type DrainHost = {
  readonly primary: Primary;
  readonly abortedShutdowns: number;
  findOffset(found: (offset: number) => void): void;
};

/**
 * Calls back once every connected follower has reached the current end of the log, or after
 * `waitMs`.
 */
export function drain(parts: JournalDeps, host: DrainHost, waitMs: number, done: () => void): void {
  const { abortedShutdowns, primary } = host;
  const { progress } = primary;
  let offset = Number.POSITIVE_INFINITY;
  const isOver = (): boolean =>
    host.abortedShutdowns !== abortedShutdowns ||
    progress.followers.every((one) => one.kind === "slots" || progress.offsetOf(one) >= offset);
  if (waitMs === 0 || isOver()) {
    done();
    return;
  }
  progress.when(isOver, waitMs, () => parts.soon(done));
  host.findOffset((end) => {
    offset = end;
    if (isOver()) progress.pollSoon();
    else if (!primary.isLeaving) primary.askAll();
  });
}
