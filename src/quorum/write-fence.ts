/**
 * A group's owner, while members shut down. `departure.ts` is the other side.
 *
 * Invariant: writes run only while a majority stays. If it does not, the owner stops writing, and
 * neither it nor a member that leaves goes before a majority keeps the last write. Every later
 * election then has a voter that refuses a candidate without that write.
 *
 * The members wait for a missing owner only if its data comes back: see `keepsData`.
 *
 * A member that is leaving still answers heartbeats. Those answers admit no writes, but they keep
 * the lease, which the owner needs to serve a sync.
 */
import { mark } from "../base/mark.ts";
import type { Clock, Timers } from "../env/env.ts";
import type { Holding } from "../replication/groups/group-data.ts";
import { compareRanks, NOTHING } from "../replication/rank.ts";
import type { LeaseEnd } from "../topology/lease.ts";
import type { Election, ElectionSettings } from "./election.ts";
import type { GroupMessage, Position } from "./message.ts";
import type { Transfer } from "./transfer.ts";

const POLL_MS = 5;

export type FencedGroup = {
  readonly election: Election;
  readonly clock: Clock;
  readonly transfer: Transfer | null;
  /** This member is shutting down, and its threads take no writes. */
  readonly isLeaving: boolean;
  /** It has persistence, and is not stopping with NOSAVE, NOW or FORCE. */
  readonly keepsData: boolean;
  readonly parts: {
    readonly settings: ElectionSettings;
    readonly links: { isLinked(id: string): boolean };
    readonly timers: Timers;
    show(): void;
    log(text: string): void;
  };
  order(order: { kind: "settle" }, done: (holding: Holding) => void): void;
  send(to: string, message: GroupMessage): void;
  leaseUntil(end: LeaseEnd): void;
  /** Calls `update`, and continues whatever waits for it. */
  advanceDepartures(): void;
};

type LastWrite = {
  /** What a majority must reach. Null until the writes under way are in the log. */
  position: Position | null;
  /** The least rank that has the write. In a generation without writes, it is below `position`. */
  floor: Position;
  readonly keptBy: Set<string>;
};

export class WriteFence {
  /** Too few members stay, so the group takes no writes. */
  isUp = false;
  private readonly group: FencedGroup;
  /** The members that wait to be released, and when each first asked. */
  private readonly leavers: Map<string, number> = new Map();
  /** Null while writes may run. */
  private last: LastWrite | null = null;
  private isPolling = false;

  constructor(group: FencedGroup) {
    this.group = group;
  }

  private get isOwner(): boolean {
    return this.group.election.primary === this.group.parts.settings.id;
  }

  heardLeave(id: string): void {
    const { clock, election, transfer } = this.group;
    if (!this.isOwner) {
      // After a resignation, the member waits for the successor instead.
      if (!transfer?.isRunning) this.group.send(id, { verb: "RELEASE" });
      return;
    }
    if (this.leavers.has(id)) return;
    this.leavers.set(id, Math.floor(clock.monotonicMs()));
    // The answers show who stays.
    if (election.phase === "leader") election.tick();
  }

  /** The member has restarted, or its shutdown was called off. */
  heardStay(id: string): void {
    this.leavers.delete(id);
  }

  heardKept(id: string, position: Position): void {
    const { last } = this;
    if (last?.position && compareRanks(position, last.position) >= 0) last.keptBy.add(id);
  }

  /** The members that keep the last write, other than this one. */
  private get keepers(): string[] {
    const { last } = this;
    if (!last?.position) return [];
    return this.group.parts.settings.others.filter((id) => last.keptBy.has(id));
  }

  /** A majority keeps the last write. */
  get isKept(): boolean {
    return Boolean(this.last?.position) && this.isMajority(this.keepers);
  }

  /** Waiting gains nothing: a majority keeps the last write, or too few members run for that. */
  get isSettled(): boolean {
    if (!this.last?.position) return false;
    const { links, settings } = this.group.parts;
    const { keepers } = this;
    const possible = settings.others.filter((id) => keepers.includes(id) || links.isLinked(id));
    return this.isMajority(keepers) || !this.isMajority(possible);
  }

  private isMajority(others: readonly string[]): boolean {
    return 1 + others.length >= this.group.election.majority;
  }

  /** The members that stay, and have answered a heartbeat that was sent at `sinceMs` or later. */
  private stayers(sinceMs: number): string[] {
    const { clock, election, parts } = this.group;
    return parts.settings.others.filter(
      (id) =>
        parts.links.isLinked(id) &&
        !this.leavers.has(id) &&
        election.lease.promiseEnd(id) > clock.monotonicMs() &&
        election.lease.answeredMs(id) >= sinceMs,
    );
  }

  update(): void {
    const { group, leavers } = this;
    if (!this.isOwner) {
      leavers.clear();
      this.isUp = false;
      this.last = null;
      return;
    }
    if (leavers.size === 0 && this.last === null && !group.isLeaving) return;
    this.setUp(!this.isMajority(this.stayers(0)) && (this.isUp || leavers.size > 0));
    if (!this.isUp && !group.isLeaving) this.last = null;
    else if (this.last === null) this.findLastWrite();
    for (const [id, sinceMs] of leavers) if (this.mayGo(id, sinceMs)) this.release(id);
    this.pollSoon();
  }

  private setUp(isUp: boolean): void {
    if (isUp === this.isUp) return;
    const { log, show } = this.group.parts;
    const ids = [...this.leavers.keys()].join(", ");
    this.isUp = isUp;
    show();
    log(isUp ? `writes stop: no majority is left without ${ids}` : "a majority is back");
  }

  private findLastWrite(): void {
    const last: LastWrite = { position: null, floor: NOTHING, keptBy: new Set() };
    this.last = last;
    this.group.order({ kind: "settle" }, ({ generation, lastWrite, offset, origin }) => {
      const floor = lastWrite ?? { generation, offset };
      const start = origin?.start ?? { generation, offset };
      if (floor.generation < generation) mark("a generation without writes bars no member");
      last.floor = floor;
      // As in Raft, a majority with entries of an earlier epoch does not bind the next election.
      last.position = compareRanks(floor, start) > 0 ? floor : start;
      this.announce();
      this.group.advanceDepartures();
    });
  }

  private mayGo(id: string, sinceMs: number): boolean {
    const { parts, transfer } = this.group;
    if (transfer?.plan.to === id && transfer.mayAbort) transfer.abort(`${id} is shutting down`);
    if (!parts.links.isLinked(id)) return true;
    if (transfer?.plan.to === id && transfer.isRunning) return false;
    return this.isUp ? this.isSettled : this.isMajority(this.stayers(sinceMs));
  }

  private release(id: string): void {
    const { group } = this;
    const { lease } = group.election;
    this.leavers.delete(id);
    lease.forget(id);
    group.leaseUntil(lease.end);
    group.send(id, { verb: "RELEASE" });
  }

  /** Tells the others where writes have stopped, if they have. Follows each heartbeat. */
  announce(): void {
    const { group, last } = this;
    if (!last?.position) return;
    if (!group.keepsData) mark("an owner that keeps no data bars no member");
    const floor = group.keepsData ? last.floor : NOTHING;
    for (const id of group.parts.settings.others)
      group.send(id, { verb: "STOPPED", position: last.position, floor });
  }

  /** A shutdown is waiting, so the members are asked more often than by heartbeats. */
  private pollSoon(): void {
    const isAwaited = this.leavers.size > 0 || this.group.isLeaving;
    if (this.isPolling || this.last === null || !isAwaited || this.isSettled) return;
    this.isPolling = true;
    this.group.parts.timers.after(POLL_MS, () => {
      this.isPolling = false;
      this.announce();
      this.group.advanceDepartures();
    });
  }
}
