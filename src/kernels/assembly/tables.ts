/**
 * The kernel of `structures/table-prefetch.ts`, which describes the rows and has the plain twin.
 * `structures/segment.ts` and `directory.ts` have the layouts. Any word of the heap may be stale.
 */

const ROW_BYTES = 16;
const HASH = 4;
const STAGE = 8;
const PLACE = 12;
const AT_ROOT = 0;
const AT_SEGMENT = 1;
const AT_RECORD = 2;
const DONE = 3;

/** The address of the row's pointer, if the row is at this stage and in this chunk; else 0. */
function addressAt(row: usize, stage: i32, firstUnit: u32, units: u32): usize {
  const unit = load<u32>(row) - firstUnit;
  return select<u32>(unit << 3, 0, i32(load<i32>(row, STAGE) === stage) & i32(unit < units));
}

/** The first place with this tag before an empty one, or -1. */
function probe(tags: usize, capacity: u32, first: u32, places: u32, tag: u32): i32 {
  for (let k = first, left = places; left > 0;) {
    const width = min<u32>(min<u32>(left, capacity - k), 16);
    const some = v128.load(tags + k);
    const hits = i8x16.bitmask(i8x16.eq(some, i8x16.splat(i8(tag))));
    const stops = (hits | i8x16.bitmask(i8x16.eq(some, i8x16.splat(0)))) & ((1 << width) - 1);
    if (stops !== 0) return select<i32>(k + ctz(stops), -1, (hits >> ctz(stops)) & 1);
    left -= width;
    k = k + width === capacity ? 0 : k + width;
  }
  return -1;
}

export function prefetchTables(
  rows: usize,
  count: i32,
  capacities: usize,
  firstUnit: u32,
  units: u32,
): i32 {
  const end = rows + count * ROW_BYTES;
  let seen = 0;
  for (let row = rows; row < end; row += ROW_BYTES) {
    const at = inline.always(addressAt(row, AT_ROOT, firstUnit, units));
    seen ^= load<i32>(at) ^ load<i32>(at, 44);
  }
  for (let row = rows; row < end; row += ROW_BYTES) {
    const at = inline.always(addressAt(row, AT_ROOT, firstUnit, units));
    if (at === 0) continue;
    store<i32>(row, AT_SEGMENT, STAGE);
    const head = load<i32>(at);
    if (head >= 0) continue;
    const cell = (at >> 2) + 4 + (load<u32>(row, HASH) >> (32 - ((head >> 24) & 31)));
    store<u32>(row, cell >> 1 < units ? load<u32>(cell << 2) : 0);
    seen ^= load<i32>(inline.always(addressAt(row, AT_SEGMENT, firstUnit, units)));
  }
  for (let row = rows; row < end; row += ROW_BYTES) {
    const at = inline.always(addressAt(row, AT_SEGMENT, firstUnit, units));
    if (at === 0) continue;
    const head = load<i32>(at);
    const hash = load<u32>(row, HASH);
    const capacity = load<u32>(capacities + (((head >> 10) & 15) << 2));
    const isDense = capacity <= 16;
    const home = select<u32>(0, (((hash * 0x9e3779b1) >> 16) * capacity) >> 16, isDense);
    const places = select<u32>(0, select<u32>(head & 1023, capacity, isDense), head < 0);
    const tag = select<u32>((hash & 255) + 128, hash & 255, (hash & 255) < 2);
    const place = inline.always(probe(at + 8 + (capacity << 2), capacity, home, places, tag));
    store<u32>(row, select<u32>(0, load<u32>(at + 8 + (place << 2)), place < 0));
    store<i32>(row, AT_RECORD, STAGE);
    store<i32>(row, place, PLACE);
  }
  let otherChunks = 0;
  for (let row = rows; row < end; row += ROW_BYTES) {
    const at = inline.always(addressAt(row, AT_RECORD, firstUnit, units));
    seen ^= load<i32>(at) ^ load<i32>(at, 36);
    const pointer = load<u32>(row);
    const isOver = i32(pointer === 0) | i32(pointer >> 27 === firstUnit >> 27);
    const stage = select<i32>(DONE, load<i32>(row, STAGE), isOver);
    store<i32>(row, stage, STAGE);
    otherChunks |= i32(stage !== DONE) << (pointer >> 27);
  }
  store<i32>(end, seen);
  return otherChunks;
}
