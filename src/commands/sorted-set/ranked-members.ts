import { onForgetScratch } from "../../base/byte-range.ts";
import type { Database } from "../../keyspace/database.ts";
import { BEFORE } from "../../structures/order-tree.ts";
import { ZSET } from "../../structures/record.ts";
import type { Member } from "../set/member.ts";
import { loadMember } from "../set/members.ts";
import { Bound } from "./bound.ts";
import { treeOf } from "./large-sorted-set.ts";
import {
  after,
  FIRST_PLACE,
  packedNext,
  packedPlace,
  packedPrevious,
  packedScore,
  seekPacked,
} from "./packed-sorted-set.ts";
import type { ScoredMembers } from "./score.ts";

const bound = new Bound();

/**
 * Iterates over a sorted set by rank, in either direction. The set must not change meanwhile. A
 * thread can iterate over only one large set at a time, and must not search any by score while it
 * does.
 */
export class RankedMembers implements ScoredMembers {
  private db: Database | null = null;
  private isDown = false;
  /** The small sorted set's record; 0 for a large one. */
  private set = 0;
  /** The current member's offset or element; 0 if the tree's cursor is already on the next. */
  private member = 0;
  /** In a small set: the start of the next member or, when descending, its end. */
  private edge = 0;

  constructor() {
    onForgetScratch(() => {
      this.db = null;
    });
  }

  /** Starts before the member at `index`, or after it when descending. */
  begin(db: Database, p: number, index = 0, isDown = false): void {
    this.db = db;
    this.isDown = isDown;
    this.member = 0;
    if (db.kindOf(p) === ZSET) {
      this.set = 0;
      db.store.ordered.scoreTree.seek(treeOf(db, p), index);
    } else {
      this.set = p;
      this.edge = packedPlace(db, p, isDown ? index + 1 : index);
    }
  }

  /** Starts at the first member whose score is at least `score`, ascending. */
  beginAt(db: Database, p: number, score: number): void {
    this.db = db;
    this.isDown = false;
    this.member = BEFORE;
    if (db.kindOf(p) === ZSET) {
      this.set = 0;
      db.store.ordered.scoreTree.find(treeOf(db, p), score, BEFORE);
    } else {
      this.set = p;
      bound.at(score, null, false);
      seekPacked(db, p, bound);
      this.edge = after.place;
    }
  }

  /** Goes to the next member; false after the last one, where the walk is over. */
  step(): boolean {
    const { db, set, isDown, edge } = this;
    if (db === null) return false;
    if (set === 0) {
      const { scoreTree } = db.store.ordered;
      if (this.member === 0) this.member = scoreTree.item();
      else this.member = isDown ? scoreTree.previous() : scoreTree.next();
      return this.member !== 0;
    }
    if (edge === (isDown ? FIRST_PLACE : db.valueLength(set))) return false;
    this.edge = isDown ? packedPrevious(db, set, edge) : packedNext(db, set, edge);
    this.member = isDown ? this.edge : edge;
    return true;
  }

  /** Prefetches up to `count` members, starting at the current one. Returns how many. */
  warm(count: number): number {
    return this.set === 0 ? this.db!.store.ordered.scoreTree.warm(count, this.isDown) : count;
  }

  /** Loads the current member. */
  load(member: Member): void {
    loadMember(this.db!, this.set, this.member, member);
  }

  next(member: Member): boolean {
    if (!this.step()) return false;
    this.load(member);
    return true;
  }

  /** The current score. For a large set it comes from the tree, without reading the element. */
  score(): number {
    const { db, set, member } = this;
    return set === 0 ? db!.store.ordered.scoreTree.key() : packedScore(db!, set, member);
  }
}
