/** Bloom filters in files, and the header of BF.SCANDUMP. Both are Redis's formats. */
import type { ValueType } from "../../keyspace/database.ts";
import { setU64, u64 } from "../filter-chunks.ts";
import { FlatBytes } from "../flat-value.ts";
import { flatType } from "../module-type.ts";
import {
  BLOOM_NAME,
  bytesFor,
  type Description,
  describe,
  isSound,
  putDescription,
  type SubFilter,
  sumOf,
} from "./filter.ts";

export const BLOOM_TYPE: ValueType = flatType({
  name: BLOOM_NAME,
  version: 4,
  write(value, to) {
    const description = describe(value);
    const { expansion, filters, options } = description;
    to.unsigned(sumOf(description, "items"), filters.length, options, expansion);
    for (const filter of filters) {
      to.unsigned(filter.capacity);
      to.double(filter.error);
      to.unsigned(filter.hashes);
      to.double(filter.bitsPerItem);
      to.unsigned(filter.bits, 0);
      to.bytes(value, filter.at, filter.length);
      to.unsigned(filter.items);
    }
  },
  read(from) {
    const [items, count] = [from.unsigned(), from.unsigned()];
    const description: Description = {
      options: from.unsigned(),
      expansion: from.unsigned(),
      filters: [],
    };
    const bitmaps: Uint8Array[] = [];
    while (bitmaps.length < count) {
      const [capacity, error, hashes] = [from.unsigned(), from.double(), from.unsigned()];
      const [bitsPerItem, bits] = [from.double(), from.unsigned()];
      // The logarithm of a size that was rounded to a power of two.
      from.unsigned(0, 0);
      bitmaps.push(from.bytes(bits / 8));
      description.filters.push({
        capacity,
        error,
        hashes,
        bitsPerItem,
        bits,
        items: from.unsigned(),
      });
    }
    from.check(isSound(description) && items === sumOf(description, "items"));
    const value = from.allocate(bytesFor(description));
    putDescription(value, description);
    for (const [n, { at }] of describe(value).filters.entries()) value.put(at, bitmaps[n]!);
    return value;
  },
});

/**
 *   header       u64 items, u32 sub-filters, u32 options, u32 expansion, the sub-filters
 *   sub-filter   u64 bytes, bits, items; f64 error, bits per item; u32 hashes, u64 capacity, 0
 */
const HEADER_BYTES = 20;
const FILTER_BYTES = 53;

export function headerOf(description: Description): FlatBytes {
  const { expansion, filters, options } = description;
  const header = FlatBytes.of(new Uint8Array(HEADER_BYTES + FILTER_BYTES * filters.length));
  setU64(header, 0, sumOf(description, "items"));
  for (const [n, word] of [filters.length, options, expansion].entries())
    header.setU32(8 + 4 * n, word);
  for (const [n, filter] of filters.entries()) {
    const at = HEADER_BYTES + FILTER_BYTES * n;
    setU64(header, at, filter.bits / 8);
    setU64(header, at + 8, filter.bits);
    setU64(header, at + 16, filter.items);
    header.setF64(at + 24, filter.error);
    header.setF64(at + 32, filter.bitsPerItem);
    header.setU32(at + 40, filter.hashes);
    setU64(header, at + 44, filter.capacity);
  }
  return header;
}

export function parseHeader(header: FlatBytes): Description | null {
  const count = header.length < HEADER_BYTES ? 0 : header.u32(8);
  if (header.length !== HEADER_BYTES + FILTER_BYTES * count) return null;
  const filters: SubFilter[] = [];
  for (let at = HEADER_BYTES; at < header.length; at += FILTER_BYTES) {
    const filter = {
      bits: u64(header, at + 8),
      items: u64(header, at + 16),
      error: header.f64(at + 24),
      bitsPerItem: header.f64(at + 32),
      hashes: header.u32(at + 40),
      capacity: u64(header, at + 44),
    };
    const isRounded = header.source[header.start + at + 52] !== 0;
    if (isRounded || u64(header, at) !== filter.bits / 8 || !(filter.bitsPerItem > 0)) return null;
    filters.push(filter);
  }
  const description = { options: header.u32(12), expansion: header.u32(16), filters };
  return isSound(description) ? description : null;
}
