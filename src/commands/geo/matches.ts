/** Members of a sorted set that a search has found. */

import type { Args } from "../../base/args.ts";
import { formatDouble } from "../../base/double.ts";
import { claimObjects, SORTED_ITEM_BYTES } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { replyWhole } from "../core/integer-arguments.ts";
import { propagateDeletion, put } from "../core/propagate.ts";
import { Member } from "../set/member.ts";
import { loadMember } from "../set/members.ts";
import { RankedMembers } from "../sorted-set/ranked-members.ts";
import { Ranking, storeOrReply } from "../sorted-set/ranking.ts";
import { type Cell, cellEnd, cellStart, place, takePlace } from "./cell.ts";
import { replyDistance } from "./distance.ts";
import type { Search } from "./options.ts";
import { cellsOf, distanceWithin } from "./shape.ts";

/** Four numbers, in arrays that grow by copying. */
const MATCH_BYTES = 128;

const ZADD_MEMBERS_MAX = 512;

const members = new RankedMembers();
const member = new Member();

/** Replies with `place`. */
export function replyPlace(reply: Reply): void {
  reply.array(2);
  reply.double(place.longitude);
  reply.double(place.latitude);
}

export class Matches {
  private readonly db: Database;
  private readonly search: Search;
  /** Where the members are: `owner` and `place` of each. */
  private readonly places: number[] = [];
  private readonly scores: number[] = [];
  /** In metres. */
  private readonly distances: number[] = [];
  /** Indexes of the selected matches, in result order. */
  private readonly chosen: readonly number[];

  constructor(db: Database, search: Search) {
    this.db = db;
    this.search = search;
    const { p, shape, count, isAny } = search;
    const most = isAny ? count : Number.POSITIVE_INFINITY;
    for (const cell of p === 0 ? [] : cellsOf(shape)) this.searchCell(cell, most);
    this.chosen = this.choose();
  }

  /** Adds the members of a cell that lie inside the shape. */
  private searchCell(cell: Cell, limit: number): void {
    const { db, distances, places, scores } = this;
    const { p, shape } = this.search;
    const end = cellEnd(cell);
    members.beginAt(db, p, cellStart(cell));
    while (scores.length < limit && members.step()) {
      const score = members.score();
      if (score >= end) return;
      takePlace(score);
      const distance = distanceWithin(shape);
      if (distance < 0) continue;
      members.load(member);
      claimObjects(MATCH_BYTES);
      places.push(member.owner, member.place);
      scores.push(score);
      distances.push(distance);
    }
  }

  private choose(): number[] {
    const { distances } = this;
    const { count, isAny } = this.search;
    claimObjects(2 * SORTED_ITEM_BYTES * distances.length);
    const numbers = Array.from(distances.keys());
    // As in Redis, COUNT without an order or ANY returns the nearest members.
    const order = this.search.order === "none" && count > 0 && !isAny ? "up" : this.search.order;
    if (order === "up") numbers.sort((a, b) => distances[a]! - distances[b]!);
    else if (order === "down") numbers.sort((a, b) => distances[b]! - distances[a]!);
    return count > 0 ? numbers.slice(0, count) : numbers;
  }

  private load(number: number): void {
    loadMember(this.db, this.places[2 * number]!, this.places[2 * number + 1]!, member);
  }

  reply(reply: Reply): void {
    const { hasDistance, hasHash, hasPlace, unit } = this.search;
    const parts = Number(hasDistance) + Number(hasHash) + Number(hasPlace);
    reply.array(this.chosen.length);
    for (const number of this.chosen) {
      if (parts > 0) reply.array(1 + parts);
      this.load(number);
      member.reply(reply);
      const score = this.scores[number]!;
      if (hasDistance) replyDistance(this.distances[number]! / unit, reply);
      if (hasHash) replyWhole(reply, score);
      if (!hasPlace) continue;
      takePlace(score);
      replyPlace(reply);
    }
  }

  /** Stores the matches as a sorted set, scored by geohash or distance. */
  storeOrReply(args: Args, event: string, reply: Reply): void {
    const { storesDistance, to, unit } = this.search;
    const ranking = new Ranking(this.db);
    for (const number of this.chosen) {
      this.load(number);
      const score = storesDistance ? this.distances[number]! / unit : this.scores[number]!;
      ranking.add(member, score);
    }
    ranking.sort();
    const { db } = this;
    const { changes } = db.store;
    if (storeOrReply(db, args, to, ranking, event, reply)) db.changes.addCount(ranking.count - 1);
    // Sines differ in their last bit between processors, so a replay could store other distances.
    if (storesDistance && db.store.changes !== changes)
      propagateSortedSet(db, args, to, ranking.count);
  }
}

/** Propagates the `count` members that the key in argument `i` now has, as DEL and ZADD. */
function propagateSortedSet(db: Database, args: Args, i: number, count: number): void {
  const { effects } = db.store;
  if (effects === null) return;
  propagateDeletion(db, args, i);
  if (count > 0) members.begin(db, db.find(args, i));
  for (let left = count; left > 0; left -= ZADD_MEMBERS_MAX) {
    const batch = Math.min(left, ZADD_MEMBERS_MAX);
    const words = effects.command("ZADD", 2 + 2 * batch);
    put(words, args, i);
    for (let n = 0; n < batch && members.next(member); n++) {
      words.text(formatDouble(members.score()));
      member.toText();
      words.word(member.source, member.start, member.end);
    }
  }
}
