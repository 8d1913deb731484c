/** Lets a thread read the journal's commit point and request commits. */

import type { Waiting } from "../../memory/lock.ts";
import type { CommitPoint } from "../../server/commit-point.ts";
import type { Committer } from "./committer.ts";
import type { Journal } from "./journal.ts";
import type { ReplicaLag } from "./replica-lag.ts";
import type { RingWriter } from "./ring.ts";

export type CommitHost = {
  /** The journal of the ring, if this thread keeps it. */
  journal(): Journal | null;
  /** Wakes the thread that keeps the journal. */
  wakeReader(): void;
  /** An entry did not fit in the ring. */
  isFull(): void;
  /** Null on the journal's thread, and wherever only that thread can commit. */
  readonly committer: Committer | null;
  /** Lets writes skip a stalled commit. Set only in an embedded store, and not on the owner. */
  readonly lag?: ReplicaLag | null;
};

export class RingCommitPoint implements CommitPoint {
  private readonly ring: RingWriter;
  private readonly waiting: Waiting;
  private readonly host: CommitHost;
  /** The ring's count of abandons at the last tick, and at the tick before. */
  private lastAbandons: number;
  private settledAbandons: number;
  /** The place for which the reader was last woken. */
  private asked: number;

  constructor(ring: RingWriter, waiting: Waiting, host: CommitHost) {
    this.ring = ring;
    this.waiting = waiting;
    this.host = host;
    this.asked = ring.tail;
    this.lastAbandons = ring.abandons;
    this.settledAbandons = ring.abandons;
  }

  get tail(): number {
    return this.ring.tail;
  }

  isCommitted(place: number): boolean {
    return this.host.lag?.isAccepted === true || this.ring.isCommitted(place);
  }

  isRead(place: number): boolean {
    return this.ring.isRead(place);
  }

  get lastChange(): number {
    return this.ring.lastChange;
  }

  isSlotCommitted(slot: number): boolean {
    return this.ring.isSlotCommitted(slot);
  }

  get hasAbandoned(): boolean {
    return this.ring.abandons !== this.settledAbandons;
  }

  addEmptyEntry(): void {
    if (this.ring.appendEmpty()) this.host.wakeReader();
    if (this.ring.isWaiting) this.host.isFull();
  }

  /**
   * Clears `hasAbandoned` after two ticks. By then this thread has processed its mail and the
   * output of any abandoned writes.
   */
  tick(): void {
    this.settledAbandons = this.lastAbandons;
    this.lastAbandons = this.ring.abandons;
    this.host.committer?.tick();
  }

  request(place: number, isWithinScript: boolean): boolean {
    const { host, ring } = this;
    if (ring.isCommitted(place)) return true;
    // First copy in the entries that found no room, since they hold up all later entries.
    if (ring.isWaiting) ring.flush();
    const journal = host.journal();
    if (isWithinScript) journal?.turnWithinScript();
    else journal?.turn();
    const isUnderWay = journal !== null || host.committer?.commit(!isWithinScript) === true;
    if (this.isCommitted(place)) return true;
    host.lag?.missed(place);
    ring.wantCommit();
    // Group commit: if a commit is under way, this thread asks again when that commit wakes it.
    if (!isUnderWay && !ring.isRead(place) && ring.isCommitted(this.asked)) {
      this.asked = place;
      host.wakeReader();
    }
    return ring.isCommitted(place);
  }

  block(place: number, ms: number): void {
    this.ring.awaitCommit(place, this.waiting, ms);
  }
}
