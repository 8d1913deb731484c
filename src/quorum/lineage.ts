/**
 * Keeps unrelated datasets apart. A majority that has lost its files cannot tell that from a first
 * start, so it founds the group anew, and its epochs and ranks say nothing about the old data.
 * Such a founding gets a random ID, like etcd's cluster ID. Each follower adopts its primary's.
 *
 * Invariant: members of different lineages exchange no other message, unless one of them has
 * nothing to lose. So neither can outvote or overwrite the other. A member without a copy that
 * hears two lineages sides with one of them, since it could not compare their ranks.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { sha1Hex } from "../env/sha1.ts";

/** The lineage of data that came from a backup, a single server or an earlier release. */
export const INHERITED = "inherited";

/** How far a lineage has spread. It only rises. */
export const SPREAD = {
  /** A member that has not joined it may have older data. */
  some: 0,
  all: 1,
  /** Only in old files: a member before 0.8.0 took part, and will call its copy `INHERITED`. */
  earlierRelease: 2,
} as const;

/** A member with an empty ID does not know its lineage, and joins any. */
export type SavedLineage = { readonly id: string; readonly spread: number };

export type LineageRole = {
  /** It has a primary's data, even if that is empty, and so a rank that could win an election. */
  readonly hasCopy: boolean;
  readonly hasKeys: boolean;
  readonly leads: boolean;
};

export type LineageClaim = SavedLineage & LineageRole;

/** The first has nothing to lose to the second, and cannot outrank it. */
function yieldsTo(one: LineageRole, other: LineageRole): boolean {
  return !one.leads && (!one.hasCopy || (!one.hasKeys && other.leads));
}

function mayBelongTo(one: SavedLineage, other: SavedLineage): boolean {
  if (one.id === "" || one.id === other.id) return true;
  return one.id === INHERITED && other.spread === SPREAD.earlierRelease;
}

function areUnrelated(one: LineageClaim, other: LineageClaim): boolean {
  if (mayBelongTo(one, other) || mayBelongTo(other, one)) return false;
  return !yieldsTo(one, other) && !yieldsTo(other, one);
}

export type LineageHost = {
  /** All members except this one. */
  readonly others: readonly string[];
  role(): LineageRole;
  newId(): string;
  isLinked(id: string): boolean;
  send(to: string, claim: LineageClaim, staysOut: boolean): void;
  save(lineage: SavedLineage): void;
};

export class Lineage {
  private readonly host: LineageHost;
  private saved: SavedLineage;
  /** Chosen at an election. It binds this member only once a majority has heard of the win. */
  private proposed: SavedLineage | null = null;
  private readonly claims = new Map<string, LineageClaim>();
  private lastSent = "";
  /** Since this member last had a primary, it has seen another lineage have one. */
  staysOut: boolean;
  /** The members that say the same. */
  private readonly outsiders = new Set<string>();

  constructor(host: LineageHost, saved: SavedLineage, staysOut = false) {
    this.host = host;
    this.saved = saved;
    this.staysOut = staysOut;
  }

  private get claim(): LineageClaim {
    const { id, spread } = this.proposed ?? this.saved;
    const { hasCopy, hasKeys, leads } = this.host.role();
    return { id, spread, hasCopy, hasKeys, leads };
  }

  /** The ID for outsiders. All inherited lineages share theirs, so the members tell them apart. */
  nameAmong(members: readonly { readonly host: string; readonly port: number }[]): string {
    const { id } = this.claim;
    if (id !== INHERITED) return id;
    const addresses = members.map(({ host, port }) => `${host}:${port}`);
    return sha1Hex(latin1Bytes(addresses.sort().join()));
  }

  /** Empty members have founded this lineage, and another member may have the real data. */
  get isInDoubt(): boolean {
    const { id, spread } = this.saved;
    return id !== INHERITED && spread === SPREAD.some;
  }

  isUnrelated(id: string): boolean {
    const theirs = this.claims.get(id);
    return theirs !== undefined && areUnrelated(this.claim, theirs);
  }

  /** This member's elections neither hear that one nor wait for it. */
  ignores(id: string): boolean {
    const theirs = this.claims.get(id);
    if (theirs === undefined) return false;
    const own = this.claim;
    if (areUnrelated(own, theirs)) return true;
    const chosen = own.hasCopy || own.leads ? undefined : this.chosenClaim();
    return chosen !== undefined && areUnrelated(chosen, theirs);
  }

  /**
   * The lineage with a primary, else one that does not stay out, else this member's own, else the
   * younger one: a lineage that has not spread to all was founded without the other.
   */
  private chosenClaim(): LineageClaim | undefined {
    const keyOf = ([id, claim]: [string, LineageClaim]): string => {
      const isYoung = claim.id !== INHERITED && claim.spread === SPREAD.some;
      const merits = [claim.leads, !this.outsiders.has(id), claim.id === this.saved.id, isYoung];
      return merits.map(Number).join("") + claim.id;
    };
    return [...this.claims]
      .filter(([id, { hasCopy, leads }]) => this.host.isLinked(id) && (hasCopy || leads))
      .sort((a, b) => (keyOf(a) < keyOf(b) ? 1 : -1))[0]?.[1];
  }

  /** Returns whether `staysOut` has changed. */
  judge(hasPrimary: boolean): boolean {
    const { host, staysOut } = this;
    const isLed = (id: string): boolean =>
      host.isLinked(id) && this.isUnrelated(id) && this.claims.get(id)!.leads;
    this.staysOut = !hasPrimary && (staysOut || host.others.some(isLed));
    return this.staysOut !== staysOut;
  }

  /** It holds until that member's next claim. */
  heardOutside(from: string): void {
    this.outsiders.add(from);
  }

  /** A link has opened. The claim is its first message, in both directions. */
  linked(id: string): void {
    this.claims.delete(id);
    this.host.send(id, this.claim, this.staysOut);
  }

  heard(from: string, claim: LineageClaim): void {
    this.claims.set(from, claim);
    this.outsiders.delete(from);
    this.update();
  }

  /** This member has won. With `isFounding`, it has no data and knows of none. */
  elected(isFounding: boolean): void {
    if (isFounding) this.proposed = { id: this.host.newId(), spread: SPREAD.some };
    else if (this.saved.id === "") {
      const known = [...this.claims]
        .filter(([member, { id }]) => id !== "" && !this.ignores(member))
        .map(([, claim]) => claim);
      this.proposed ??= lineageOf(known.find(({ hasCopy }) => hasCopy) ?? known[0]);
    }
    this.update();
  }

  /** This member is about to take writes. */
  opened(): void {
    if (this.proposed !== null) this.keep(this.proposed);
  }

  closed(): void {
    this.proposed = null;
  }

  /** This member's data is about to become a copy of that primary's. */
  adopt(primary: string): void {
    const claim = this.claims.get(primary);
    if (claim !== undefined && claim.id !== this.saved.id) this.keep(lineageOf(claim));
  }

  /** Tells the others if this member's claim has changed. */
  update(): void {
    const { others } = this.host;
    const joined = [...this.claims.values()].filter(({ id }) => id === this.saved.id);
    if (joined.length === others.length) this.spreadTo(SPREAD.all);
    for (const { spread } of joined) this.spreadTo(spread);
    const { claim } = this;
    const text = JSON.stringify([claim, this.staysOut]);
    if (text === this.lastSent) return;
    this.lastSent = text;
    for (const id of others) this.host.send(id, claim, this.staysOut);
  }

  private spreadTo(spread: number): void {
    const { id } = this.saved;
    const isFounded = id !== "" && id !== INHERITED && this.proposed === null;
    if (isFounded && spread > this.saved.spread) this.keep({ id, spread });
  }

  private keep(lineage: SavedLineage): void {
    this.saved = lineage;
    this.proposed = null;
    this.host.save(lineage);
    this.update();
  }
}

function lineageOf(claim: LineageClaim | undefined): SavedLineage {
  return { id: claim?.id ?? INHERITED, spread: claim?.spread ?? SPREAD.some };
}
