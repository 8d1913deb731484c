/** The steps that sets and sorted sets share when they are loaded as large values. */
import type { StoreContext } from "../../keyspace/context.ts";
import { beginExactElements } from "../../keyspace/values/elements.ts";
import { makeValue, settleValue, V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
} from "../../keyspace/values/loaded-value.ts";
import type { Member } from "./member.ts";

/** Adds the member that was looked up last. False if out of memory. */
type Insert = (store: StoreContext, shard: number, head: number, score: number) => boolean;

export class LoadedMembers {
  private readonly kind: number;
  private readonly insert: Insert;

  constructor(kind: number, insert: Insert) {
    this.kind = kind;
    this.insert = insert;
  }

  /**
   * Creates an empty large value, sized for the members in `into.small` plus those still to load.
   */
  begin(store: StoreContext, shard: number, into: LoadedValue): number {
    const { heap } = store;
    const block = makeValue(heap, shard, this.kind);
    if (block === 0) return LOAD_NO_MEMORY;
    into.kind = this.kind;
    into.block = block;
    const before = heap.balance;
    const room = into.view.getUint16(0, true) + Math.max(into.left, 0);
    const hasRoom = beginExactElements(store, shard, block, room);
    settleValue(heap, block, before);
    return hasRoom ? LOADED : LOAD_NO_MEMORY;
  }

  /** A member that comes twice makes the value invalid. */
  add(store: StoreContext, shard: number, into: LoadedValue, added: Member, score = 0): number {
    const { elements, heap } = store;
    const root = valueWord(heap, into.block, V_TABLE);
    added.toText();
    if (elements.find(root, added.source, added.view, added.start, added.end) !== 0)
      return LOAD_BAD;
    const before = heap.balance;
    const isAdded = this.insert(store, shard, into.block, score);
    settleValue(heap, into.block, before);
    return isAdded ? LOADED : LOAD_NO_MEMORY;
  }
}
