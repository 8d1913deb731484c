/**
 * Which member of a quorum may write which keys, as one thread knows it. Rows come by the control
 * log. Leases are times in shared memory, so a thread stops writing by itself when the thread that
 * renews them stands still.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { hostAndPort, type Roster } from "../config/roster.ts";
import type { Clock } from "../env/env.ts";
import { sha1Hex } from "../env/sha1.ts";
import { SCOPES_MAX } from "../limits.ts";
import type { SharedCommitLease } from "./commit-lease.ts";
import { LEASE_DOUBLES, leaseLeftMs } from "./lease.ts";

/** The group of the keys outside all scopes. Its owner is the primary. */
export const PRIMARY_GROUP = 0;

export type GroupRow = {
  /** Empty while none is known. */
  readonly owner: string;
  /** The member that should own the scope: as configured, or as moved. */
  readonly writer: string;
  readonly fallback: string;
  readonly epoch: number;
  readonly state: "stable" | "copying" | "quiescing" | "fallback" | "returning";
  /** This member takes writes while its lease holds. */
  readonly isOpen: boolean;
  /** It takes none even so, because too many members are shutting down. */
  readonly isFenced?: boolean;
  /** This member keeps no copy of the keys: see `scope-follow`. */
  readonly isUnfollowed?: boolean;
  /** The member that is about to take writes; else empty. */
  readonly target: string;
};

/** The election of the primary, for INFO. */
export type ElectionStatus = {
  readonly role: "primary" | "replica" | "candidate";
  readonly votedFor: string;
  readonly alive: number;
  readonly lastElectionMs: number;
  readonly lastReason: string;
  readonly wait: string;
  /** The members that could be elected, but have lagged behind an owner for two timeouts. */
  readonly lagging: readonly string[];
  /** See `MemberReport`. */
  readonly lineage: string;
  /** Where the other members were last seen. */
  readonly addresses: readonly (readonly [id: string, ip: string])[];
  /** The other replicas of this member's primary that have shard owners, and what they announce. */
  readonly siblings: readonly (readonly [host: string, announced: string])[];
};

export type GroupsView = {
  readonly rows: readonly GroupRow[];
  readonly election: ElectionStatus;
  /** After those of the groups, for each group and member: until when it has promised its vote. */
  readonly leases: Float64Array;
};

const GROUPS_MAX = SCOPES_MAX + 1;
const READONLY = "READONLY You can't write against a read only replica.";
const PRIMARY_FENCED = "NOREPLICAS primary lost quorum; writes fenced";
const WRITER_FENCED = "NOREPLICAS scope writer lost quorum; writes fenced";

export function isFenced(refusal: string | null): boolean {
  return refusal === PRIMARY_FENCED || refusal === WRITER_FENCED;
}

/** A member's name in the form of a Sentinel's id: 40 hexadecimal digits. */
export function sentinelId(id: string): string {
  return sha1Hex(latin1Bytes(id));
}

export class GroupMap {
  readonly roster: Roster;
  view: GroupsView;
  private readonly clock: Clock;
  private readonly commitLease: SharedCommitLease;
  readonly prefixes: readonly Uint8Array[];
  /** For writes whose replies have not left yet: the lease that ends first, and its group or -1. */
  private admittedGroup = -1;
  private readonly admittedLease = new Float64Array(LEASE_DOUBLES);
  /** The count of lost leases before the first of those writes. */
  private admittedLosses = 0;
  /** By session: epoch * GROUPS_MAX + group of its last write. */
  private readonly lastWrites = new WeakMap<object, number>();

  constructor(roster: Roster, clock: Clock, commitLease: SharedCommitLease) {
    this.roster = roster;
    this.clock = clock;
    this.commitLease = commitLease;
    this.prefixes = roster.groups.map(({ prefix }) => latin1Bytes(prefix));
    const vacant = { owner: "", epoch: 0, state: "stable", isOpen: false, target: "" } as const;
    this.view = {
      rows: roster.groups.map(({ fallback, writer }) => ({ ...vacant, fallback, writer })),
      election: {
        role: "replica",
        votedFor: "",
        alive: 1,
        lastElectionMs: 0,
        lastReason: "",
        wait: "",
        lagging: [],
        lineage: "",
        addresses: [],
        siblings: [],
      },
      leases: new Float64Array(roster.groups.length * LEASE_DOUBLES),
    };
  }

  /** Keys may have different writers. */
  get isDivided(): boolean {
    return this.prefixes.length > 1;
  }

  /** A binary search, since a roster's prefixes are sorted and do not overlap. */
  groupOf(source: Uint8Array, start: number, end: number): number {
    const { prefixes } = this;
    let low = PRIMARY_GROUP + 1;
    let high = prefixes.length;
    while (low < high) {
      const group = (low + high) >> 1;
      const prefix = prefixes[group]!;
      const shared = Math.min(prefix.length, end - start);
      let at = 0;
      while (at < shared && source[start + at] === prefix[at]) at++;
      if (at === prefix.length) return group;
      if (at === shared || source[start + at]! < prefix[at]!) high = group;
      else low = group + 1;
    }
    return PRIMARY_GROUP;
  }

  /** The client address of a member; empty for an unknown one. */
  addressOf(id: string): string {
    const member = this.roster.members.find((one) => one.id === id);
    return member === undefined ? "" : hostAndPort(member.host, member.port);
  }

  /** The IP address at which a member has last proved its identity. */
  lastSeenAt(id: string | undefined): string | undefined {
    return this.view.election.addresses.find(([one]) => one === id)?.[1];
  }

  leaseLeftMs(group: number, nowMs: number = this.clock.monotonicMs()): number {
    return leaseLeftMs(this.view.leases, group, nowMs, this.clock.unixMs);
  }

  private leftMs(leases: Float64Array, index: number): number {
    return leaseLeftMs(leases, index, this.clock.monotonicMs(), this.clock.unixMs);
  }

  /** On a group's owner with `min-sync-replicas`: the member votes for nobody else now. */
  hasPromiseOf(id: string, group: number): boolean {
    const index = this.roster.members.findIndex((member) => member.id === id);
    return index >= 0 && this.clock.monotonicMs() < this.promiseEndMs(index, group);
  }

  /** When that promise ends, for the member with this index in the roster. */
  promiseEndMs(index: number, group: number): number {
    const { members, groups } = this.roster;
    return this.view.leases[groups.length * LEASE_DOUBLES + group * members.length + index] ?? 0;
  }

  isOwn(group: number): boolean {
    return this.view.rows[group]!.owner === this.roster.self.id;
  }

  /** This member owns a group, and no other can have been elected for it since. */
  get isElected(): boolean {
    return this.view.rows.some((_, group) => this.isOwn(group) && this.leaseLeftMs(group) > 0);
  }

  mayWrite(group: number): boolean {
    return this.view.rows[group]!.isOpen && this.hasMajority(group);
  }

  private hasMajority(group: number): boolean {
    return this.view.rows[group]!.isFenced !== true && this.leaseLeftMs(group) > 0;
  }

  /**
   * Null lets a client write keys of this group now; else the error to answer with. What must
   * finish needs no lease, but is not acknowledged without one: see `takeLapse`.
   */
  admit(group: number, mustFinish = false): string | null {
    const { leases, rows } = this.view;
    const untilMs = leases[group * LEASE_DOUBLES]!;
    const untilUnixMs = leases[group * LEASE_DOUBLES + 1]!;
    const hasEnded = !mustFinish && !this.hasMajority(group);
    if (!rows[group]!.isOpen || hasEnded) return this.refusal(group);
    if (this.admittedGroup < 0) this.admittedLosses = this.commitLease.earlierLosses;
    if (this.admittedGroup < 0 || untilMs < this.admittedLease[0]!) {
      this.admittedGroup = group;
      this.admittedLease[0] = untilMs;
      this.admittedLease[1] = untilUnixMs;
    }
    return null;
  }

  noteWrite(session: object, group: number): void {
    this.lastWrites.set(session, this.view.rows[group]!.epoch * GROUPS_MAX + group);
  }

  /**
   * False if the session's last write was to a scope that has left, so WAIT cannot speak for it.
   */
  vouchesFor(session: object): boolean {
    const { rows } = this.view;
    const last = this.lastWrites.get(session);
    if (last === undefined) return rows.some(({ isOpen }) => isOpen);
    const { epoch, owner } = rows[last % GROUPS_MAX]!;
    return owner === this.roster.self.id && epoch === Math.floor(last / GROUPS_MAX);
  }

  /** The error for a write that this member may not take. */
  refusal(group: number): string {
    const { target, isOpen, owner, writer } = this.view.rows[group]!;
    if (writer === "") return isOpen ? PRIMARY_FENCED : READONLY;
    if (target !== "") return `QUIESCED migrating to ${this.addressOf(target)}`;
    const current = owner || writer;
    if (current === this.roster.self.id) return WRITER_FENCED;
    return `MISDIRECTED writer is ${this.addressOf(current)}`;
  }

  /** For a client that cannot ask who the primary is: names it in place of a READONLY. */
  namingPrimary(refusal: string): string {
    const { owner } = this.view.rows[PRIMARY_GROUP]!;
    const isKnown = owner !== "" && owner !== this.roster.self.id;
    return refusal === READONLY && isKnown ? `REDIRECT ${this.addressOf(owner)}` : refusal;
  }

  /** Writes were admitted, and their replies have not left yet. */
  get hasAdmitted(): boolean {
    return this.admittedGroup >= 0;
  }

  /** The short lease does not cover those replies at this moment. */
  get awaitsRenewal(): boolean {
    return this.hasAdmitted && this.commitLease.hasLapsed(this.clock);
  }

  /**
   * True if a lease ran out between `admit` and now, as when the process was stopped in between,
   * or with `countsLosses` was given up. Another member may be the writer already, so the caller
   * must not acknowledge those writes.
   */
  takeLapse(countsLosses = false): boolean {
    const group = this.admittedGroup;
    if (group < 0) return false;
    this.admittedGroup = -1;
    if (countsLosses && this.commitLease.losses !== this.admittedLosses) return true;
    this.clock.refresh();
    return this.leftMs(this.admittedLease, 0) === 0 && this.leaseLeftMs(group) === 0;
  }
}
