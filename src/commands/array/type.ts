import { latin1Bytes } from "../../base/bytes.ts";
import { moveLeaf } from "../../keyspace/compaction/value-moves.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import type { Digest } from "../../keyspace/digest.ts";
import { makeValue, setValueWord, V_COUNT, V_TREE } from "../../keyspace/values/large-value.ts";
import { ARRAY } from "../../structures/record.ts";
import { addText } from "./add.ts";
import { INDEX_MAX } from "./indexes.ts";
import { loadArray, RDB_ARRAY, saveArray } from "./rdb-value.ts";
import {
  countOf,
  eachInRange,
  freeElement,
  indexHere,
  positionOf,
  rootOf,
  setPosition,
  textBlockOf,
  textOf,
} from "./value.ts";

/** Redis's number of the type, as its digests have it. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 7);
const GAP = latin1Bytes("(null)");
/** Redis mixes in every gap, however many. After so many, the next index stands for them here. */
const DIGESTED_GAPS_MAX = 100_000n;

export const ARRAY_TYPE: ValueType = {
  name: "array",
  kinds: [ARRAY],
  encoding: () => "sliced-array",
  length: (db, p) => countOf(db.store, db.blockOf(p)),
  rdbTypes: [RDB_ARRAY],
  rdbType: () => RDB_ARRAY,
  save: saveArray,
  load: loadArray,
  digest,
  digestData(db, p, into) {
    digest(db, p, into);
    into.mix(latin1Bytes(String(positionOf(db.store, db.blockOf(p)))));
    return true;
  },
  copy,
  free({ store }, shard, head, limit) {
    const { heap } = store;
    const { indexTree } = store.ordered;
    const count = Math.min(limit, countOf(store, head));
    const release = (element: number): void => freeElement(heap, shard, element);
    setValueWord(heap, head, V_TREE, indexTree.free(shard, rootOf(store, head), count, release));
    setValueWord(heap, head, V_COUNT, countOf(store, head) - count);
    return count;
  },
  moveWalks: [(db, mover, head, from) => moveLeaf(db.store.ordered.indexTree, mover, head, from)],
  eachBlock({ store }, head, visit) {
    const { nodes } = store.ordered.indexTree;
    store.ordered.indexTree.eachNode(rootOf(store, head), (node) => {
      visit(node);
      for (let i = 0; nodes.isLeaf(node) && i < nodes.count(node); i++) {
        const text = textBlockOf(store.heap, nodes.item(node, i));
        visit(nodes.item(node, i));
        if (text !== 0) visit(text);
      }
    });
  },
};

function digest(db: Database, p: number, into: Digest): void {
  into.mix(TYPE_NUMBER);
  let elements = 0n;
  let gaps = 0n;
  eachInRange(db.store, db.blockOf(p), 0, INDEX_MAX, (element, index) => {
    const gapsBefore = BigInt(index) - elements++;
    if (gapsBefore > DIGESTED_GAPS_MAX) into.mix(latin1Bytes(String(index)));
    else for (; gaps < gapsBefore; gaps++) into.mix(GAP);
    const { source, start, end } = textOf(db.store.heap, element);
    into.mix(source.subarray(start, end));
    return true;
  });
}

function copy(db: Database, from: number, shard: number): number {
  const { store } = db;
  const { heap } = store;
  const { indexTree } = store.ordered;
  const head = makeValue(heap, shard, ARRAY);
  if (head === 0) return 0;
  setPosition(store, head, positionOf(store, from));
  for (let rank = 0; rank < countOf(store, from); rank++) {
    indexTree.seek(rootOf(store, from), rank);
    if (addText(store, shard, head, indexHere(store), textOf(heap, indexTree.item()))) continue;
    db.dropUnlinked(shard, head);
    return 0;
  }
  return head;
}
