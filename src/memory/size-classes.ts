/**
 * The size classes of blocks up to 64 KiB, in units of 8 bytes, and their slabs.
 *
 * Up to 1 KiB, every unit has a class. Larger classes grow by about a seventh, and divide a slab of
 * 1 to 8 pages with little waste. Short slabs are preferred, since each shard may have a partly
 * filled one per class. The largest classes have one block per slab.
 *
 * Slabs of 3, 5, 6 or 7 pages do not fill a span, and only shorter slabs can use the leftover
 * pages. If too many such pages stay unused, the class switches to wide slabs, which consist of
 * whole spans.
 */
import { PAGE_UNITS, PAGES_PER_SPAN } from "./layout.ts";

const SMALL_STEPS = 128;
/** The classes above 1 KiB, each as [units per block, pages per slab]. */
const LARGER: readonly (readonly [number, number])[] = [
  [146, 1],
  [170, 1],
  [204, 1],
  [227, 2],
  [256, 1],
  [292, 2],
  [341, 1],
  [409, 2],
  [512, 1],
  [585, 4],
  [682, 2],
  [768, 3],
  [896, 7],
  [1024, 1],
  [1170, 8],
  [1365, 4],
  [1536, 3],
  [1792, 7],
  [2048, 2],
  [2389, 7],
  [2730, 8],
  [3072, 3],
  [3584, 7],
  [4096, 4],
  [5120, 5],
  [6144, 6],
  [7168, 7],
  [8192, 8],
];

const SPAN_UNITS = PAGES_PER_SPAN * PAGE_UNITS;
/** Units of the largest block that comes from a slab: a span. */
export const SLAB_BLOCK_MAX: number = SPAN_UNITS;
export const CLASS_COUNT: number = SMALL_STEPS + LARGER.length;
/** Units of a block of each class. */
export const CLASS_UNITS: Int32Array = new Int32Array(CLASS_COUNT);
/** Pages, and units, of a slab of each class. */
export const SLAB_PAGES: Uint8Array = new Uint8Array(CLASS_COUNT).fill(1);
export const SLAB_UNITS: Int32Array = new Int32Array(CLASS_COUNT);
/** Pages of a wide slab; 0 for a class whose usual slabs fill a span. */
export const WIDE_SLAB_PAGES: Uint8Array = new Uint8Array(CLASS_COUNT);
/** Class of the smallest block that holds this many units, for 1..SLAB_BLOCK_MAX. */
export const CLASS_OF_UNITS: Uint8Array = new Uint8Array(SLAB_BLOCK_MAX + 1);

for (let i = 0; i < SMALL_STEPS; i++) CLASS_UNITS[i] = i + 1;
for (const [i, [units, pages]] of LARGER.entries()) {
  CLASS_UNITS[SMALL_STEPS + i] = units;
  SLAB_PAGES[SMALL_STEPS + i] = pages;
  if (PAGES_PER_SPAN % pages !== 0) WIDE_SLAB_PAGES[SMALL_STEPS + i] = widePages(units);
}
for (let cls = 0; cls < CLASS_COUNT; cls++) {
  SLAB_UNITS[cls] = SLAB_PAGES[cls]! * PAGE_UNITS;
}
for (let cls = 1; cls < CLASS_COUNT; cls++) {
  CLASS_OF_UNITS.fill(cls, CLASS_UNITS[cls - 1]! + 1, CLASS_UNITS[cls]! + 1);
}

/** The pages of a wide slab: the fewest whole spans in which these blocks waste at most 1/16. */
function widePages(units: number): number {
  let slab = SPAN_UNITS;
  while (slab % units > slab / 16) slab += SPAN_UNITS;
  return slab / PAGE_UNITS;
}

/** The sizes, in pages, of the large blocks that share spans in groups: 80 KiB to 224 KiB. */
export const GROUPED_PAGES: readonly number[] = [10, 12, 14, 20, 28];

/** The fewest blocks of this many pages that fill whole spans. */
export function groupBlocks(pages: number): number {
  return PAGES_PER_SPAN / (pages & -pages);
}

/** The real size of an allocation of `units`: its class, or whole spans. */
export function blockSize(units: number): number {
  if (units <= SLAB_BLOCK_MAX) return CLASS_UNITS[CLASS_OF_UNITS[units]!]!;
  const whole = (units + SPAN_UNITS - 1) & -SPAN_UNITS;
  for (const pages of GROUPED_PAGES)
    if (units <= pages * PAGE_UNITS) return Math.min(pages * PAGE_UNITS, whole);
  return whole;
}
