/**
 * Tracks a member's data after a change of `scopes`. The data of each earlier election group is
 * called a part. A new group has no history yet, and neither do the keys outside all scopes. So
 * elections rank them by these parts until they have a position note (see quorum/scope-change.ts).
 */
import type { Done } from "../../env/files/disk.ts";
import type { Endpoint } from "../../env/network.ts";
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { type GroupNote, keyOf } from "../../journal/position-notes.ts";
import { setKeysAside } from "../../journal/set-aside.ts";
import type { Copies } from "../filtered/copies.ts";
import { choiceOf, type PrefixFilter } from "../filtered/filter.ts";
import type { FilteredReplica } from "../filtered/filtered-replica.ts";
import { compareRanks, NOTHING, type Position } from "../rank.ts";
import { CopyFile } from "./copy-file.ts";
import type { ScopeSnapshots } from "./scope-snapshots.ts";

/**
 * The position of an earlier group's data. A part is retired once a new group may have changed its
 * keys. It is then neither served to other members nor replaced by their copies.
 */
export type Part = Position & { readonly isRetired: boolean };
/**
 * A member's parts, keyed by `OUTSIDE` or by an earlier scope's key. A scope is listed even if this
 * member has no copy of it.
 */
export type Parts = Readonly<Record<string, Part>>;

/** An order to replace this member's copy of a removed scope with a higher-ranked copy. */
export type Fetch = {
  readonly kind: "fetch";
  readonly prefix: string;
  readonly endpoint: Endpoint;
  readonly position: Position;
};

export type EarlierHost = {
  readonly copies: Copies;
  readonly snapshots: ScopeSnapshots;
  journal(): Journal;
  rankedOffset(): number;
  noteGroup(key: string, note: GroupNote | null): void;
};

/**
 * The part that holds the keys outside all scopes. Its generations continue across changes of
 * `scopes`.
 */
export const OUTSIDE = "outside";
/** Key prefix for retired notes, so that a scope that is added again does not reuse its note. */
const RETIRED = "old";
/** Key prefix for a marker note: the group is not new, even if it has no other note. */
const KNOWN = "has";
/** Key prefix for a marker note: the earlier groups still determine this group's rank. */
const PENDING = "new";
const MARKS = new RegExp(`^(${RETIRED}|${KNOWN}|${PENDING})+`);
const EMPTY_NOTE: GroupNote = { generation: 0, extent: 0 };
const TORN_NOTE: GroupNote = { generation: 0, extent: "torn" };
const FETCHER = "earlier/";

export function scopeKey(prefix: string): string {
  return keyOf(`${prefix}*`);
}

/**
 * The note key for the data outside all scopes. It includes a hash of the prefixes, since they
 * determine which keys are outside.
 */
export function outsideKey(prefixes: readonly string[]): string {
  return scopeKey("") + keyOf(prefixes.join());
}

function filterOf(prefix: string): PrefixFilter {
  return { kind: "prefixes", prefixes: [prefix], isInverse: false };
}

function isRetired(noteKey: string): boolean {
  return noteKey.startsWith(RETIRED);
}

function partOf(noteKey: string): string {
  const key = noteKey.replace(MARKS, "");
  return key === keyOf("") || key.startsWith(scopeKey("")) ? OUTSIDE : key;
}

export class EarlierScopes {
  private readonly files: JournalDeps;
  private readonly host: EarlierHost;
  /** The positions of the earlier groups, by note key. */
  private readonly earlier: Map<string, Position> = new Map();
  /** The keys of the new groups that have no note yet. */
  private readonly unnoted: Set<string> = new Set();
  private readonly copyFiles: Map<string, CopyFile> = new Map();
  private recoveries = 0;
  private running: { readonly order: Fetch; readonly replica: FilteredReplica } | null = null;

  constructor(files: JournalDeps, host: EarlierHost) {
    this.files = files;
    this.host = host;
  }

  restore(notes: ReadonlyMap<string, GroupNote>, keys: readonly string[]): void {
    const end = this.host.rankedOffset();
    for (const [key, { extent, generation, next }] of [...notes]) {
      if (keys.some((one) => [one, KNOWN + one, PENDING + one].includes(key))) continue;
      const offset = extent === "log" ? end : extent;
      const hasNext = next !== undefined && end >= next.offset;
      const latest = hasNext ? next.generation : generation;
      // Store a fixed offset, since other groups advance the end of the log.
      this.restorePart(key, offset === "torn" ? null : { generation: latest, offset });
    }
    // If the outside keys have a note that is not retired, they were copied or written under a
    // later set of prefixes. That data has replaced the retired parts, so forget them.
    const isLater = (key: string): boolean => /^[0-9a-f]+$/.test(key) && partOf(key) === OUTSIDE;
    const earlier = [...this.earlier.keys()];
    if (earlier.some(isLater)) for (const key of earlier.filter(isRetired)) this.forget(key);
    const isChanged = [...this.earlier.values()].some(({ generation }) => generation > 0);
    for (const key of keys) {
      if (notes.has(key) || notes.has(KNOWN + key)) continue;
      if (isChanged || this.isRecovering) this.unnoted.add(key);
      else this.host.noteGroup(KNOWN + key, EMPTY_NOTE);
    }
    this.noted("");
  }

  /**
   * Restores a part at startup. A null `position` means a partial copy, which is finished from its
   * file if that exists.
   */
  private restorePart(key: string, position: Position | null): void {
    const file = this.copyFileOf(key);
    file.removeUnfinished();
    if (position === null && file.exists) this.recover(key, file);
    else {
      this.keep(key, position ?? NOTHING);
      file.release(() => true);
    }
  }

  /** True while finishing a copy that a restart interrupted. This counts as loading. */
  get isRecovering(): boolean {
    return this.recoveries > 0;
  }

  private recover(key: string, file: CopyFile): void {
    const drop = (dropped: Done, filter: PrefixFilter | null): void => {
      if (filter === null) dropped("the prefixes have changed");
      else if (!this.earlier.has(key)) dropped("other groups have taken its keys over");
      else this.host.copies.drop(filter, () => dropped(null));
    };
    this.keep(key, null);
    this.recoveries++;
    file.apply(drop, (position) => {
      this.recoveries--;
      if (position === null) return;
      this.keep(key, position);
      this.replaced(key);
    });
  }

  private copyFileOf(key: string): CopyFile {
    return this.copyFiles.getOrInsertComputed(
      key,
      () => new CopyFile(this.files, this.host.journal, key),
    );
  }

  private replaced(key: string): void {
    this.copyFileOf(key).release(this.host.snapshots.outdated(() => {}));
  }

  /**
   * Returns the parts that determine the rank of the group with this note key; undefined if the
   * group is not ranked by parts.
   */
  partsFor(key: string): Parts | undefined {
    if (this.earlier.size === 0 || !this.unnoted.has(key) || this.isRecovering) return undefined;
    const parts: Record<string, Part> = {};
    for (const [noteKey, position] of this.earlier) {
      const part = partOf(noteKey);
      if (compareRanks(position, parts[part] ?? NOTHING) >= 0)
        parts[part] = { ...position, isRetired: isRetired(noteKey) };
    }
    return parts;
  }

  /** Whether the follower `name` may fetch an earlier scope. Retired scopes are not served. */
  admits(name: string): boolean {
    return name.startsWith(FETCHER) && this.isUnchanged && !this.isRecovering;
  }

  private get isUnchanged(): boolean {
    return [...this.earlier.keys()].some((key) => !isRetired(key));
  }

  /**
   * Starts a fetch, unless it is running. The order is repeated until the part reaches `position`.
   */
  fetch(order: Fetch): void {
    const { files, host, running } = this;
    if (running !== null && JSON.stringify(running.order) !== JSON.stringify(order))
      this.endFetch(() => {});
    const { endpoint, position, prefix } = order;
    const key = scopeKey(prefix);
    const own = this.earlier.get(key) ?? NOTHING;
    if (running !== null || !this.isUnchanged || compareRanks(own, position) >= 0) return;
    files.context.log("notice", `Copying the removed scope '${prefix}' from ${endpoint.host}`);
    const filter = filterOf(prefix);
    const isContained = own.generation === 0 || own.generation === position.generation;
    const replica = host.copies.follow({
      ...{ endpoint, filter, from: null, name: FETCHER + files.context.groups!.roster.self.id },
      hasOldCopy: () => own.generation > 0,
      keepCopy: ({ pieces }, kept) =>
        this.copyFileOf(key).write({ ...position, filter }, pieces, kept),
      beforeDrop: (goOn) =>
        isContained ? goOn() : setKeysAside(files, prefix, choiceOf(filter), goOn),
      advanced: () => this.keep(key, replica.position === null ? null : position),
      copied: () => this.replaced(key),
    });
    this.running = { order, replica };
    replica.whenAt(0, () => this.endFetch(() => {}));
  }

  private endFetch(done: () => void): void {
    const { running } = this;
    const ended = (): void => {
      if (this.running === running) this.running = null;
      done();
    };
    if (running === null) done();
    else running.replica.stop(ended);
  }

  /** Retires the earlier scopes if necessary. After `done`, the group can change their keys. */
  retire(groupKey: string, done: () => void): void {
    if (!this.unnoted.has(groupKey) || !this.isUnchanged) {
      done();
      return;
    }
    this.endFetch(() => {
      for (const one of this.host.copies.followers) if (one.name.startsWith(FETCHER)) one.close();
      for (const [key, position] of [...this.earlier]) {
        if (isRetired(key)) continue;
        this.keep(RETIRED + key, position);
        this.forget(key);
      }
      for (const key of this.unnoted) this.host.noteGroup(PENDING + key, EMPTY_NOTE);
      done();
    });
  }

  /** Records that a group has its own note. Once all groups have one, forgets the earlier parts. */
  noted(groupKey: string): void {
    this.unnoted.delete(groupKey);
    if (this.unnoted.size === 0) for (const key of [...this.earlier.keys()]) this.forget(key);
  }

  private keep(key: string, position: Position | null): void {
    const note = position && { generation: position.generation, extent: position.offset };
    this.earlier.set(key, position ?? NOTHING);
    this.host.noteGroup(key, note ?? TORN_NOTE);
  }

  private forget(key: string): void {
    this.earlier.delete(key);
    this.host.noteGroup(key, null);
  }
}
