/** The walks with which value types move the blocks of a large value during compaction. */

import { assert } from "../../base/assert.ts";
import { ALL_MOVED, type BlockMover } from "../../memory/block-mover.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { OrderTree } from "../../structures/order-tree.ts";
import { moveSegment } from "../../structures/table-moves.ts";
import { HASH_END } from "../../structures/table-walks.ts";
import type { Database, MoveWalk } from "../database.ts";
import { headAt, setValueWord, V_TABLE, V_TREE, valueWord } from "../values/large-value.ts";

function tableWalk(visit: (() => void) | null): MoveWalk {
  return ({ store }, mover, head, from) => {
    const cells = store.heap.i32[head >>> CHUNK_SHIFT]!;
    const next = moveSegment(
      store.elements.table,
      mover,
      cells,
      headAt(head) + V_TABLE,
      from,
      visit,
    );
    return next === HASH_END ? ALL_MOVED : next;
  };
}

/** Moves a value's table and its elements. Nothing except the table may point to the elements. */
export const MOVE_TABLE_AND_ELEMENTS: MoveWalk = tableWalk(() => {});
export const MOVE_TABLE: MoveWalk = tableWalk(null);

/**
 * A `MoveWalk` step that moves one leaf of a large value's tree. `moveItem` returns an item's new
 * pointer, and may use other trees of the same sort.
 */
export function moveLeaf(
  tree: OrderTree,
  mover: BlockMover,
  head: number,
  from: number,
  moveItem: (item: number) => number = (item) => mover.move(item),
): number {
  const { nodes } = tree;
  const old = valueWord(mover.heap, head, V_TREE);
  if (from >= tree.total(old)) return ALL_MOVED;
  let position = from - tree.seek(old, from);
  const root = tree.movePath(mover);
  setValueWord(mover.heap, head, V_TREE, root);
  const { index, leaf } = tree.place;
  for (let i = index; i < nodes.count(leaf) && !mover.hasCopiedEnough; i++) {
    const item = nodes.item(leaf, i);
    const moved = moveItem(item);
    if (moved !== item) {
      tree.seek(root, position);
      assert(tree.item() === item, "a tree has an item without weight");
      tree.replace(tree.key(), moved);
    }
    position += nodes.total(leaf, i);
  }
  return position;
}

/** A `moveItem` for `moveLeaf`: moves an element, and updates its pointer in the value's table. */
export function moveNamed({ store }: Database, mover: BlockMover, head: number, p: number): number {
  return mover.move(p, (from, to) => {
    store.elements.findAgain(valueWord(store.heap, head, V_TABLE), from);
    store.elements.table.replaceFound(to);
  });
}
