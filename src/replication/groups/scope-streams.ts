/**
 * Opens a stream for each group of a member with scopes, and publishes their state to all threads.
 */

import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { GroupNote } from "../../journal/position-notes.ts";
import { REPLICAS_MAX } from "../../observe/replication-status.ts";
import { type GroupMap, PRIMARY_GROUP } from "../../topology/group-map.ts";
import type { Copies } from "../filtered/copies.ts";
import type { Progress } from "../progress.ts";
import { ScopeSync } from "../sync/scope-sync.ts";
import { type EarlierScopes, outsideKey, scopeKey } from "./earlier-scopes.ts";
import type { ScopeSnapshots } from "./scope-snapshots.ts";
import { ScopeStream } from "./scope-stream.ts";

export type ScopesHost = {
  readonly copies: Copies;
  readonly snapshots: ScopeSnapshots;
  readonly earlier: EarlierScopes;
  readonly primary: {
    readonly progress: Progress;
    readonly mayBeReplaced: boolean;
    scopeSync: ScopeSync | null;
  };
  readonly journal: Journal | null;
  logEnd(): number;
  noteGroup(key: string, note: GroupNote): void;
  /** A follower has advanced. */
  heard(): void;
};

export function openScopeStreams(
  files: JournalDeps,
  groups: GroupMap,
  host: ScopesHost,
): ScopeStream[] {
  const { context, settings } = files;
  const { copies, snapshots } = host;
  const { progress } = host.primary;
  const { roster } = groups;
  const heard = (acknowledged = -1): void => {
    const { scopeSync } = host.primary;
    showAcknowledged(files, groups, streams, host);
    // The slower follower mostly acknowledges what is confirmed already.
    if (acknowledged < 0 || !scopeSync?.isSettledAt(acknowledged)) scopeSync?.update();
    host.heard();
  };
  const changed = (): void => {
    const tornGroups = streams.flatMap(({ isTorn }, group) => (isTorn ? [group] : []));
    if (tornGroups.join() !== context.replication.tornGroups.join())
      settings.changeReplication({ tornGroups });
    snapshots.poll();
    heard();
  };
  const streams: ScopeStream[] = roster.groups.map(({ prefix }, group) => {
    const isInverse = group === PRIMARY_GROUP;
    const prefixes = isInverse ? roster.groups.slice(1).map((one) => one.prefix) : [prefix];
    const filter = { kind: "prefixes", prefixes, isInverse } as const;
    return new ScopeStream({
      files,
      copies,
      progress,
      snapshots,
      self: roster.self.id,
      group,
      prefix,
      key: isInverse ? outsideKey(prefixes) : scopeKey(prefix),
      filter,
      noteGroup: (key, note) => host.noteGroup(key, note),
      logEnd: () => host.logEnd(),
      journal: () => host.journal!,
      changed,
    });
  });
  if (context.config.number("min-sync-replicas") > 0)
    host.primary.scopeSync = new ScopeSync(files, streams, () => host.journal);
  copies.heard = heard;
  copies.admits = (name) => [host.earlier, ...streams].some((one) => one.admits(name));
  return streams;
}

/**
 * For WAIT, a member has reached an offset once it has acknowledged that offset in every group that
 * this server owns. Without a lease nothing counts, since the follower may have voted for a member
 * that lacks the write. While only the short lease has lapsed, no new offset does.
 */
function showAcknowledged(
  { context }: JournalDeps,
  groups: GroupMap,
  streams: readonly ScopeStream[],
  { copies, primary }: ScopesHost,
): void {
  const { clock } = context.store;
  const nowMs = clock.monotonicMs();
  let leads = false;
  let hasLeases = true;
  for (let group = 0; group < streams.length; group++) {
    if (!streams[group]!.isLeading) continue;
    leads = true;
    hasLeases &&= groups.leaseLeftMs(group, nowMs) > 0;
  }
  const { mayBeReplaced } = primary;
  for (const [index, { id }] of groups.roster.members.entries()) {
    const feed = leads ? copies.scopeFeeds.get(id) : undefined;
    const heardMs = feed?.heardMs ?? nowMs;
    let offset = hasLeases ? Number.POSITIVE_INFINITY : -1;
    for (let group = 0; group < streams.length && offset >= 0; group++)
      if (streams[group]!.isLeading)
        offset = Math.min(offset, primary.progress.offsetOf(feed?.joined.get(group)));
    if (mayBeReplaced)
      offset = Math.min(offset, context.replicationStatus.appliedBy(REPLICAS_MAX + index));
    context.replicationStatus.heard(
      REPLICAS_MAX + index,
      offset,
      -1,
      clock.unixMs - (nowMs - heardMs),
    );
  }
}
