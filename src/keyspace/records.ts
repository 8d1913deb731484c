/** What the parts of a database need of it: its records, each read by its pointer. */
import type { StoreContext } from "./context.ts";
import type { SlotTables } from "./slot-tables.ts";

export type Records = {
  readonly store: StoreContext;
  readonly tables: SlotTables;
  bytesOf(p: number): Uint8Array;
  viewOf(p: number): DataView;
  keyAt(p: number): number;
  keyLength(p: number): number;
  expiryOf(p: number): number;
};
