/** One thread's accessors for the ordered structures inside large values. */
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import type { Elements } from "../../structures/element.ts";
import { EndBlocks } from "../../structures/end-block.ts";
import { OrderTree, PROBE } from "../../structures/order-tree.ts";
import { compareToItem, StreamId } from "../../structures/stream-id.ts";

export class OrderedStructures {
  /** For lists: their end blocks, and the trees of the blocks in between. */
  readonly endBlocks: EndBlocks;
  readonly blockTree: OrderTree;
  /** Orders sorted set members by score, then name. A PROBE search uses the name in `elements`. */
  readonly scoreTree: OrderTree;
  /** Orders a stream's blocks and pending entries by ID. A PROBE search uses `soughtId`. */
  readonly idTree: OrderTree;
  readonly soughtId: StreamId = new StreamId();
  /**
   * Orders array elements by index. An element's first two bytes hold the low bits of an index that
   * is too large for a double. A PROBE search takes those bits from `soughtRest`.
   */
  readonly indexTree: OrderTree;
  soughtRest = 0;
  /**
   * For `ValueAsRdb.saveRange`, which must not move a command's cursors: one for trees like
   * `blockTree`, and one for those with an order. Both find items only by position.
   */
  readonly savedBlocks: OrderTree;
  readonly savedItems: OrderTree;

  constructor(heap: Heap, elements: Elements) {
    this.endBlocks = new EndBlocks(heap);
    this.blockTree = new OrderTree(heap, null);
    this.savedBlocks = new OrderTree(heap, null);
    this.savedItems = new OrderTree(heap, () => 0);
    this.scoreTree = new OrderTree(heap, (item, other) =>
      item === PROBE ? elements.compareMeant(other) : elements.compareNames(item, other),
    );
    const itemId = new StreamId();
    this.idTree = new OrderTree(heap, (item, other) => {
      if (item === PROBE) return compareToItem(heap, this.soughtId, other);
      itemId.readItem(heap, item);
      return compareToItem(heap, itemId, other);
    });
    const restOf = (item: number): number =>
      item === PROBE
        ? this.soughtRest
        : heap.view[item >>> CHUNK_SHIFT]!.getUint16((item & UNIT_MASK) << 3, true);
    this.indexTree = new OrderTree(heap, (item, other) => restOf(item) - restOf(other));
  }
}
