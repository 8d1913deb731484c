/** Waits for the replicas, for CLUSTER SETSLOT with TIMEOUT. */
import type { ThreadContext } from "../context.ts";

const POLL_MS = 100;

/**
 * Calls `done` once: with true when all online replicas have caught up, or with false when one of
 * them disconnects or the timeout expires. A `timeoutMs` of 0 means no limit.
 */
export function awaitReplicas(
  context: ThreadContext,
  timers: { after(ms: number, run: () => void): unknown },
  timeoutMs: number,
  done: (haveCaughtUp: boolean) => void,
): void {
  const online = (): number =>
    context.replication.replicas.filter(({ state }) => state === "online").length;
  const wanted = online();
  if (wanted === 0) {
    done(true);
    return;
  }
  const { clock } = context.store;
  const endMs = clock.monotonicMs() + (timeoutMs || Number.POSITIVE_INFINITY);
  let isOver = false;
  const end = (haveCaughtUp: boolean): void => {
    if (isOver) return;
    isOver = true;
    wait.end();
    done(haveCaughtUp);
  };
  const wait = context.services.replication.wait(wanted, 0, false, () => end(true));
  const poll = (): void => {
    const leftMs = endMs - clock.monotonicMs();
    if (leftMs <= 0 || online() < wanted) end(false);
    else if (!isOver) timers.after(Math.min(leftMs, POLL_MS), poll);
  };
  poll();
}
