/**
 * The layout of a chunk, and of the control buffer, a store's one fixed SharedArrayBuffer. Unless
 * noted, an index counts Int32 words of the control buffer.
 *
 *   header      HEADER_WORDS
 *   chunk rows  CHUNKS_MAX x CHUNK_ROW_WORDS   state and span counts: see CHUNK_STATE onward
 *   bitmaps     CHUNKS_MAX x BITMAP_WORDS      one bit per span, 1 = free
 *   bitmaps     CHUNKS_MAX x BITMAP_WORDS      one bit per span, 1 = discarded
 *   databases   DATABASES_MAX x DATABASE_ROW_WORDS
 *   script rows (THREADS_MAX + 1) x LOCK_LINE_WORDS   lock line, state of the thread's script
 *   shard rows  (shards + 1) x SHARD_ROW_WORDS lock line, allocator state, counters
 *   filters     shards x KEPT_FILTER_WORDS     see keyspace/snapshot/kept-filter.ts
 *
 * A pointer is an int32 that counts units of 8 bytes: the chunk is `p >>> 27`, and the unit within
 * it `p & UNIT_MASK`. It is signed, so that V8 always stores it as a small integer. 0 is nil: unit
 * 0 of every chunk belongs to the chunk's page table, and is never allocated.
 */
import { CHUNK_BYTES_MAX, CHUNKS_MAX, DATABASES_MAX, SPAN_BYTES, THREADS_MAX } from "../limits.ts";

export const UNIT_MASK = 0x7ffffff;
export const CHUNK_SHIFT = 27;

export const SPAN_UNIT_SHIFT = 13;
export const PAGE_BYTES = 8192;
export const PAGE_UNITS = 1024;
export const PAGE_UNIT_SHIFT = 10;
export const PAGES_PER_SPAN = 8;
/** Spans of a 1 GiB chunk. */
const CHUNK_SPANS_MAX: number = CHUNK_BYTES_MAX / SPAN_BYTES;

export const BITMAP_WORDS: number = CHUNK_SPANS_MAX / 32;
export const CHUNK_ROW_WORDS = 8;
/** 1 if the chunk exists, else 0. */
export const CHUNK_STATE = 0;
export const CHUNK_SPANS = 1;
export const CHUNK_FREE = 2;
/** First span after the page table. */
export const CHUNK_FIRST_SPAN = 3;
/**
 * H_CHUNK_VERSION when the chunk was created. Distinguishes it from a later chunk with the same
 * number.
 */
export const CHUNK_SERIAL = 4;
/** The peak of spans in use, which approximates the chunk's resident size. */
export const CHUNK_PEAK = 5;
/** Spans from this one on were never allocated, so they take no RAM. */
export const CHUNK_TOP = 6;
/** The number of spans below CHUNK_TOP that take no RAM either: see `discarded-spans.ts`. */
export const CHUNK_DISCARDED = 7;

const HEADER_WORDS = 256;
export const H_CHUNK_VERSION = 0;
export const H_SHARDS = 1;
export const H_FREE_SPANS = 2;
/** Spans allocated to shards and large blocks. */
export const H_SPANS_USED = 3;
export const H_SPANS_PEAK = 4;
/** The most spans that may be allocated; 0 for no limit. */
export const H_SPANS_LIMIT = 5;
export const H_CHUNK_BYTES = 6;
export const H_LARGE_UNITS = 7;
export const H_HASH_KEY_0 = 8;
export const H_HASH_KEY_1 = 9;
/** 1 once any value has had a link to another key: see keyspace/indexes/linked-keys.ts. */
export const H_HAS_LINKS = 11;
/** Serial of the control log's newest entry. */
export const H_CONTROL_SERIAL = 12;
/** Incremented whenever a database gives up its block of roots, whose address may then return. */
export const H_DETACHED_ROOTS = 13;
/** Head of the garbage list: flushed databases that wait to be freed. See keyspace/flush.ts. */
export const H_GARBAGE = 16;
/** The number of keys in the garbage list. */
export const H_GARBAGE_COUNT = 17;
/** The number of shards whose S_INDEX_GARBAGE is set. */
export const H_INDEX_GARBAGE = 18;
/** Units of the databases' root blocks (keyspace/tables/roots.ts). `maxmemory` excludes them. */
export const H_ROOT_UNITS = 20;
/** Units reserved for large requests in progress. */
export const H_RESERVED_UNITS = 21;
/** MiB that threads have reserved and may not have written yet: see `base/memory-budget.ts`. */
export const H_PROMISED_MIB = 24;
/** Holds on large blocks: see `held-blocks.ts`. */
export const H_HELD_BLOCKS = 29;
/** Incremented when a pending entry of a stream is given a time in the past. */
export const H_BACKDATED = 28;
/** Lock line of the span pool: the last lock in the order. */
export const H_POOL_LOCK = 32;
/** Lock line of the control log and of the client rows' free list. */
export const H_CONTROL_LOCK = 64;
/** Lock line of the garbage list. */
export const H_GARBAGE_LOCK = 96;

// Only for the embedded store, whose threads come and go.
/** Incremented whenever H_BROKEN, H_WANTED or H_CLOSED changes. */
export const H_ATTENTION = 128;
/** 0, or why the store cannot be used any more. */
export const H_BROKEN = 129;
/**
 * Incremented by a handle that opens the store and lacks chunks. The other handles then resend
 * theirs.
 */
export const H_WANTED = 130;
/** Whether the last handle was closed. */
export const H_CLOSED = 131;
/**
 * The handle that does the housekeeping (its row + 1), and when it last did so (the low 32 bits of
 * the Unix milliseconds).
 */
export const H_LEASE = 132;
export const H_LEASE_TIME = 133;
/** Handles of an embedded store that are within `close`. */
export const H_CLOSING = 139;

/** The leases, as six doubles: see `topology/lease.ts`. */
export const H_LEASES = 192;
/**
 * The number of lost leases, and the suspension state: see `topology/commit-lease.ts`. Every commit
 * writes to this cache line, so little else is in it.
 */
export const H_LOST_LEASES = 224;
export const H_LEASE_SUSPENSION = 226;
/** See `journal/log/journal-lock.ts`. */
export const H_JOURNAL_LOCK = 225;
/**
 * Two int64 times that track how long `maxmemory` has been exceeded: see
 * `server/dispatch/exceeded-time.ts`.
 */
export const H_EXCEEDED = 212;
/** Counts the writes that search indexes have seen. It takes two words, the low one first. */
export const H_INDEXED_WRITES = 252;
/** Incremented after every change of the cluster's slot map: see `topology/cluster-map.ts`. */
export const H_SLOT_ROWS = 142;
/** The number of subscribed clients, across threads. */
export const H_LISTENERS = 146;
/** Not 0 while writes to some keys must wait: see `keyspace/watch/migrating-keys.ts`. */
export const H_HELD = 150;
/** 1 if a command may be waiting for a MIGRATE to end. */
export const H_HELD_WAITING = 143;
/** Incremented whenever a database is flushed or swapped. */
export const H_FLUSHES = 158;
/** The number of large values that wait to be freed, across shards. */
export const H_REMOVED = 147;
/** Incremented by every change of the shared scripts. */
export const H_SCRIPTS = 148;
/** The total length of those scripts. */
export const H_SCRIPT_BYTES = 159;
/** Incremented by every change of the function libraries. */
export const H_LIBRARIES = 149;
/** While libraries change in several steps: their former number plus 1, and that of functions. */
export const H_FORMER_LIBRARIES = 14;
export const H_FORMER_FUNCTIONS = 15;
/** Incremented by every change of the search index definitions. */
export const H_INDEXES = 141;
/** The number of scripts over their time limit: see server/dispatch/running-script.ts. */
export const H_LATE_SCRIPTS = 145;
/** How many of the next scripts take the script lock even if they do not need it. */
export const H_SERIAL_SCRIPTS = 144;
/** 1 while a thread waits for a shard on behalf of a blocked client: see waiter-keys.ts. */
export const H_SERVING_WAITS = 221;
/** Lock line of scripts, which may take further shards while they run. */
export const H_SCRIPT_LOCK = 160;
/** Whether a snapshot is under way: a state of kept-values.ts. */
export const H_SNAPSHOT = 151;
/** Units of the old values kept for the snapshot, and their limit. */
export const H_KEPT_UNITS = 152;
export const H_KEPT_MAX = 153;
/** The spill file's descriptor (or 0) and length: see `keyspace/snapshot/spill-file.ts`. */
export const H_SPILL_FILE = 210;
export const H_SPILL_UNITS = 211;
/** The heads of the five lists of groups: see `large-blocks.ts`. */
export const H_GROUP_LISTS = 216;
/** 1 if a writer waits for the snapshot. */
export const H_KEPT_WAITING = 154;
/** Units of the snapshot's rows, and of flushed keys that it still needs. */
export const H_RETAINED_UNITS = 155;
/** Units of the blocks of `pubsub/event-queues.ts`, which `maxmemory` does not count. */
export const H_EVENT_UNITS = 156;
/** Threads (modulo 32) with clients that track prefixes, a bit each. */
export const H_BROADCAST_THREADS = 157;
/** Keys in the tables of `pubsub/key-readers.ts`, and their readers. */
export const H_TRACKED_KEYS = 208;
export const H_TRACKED_ITEMS = 209;

export const DATABASE_ROW_WORDS = 5;
/** Pointer to the block of slot roots; 0 until the database has a key. */
export const DB_ROOTS = 0;
/** Like DB_ROOTS, for the keys that a replica loads while it serves the old ones. */
export const DB_STAGED = 1;
/**
 * For the running snapshot. DB_RETAINED: the block of roots with the flushed tables that it still
 * needs. DB_ORIGIN maps a database's current number to its number when the snapshot began, and
 * DB_CURRENT is the inverse. SWAPDB updates both mappings.
 */
export const DB_RETAINED = 2;
export const DB_ORIGIN = 3;
export const DB_CURRENT = 4;

export const CHUNK_ROWS_AT: number = HEADER_WORDS;
export const BITMAPS_AT: number = CHUNK_ROWS_AT + CHUNKS_MAX * CHUNK_ROW_WORDS;
export const DISCARDED_BITMAPS_AT: number = BITMAPS_AT + CHUNKS_MAX * BITMAP_WORDS;
export const DATABASES_AT: number = DISCARDED_BITMAPS_AT + CHUNKS_MAX * BITMAP_WORDS;
/** Each lock has 128 bytes to itself. */
export const LOCK_LINE_WORDS = 32;
const SCRIPT_ROWS_AT: number = DATABASES_AT + DATABASES_MAX * DATABASE_ROW_WORDS;
export const SHARDS_AT: number = SCRIPT_ROWS_AT + (THREADS_MAX + 1) * LOCK_LINE_WORDS;

/** In a script row: the state of the script that its thread runs, 0 if there is none. */
export const SCRIPT_STATE = 8;
/**
 * The ID of the client that waits for the reply of an overdue script; 0 once the client has a
 * reply.
 */
export const SCRIPT_CALLER = 9;

export const LOCK_WORD = 0;
export const LOCK_STARVING = 1;
/** Thread that holds the lock, plus 1. */
export const LOCK_OWNER = 2;
/** Bit per thread (modulo 32) with a session parked behind this lock. */
export const LOCK_PARKED = 3;

/**
 * The size of a shard's row. The words that every command writes are among the first 16, in the
 * lock's cache line, so taking the lock loads them too.
 */
export const SHARD_ROW_WORDS = 384;
/** Units that this shard allocated minus those it freed. Only the sum over shards is meaningful. */
export const S_UNITS_USED = 4;
export const S_SPANS = 5;
/** Stack of blocks freed under another shard's lock. */
export const S_REMOTE_FREE = 6;
/** The expiry walk's cursor: 10 bits database, 14 bits slot, the highest 7 bits of the hash. */
export const S_EXPIRY_CURSOR = 7;
/** The time of this shard's latest command, in Unix milliseconds: a double in two words. */
export const S_TIME_LOW = 8;
/** The number of commands that the flight recorder has seen. S_RECORDER holds the last few. */
export const S_RECORDER_AT = 10;
/**
 * The flight recorder's ring, with one word per command: the command + 1 (10 bits), the thread (7
 * bits) and the slot + 1 (15 bits).
 */
export const S_RECORDER = 11;
export const RECORDER_ENTRIES = 4;
/**
 * Flags of the shard:
 *
 *   bit 0  a key is watched, awaited, or held by MIGRATE
 *   bit 4  the shard has a search index
 *   bit 7  a snapshot needs keys of the shard
 */
export const S_INTEREST = 15;
/** Root of the table of old values for the running snapshot; see kept-values.ts. */
export const S_KEPT = 17;
/** Large values that wait to be freed, linked by their first words. */
export const S_REMOVED = 18;
/** Root of the table of watched and awaited keys; see S_INTEREST. */
export const S_INTEREST_ROOT = 19;
/** Threads (modulo 32) with clients that track keys, a bit each; set and cleared by Atomics. */
export const S_TRACKED = 20;
/**
 * 1 while a snapshot thread writes large values of this shard. The other threads skip the shard.
 */
export const S_SAVED_CLAIM = 21;
/** The first of the shard's search indexes; see search/index/index-memory.ts. */
export const S_INDEXES = 32;
/** Incremented to turn all of the shard's search indexes into garbage. */
export const S_INDEX_EPOCH = 33;
/** 1 if an index may have to be built or freed. */
export const S_INDEXES_DUE = 34;
export const S_INDEX_STAMP = 35;
/** 1 if an index may have to be freed. */
export const S_INDEX_GARBAGE = 36;
/** Incremented whenever an index leaves the list of S_INDEXES. */
export const S_INDEXES_FREED = 37;
/** Root of the table of labels: see keyspace/indexes/label-index.ts. */
export const S_LABELS = 38;
/** Root of the table of keys that tracking clients have read. */
export const S_READERS = 39;
/** The running snapshot's position in this shard: slot, database and hash. */
export const S_SAVED_SLOT = 40;
export const S_SAVED_DATABASE = 41;
export const S_SAVED_HASH = 42;
/** Two rows of S_KEPT: the row that a writer waits for, and the first row with unwritten bytes. */
export const S_KEPT_WANTED = 43;
export const S_KEPT_UNWRITTEN = 44;
/** The numbers of watched keys, and of keys that blocked clients wait for. */
export const S_WATCHED_KEYS = 45;
export const S_AWAITED_KEYS = 46;
/** Roots of the side shard's tables: one word each. */
export const S_SIDE_TABLES = 22;
/** Eight lists of spans. A span whose longest run of free pages is n is in the nth list. */
export const S_SPAN_LISTS = 48;
/** Remote frees left over from the last drain. Only the owner uses this list. */
export const S_REMOTE_REST = 56;
/** Checked mode: the quarantine of freed small blocks, oldest first. */
export const S_QUARANTINE_FIRST = 57;
export const S_QUARANTINE_LAST = 58;
export const S_QUARANTINE_COUNT = 59;
/**
 * The start times of the expiry walk's last finished round and of its current round, as the low 32
 * bits of the Unix milliseconds. Only exact rounds, which visit every due key, update them.
 */
export const S_ROUND_ENDED = 60;
export const S_ROUND_BEGAN = 61;
/**
 * A lower bound, in Unix milliseconds, on the expiry times in the part of the shard already walked,
 * or in the whole shard if the walk is at its start. Two halves of a double.
 */
export const S_EXPIRY_DUE = 62;
/** The number of large flushes of this shard. It wraps to 0 after FLUSH_MASK. */
export const S_FLUSHES = 47;
/** Lists of slabs with free blocks, by their first page, one per class. */
export const S_CLASS_LISTS = 64;
/** Like S_CLASS_LISTS, for the slabs from before the last flush. These are used last. */
export const S_OLD_LISTS = 224;

/** Words of one page's row in the page table at the start of its chunk. */
export const PAGE_ROW_WORDS = 8;
export const P_KIND = 0;
/** The offset of the slab's first free block in units, plus 1; 0 if its free list is empty. */
export const P_FREE_HEAD = 1;
/** For a large block: the second page of its group, or 0. */
export const P_GROUP = 1;
/**
 * The low 16 bits count a slab's used blocks. The high bits equal the shard's S_FLUSHES if the slab
 * is current, and differ if it is old.
 */
export const P_USED = 2;
export const USED_MASK = 0xffff;
export const USED_SHIFT = 16;
export const FLUSH_MASK = 0x7fff;
/** Unit offset of the first block that was never allocated. */
export const P_BUMP = 3;
/** For a large block, this word counts its holds instead: see `held-blocks.ts`. */
export const P_HOLDS = 3;
export const P_NEXT = 4;
export const P_PREVIOUS = 5;
/** In a span's first page: bit per free page. In its second page: next span of the list. */
export const P_SPAN_MASK = 6;
/** In a span's first page: owner shard. In its second page: previous span of the list. */
export const P_SPAN_OWNER = 7;

/**
 * P_KIND: low 8 bits kind, next 8 bits detail, next 16 bits owner shard. A slab uses the row of its
 * first page, and the rows of its other pages only point there.
 */
export const KIND_FREE = 0;
/** First page of a slab; detail: class. */
export const KIND_SLAB = 1;
/** Another page of a slab; detail: how many pages back the first one is. */
export const KIND_SLAB_BODY = 2;
/** First page of a large block; P_USED: its pages. */
export const KIND_LARGE = 3;
/** Second page of a group of large blocks; detail: class; P_USED: a bit for each free block. */
export const KIND_GROUP = 4;

/** Page number in its chunk. */
export const PAGE_IN_CHUNK = 0x1ffff;

/** Index of a page's row in its chunk's Int32 view. */
export function pageRow(page: number): number {
  return (page & PAGE_IN_CHUNK) * PAGE_ROW_WORDS;
}

export const KEPT_FILTER_WORDS = 512;

/**
 * Where the filters begin: after the rows of all shards, including the extra row of the side shard
 * (keyspace/tables/side-table.ts).
 */
export function keptFilterAt(shards: number): number {
  return shardRow(shards + 1);
}

export function controlWords(shards: number): number {
  return keptFilterAt(shards) + shards * KEPT_FILTER_WORDS;
}

/** A thread holds the lock of this row while it runs a script without the script lock. */
export function scriptRow(thread: number): number {
  return SCRIPT_ROWS_AT + thread * LOCK_LINE_WORDS;
}

export function shardRow(shard: number): number {
  return SHARDS_AT + shard * SHARD_ROW_WORDS;
}
