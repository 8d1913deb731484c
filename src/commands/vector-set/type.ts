import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { MOVE_TABLE, moveLeaf, moveNamed } from "../../keyspace/compaction/value-moves.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import type { Digest } from "../../keyspace/digest.ts";
import { eachElementBlock, freeElements } from "../../keyspace/values/elements.ts";
import { settleValue, V_COUNT, V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import type { BlockMover } from "../../memory/block-mover.ts";
import { VECTOR_SET } from "../../structures/record.ts";
import { MODULE_DEFAULTS, TYPE_NUMBER } from "../core/module-type.ts";
import { Layer } from "./links.ts";
import { loadVectorSet, saveVectorSet, VECTOR_SET_NAME } from "./rdb-value.ts";
import { ATTRIBUTES, bytesIn, copyInto, ELEMENT, ENTRY, PROJECTION, VectorSet } from "./value.ts";

export const VECTOR_SET_TYPE: ValueType = {
  ...MODULE_DEFAULTS,
  name: VECTOR_SET_NAME,
  kinds: [VECTOR_SET],
  versions: [0],
  length: (db, p) => valueWord(db.store.heap, db.blockOf(p), V_COUNT),
  save: saveVectorSet,
  load: loadVectorSet,
  digest,
  copy,
  free({ store }, shard, head, limit) {
    const set = new VectorSet(store, shard, head);
    const count = Math.min(limit, set.count);
    set.set(
      V_TREE,
      store.ordered.scoreTree.free(shard, set.get(V_TREE), count, () => {}),
    );
    if (set.get(PROJECTION) !== 0) store.heap.free(shard, set.get(PROJECTION));
    set.set(PROJECTION, 0);
    return freeElements(store, shard, head, limit, (element) => {
      const node = store.elements.pointerOf(element);
      set.setAttributes(node, null);
      store.heap.free(shard, node);
    });
  },
  moveWalks: [MOVE_TABLE, moveNodes],
  eachBlock({ store }, head, visit) {
    const set = new VectorSet(store, 0, head);
    eachElementBlock(store, head, visit, (element) => {
      const node = store.elements.pointerOf(element);
      visit(node);
      if (set.get(ATTRIBUTES, node) !== 0) visit(set.get(ATTRIBUTES, node));
    });
    store.ordered.scoreTree.eachNode(set.get(V_TREE), visit);
    if (set.get(PROJECTION) !== 0) visit(set.get(PROJECTION));
  },
};

/** Leaves out the graph, which may differ between copies. */
function digest(db: Database, p: number, into: Digest): void {
  const set = new VectorSet(db.store, 0, db.blockOf(p));
  const mix = (range: ViewedRange | null): void =>
    into.mix(range === null ? new Uint8Array(0) : range.source.subarray(range.start, range.end));
  into.mix(TYPE_NUMBER);
  into.mix(latin1Bytes(`${set.quantization.name} ${set.dimensions} ${set.links}`));
  mix(set.inputDimensions === 0 ? null : bytesIn(set.heap, set.get(PROJECTION)));
  set.eachNode((node) => {
    const { bytes, norm, range } = set.vectorOf(node);
    mix(set.nameOf(node));
    mix(set.attributesOf(node));
    into.mix(bytes);
    into.mix(latin1Bytes(`${norm} ${range}`));
  });
}

function copy(db: Database, head: number, shard: number): number {
  const from = new VectorSet(db.store, shard, head);
  const to = VectorSet.create(db.store, shard, from);
  if (to === null) return 0;
  const { heap } = to;
  const before = heap.balance;
  let isDone = true;
  for (let rank = 0; isDone && rank < from.count; rank++) {
    const node = from.nodeAt(rank);
    to.find(from.nameOf(node));
    const twin = to.add(from.levelOf(node), from.idOf(node), from.extraRoomOf(node));
    isDone = twin !== 0 && to.setAttributes(twin, from.attributesOf(node));
    if (isDone) to.setVector(twin, from.vectorOf(node));
  }
  settleValue(heap, to.head, before);
  if (!isDone) {
    db.dropUnlinked(shard, to.head);
    return 0;
  }
  if (from.inputDimensions !== 0)
    copyInto(bytesIn(heap, to.get(PROJECTION)), bytesIn(heap, from.get(PROJECTION)));
  const twinOf = (node: number): number => to.find(from.nameOf(node));
  to.set(ENTRY, twinOf(from.get(ENTRY)));
  from.eachNode((node) => {
    const twin = twinOf(node);
    for (let layer = 0; layer <= from.levelOf(node); layer++) {
      for (const link of new Layer(from, layer).linksOf(node))
        new Layer(to, layer).append(twin, twinOf(link.node), link.distance);
    }
  });
  return to.head;
}

function moveNodes(db: Database, mover: BlockMover, head: number, from: number): number {
  const { elements } = db.store;
  const { scoreTree } = db.store.ordered;
  const set = new VectorSet(db.store, mover.shard, head);
  const relink = (old: number, node: number): void => {
    if (set.get(ENTRY) === old) set.set(ENTRY, node);
    for (let number = 0; number <= set.levelOf(node); number++) {
      const layer = new Layer(set, number);
      for (const { node: other } of layer.linksOf(node))
        set.set(layer.nodeWord(other, layer.find(other, old)), node, other);
    }
  };
  mover.moveAt(head, PROJECTION);
  return moveLeaf(scoreTree, mover, head, from, (item) => {
    const element = moveNamed(db, mover, head, item);
    const node = mover.move(elements.pointerOf(element), relink);
    elements.setPointer(element, node);
    set.set(ELEMENT, element, node);
    mover.moveAt(node, ATTRIBUTES);
    return element;
  });
}
