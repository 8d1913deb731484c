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
 * The members of one sorted set by rank, up or down. The set must not change meanwhile. Of a
 * thread's large ones one is walked at a time, and none is searched by score then.
 */
export class RankedMembers implements ScoredMembers {
  private db: Database | null = null;
  private isDown = false;
  /** The small sorted set, 0 while it is a large one. */
  private set = 0;
  /** The member that `step` went to: its place, or its element; 0 if the tree is at the next. */
  private member = 0;
  /** Where the next member of a small one begins, or ends on the way down. */
  private edge = 0;

  /** Begins in front of the member that has this index, or after it on the way down. */
  begin(db: Database, p: number, index = 0, isDown = false): void {
    this.db = db;
    this.isDown = isDown;
    this.member = 0;
    if (db.kindOf(p) === ZSET) {
      this.set = 0;
      db.store.scoreTree.seek(treeOf(db, p), index);
    } else {
      this.set = p;
      this.edge = packedPlace(db, p, isDown ? index + 1 : index);
    }
  }

  /** Begins with the first member that is not in front of a score, and goes up. */
  beginAt(db: Database, p: number, score: number): void {
    this.db = db;
    this.isDown = false;
    this.member = BEFORE;
    if (db.kindOf(p) === ZSET) {
      this.set = 0;
      db.store.scoreTree.find(treeOf(db, p), score, BEFORE);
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
      const { scoreTree } = db.store;
      if (this.member === 0) this.member = scoreTree.item();
      else this.member = isDown ? scoreTree.previous() : scoreTree.next();
      return this.member !== 0;
    }
    if (edge === (isDown ? FIRST_PLACE : db.valueLength(set))) return false;
    this.edge = isDown ? packedPrevious(db, set, edge) : packedNext(db, set, edge);
    this.member = isDown ? this.edge : edge;
    return true;
  }

  /** Prefetches up to `count` members from the one that `step` went to. Returns how many. */
  warm(count: number): number {
    return this.set === 0 ? this.db!.store.scoreTree.warm(count, this.isDown) : count;
  }

  /** Takes the member that `step` went to. */
  load(member: Member): void {
    loadMember(this.db!, this.set, this.member, member);
  }

  next(member: Member): boolean {
    if (!this.step()) return false;
    this.load(member);
    return true;
  }

  /** Its score, for which a large one's element is not looked at. */
  score(): number {
    const { db, set, member } = this;
    return set === 0 ? db!.store.scoreTree.key() : packedScore(db!, set, member);
  }
}
