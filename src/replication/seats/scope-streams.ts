/** The streams of all seats of a member with scopes, and what every thread must know of them. */
import type { Journal } from "../../journal/journal.ts";
import type { JournalDeps } from "../../journal/journal-deps.ts";
import type { SeatNote } from "../../journal/position-notes.ts";
import { REPLICAS_MAX } from "../../observe/replication-facts.ts";
import { PRIMARY_SEAT, type SeatMap } from "../../topology/seat-map.ts";
import type { Copies } from "../filtered/copies.ts";
import { ScopeSync } from "../sync/scope-sync.ts";
import { type EarlierScopes, outsideKey, scopeKey } from "./earlier-scopes.ts";
import type { ScopeSnapshots } from "./scope-snapshots.ts";
import { ScopeStream } from "./scope-stream.ts";

export type ScopesHost = {
  readonly copies: Copies;
  readonly snapshots: ScopeSnapshots;
  readonly earlier: EarlierScopes;
  readonly primary: { scopeSync: ScopeSync | null };
  readonly journal: Journal | null;
  logEnd(): number;
  noteSeat(key: string, note: SeatNote): void;
  /** A follower has come further. */
  heard(): void;
};

export function openScopeStreams(
  files: JournalDeps,
  seats: SeatMap,
  host: ScopesHost,
): ScopeStream[] {
  const { context, settings } = files;
  const { copies, snapshots } = host;
  const { roster } = seats;
  const heard = (): void => {
    showAcknowledged(files, seats, streams);
    host.primary.scopeSync?.update();
    host.heard();
  };
  const changed = (): void => {
    const tornSeats = streams.flatMap(({ isTorn }, seat) => (isTorn ? [seat] : []));
    if (tornSeats.join() !== context.replication.tornSeats.join())
      settings.changeReplication({ tornSeats });
    snapshots.look();
    heard();
  };
  const streams: ScopeStream[] = roster.seats.map(({ prefix }, seat) => {
    const isInverse = seat === PRIMARY_SEAT;
    const prefixes = isInverse ? roster.seats.slice(1).map((one) => one.prefix) : [prefix];
    const filter = { kind: "prefixes", prefixes, isInverse } as const;
    return new ScopeStream({
      files,
      copies,
      snapshots,
      self: roster.self.id,
      seat,
      prefix,
      key: isInverse ? outsideKey(prefixes) : scopeKey(prefix),
      filter,
      noteSeat: (key, note) => host.noteSeat(key, note),
      logEnd: () => host.logEnd(),
      journal: () => host.journal!,
      changed,
    });
  });
  if (context.config.number("min-sync-replicas") > 0)
    host.primary.scopeSync = new ScopeSync(files, streams, () => host.journal);
  copies.heard = heard;
  copies.refusal = (_filter, name) =>
    [host.earlier, ...streams].some((one) => one.admits(name))
      ? null
      : "ERR This member does not own the scope";
  return streams;
}

/**
 * For WAIT, a member has an offset when it has it of every seat that is owned here. Without a lease
 * nothing counts, since the follower may have voted for a member that lacks the write.
 */
function showAcknowledged(
  { context }: JournalDeps,
  seats: SeatMap,
  streams: readonly ScopeStream[],
): void {
  const { clock } = context.store;
  const nowMs = clock.monotonicMs();
  for (const [index, { id }] of seats.roster.members.entries()) {
    let heardMs = nowMs;
    let offset = Number.POSITIVE_INFINITY;
    for (const [seat, stream] of streams.entries()) {
      if (!stream.isLeading) continue;
      const feed = stream.feedOf(id);
      heardMs = Math.min(heardMs, feed?.heardMs ?? nowMs);
      offset = Math.min(
        offset,
        feed === undefined || seats.leaseLeftMs(seat) === 0 ? -1 : feed.acknowledged,
      );
    }
    context.replicationFacts.heard(
      REPLICAS_MAX + index,
      offset,
      -1,
      clock.unixMs - (nowMs - heardMs),
    );
  }
}
