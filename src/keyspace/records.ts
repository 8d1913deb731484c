/** The part of a database that its components need: reading a record by its pointer. */
import type { StoreContext } from "./context.ts";
import type { SlotTables } from "./tables/slot-tables.ts";

export type Records = {
  readonly store: StoreContext;
  readonly tables: SlotTables;
  bytesOf(p: number): Uint8Array;
  viewOf(p: number): DataView;
  keyAt(p: number): number;
  keyLength(p: number): number;
  expiryOf(p: number): number;
};
