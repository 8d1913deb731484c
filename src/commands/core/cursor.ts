/**
 * Cursors and options of SCAN, HSCAN, SSCAN and ZSCAN, and pages of large hashes, sets and sorted
 * sets. There a cursor is the next hash, below 2^32; small values come whole, in one page.
 */

import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { Glob } from "../../base/glob.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { SLOTS } from "../../limits.ts";
import { INVALID_SLOT, NOT_AN_INTEGER, SYNTAX_ERROR } from "../../protocol/errors.ts";
import { HASH_END, scanTable } from "../../structures/table-walks.ts";

const COUNT_DEFAULT = 10;
/** Most records of one page, except for what the last range of hashes brings. */
export const PAGE_VISITS_MAX = 4096;
const CURSOR_MAX = 2n ** 64n - 1n;
const CURSOR_TEXT_MAX = 64;
const INT64_MIN = -(2n ** 63n);

/**
 * The cursor in argument `i`; -1 if it is none. Redis 7.4 refuses an integer below 0 and takes what
 * else C's strtoull does: leading blanks, a sign, and a minus that wraps.
 */
export function cursorOf(args: Args, i: number): number {
  const text = cString(args.head(i, CURSOR_TEXT_MAX));
  if (/^\d{1,15}$/.test(text)) return Number(text);
  const parts = /^([ \t-\r]*)([+-]?)(\d+)$/.exec(text);
  if (parts === null || text.length === CURSOR_TEXT_MAX) return -1;
  const [, blanks = "", sign = "", digits = ""] = parts;
  const value = BigInt(digits);
  if (value > CURSOR_MAX) return -1;
  if (sign !== "-") return Number(value);
  const isInt64 = blanks === "" && /^[1-9]/.test(digits) && value <= -INT64_MIN;
  return isInt64 ? -1 : Number(BigInt.asUintN(64, -value));
}

export type ScanOptions = {
  count: number;
  /** Null if all match. */
  glob: Glob | null;
  /** SCAN and CLUSTERSCAN only. */
  type: string | null;
  /** NOVALUES of HSCAN, NOSCORES of ZSCAN. */
  hasNoValues: boolean;
  /** CLUSTERSCAN only. */
  slot?: number;
  /** Upstash's WITHTYPE: each key is followed by its type. */
  hasTypes?: true;
};

export type ScanCommand = "SCAN" | "HSCAN" | "SSCAN" | "ZSCAN" | "CLUSTERSCAN";

/** The options from argument `from` on, or the text of the error. */
export function scanOptions(
  args: Args,
  from: number,
  command: ScanCommand,
  isHttp = false,
): ScanOptions | string {
  const options: ScanOptions = { count: COUNT_DEFAULT, glob: null, type: null, hasNoValues: false };
  for (let i = from; i < args.count; i++) {
    const hasValue = i + 1 < args.count;
    if (hasValue && args.is(i, "COUNT")) {
      if (!args.int64(++i)) return NOT_AN_INTEGER;
      options.count = int64ToNumber(int64.hi, int64.lo);
      if (options.count < 1) return SYNTAX_ERROR;
    } else if (hasValue && args.is(i, "MATCH")) {
      const glob = new Glob(args.take(++i));
      // Redis: "*" is no pattern at all, it lists the empty key too.
      options.glob = glob.isAll ? null : glob;
    } else if (
      hasValue &&
      (command === "SCAN" || command === "CLUSTERSCAN") &&
      args.is(i, "TYPE")
    ) {
      options.type = cString(args.lower(++i));
    } else if (hasValue && command === "CLUSTERSCAN" && args.is(i, "SLOT")) {
      options.slot = args.integer(++i) ?? -1;
      if (options.slot < 0 || options.slot >= SLOTS) return INVALID_SLOT;
    } else if (isHttp && args.is(i, "WITHTYPE")) {
      options.hasTypes = true;
    } else if (args.is(i, "NOVALUES")) {
      if (command !== "HSCAN") return "ERR NOVALUES option can only be used in HSCAN";
      options.hasNoValues = true;
    } else if (command === "ZSCAN" && args.is(i, "NOSCORES")) {
      options.hasNoValues = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return options;
}

/** Elements of a page, `count` of them, and the cursor of the next one: 0 at the end. */
export type ElementPage = { elements: Int32Array; count: number; cursor: number };

const page: ElementPage = { elements: new Int32Array(PAGE_VISITS_MAX), count: 0, cursor: 0 };

/** The page of a large value at a cursor, of those whose names match; good until the next call. */
export function scanElements(
  { elements, heap }: StoreContext,
  head: number,
  cursor: number,
  { count, glob }: ScanOptions,
): Readonly<ElementPage> {
  const root = valueWord(heap, head, V_TABLE);
  const most = Math.min(count, PAGE_VISITS_MAX);
  page.count = 0;
  const next = scanTable(elements.table, root, cursor, most, (p) => {
    const at = elements.nameAt(p);
    const end = at + elements.nameLength(p);
    if (glob === null || glob.matches(elements.bytesOf(p), at, end)) keep(p);
  });
  page.cursor = next >= HASH_END ? 0 : next;
  return page;
}

/** Elements with equal hashes, which only an attack makes, all come in one page. */
function keep(p: number): void {
  if (page.count === page.elements.length) {
    const grown = new Int32Array(page.count * 2);
    grown.set(page.elements);
    page.elements = grown;
  }
  page.elements[page.count++] = p;
}
