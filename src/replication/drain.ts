/** Makes a shutdown wait for the replicas, and for the followers of this member's scopes. */

import { mark } from "../base/mark.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { ThreadContext } from "../server/context.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import type { Follower } from "./filtered/copies.ts";
import type { Primary } from "./primary.ts";

/** Runs `drain` for this many milliseconds. */
export const DRAIN: Topic<number, null> = { name: "drain" };

export type DrainHost = {
  readonly primary: Primary;
  readonly copies: { askAll(): void };
  readonly abortedShutdowns: number;
  findOffset(found: (offset: number) => void): void;
};

/**
 * Calls back once every connected follower has reached the current end of the log, or after
 * `waitMs`. `done` gets that end, or Infinity if nothing was awaited.
 */
export function drain(
  parts: JournalDeps,
  host: DrainHost,
  waitMs: number,
  done: (offset: number) => void,
): void {
  const { abortedShutdowns, primary } = host;
  const { progress } = primary;
  let offset = Number.POSITIVE_INFINITY;
  const isOver = (): boolean =>
    host.abortedShutdowns !== abortedShutdowns ||
    progress.followers.every((one) => one.kind === "slots" || progress.offsetOf(one) >= offset);
  if (waitMs === 0 || isOver()) {
    done(offset);
    return;
  }
  progress.when(isOver, waitMs, () => parts.soon(() => done(offset)));
  host.findOffset((end) => {
    offset = end;
    host.copies.askAll();
    if (isOver()) progress.pollSoon();
    else if (!primary.isLeaving) primary.askAll();
  });
}

/** Logs the followers that have not confirmed the last write, which ends at `offset`. */
export function warnOfLaggards(
  context: ThreadContext,
  primary: Primary,
  followers: readonly Follower[],
  offset: number,
): void {
  const replicas = [...primary.replicas.values()];
  const warn = (name: string, lack: string): void => {
    mark("a shutdown names a replica that it leaves behind");
    context.log("warning", `Shutdown: leaving although the replica ${name} ${lack}`);
  };
  for (const replica of replicas) {
    const confirmed = primary.progress.offsetOf(replica);
    if (confirmed < 0) warn(replica.name, "has not confirmed a complete copy");
    else if (confirmed < offset)
      warn(replica.name, `has not confirmed the last ${offset - confirmed} bytes`);
  }
  const behind = followers.filter(
    (one) => one.kind === "scope" && primary.progress.offsetOf(one) < offset,
  );
  for (const member of new Set(behind.map(({ name }) => name.split("/")[0]!)))
    warn(member, "has not confirmed the last writes of a scope");
  const nodes = context.replication.primary === null ? context.cluster?.nodes : undefined;
  for (const { id, ip, primary: index, tcpPort, tlsPort } of nodes ?? []) {
    // Redis does not name its node.
    const isLinked = replicas.some(({ options: { nodeId, port } }) =>
      nodeId === "" ? port === tcpPort || port === tlsPort : nodeId === id,
    );
    if (index === 0 && !isLinked)
      warn(`${ip}:${tcpPort || tlsPort}`, "has no link, and may lack the last writes");
  }
}
