/** Sizes the table of a value that arrives in pieces, so that it need not grow by rehashing. */
import { readFinalSize } from "../../rdb/final-size.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { NO_EXPIRY } from "../../structures/segment.ts";
import type { Table } from "../../structures/table.ts";
import { dismantle, eachRecord } from "../../structures/table-walks.ts";
import type { Database } from "../database.ts";
import { settleValue, setValueWord, V_COUNT, V_TABLE, valueWord } from "./large-value.ts";

/** Limits the table to 11 MB, which holds 1.6 million elements. A larger value grows from there. */
const DEPTH_MAX = 12;
/** Limits how sparse a false hint can leave a table, since random sampling slows down with that. */
const GROWTH_MAX = 2048;

/** See `ValueAsRdb.loadAppendix`. Without the memory for a larger table, it changes nothing. */
export function presize(
  db: Database,
  head: number,
  from: RdbReader,
  bytes: number,
  shard: number,
): void {
  if (head === 0) return;
  const { elements, heap } = db.store;
  const { table } = elements;
  const root = valueWord(heap, head, V_TABLE);
  const count = valueWord(heap, head, V_COUNT);
  const size = Math.min(readFinalSize(from, bytes), GROWTH_MAX * count);
  if (size <= count || table.expires(root) > 0) return;
  const before = heap.balance;
  const other = new Int32Array(1);
  let isCopied = table.beginExactly(shard, other, 0, size, DEPTH_MAX);
  eachRecord(table, root, (p) => {
    isCopied &&= table.insert(shard, other, 0, table.hashOf(p), p, NO_EXPIRY);
  });
  if (isCopied) {
    setValueWord(heap, head, V_TABLE, other[0]!);
    other[0] = root;
  }
  freeSegments(table, shard, other);
  settleValue(heap, head, before);
}

/** Frees the table whose root is `cells[0]`, but not its records. */
function freeSegments(table: Table, shard: number, cells: Int32Array): void {
  dismantle(table, shard, cells, 0, Number.POSITIVE_INFINITY, () => {});
}
