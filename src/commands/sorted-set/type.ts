import { latin1Bytes } from "../../base/bytes.ts";
import { formatShortest } from "../../base/double.ts";
import { MOVE_TABLE, moveLeaf, moveNamed } from "../../keyspace/compaction/value-moves.ts";
import type { ValueType } from "../../keyspace/database.ts";
import { Digest } from "../../keyspace/digest.ts";
import { eachElementBlock, freeElements } from "../../keyspace/values/elements.ts";
import { setValueWord, V_COUNT, V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { presize } from "../../keyspace/values/presize.ts";
import { ZSET, ZSET_PACK } from "../../structures/record.ts";
import { Member } from "../set/member.ts";
import { copyLarge } from "./large-sorted-set.ts";
import { RankedMembers } from "./ranked-members.ts";
import {
  loadSortedSet,
  SORTED_SET_RDB_TYPES,
  saveMembers,
  saveSortedSet,
  sortedSetRdbType,
} from "./rdb-value.ts";
import { sortedSetSize } from "./value.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 3);

const members = new RankedMembers();
const member = new Member();

export const SORTED_SET_TYPE: ValueType = {
  name: "zset",
  kinds: [ZSET_PACK, ZSET],
  encoding: (db, p) => (db.kindOf(p) === ZSET ? "skiplist" : "listpack"),
  length: sortedSetSize,
  rdbTypes: SORTED_SET_RDB_TYPES,
  rdbType: sortedSetRdbType,
  save: saveSortedSet,
  saveRange: saveMembers,
  load: loadSortedSet,
  loadAppendix: presize,
  digest(db, p, into) {
    into.mix(TYPE_NUMBER);
    members.begin(db, p);
    while (members.next(member)) {
      const one = new Digest();
      member.toText();
      one.mix(member.source.subarray(member.start, member.end));
      one.mix(latin1Bytes(formatShortest(members.score())));
      into.add(one.bytes);
    }
  },
  eachElement(db, p, from, to, visit) {
    if (from === to) return;
    members.begin(db, p, from);
    for (let i = from; i < to && members.next(member); i++) {
      member.toText();
      visit(member.source, member.start, member.end);
    }
  },
  copy: copyLarge,
  free(db, shard, head, limit) {
    const { heap } = db.store;
    const { scoreTree } = db.store.ordered;
    const count = Math.min(limit, valueWord(heap, head, V_COUNT));
    const rest = scoreTree.free(shard, valueWord(heap, head, V_TREE), count, () => {});
    setValueWord(heap, head, V_TREE, rest);
    return freeElements(db.store, shard, head, limit);
  },
  moveWalks: [
    MOVE_TABLE,
    (db, mover, head, from) =>
      moveLeaf(db.store.ordered.scoreTree, mover, head, from, (p) => moveNamed(db, mover, head, p)),
  ],
  eachBlock(db, head, visit) {
    eachElementBlock(db.store, head, visit);
    db.store.ordered.scoreTree.eachNode(valueWord(db.store.heap, head, V_TREE), visit);
  },
};
