/**
 * This member's shutdown, in one group. `write-fence.ts` is the owner's side.
 *
 *   staying  it answers heartbeats with promises
 *   leaving  it answers with LEAVE, and waits for the owner's RELEASE; an owner waits for its fence
 *   left     it promises nothing more
 *
 * A member keeps an owner's last write by having it. One that cannot get it, because it does not
 * follow the scope or is still loading, saves the write's position as its floor instead
 * (`primary-trail.ts`). It then votes for no copy that lacks the write while that owner is missing.
 */
import type { Clock } from "../env/env.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";
import type { Election, ElectionSettings } from "./election.ts";
import { type GroupMessage, NO_ANSWER, type Position } from "./message.ts";
import type { WriteFence } from "./write-fence.ts";

export type DepartingGroup = {
  readonly election: Election;
  readonly fence: WriteFence;
  readonly clock: Clock;
  /** This member votes in the group, but does not follow its data. */
  readonly needsNoCopy: boolean;
  readonly floor: { save(done: () => void): void; isSavedUpTo(rank: Rank): boolean };
  readonly parts: {
    readonly settings: ElectionSettings;
    readonly links: { isLinked(id: string): boolean };
    warn(text: string): void;
  };
  rank(): Rank;
  order(order: { kind: "note" }, done: () => void): void;
  send(to: string, message: GroupMessage): void;
};

type LastPromise = {
  /** Empty for the successor of this member, which has resigned. */
  readonly owner: string;
  readonly atMs: number;
  /** The owner has said since that its writes have stopped. */
  isFinal: boolean;
};

const AT_RISK = "an election may lose the last writes, so start all members together";

export class Departure {
  phase: "staying" | "leaving" | "left" = "staying";
  /** See `Leave`. Valid unless this member is staying. */
  keepsData = false;
  private readonly group: DepartingGroup;
  /** Null while no owner counts on this member. */
  private promise: LastPromise | null = null;
  /** False once the threads have ended. */
  private takesWrites = true;
  private isLooking = false;
  private readonly waiting: (() => void)[] = [];

  constructor(group: DepartingGroup) {
    this.group = group;
  }

  /** Returns what this member sends in place of an answer to a heartbeat. */
  answer(owner: string, heartbeat: GroupMessage & { verb: "HB" }): GroupMessage {
    const { answers, epoch, rank } = heartbeat;
    if (this.phase === "left") return { ...heartbeat, answers: NO_ANSWER };
    this.promised(owner);
    return this.phase === "staying" ? heartbeat : { verb: "LEAVE", epoch, answers, rank };
  }

  /** Only this member and its successor are sure to have its last writes. */
  resigned(): void {
    this.promised("");
  }

  private promised(owner: string): void {
    this.promise = { owner, atMs: this.group.clock.monotonicMs(), isFinal: false };
  }

  heardRelease(from: string): void {
    if (this.promise?.owner === from) this.promise = null;
  }

  heardStopped(from: string, position: Position, floor: Position): void {
    const { group, promise } = this;
    if (from !== group.election.primary) return;
    if (promise?.owner === from) promise.isFinal = true;
    group.election.trail.noteFinal(floor.generation > 0 ? { id: from, rank: floor } : null);
    const report = (): void => {
      const hasIt = compareRanks(group.rank(), position) >= 0;
      const isBound = compareRanks(group.rank(), floor) >= 0 || group.floor.isSavedUpTo(floor);
      if (hasIt || (!this.canCatchUp && isBound)) group.send(from, { verb: "KEPT", position });
      else if (!this.canCatchUp) group.floor.save(() => {});
    };
    if (!this.canCatchUp) report();
    else if (!this.isLooking) {
      this.isLooking = true;
      group.order({ kind: "note" }, () => {
        this.isLooking = false;
        report();
      });
    }
  }

  private get canCatchUp(): boolean {
    return this.takesWrites && !this.group.needsNoCopy;
  }

  /** Calls `done` once this member may exit, or after `giveUp` or `cancel`. */
  begin(takesWrites: boolean, keepsData: boolean, done: () => void): void {
    const { election, fence } = this.group;
    const { phase } = this;
    this.takesWrites = takesWrites;
    this.keepsData = keepsData;
    this.waiting.push(done);
    if (phase === "staying") this.phase = "leaving";
    // Withdraws any floor that this owner has announced.
    if (!keepsData) fence.announce();
    if (phase === "left") this.end(null);
    if (phase !== "staying") return;
    if (takesWrites) this.group.order({ kind: "note" }, () => {});
    if (!this.isPromised) this.promise = null;
    else if (this.promise!.owner !== "") {
      const about = { epoch: election.epoch, answers: NO_ANSWER, rank: this.group.rank() };
      this.group.send(this.promise!.owner, { verb: "LEAVE", ...about });
    }
  }

  private get isPromised(): boolean {
    const { clock, parts } = this.group;
    const ageMs = clock.monotonicMs() - (this.promise?.atMs ?? Number.NEGATIVE_INFINITY);
    return ageMs < parts.settings.downAfterMs;
  }

  private get isOwner(): boolean {
    return this.group.election.primary === this.group.parts.settings.id;
  }

  update(): void {
    if (this.phase !== "leaving") return;
    const { promise } = this;
    const { fence, parts } = this.group;
    if (this.isOwner) {
      if (!this.takesWrites) this.end("its threads have ended");
      else if (fence.isSettled) this.end(fence.isKept ? null : "no majority is running");
    } else if (promise === null) this.end(null);
    else if (!this.isPromised) this.end(`${promise.owner || "its successor"} does not answer`);
    else if (promise.owner === "") return;
    else if (!parts.links.isLinked(promise.owner))
      this.end(promise.isFinal ? null : `${promise.owner} cannot be reached`);
  }

  /** The shutdown cannot wait any longer. */
  giveUp(why: string): void {
    if (this.phase === "leaving") this.end(why);
  }

  /** The shutdown was called off. */
  cancel(): void {
    this.phase = "staying";
    this.takesWrites = true;
    for (const done of this.waiting.splice(0)) done();
  }

  private end(risk: string | null): void {
    const { floor, parts } = this.group;
    const waiting = this.waiting.splice(0);
    this.phase = "left";
    if (risk !== null)
      parts.warn(`leaving although ${risk}. If a majority is stopped now, ${AT_RISK}`);
    floor.save(() => {
      for (const done of waiting) done();
    });
  }
}
