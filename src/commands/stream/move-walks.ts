/** Compaction of a stream's entries and pending entries. Groups, consumers and producers stay. */

import { moveLeaf } from "../../keyspace/compaction/value-moves.ts";
import type { Database, MoveWalk } from "../../keyspace/database.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { ALL_MOVED, type BlockMover } from "../../memory/block-mover.ts";
import { eachNamed } from "./groups.ts";
import { movePending } from "./pending-entries.ts";
import { V_LAST } from "./value.ts";

function moveBlocks(db: Database, mover: BlockMover, head: number, from: number): number {
  mover.moveAt(head, V_LAST);
  return moveLeaf(db.store.ordered.idTree, mover, head, from);
}

/** The cursor counts the pending entries of all groups. */
function moveGroups(db: Database, mover: BlockMover, head: number, from: number): number {
  const { elements, heap } = db.store;
  const { idTree } = db.store.ordered;
  let next = from;
  let first = 0;
  eachNamed(db, head, (element) => {
    const group = elements.pointerOf(element);
    const end = first + idTree.total(valueWord(heap, group, V_TREE));
    const move = (pending: number): number => movePending(db, mover, group, pending);
    while (next < end && !mover.isStepOver)
      next = first + moveLeaf(idTree, mover, group, next - first, move);
    first = end;
  });
  return next < first ? next : ALL_MOVED;
}

export const STREAM_MOVE_WALKS: readonly MoveWalk[] = [moveBlocks, moveGroups];
