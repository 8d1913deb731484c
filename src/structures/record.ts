/**
 * A record: one key of a database with its value, or one element of a large value, in one block.
 * Byte layout, unaligned after the header, little-endian:
 *
 *   0   u8   kind: low 5 bits type and encoding, then the flags expiry and long
 *   1   u8   key length          (short form)
 *   2   u16  value length        (short form)
 *   4   u24  LRU clock or LFU counter           records of keys only
 *   7   [u32 key length, u32 value length]      long form only; at 4 in elements
 *       [f64 unix milliseconds]                 with an expiry only
 *       [f64 score]                             members of sorted sets only
 *       key, value
 *
 * The first 4 bytes are read as one word. A record that outgrows its block moves to a new one.
 *
 * Where a value is a block of its own, the value area is the pointer to it. A big string has the
 * string's length as value length and the long form; a large value has the pointer's 4 bytes.
 *
 * A small value is a count and listpack entries (see entry.ts), in place:
 *
 *   HASH_PACK        u16 fields, then field and value by turns
 *   HASH_PACK_TIMED  u16 fields, f64 earliest time, then field, value and time (0: none) by turns,
 *                    in order of time, those without one last
 *   LIST_PACK        u16 elements, then the elements
 *   SET_INTS         u8 width (2, 4 or 8), then the integers in order
 *   SET_PACK         u16 members, then the members
 *   ZSET_PACK        u16 members, then member and score by turns, in order of score
 */

export const TYPE_MASK = 31;
export const FLAG_EXPIRY = 32;
export const FLAG_LONG = 64;

export const STRING_BYTES = 1;
export const STRING_INT32 = 2;
export const STRING_INT64 = 3;
export const STRING_BIG = 4;
/** Bytes that were changed in place: OBJECT ENCODING says raw, however short they are. */
export const STRING_RAW = 5;
/** Kinds up to here are strings. */
export const STRING_LAST = 5;
export const HASH_PACK = 6;
export const HASH_PACK_TIMED = 7;
export const HASH = 8;
export const LIST_PACK = 9;
export const LIST = 10;
export const SET_INTS = 11;
export const SET_PACK = 12;
export const SET = 13;
export const ZSET_PACK = 14;
export const ZSET = 15;
export const STREAM = 16;
/** Values of all module types, in the record or in a block; see keyspace/values/module-value. */
export const MODULE_SMALL = 17;
export const MODULE_BIG = 18;
export const ARRAY = 19;
export const VECTOR_SET = 20;
export const TIME_SERIES = 21;
/** Kinds from here on are elements: records inside large values, see element.ts. */
export const ELEMENT_FIRST = 24;
/** A member of a set: a name without a value. */
export const MEMBER = 24;
/** A field of a hash: its value is an entry, as in a small hash (see entry.ts). */
export const FIELD = 25;
/** A key's pre-image, from when a snapshot began; see keyspace/snapshot/kept-values. */
export const KEPT = 26;
/** A consumer of a stream's group: its value is in commands/stream/groups. */
export const CONSUMER = 27;
/** A key that a client watches or waits for; see keyspace/watch/watched-keys.ts. */
export const INTEREST = 28;
/** A member of a sorted set: its score is the f64 before its name. */
export const SCORED = 29;
/** A group of a stream, or a name in a vector set: its value is a pointer. */
export const GROUP = 30;
/** An entry of a stream that a consumer has not acknowledged; in trees only. */
export const PENDING = 31;

/** Kinds whose value area is the pointer to the header of a large value. */
const LARGE: number =
  (1 << HASH) |
  (1 << LIST) |
  (1 << SET) |
  (1 << ZSET) |
  (1 << STREAM) |
  (1 << ARRAY) |
  (1 << VECTOR_SET) |
  (1 << TIME_SERIES);

export function isLarge(kind: number): boolean {
  return (LARGE & (1 << (kind & TYPE_MASK))) !== 0;
}

/** Kinds whose value area is the pointer to a block of bytes; see keyspace/values/big-string. */
const BIG: number = (1 << STRING_BIG) | (1 << MODULE_BIG);

export function isBig(kind: number): boolean {
  return (BIG & (1 << (kind & TYPE_MASK))) !== 0;
}

export function isOfModule(kind: number): boolean {
  return kind === MODULE_SMALL || kind === MODULE_BIG;
}

/** True if the value area is a pointer. */
export function hasBlock(kind: number): boolean {
  return ((LARGE | BIG) & (1 << (kind & TYPE_MASK))) !== 0;
}

export const HEADER_BYTES = 7;
export const ELEMENT_HEADER_BYTES = 4;
export const LONG_BYTES = 8;
export const EXPIRY_BYTES = 8;
export const SCORE_BYTES = 8;
/** Value area where the value is a block of its own. */
export const POINTER_BYTES = 4;

/**
 * A big block's header: u32 pin count and orphan flag, then a u32 that is 1 until a record owns it.
 */
export const BIG_HEADER_BYTES = 8;

/** Offsets of the long-form lengths and of the key, indexed by the kind byte. */
const FORM_OFFSET = new Uint8Array(256);
const KEY_OFFSET = new Uint8Array(256);
for (let kind = 0; kind < 256; kind++) {
  const header = (kind & TYPE_MASK) < ELEMENT_FIRST ? HEADER_BYTES : ELEMENT_HEADER_BYTES;
  FORM_OFFSET[kind] = header;
  KEY_OFFSET[kind] =
    header +
    (kind & FLAG_LONG ? LONG_BYTES : 0) +
    (kind & FLAG_EXPIRY ? EXPIRY_BYTES : 0) +
    ((kind & TYPE_MASK) === SCORED ? SCORE_BYTES : 0);
}

/** Where the long form has its lengths. */
export function formOffset(kind: number): number {
  return FORM_OFFSET[kind & 0xff]!;
}

export function keyOffset(kind: number): number {
  return KEY_OFFSET[kind & 0xff]!;
}

/** True if these lengths need the long form. */
export function isLong(keyLength: number, valueLength: number): boolean {
  return keyLength > 255 || valueLength > 65535;
}

/** Units of a record with this kind (flags included), key and value area. */
export function recordUnits(kind: number, keyLength: number, valueBytes: number): number {
  return (KEY_OFFSET[kind & 0xff]! + keyLength + valueBytes + 7) >>> 3;
}
