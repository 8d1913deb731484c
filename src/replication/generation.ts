/**
 * Orders the copies of a cluster shard. Offsets are comparable only within one history: a primary
 * that was deposed, or restarted from older files, leaves copies that are further along in an
 * abandoned history. So a primary begins a generation whenever it names a new history, and encodes
 * the generation in that name, in hexadecimal digits:
 *
 *   6 a constant | 6 config epoch | 11 Unix milliseconds | 12 the offset it begins at | 5 random
 *
 * The epoch orders the primaries of a shard, and the time orders the restarts of one primary. Redis
 * names its histories at random. For such a history, a replica uses the time of its own first link,
 * and stores part of the name to identify other copies of that history.
 */

import { verify } from "../base/assert.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { Generation, PositionNotes, WriteRank } from "../journal/position-notes.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import { newHistoryId } from "./history.ts";
import type { LastWrite } from "./last-write.ts";
import { RankWatch } from "./rank.ts";

const MARK = "2e7040";
const NAME = new RegExp(`^${MARK}(.{6})(.{11})(.{12})`);

export type ShardStatus = {
  readonly shard: number;
  /** The ID of the node that this one follows, or null. */
  readonly primary: string | null;
  /** The config epoch of the shard's primary. */
  readonly epoch: number;
  /** The primary has raised the epoch so that its data outranks that of its replicas. */
  readonly beginsGeneration: boolean;
};

/**
 * How a node continues after recovery: as a "replica", or as a primary in one of four ways.
 * "alone": its shard has no other node. "new": its data may differ from its peers', so it begins a
 * generation. "diverged": like "new", but its files are not those of its last stop, so a peer may
 * have writes that it abandons. "same": it keeps its generation.
 */
export type Recovered = "replica" | "alone" | "new" | "diverged" | "same";

export const SHARD: Topic<ShardStatus, null> = { name: "shard" };

/** A number above 0 that stands for the ID of a shard or a history. */
export function numberOf(id: string): number {
  return Number.parseInt(id.slice(0, 12), 16) + 1;
}

/** Formats `n` as exactly `digits` hex digits, clamped to the largest number that fits. */
function hex(n: number, digits: number): string {
  return Math.min(n, 16 ** digits - 1)
    .toString(16)
    .padStart(digits, "0");
}

function parse(id: string): { epoch: number; ms: number; start: number } | null {
  const [epoch, ms, start] =
    NAME.exec(id)
      ?.slice(1)
      .map((part) => Number.parseInt(part, 16)) ?? [];
  return start === undefined ? null : { epoch: epoch!, ms: ms!, start };
}

function partsOf({ epoch, history, ms }: Generation): number[] {
  return [epoch, ms, history];
}

export type GenerationHost = {
  readonly lastWrite: LastWrite;
  notes(): PositionNotes | null;
  logEnd(): number;
  /** Gives a primary's history a new ID, if the primary has a log. */
  rename(): void;
};

export class Generations {
  /** False for a replica, and for a restarted primary that has yet to hear from its replicas. */
  isLeading = false;
  private readonly parts: JournalDeps;
  private readonly host: GenerationHost;
  /** Null outside of a cluster. */
  private status: ShardStatus | null = null;
  private current: Generation | null = null;
  /**
   * On a replica, the primary's generation, which becomes `current` once the log reaches `start`.
   */
  private next: (Generation & { readonly start: number }) | null = null;
  private readonly rankWatch: RankWatch = new RankWatch();

  constructor(parts: JournalDeps, host: GenerationHost) {
    this.parts = parts;
    this.host = host;
  }

  told(status: ShardStatus): void {
    const { current, status: last, next } = this;
    const { shard } = status;
    this.status = status;
    if (status.beginsGeneration && this.isLeading) this.host.rename();
    if (last === null || last.shard === shard) return;
    // After CLUSTER RESET, the epochs of the old shard do not count.
    if (status.primary === null && this.isLeading) this.host.rename();
    if (status.primary === null || status.primary !== last.primary) return;
    // A new replica may link before it has heard the ID of its primary's shard.
    this.next = next && { ...next, shard };
    if (current?.shard === last.shard) this.set({ ...current, shard });
  }

  /**
   * Asserts that the data's rank has not fallen without a reason. Call it before each change of
   * role, and from time to time.
   */
  checkRank(): void {
    const { current } = this;
    if (current === null) return;
    const offset = this.parts.context.replicationStatus.rankedOffset();
    this.rankWatch.check({ generation: current.epoch, startedMs: current.ms, offset });
  }

  restore(generation: Generation | null): void {
    this.rankWatch.allowFall("files loaded");
    this.current = generation;
    this.show();
  }

  /** Names a new history. On a cluster primary this begins a generation, if `isNew`. */
  newId(isNew = true): string {
    const random = newHistoryId(this.parts.context.random);
    if (this.status === null || !this.isLeading) return random;
    const { current } = this;
    const { epoch, ms } = isNew || current === null ? this.following(this.status) : current;
    const head = MARK + hex(epoch, 6) + hex(ms, 11) + hex(this.host.logEnd(), 12);
    const id = head + random.slice(head.length);
    this.reach(id);
    verify(() => this.next === null, "a primary's data is not in the history that it has named");
    verify(
      () =>
        !isNew ||
        current?.shard !== this.status!.shard ||
        (epoch >= current.epoch && ms > current.ms),
      "a new generation does not outrank the last",
    );
    return id;
  }

  /** Returns a generation that outranks the current one, even if the clock has gone back. */
  private following({ epoch, shard }: ShardStatus): { epoch: number; ms: number } {
    const last = this.current?.shard === shard ? this.current : { epoch: 0, ms: 0 };
    const nowMs = Math.floor(this.parts.context.store.clock.unixMs);
    return { epoch: Math.max(epoch, last.epoch), ms: Math.max(nowMs, last.ms + 1) };
  }

  /** Records that the local data belongs to the history `id`. */
  reach(id: string): void {
    this.rankWatch.allowFall("history changed");
    const { status } = this;
    this.next = null;
    if (status === null) return;
    const { shard } = status;
    const named = parse(id);
    if (named !== null) this.next = { ...named, shard, history: 0 };
    else if (this.current?.history !== numberOf(id))
      this.next = { ...this.following(status), shard, history: numberOf(id), start: 0 };
    this.advanced();
  }

  /** More of the primary's stream has run. */
  advanced(): void {
    if (this.next === null || this.host.logEnd() < this.next.start) return;
    const { start, ...generation } = this.next;
    const { current } = this;
    this.next = null;
    this.host.lastWrite.begin(current?.shard === generation.shard ? partsOf(current) : null, start);
    this.set(generation);
  }

  /** Null if the data has no generation. */
  lastWrite(): WriteRank | null {
    return this.current && this.host.lastWrite.find(partsOf(this.current));
  }

  emptied(): void {
    this.next = null;
    this.set(null);
  }

  private set(generation: Generation | null): void {
    if (generation === this.current) return;
    this.rankWatch.allowFall(generation === null ? "data dropped" : "history changed");
    this.current = generation;
    this.host.notes()?.noteGeneration(generation);
    this.show();
  }

  private show(): void {
    this.parts.context.replicationStatus.generation.write(this.current);
  }
}
