/**
 * The keys of one group on a member with scopes: written here, or followed from their owner.
 * Offsets are those of the owner's log. An owner serves only followers that name its generation,
 * and takes the group out of their streams before it follows another member. So it never forwards
 * changes that it received as a follower.
 */

import { verify } from "../../base/assert.ts";
import { mark } from "../../base/mark.ts";
import type { ScopeState } from "../../commands/core/hosts/replication.ts";
import type { Done } from "../../env/files/disk.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import type { GroupNote } from "../../journal/position-notes.ts";
import { hasKeys, setKeysAside } from "../../journal/set-aside.ts";
import type { Copies, Follower } from "../filtered/copies.ts";
import { choiceOf, type Position as LogPosition, type PrefixFilter } from "../filtered/filter.ts";
import type { FollowedScope } from "../filtered/followed-scope.ts";
import { changedEndOf } from "../last-write.ts";
import type { PrimaryEndpoint } from "../primary-endpoint.ts";
import type { Progress } from "../progress.ts";
import { RankWatch } from "../rank.ts";
import { ScopeTerm } from "../sync/scope-term.ts";
import { CopyFile } from "./copy-file.ts";
import type { DataOrder, GroupStream, Holding, Origin, Position } from "./group-data.ts";
import type { ScopeSnapshots } from "./scope-snapshots.ts";

/** After a hand-over, a follower has this long to get the last writes, or it needs a new copy. */
const LINGER_MS = 250;
/** Matches no log, so a follower at this position is sent a full copy. */
const NOWHERE: LogPosition = { id: "", offset: -1, database: 0 };

export type ScopeParts = {
  readonly files: JournalDeps;
  readonly copies: Copies;
  readonly progress: Progress;
  readonly snapshots: ScopeSnapshots;
  readonly self: string;
  readonly group: number;
  readonly prefix: string;
  readonly key: string;
  readonly filter: PrefixFilter;
  noteGroup(key: string, note: GroupNote): void;
  logEnd(): number;
  journal(): Journal;
  /** `isTorn`, `isLeading` or `syncState` may have changed. */
  changed(): void;
};

/**
 * The generation and log position of the local keys. `at` is null during a partial copy. After a
 * restart, `at` has no ID, and the keys may be slightly ahead of its offset.
 */
type Kept = { readonly generation: number; readonly at: LogPosition | null };

type Role =
  | { readonly kind: "idle" }
  | { readonly kind: "leading"; readonly origin: Origin }
  | { readonly kind: "following"; readonly origin: Origin; readonly replica: FollowedScope };

export class ScopeStream implements GroupStream {
  readonly key: string;
  /** Null unless this member owns the scope with `min-sync-replicas`. */
  term: ScopeTerm | null = null;
  syncState: ScopeState = "idle";
  /** This member has every write it acknowledged: since startup, it was elected or caught up. */
  private isIntact = false;
  private readonly parts: ScopeParts;
  private role: Role = { kind: "idle" };
  /** The data as it was when the role began. */
  private before: Kept = { generation: 0, at: NOWHERE };
  private unranked: Holding["unranked"] = "none";
  private noted: Position = { generation: 0, offset: 0 };
  private readonly copyFile: CopyFile;
  /** Callbacks that wait while a copy interrupted by a restart is being finished; else null. */
  private afterRecovery: (() => void)[] | null = null;
  private readonly rankWatch: RankWatch = new RankWatch();

  constructor(parts: ScopeParts) {
    this.parts = parts;
    this.key = parts.key;
    this.copyFile = new CopyFile(parts.files, parts.journal, parts.key);
  }

  restore(notes: ReadonlyMap<string, GroupNote>): void {
    const { changed, files, logEnd } = this.parts;
    const end = files.context.replicationStatus.rankedOffset(logEnd());
    const note = notes.get(this.key);
    this.copyFile.removeUnfinished();
    if (note?.extent !== "torn") this.copyFile.release(() => true);
    if (note === undefined) {
      if (hasKeys(files)) this.unranked = "unnoted";
      return;
    }
    this.rankWatch.allowFall("files loaded");
    const { extent, generation } = note;
    const offset = extent === "log" ? end : extent;
    this.before = { generation, at: offset === "torn" ? null : { ...NOWHERE, offset } };
    this.note();
    changed();
    if (this.isTorn && this.copyFile.exists) this.recover();
  }

  private recover(): void {
    const { copies, filter } = this.parts;
    const waiting: (() => void)[] = [];
    this.afterRecovery = waiting;
    const drop = (dropped: Done): void => copies.drop(filter, () => dropped(null));
    this.copyFile.apply(drop, (position) => {
      this.afterRecovery = null;
      if (position !== null) {
        const { generation, offset } = position;
        this.before = { generation, at: { ...NOWHERE, offset } };
        this.rankWatch.allowFall("files loaded");
        this.replaced(() => {});
      }
      for (const done of waiting) done();
    });
  }

  private replaced(saved: () => void): void {
    // Before the snapshot, note the new position and tell all threads that the scope is not torn.
    this.note();
    this.parts.changed();
    this.copyFile.release(this.parts.snapshots.outdated(saved));
  }

  /** Records the position after the changes so far. */
  private note(): void {
    const { generation, offset } = this.position;
    const extent = this.isLeading ? "log" : offset;
    this.unranked = "none";
    this.noted = { generation, offset };
    this.parts.noteGroup(this.key, { generation, extent: this.isTorn ? "torn" : extent });
  }

  /** The owner's log also grows by the writes of other scopes, which leave no trace here. */
  noteProgress(): void {
    if (this.role.kind !== "following" || this.position.offset <= this.noted.offset) return;
    mark("a follower of a scope records how far it has come");
    this.note();
    // A store's last snapshot takes the published notes, and may come before the next tick.
    const journal = this.parts.journal();
    journal.mark(() => journal.notes?.tick());
  }

  get isLeading(): boolean {
    return this.role.kind === "leading";
  }

  get isTorn(): boolean {
    return this.kept.at === null;
  }

  /** True if `name` is a follower of this group, in the generation that this member leads. */
  private serves(name: string): boolean {
    const { role } = this;
    return role.kind === "leading" && name.endsWith(this.nameOf("", role.origin));
  }

  /**
   * Whether the follower `name` may connect. With `min-sync-replicas`, an owner that may have been
   * deposed refuses, since it must not overwrite the follower's copy.
   */
  admits(name: string): boolean {
    const { files, group } = this.parts;
    const { groups, syncGuard } = files.context;
    const isCurrent = this.term !== null && groups!.leaseLeftMs(group) > 0;
    return this.serves(name) && (isCurrent || !syncGuard.hasScopes);
  }

  private get followers(): Follower[] {
    return this.parts.copies.followers.filter(({ name }) => this.serves(name));
  }

  get isFollowed(): boolean {
    const { copies, group } = this.parts;
    return copies.scopeFeeds.values().some(({ joined }) => joined.has(group));
  }

  readonly followerOf = (id: string): Follower | undefined =>
    this.parts.copies.scopeFeeds.get(id)?.joined.get(this.parts.group);

  countFollowers(nowMs: number): void {
    const { term } = this;
    if (term === null || this.syncState === "idle") return;
    term.count(this.followerOf, nowMs);
    if (term.isServing) this.syncState = "serving";
  }

  get isHeldUp(): boolean {
    if (this.afterRecovery !== null) return true;
    return this.role.kind === "following" && this.role.replica.isHeldUp;
  }

  whenRead(done: () => void): void {
    if (this.role.kind === "following") this.role.replica.whenRead(done);
    else done();
  }

  private whenApplied(done: () => void): void {
    if (this.role.kind === "following") this.role.replica.whenApplied(done);
    else done();
  }

  holding(): Holding {
    const { role } = this;
    const { keys, bytes } = role.kind === "following" ? role.replica.copied : { keys: 0, bytes: 0 };
    const origin = role.kind === "leading" ? role.origin : null;
    const { isIntact, isTorn, term, unranked } = this;
    const confirmed = term?.isServing ? term.confirmed : undefined;
    const { position } = this;
    const { generation, offset } = position;
    if (role.kind === "following") this.rankWatch.allowFall("position received");
    else this.rankWatch.check(position);
    const hasOldFiles = false;
    return {
      generation,
      offset,
      isIntact,
      confirmed,
      origin,
      isTorn,
      unranked,
      hasOldFiles,
      keys,
      bytes,
    };
  }

  /** The log has the writes of other scopes too, and any of them counts. */
  lastWrite(): Position {
    const { before, role } = this;
    if (role.kind !== "leading") return this.position;
    const { start } = role.origin;
    const offset = changedEndOf(this.parts.journal());
    if (offset > start.offset) return { generation: start.generation, offset };
    if (before.generation === 0 || before.at === null) return start;
    return { generation: before.generation, offset: before.at.offset };
  }

  settle(done: () => void): void {
    if (this.afterRecovery !== null) this.afterRecovery.push(done);
    else if (this.isLeading) this.parts.copies.here(() => done());
    else done();
  }

  handleOrder(order: DataOrder, done: () => void): void {
    const { changed, copies, files, filter, prefix } = this.parts;
    const end = (): void => {
      changed();
      done();
    };
    if (order.kind !== "settle") this.endTerm();
    if (order.kind === "lead") {
      this.whenApplied(() => this.rest(() => this.lead(order.epoch, order.final, end)));
    } else if (order.kind === "follow") {
      const { origin, endpoint } = order;
      this.linger(origin, () => this.rest(() => this.follow(endpoint, origin, end)));
    } else if (order.kind === "drop") {
      const drop = (): void => {
        this.rankWatch.allowFall("data dropped");
        this.before = { generation: 0, at: NOWHERE };
        this.note();
        copies.drop(filter, end);
      };
      const isUnknown = this.unranked !== "none";
      this.rest(() => (isUnknown ? setKeysAside(files, prefix, choiceOf(filter), drop) : drop()));
    } else {
      if (order.kind === "close") this.restLater();
      done();
    }
  }

  /**
   * Stops leading after LINGER_MS, unless the role has changed by then. While this member leads,
   * writes to other scopes keep advancing this scope's offset, here and on its followers. No
   * successor could be elected then, since every voter would find the candidate's offset stale.
   */
  private restLater(): void {
    const { changed, copies, files } = this.parts;
    const { role } = this;
    if (role.kind !== "leading") return;
    files.after(LINGER_MS, () =>
      copies.here(() => {
        if (this.role === role) this.rest(changed);
      }),
    );
  }

  /**
   * Ends the `min-sync-replicas` term. The order matters: stop reads, close the waiting clients,
   * and only then let the commit point advance.
   */
  private endTerm(): void {
    if (this.term === null) return;
    this.syncState = "idle";
    this.parts.changed();
    this.term.end();
    this.term = null;
    this.parts.changed();
  }

  private nameOf(member: string, { start }: Origin): string {
    return `${member}/${this.parts.group}/${start.generation}`;
  }

  private get kept(): Kept {
    const { before, role } = this;
    if (role.kind === "idle") return before;
    const { id, start } = role.origin;
    const at =
      role.kind === "leading"
        ? { id, offset: this.parts.logEnd(), database: 0 }
        : role.replica.position;
    if (at === NOWHERE) return before;
    if (at === null) return { generation: 0, at };
    return { generation: at.offset >= start.offset ? start.generation : before.generation, at };
  }

  private get position(): Position {
    const { at, generation } = this.kept;
    return { generation, offset: Math.max(0, at?.offset ?? 0) };
  }

  /** Gives the last writes of an owner that has resigned some time to reach its followers. */
  private linger({ base, isFinal }: Origin, done: () => void): void {
    const { files, progress } = this.parts;
    const isLevel = (): boolean => {
      const { generation, offset } = this.position;
      const offsets = [offset, ...this.followers.map((one) => progress.offsetOf(one))];
      return (
        generation !== base.generation || offsets.every((one) => one < 0 || one >= base.offset)
      );
    };
    if (!isFinal || isLevel()) done();
    else progress.when(isLevel, LINGER_MS, () => files.soon(done));
  }

  /**
   * Stops leading or following, stores the data's final position in `before`, then calls `done`.
   */
  private rest(done: () => void): void {
    const rested = (): void => {
      const wasLeading = this.isLeading;
      this.before = this.kept;
      this.role = { kind: "idle" };
      if (wasLeading) this.note();
      done();
    };
    for (const one of this.followers) one.close();
    if (this.role.kind === "following") this.role.replica.stop(rested);
    else rested();
  }

  private lead(epoch: number, final: Position | null, done: () => void): void {
    const own = this.position;
    verify(() => epoch >= own.generation, "a member leads a scope in an epoch before its data's");
    // After a restart the offset is inexact, so no follower may resume from it without a copy. Add
    // 1 so that no follower's offset equals it: no command is one byte long.
    const base = this.before.at?.id === "" ? { ...own, offset: own.offset + 1 } : own;
    const isFinal =
      final !== null && final.generation === own.generation && own.offset >= final.offset;
    this.parts.copies.here(({ id, offset }) => {
      const start = { generation: epoch, offset };
      this.rankWatch.allowFall("history changed");
      this.role = { kind: "leading", origin: { id, start, base: isFinal ? final : base, isFinal } };
      this.note();
      if (this.parts.files.context.syncGuard.hasScopes) {
        this.term = new ScopeTerm(this.parts, offset);
        this.syncState = "gathering";
        this.isIntact = true;
      }
      done();
    });
  }

  private follow(endpoint: PrimaryEndpoint, origin: Origin, done: () => void): void {
    const { changed, copies, filter, group, self } = this.parts;
    verify(
      () => origin.base.generation <= origin.start.generation,
      "a history begins before its base",
    );
    const name = this.nameOf(self, origin);
    const from = this.resumption(origin);
    const replica = copies.followScope({
      ...{ endpoint, filter, group, name, from, changed },
      start: origin.start.offset,
      hasOldCopy: () => this.position.generation > 0 || this.unranked !== "none",
      keepCopy: ({ pieces, position }, kept) =>
        this.copyFile.write({ ...origin.start, offset: position.offset, filter }, pieces, kept),
      beforeDrop: (goOn) => this.setAside(origin, goOn),
      advanced: () => {
        this.note();
        if (this.isTorn) this.isIntact = false;
      },
      replaced: (saved) => this.replaced(saved),
      caughtUp: () => this.caughtUp(),
    });
    this.rankWatch.allowFall("history changed");
    this.role = { kind: "following", origin, replica };
    done();
  }

  private caughtUp(): void {
    this.isIntact = true;
    this.syncState = "following";
    this.parts.changed();
  }

  /** Sets the old copy aside, unless the owner is known to have all of its data. */
  private setAside({ base, start }: Origin, done: () => void): void {
    const { files, filter, prefix } = this.parts;
    const { generation, offset } = this.position;
    const isContained =
      generation === 0
        ? this.unranked === "none"
        : generation === start.generation ||
          (generation === base.generation && offset <= base.offset);
    if (isContained) done();
    else setKeysAside(files, prefix, choiceOf(filter), done);
  }

  /** Returns the position in the new owner's log that matches the local data. */
  private resumption({ base, id, isFinal, start }: Origin): LogPosition | null {
    const { at, generation } = this.before;
    if (at === null) return null;
    if (generation === 0 || generation !== base.generation || at.id === "") return NOWHERE;
    // The same owner was elected again.
    if (at.id === id) return at;
    const isLevel = isFinal ? at.offset >= base.offset : at.offset === base.offset;
    return isLevel ? { id, offset: start.offset, database: 0 } : NOWHERE;
  }
}
