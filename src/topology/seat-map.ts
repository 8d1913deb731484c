/**
 * Which member of a quorum may write which keys, as one thread knows it. Rows come by the control
 * log. Leases are times in shared memory, so a thread stops writing by itself when the thread that
 * renews them stands still.
 */

import { equalBytes, latin1Bytes } from "../base/bytes.ts";
import { sha1Hex } from "../base/sha1.ts";
import { hostAndPort, type Roster } from "../config/roster.ts";
import type { Clock } from "../env/env.ts";
import { SCOPES_MAX } from "../limits.ts";

/** The seat of the keys outside all scopes. Its owner is the primary. */
export const PRIMARY_SEAT = 0;
/** Doubles per seat: the end of its lease by the monotonic clock, then by the wall clock. */
export const LEASE_DOUBLES = 2;

export type SeatRow = {
  /** Empty while none is known. */
  readonly owner: string;
  /** The member that should own the scope: as configured, or as moved. */
  readonly writer: string;
  readonly fallback: string;
  readonly epoch: number;
  readonly state: "stable" | "copying" | "quiescing" | "fallback" | "returning";
  /** This member takes writes while its lease holds. */
  readonly isOpen: boolean;
  /** The member that is about to take writes; else empty. */
  readonly target: string;
};

/** The election of the primary, for INFO. */
export type ElectionFacts = {
  readonly role: "primary" | "replica" | "candidate";
  readonly votedFor: string;
  readonly alive: number;
  readonly lastElectionMs: number;
  readonly lastReason: string;
};

export type SeatsView = {
  readonly rows: readonly SeatRow[];
  readonly election: ElectionFacts;
  /** After those of the seats, for each seat and member: until when it has promised its vote. */
  readonly leases: Float64Array;
};

const SEATS_MAX = SCOPES_MAX + 1;
const READONLY = "READONLY You can't write against a read only replica.";
const PRIMARY_FENCED = "NOREPLICAS primary lost quorum; writes fenced";
const WRITER_FENCED = "NOREPLICAS scope writer lost quorum; writes fenced";

/** A member's name in the form of a Sentinel's id: 40 hexadecimal digits. */
export function sentinelId(id: string): string {
  return sha1Hex(latin1Bytes(id));
}

export class SeatMap {
  readonly roster: Roster;
  view: SeatsView;
  private readonly clock: Clock;
  readonly prefixes: readonly Uint8Array[];
  /** For writes whose replies have not left yet: the lease that ends first, and its seat or -1. */
  private admittedSeat = -1;
  private admittedUntilMs = 0;
  private admittedUntilUnixMs = 0;
  /** By session: epoch * SEATS_MAX + seat of its last write. */
  private readonly lastWrites = new WeakMap<object, number>();

  constructor(roster: Roster, clock: Clock) {
    this.roster = roster;
    this.clock = clock;
    this.prefixes = roster.seats.map(({ prefix }) => latin1Bytes(prefix));
    const vacant = { owner: "", epoch: 0, state: "stable", isOpen: false, target: "" } as const;
    this.view = {
      rows: roster.seats.map(({ fallback, writer }) => ({ ...vacant, fallback, writer })),
      election: { role: "replica", votedFor: "", alive: 1, lastElectionMs: 0, lastReason: "" },
      leases: new Float64Array(roster.seats.length * LEASE_DOUBLES),
    };
  }

  /** Keys may have different writers. */
  get isDivided(): boolean {
    return this.prefixes.length > 1;
  }

  seatOf(source: Uint8Array, start: number, end: number): number {
    const { prefixes } = this;
    for (let seat = 1; seat < prefixes.length; seat++) {
      const prefix = prefixes[seat]!;
      const last = start + prefix.length;
      if (last <= end && equalBytes(source, start, last, prefix, 0, prefix.length)) return seat;
    }
    return PRIMARY_SEAT;
  }

  /** The client address of a member; empty for an unknown one. */
  addressOf(id: string): string {
    const member = this.roster.members.find((one) => one.id === id);
    return member === undefined ? "" : hostAndPort(member.host, member.port);
  }

  leaseLeftMs(seat: number): number {
    const { leases } = this.view;
    const at = seat * LEASE_DOUBLES;
    return this.leftMs(leases[at]!, leases[at + 1]!);
  }

  private leftMs(monotonicMs: number, unixMs: number): number {
    const { clock } = this;
    return Math.max(0, Math.min(monotonicMs - clock.monotonicMs(), unixMs - clock.unixMs));
  }

  /** On a seat's owner with `min-sync-replicas`: the member votes for nobody else now. */
  hasPromiseOf(id: string, seat: number): boolean {
    const { members, seats } = this.roster;
    const index = members.findIndex((member) => member.id === id);
    const first = seats.length * LEASE_DOUBLES + seat * members.length;
    const endMs = index < 0 ? 0 : this.view.leases[first + index];
    return this.clock.monotonicMs() < (endMs ?? 0);
  }

  isOwn(seat: number): boolean {
    return this.view.rows[seat]!.owner === this.roster.self.id;
  }

  mayWrite(seat: number): boolean {
    return this.view.rows[seat]!.isOpen && this.leaseLeftMs(seat) > 0;
  }

  /**
   * Null lets a client write keys of this seat now; else the error to answer with. What must finish
   * needs no lease, but is not acknowledged without one: see `takeLapse`.
   */
  admit(seat: number, mustFinish = false): string | null {
    const { leases, rows } = this.view;
    const untilMs = leases[seat * LEASE_DOUBLES]!;
    const untilUnixMs = leases[seat * LEASE_DOUBLES + 1]!;
    const hasEnded = !mustFinish && this.leftMs(untilMs, untilUnixMs) === 0;
    if (!rows[seat]!.isOpen || hasEnded) return this.refusal(seat);
    if (this.admittedSeat < 0 || untilMs < this.admittedUntilMs) {
      this.admittedSeat = seat;
      this.admittedUntilMs = untilMs;
      this.admittedUntilUnixMs = untilUnixMs;
    }
    return null;
  }

  noteWrite(session: object, seat: number): void {
    this.lastWrites.set(session, this.view.rows[seat]!.epoch * SEATS_MAX + seat);
  }

  /**
   * False if the session's last write was to a scope that has left, so WAIT cannot speak for it.
   */
  vouchesFor(session: object): boolean {
    const { rows } = this.view;
    const last = this.lastWrites.get(session);
    if (last === undefined) return rows.some(({ isOpen }) => isOpen);
    const { epoch, owner } = rows[last % SEATS_MAX]!;
    return owner === this.roster.self.id && epoch === Math.floor(last / SEATS_MAX);
  }

  /** The error for a write that this member may not take. */
  refusal(seat: number): string {
    const { target, isOpen, owner, writer } = this.view.rows[seat]!;
    if (writer === "") return isOpen ? PRIMARY_FENCED : READONLY;
    if (target !== "") return `QUIESCED migrating to ${this.addressOf(target)}`;
    const current = owner || writer;
    if (current === this.roster.self.id) return WRITER_FENCED;
    return `MISDIRECTED writer is ${this.addressOf(current)}`;
  }

  /**
   * True if a lease ran out between `admit` and now, as when the process was stopped in between.
   * Another member may be the writer already, so the caller must not acknowledge those writes.
   */
  takeLapse(): boolean {
    const seat = this.admittedSeat;
    if (seat < 0) return false;
    this.admittedSeat = -1;
    this.clock.refresh();
    const leftMs = this.leftMs(this.admittedUntilMs, this.admittedUntilUnixMs);
    return leftMs === 0 && this.leaseLeftMs(seat) === 0;
  }
}
