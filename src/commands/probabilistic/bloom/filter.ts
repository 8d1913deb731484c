/**
 * A scalable Bloom filter with Redis's hashes, so that its bits mean the same there. The value is a
 * head, then for each sub-filter a description and its bits.
 */
import type { Args } from "../../../base/args.ts";
import { hashed, M_HIGH, M_LOW, modulo64, murmur64 } from "../../../base/murmur.ts";
import { refuse } from "../../../base/refuse.ts";
import { itemError } from "../../../protocol/item-errors.ts";
import { type FlatBytes, type FlatValue, TOO_BIG } from "../../core/flat-value.ts";
import type { Extent } from "../filter-chunks.ts";

export const BLOOM_NAME = "MBbloom--";

/** The head has two u32, and a description these f64. */
const OPTIONS = 0;
const EXPANSION = 4;
const HEAD_BYTES = 8;
const DESCRIPTION = ["bits", "hashes", "items", "capacity", "error", "bitsPerItem"] as const;
const BITS = 0;
const HASHES = 8;
const ITEMS = 16;
const CAPACITY = 24;
const ERROR = 32;
const DESCRIPTION_BYTES = 8 * DESCRIPTION.length;

/** Redis's options. It has set these two since version 2: bits are not rounded, hashes have 64. */
export const CURRENT_OPTIONS = 5;
export const NON_SCALING = 8;
/** Each sub-filter has this share of the error rate of the one before. */
const TIGHTENING = 0.5;
/** Enough for the smallest error rate that a double can hold. */
const HASHES_MAX = 1100;

/** An exact copy repeats it. For other copies, see `filter-guesses.ts`. */
export const FULL: string = itemError("ERR non scaling filter is full");

export type SubFilter = Record<(typeof DESCRIPTION)[number], number>;
export type Description = { options: number; expansion: number; filters: SubFilter[] };

export function bytesFor({ filters }: Description): number {
  return filters.reduce((sum, { bits }) => sum + DESCRIPTION_BYTES + bits / 8, HEAD_BYTES);
}

/** For descriptions from outside. */
export function isSound({ expansion, filters, options }: Description): boolean {
  const isSoundFilter = ({ bits, capacity, error, hashes, items }: SubFilter): boolean =>
    bits > 0 &&
    bits % 8 === 0 &&
    hashes >= 1 &&
    hashes <= HASHES_MAX &&
    capacity >= 1 &&
    items <= capacity &&
    capacity <= 2 ** 40 &&
    error > 0 &&
    error < 1;
  const hasExpansion = options === CURRENT_OPTIONS && expansion >= 1;
  return (
    (hasExpansion || options === (CURRENT_OPTIONS | NON_SCALING)) &&
    expansion < 2 ** 32 &&
    filters.length > 0 &&
    filters.every(isSoundFilter)
  );
}

function putFilter(to: FlatBytes, at: number, filter: SubFilter): void {
  for (const [n, name] of DESCRIPTION.entries()) to.setF64(at + 8 * n, filter[name]);
}

/** Writes all but the bits. */
export function putDescription(to: FlatBytes, { expansion, filters, options }: Description): void {
  to.setU32(OPTIONS, options);
  to.setU32(EXPANSION, expansion);
  let at = HEAD_BYTES;
  for (const filter of filters) {
    putFilter(to, at, filter);
    at += DESCRIPTION_BYTES + filter.bits / 8;
  }
}

function after(from: FlatBytes, at: number): number {
  return at + DESCRIPTION_BYTES + from.f64(at + BITS) / 8;
}

/** With the place of each sub-filter's bits. */
export function describe(
  from: FlatBytes,
): Omit<Description, "filters"> & { filters: (SubFilter & Extent)[] } {
  const filters: (SubFilter & Extent)[] = [];
  for (let at = HEAD_BYTES; at < from.length; at = after(from, at)) {
    const entries = DESCRIPTION.map((name, n) => [name, from.f64(at + 8 * n)]);
    const filter = Object.fromEntries(entries) as SubFilter;
    filters.push({ ...filter, at: at + DESCRIPTION_BYTES, length: filter.bits / 8 });
  }
  return { options: from.u32(OPTIONS), expansion: from.u32(EXPANSION), filters };
}

function plan(capacity: number, error: number): SubFilter {
  const bitsPerItem = -Math.log(error) / Math.LN2 ** 2;
  const bits = 64 * Math.ceil(Math.max(1, Math.floor(capacity * bitsPerItem)) / 64);
  const hashes = Math.ceil(Math.LN2 * bitsPerItem);
  return { bits, hashes, items: 0, capacity, error, bitsPerItem };
}

/** The length of a filter once it has grown to `count` sub-filters. */
export function bytesAfterGrowth(description: Description, count: number): number {
  const filters = [...description.filters];
  // Each sub-filter has one more hash than the last, so no filter grows further.
  while (filters.length < Math.min(count, HASHES_MAX)) {
    const { capacity, error } = filters.at(-1)!;
    filters.push(plan(capacity * description.expansion, error * TIGHTENING));
  }
  return bytesFor({ ...description, filters });
}

/** Where the bits of a further sub-filter begin, or those of the first in an empty value. */
export function nextBitsAt({ length }: FlatBytes): number {
  return Math.max(length, HEAD_BYTES) + DESCRIPTION_BYTES;
}

export function install(value: FlatValue, description: Description): void {
  if (!isSound(description)) refuse(TOO_BIG);
  value.resize(bytesFor(description));
  putDescription(value.bytes, description);
}

export type Settings = { capacity: number; error: number; expansion: number; isScaling: boolean };

export function create(
  value: FlatValue,
  { capacity, error, expansion, isScaling }: Settings,
): void {
  install(value, {
    options: isScaling ? CURRENT_OPTIONS : CURRENT_OPTIONS | NON_SCALING,
    expansion,
    filters: [plan(capacity, isScaling ? error * TIGHTENING : error)],
  });
}

/** The first bit of an item, and the step to each further one: low and high halves. */
const probe = new Int32Array(4);

function hashItem(args: Args, i: number): void {
  const view = args.viewOf(i);
  murmur64(view, args.start[i]!, args.end[i]!, M_HIGH | 0, M_LOW);
  probe[0] = hashed[0]!;
  probe[1] = hashed[1]!;
  murmur64(view, args.start[i]!, args.end[i]!, hashed[1]!, hashed[0]!);
  probe[2] = hashed[0]!;
  probe[3] = hashed[1]!;
}

/** Tests the probe's bits in one sub-filter, or sets them. */
function visitBits(filter: FlatBytes, at: number, sets: boolean): boolean {
  const { source } = filter;
  const first = filter.start + at + DESCRIPTION_BYTES;
  const bits = filter.f64(at + BITS);
  let low = probe[0]!;
  let high = probe[1]!;
  for (let left = filter.f64(at + HASHES) | 0; left > 0; left--) {
    const bit = modulo64(high, low, bits);
    const byte = first + (bit >>> 3);
    if (sets) source[byte]! |= 1 << (bit & 7);
    else if ((source[byte]! & (1 << (bit & 7))) === 0) return false;
    low = (low + probe[2]!) | 0;
    high = (high + probe[3]! + (low >>> 0 < probe[2]! >>> 0 ? 1 : 0)) | 0;
  }
  return true;
}

/** The last sub-filter if none has the item in argument `i`; else 0. */
function placeFor(filter: FlatBytes, args: Args, i: number): number {
  hashItem(args, i);
  for (let at = HEAD_BYTES; ;) {
    if (visitBits(filter, at, false)) return 0;
    const next = after(filter, at) | 0;
    if (next === filter.length) return at;
    at = next;
  }
}

export function has(filter: FlatBytes, args: Args, i: number): boolean {
  return placeFor(filter, args, i) === 0;
}

function grow(value: FlatValue, last: number): void {
  const { bytes } = value;
  const { length } = bytes;
  if ((bytes.u32(OPTIONS) & NON_SCALING) !== 0) refuse(FULL);
  const capacity = bytes.f64(last + CAPACITY) * bytes.u32(EXPANSION);
  const next = plan(capacity, bytes.f64(last + ERROR) * TIGHTENING);
  value.resize(length + DESCRIPTION_BYTES + next.bits / 8, length);
  putFilter(bytes, length, next);
}

/** Whether the item in argument `i` was new. A refusal changes nothing. */
export function add(value: FlatValue, args: Args, i: number): boolean {
  const { bytes } = value;
  const last = placeFor(bytes, args, i);
  if (last === 0) return false;
  const at = bytes.f64(last + ITEMS) < bytes.f64(last + CAPACITY) ? last : bytes.length;
  if (at === last) value.own();
  else grow(value, last);
  visitBits(bytes, at, true);
  bytes.addF64(at + ITEMS, 1);
  return true;
}

/** The settings that decide which items a filter that does not scale refuses. */
export function shapeOf(filter: FlatBytes): string {
  return `bf ${filter.f64(HEAD_BYTES + CAPACITY)} ${filter.f64(HEAD_BYTES + ERROR)}`;
}

export function sumOf({ filters }: Description, name: keyof SubFilter): number {
  return filters.reduce((sum, filter) => sum + filter[name], 0);
}
