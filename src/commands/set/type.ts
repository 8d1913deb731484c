import { MOVE_TABLE_AND_ELEMENTS } from "../../keyspace/compaction/value-moves.ts";
import type { ValueType } from "../../keyspace/database.ts";
import { eachElementBlock, freeElements } from "../../keyspace/values/elements.ts";
import { V_COUNT, valueWord } from "../../keyspace/values/large-value.ts";
import { presize } from "../../keyspace/values/presize.ts";
import { SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import { makeLarge } from "./build.ts";
import { Member } from "./member.ts";
import { SetMembers } from "./members.ts";
import { loadSet, SET_RDB_TYPES, saveMember, saveSet, setRdbType } from "./rdb-value.ts";
import { setSize } from "./value.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 2);
const ENCODINGS: Readonly<Record<number, string>> = {
  [SET_INTS]: "intset",
  [SET_PACK]: "listpack",
  [SET]: "hashtable",
};

const members = new SetMembers();
const member = new Member();

export const SET_TYPE: ValueType = {
  name: "set",
  kinds: [SET_INTS, SET_PACK, SET],
  encoding: (db, p) => ENCODINGS[db.kindOf(p)]!,
  length: setSize,
  rdbTypes: SET_RDB_TYPES,
  rdbType: setRdbType,
  save: saveSet,
  saveElement: saveMember,
  load: loadSet,
  loadAppendix: presize,
  digest(db, p, into) {
    into.mix(TYPE_NUMBER);
    members.begin(db, p);
    while (members.next(member)) {
      member.toText();
      into.add(member.source.subarray(member.start, member.end));
    }
  },
  eachElement(db, p, from, to, visit) {
    members.begin(db, p);
    for (let i = 0; i < to && members.next(member); i++) {
      if (i < from) continue;
      member.toText();
      visit(member.source, member.start, member.end);
    }
  },
  copy(db, head, shard) {
    members.beginLarge(db, head);
    return makeLarge(db, shard, members, null, valueWord(db.store.heap, head, V_COUNT));
  },
  free: (db, shard, head, limit) => freeElements(db.store, shard, head, limit),
  moveWalks: [MOVE_TABLE_AND_ELEMENTS],
  eachBlock: (db, head, visit) => eachElementBlock(db.store, head, visit),
};
