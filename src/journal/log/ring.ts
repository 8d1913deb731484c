/**
 * Carries all changes to the journal: a ring in shared memory that every thread writes, and that
 * one thread at a time reads. A place is a position in an endless stream: a wrapping int32, in
 * 8-byte units.
 *
 *   word 0    TAIL: where the next entry begins
 *   word 1    with one thread, the index of the last entry while further requests may join it
 *   word 32   HEAD: up to here everything was read, and is zero again
 *   word 33   COMMITTED: writes before this place may be acknowledged
 *   word 34   1 once the journal has ended, after which nothing waits for it
 *   word 35   how many times uncommitted writes were abandoned
 *   word 36   the size of the ring, in units
 *   word 64   1 while the reader sleeps, and must be woken
 *   word 65   bit per thread (modulo 32) that waits for room
 *   word 66   bit per thread (modulo 32) that waits for a commit
 *   word 96   with `min-sync-replicas`, the place after the last change; then the same for the last
 *             multi-slot change, and for each slot
 *   then      the ring, and after it room for an entry that begins at its end
 *   last      with several threads, the shared log (`shared-log.ts`)
 *
 * An entry is one or more pieces: i32 length (17 bits), flags, database (11 bits), never 0; an
 * unused i32; then the bytes, padded to 8. The first word is written last.
 *
 * A thread reserves a place with one atomic add while it holds the changed key's lock, so a key's
 * entries are in the order of its changes. Reserving never fails or waits: if there is no room yet,
 * the thread keeps the entry and copies it in later.
 *
 * With one thread, consecutive requests share an entry until its end is known as a place, which
 * takes `tail` or `read`.
 */

import { assert } from "../../base/assert.ts";
import { copyBytes } from "../../base/bytes.ts";
import { type MemoryBudget, UNLIMITED_MEMORY } from "../../base/memory-budget.ts";
import { countSince, precedes } from "../../base/wrapping.ts";
import { SLOTS } from "../../limits.ts";
import type { Waiting as Sleeper } from "../../memory/lock.ts";

const TAIL = 0;
const OPEN = 1;
const HEAD = 32;
const COMMITTED = 33;
const ENDED = 34;
const ABANDONS = 35;
const UNITS = 36;
const ASLEEP = 64;
const WANTED = 65;
const COMMIT_WANTED = 66;
const CHANGED = 96;
/** The word for slot 0's last change. The word before it is for multi-slot changes (slot -1). */
const SLOT_CHANGED = 98;
const RING_AT: number = 128 + SLOTS;
/** The maximum size of a piece. */
export const PIECE_BYTES: number = 1 << 16;
const PIECE_UNITS: number = PIECE_BYTES / 8 + 1;
export const RING_UNITS: number = 1 << 19;

/** Above this many units, `fill` is faster than a loop. */
const FILLED_FROM = 64;

/** An entry takes no further request beyond this size. */
const JOINED_BYTES_MAX = 4096;
/** The length of a request's first line, if it has fewer than ten words. */
export const COUNT_BYTES = 4;

const LENGTH_MASK = 0x1ffff;
/** The entry goes on in the next piece. */
export const MORE: number = 1 << 17;
/** Commands in the entry may select another database. */
export const SELECTS: number = 1 << 18;
/** The entry is for replicas only. */
export const ASIDE: number = 1 << 31;
/** Marks an entry for the file only. No other entry has both flags. See `own-writes.ts`. */
export const OWN: number = ASIDE | SELECTS;
/** The entry begins with MULTI. */
export const GROUP: number = 1 << 30;
const DATABASE_SHIFT = 19;
const DATABASE_MASK = 0x7ff;

/** Places start just before the wraparound, so all but the shortest runs exercise it. */
const FIRST_PLACE: number = 2 ** 31 - 1024;

function ringBytes(units: number): number {
  return RING_AT * 4 + (units + PIECE_UNITS) * 8;
}

export function makeRing(units: number = RING_UNITS, sharedLogBytes = 0): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer(ringBytes(units) + sharedLogBytes);
  const words = new Int32Array(buffer);
  for (const word of [TAIL, HEAD, COMMITTED, CHANGED]) words[word] = FIRST_PLACE;
  words[UNITS] = units;
  return buffer;
}

/** State common to the reader and the writers. */
class RingEnd {
  readonly buffer: SharedArrayBuffer;
  protected readonly words: Int32Array;
  protected readonly u8: Uint8Array;
  readonly view: DataView;
  protected readonly units: number;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.words = new Int32Array(buffer);
    this.u8 = new Uint8Array(buffer);
    this.view = new DataView(buffer);
    this.units = this.words[UNITS]!;
  }

  /** Where the ring ends in its buffer. */
  get byteLength(): number {
    return ringBytes(this.units);
  }

  get hasSharedLog(): boolean {
    return this.buffer.byteLength > this.byteLength;
  }

  /** The current end of the stream, after all entries so far. */
  get tail(): number {
    this.closeEntry();
    return Atomics.load(this.words, TAIL);
  }

  /** It writes only if it must, since other threads may share the cache line. */
  protected closeEntry(): void {
    if (this.words[OPEN] !== 0) this.words[OPEN] = 0;
  }

  /** The place after the last change that was passed to `noteChange`. */
  get lastChange(): number {
    return Atomics.load(this.words, CHANGED);
  }

  /**
   * Whether the place in `word` has reached `place`. Distances are measured back from TAIL, so a
   * place stays reached however far the ring advances.
   */
  protected hasReached(word: number, place: number): boolean {
    const reached = Atomics.load(this.words, word);
    const tail = Atomics.load(this.words, TAIL);
    return countSince(place, tail) >= countSince(reached, tail);
  }

  /** Index of the first word of a place. */
  protected at(place: number): number {
    return RING_AT + ((place & (this.units - 1)) << 1);
  }
}

/** A piece that has reserved its place and is waiting for room. */
type Waiting = { place: number; about: number; bytes: Uint8Array };

/** A piece's size in the ring, with its head. */
function unitsOf(length: number): number {
  return (length + 15) >>> 3;
}

/** Short copies share Node's pool: glibc takes 0.1 s to merge a million freed allocations. */
function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return Buffer.from(bytes.subarray(start, end));
}

export class RingWriter extends RingEnd {
  private readonly thread: number;
  private readonly waiting: Waiting[] = [];
  private readonly budget: MemoryBudget;
  /** No other thread uses the ring, so appending needs no atomics, each of which is a call in V8. */
  private readonly isAlone: boolean;

  constructor(
    buffer: SharedArrayBuffer,
    thread: number,
    budget: MemoryBudget = UNLIMITED_MEMORY,
    isAlone = false,
  ) {
    super(buffer);
    this.isAlone = isAlone;
    this.budget = budget;
    this.thread = thread;
  }

  get isWaiting(): boolean {
    return this.waiting.length > 0;
  }

  /**
   * Appends bytes `start..end` as one entry. `flags` must include SELECTS if the entry selects a
   * database. Returns true if the reader is asleep and must be woken.
   */
  append(
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
    database: number,
    flags = 0,
  ): boolean {
    const about = flags | (database << DATABASE_SHIFT);
    const length = end - start;
    if (length > PIECE_BYTES) return this.adopt([copyOf(bytes, start, end)], database, flags);
    const place = this.reserve(unitsOf(length));
    if (this.hasRoom(place, unitsOf(length))) this.put(place, about, bytes, view, start, length);
    else this.waiting.push({ place, about, bytes: copyOf(bytes, start, end) });
    return this.wakesReader();
  }

  /**
   * Like `append`, for a request of fewer than ten words and at most PIECE_BYTES. `name` replaces its
   * first word, and must be a bulk string of the same length.
   */
  appendRequest(
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
    database: number,
    name: Uint8Array,
  ): boolean {
    const { u8, words } = this;
    const about = database << DATABASE_SHIFT;
    const length = end - start;
    const open = words[OPEN]!;
    // An entry of another database seems too long.
    const openBytes = open === 0 ? JOINED_BYTES_MAX : words[open]! ^ about;
    const more = unitsOf(openBytes + length) - unitsOf(openBytes);
    const joins = openBytes + length <= JOINED_BYTES_MAX && this.hasRoom(words[TAIL]!, more);
    const before = joins ? openBytes : 0;
    const units = joins ? more : unitsOf(length);
    const place = this.reserve(units);
    if (this.hasRoom(place, units)) {
      const at = joins ? open : this.at(place);
      const to = ((at + 2) << 2) + before;
      copyBytes(u8, this.view, to, bytes, view, start, length);
      for (let i = 4; i < name.length - 2; i++) u8[to + COUNT_BYTES + i] = name[i]!;
      this.publish(at, about | (before + length));
      if (this.isAlone) words[OPEN] = at;
    } else {
      const copy = copyOf(bytes, start, end);
      copy.set(name, COUNT_BYTES);
      this.waiting.push({ place, about, bytes: copy });
    }
    return this.wakesReader();
  }

  /** Like `append`, for an entry without bytes. Its flag keeps the first word from being 0. */
  appendEmpty(): boolean {
    return this.append(this.u8, this.view, 0, 0, 0, ASIDE);
  }

  /** Like `append`, for an entry in parts that the caller will not change. They are not copied. */
  adopt(parts: readonly Uint8Array[], database: number, flags: number): boolean {
    const about = flags | (database << DATABASE_SHIFT);
    const pieces: Uint8Array[] = [];
    for (const part of parts)
      for (let at = 0; at < part.length; at += PIECE_BYTES)
        pieces.push(part.subarray(at, at + PIECE_BYTES));
    const units = pieces.reduce((sum, { length }) => sum + unitsOf(length), 0);
    let place = this.reserve(units);
    for (const [n, bytes] of pieces.entries()) {
      const flag = n < pieces.length - 1 ? MORE : 0;
      this.waiting.push({ place, about: about | flag, bytes });
      place = (place + unitsOf(bytes.length)) | 0;
    }
    this.flush();
    return this.wakesReader();
  }

  private reserve(units: number): number {
    const { words } = this;
    if (!this.isAlone) return Atomics.add(words, TAIL, units);
    const place = words[TAIL]!;
    words[TAIL] = place + units;
    words[OPEN] = 0;
    return place;
  }

  private wakesReader(): boolean {
    return this.load(ASLEEP) !== 0 && Atomics.exchange(this.words, ASLEEP, 0) !== 0;
  }

  private load(word: number): number {
    return this.isAlone ? this.words[word]! : Atomics.load(this.words, word);
  }

  /**
   * Whether a piece fits at `place`. HEAD is not cached: other threads may advance the ring until
   * places wrap around, and a stale HEAD would then compare wrongly.
   */
  private hasRoom(place: number, units: number): boolean {
    return ((place + units - this.load(HEAD)) | 0) <= this.units;
  }

  private put(
    place: number,
    about: number,
    bytes: Uint8Array,
    view: DataView,
    start: number,
    length: number,
  ): void {
    const at = this.at(place);
    copyBytes(this.u8, this.view, (at + 2) << 2, bytes, view, start, length);
    this.publish(at, about | length);
  }

  private publish(at: number, firstWord: number): void {
    if (this.isAlone) this.words[at] = firstWord;
    else Atomics.store(this.words, at, firstWord);
  }

  /** Copies waiting pieces into the ring while there is room. False if any remain. */
  flush(): boolean {
    const { waiting } = this;
    let done = 0;
    for (const { place, about, bytes } of waiting) {
      if (!this.hasRoom(place, unitsOf(bytes.length))) break;
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      this.put(place, about, bytes, view, 0, bytes.length);
      this.budget.dropped(bytes.length);
      done++;
    }
    if (done > 0) waiting.splice(0, done);
    // Reclaim the memory of the flushed pieces, since the log may need it to buffer for a lagging
    // replica.
    if (done > 0 && waiting.length > 0) this.budget.tend();
    return waiting.length === 0;
  }

  /** Asks to be woken when there is room. The caller must then `flush` once more. */
  want(): void {
    Atomics.or(this.words, WANTED, 1 << (this.thread & 31));
  }

  /** Whether the writes before `place` may be acknowledged. `place` must come from `tail`. */
  isCommitted(place: number): boolean {
    return this.hasReached(COMMITTED, place) || Atomics.load(this.words, ENDED) !== 0;
  }

  /** Whether the reader has taken the entries before `place`, which must come from `tail`. */
  isRead(place: number): boolean {
    return this.hasReached(HEAD, place);
  }

  get abandons(): number {
    return Atomics.load(this.words, ABANDONS);
  }

  /** Records that the last entry changed `slot` (-1: several slots). Call it under their locks. */
  noteChange(slot: number): void {
    this.raise(SLOT_CHANGED + slot);
    this.raise(CHANGED);
  }

  /** Sets a word to TAIL. TAIL is read after the word, so that the word never moves back. */
  private raise(word: number): void {
    const { words } = this;
    let seen = Atomics.load(words, word);
    while (Atomics.compareExchange(words, word, seen, this.tail) !== seen) {
      seen = Atomics.load(words, word);
    }
  }

  /** Whether every noted change of a slot is committed; with -1, of all slots. */
  isSlotCommitted(slot: number): boolean {
    const { words } = this;
    if (this.isCommitted(this.lastChange)) return true;
    return (
      slot >= 0 &&
      this.isCommitted(Atomics.load(words, SLOT_CHANGED + slot)) &&
      this.isCommitted(Atomics.load(words, SLOT_CHANGED - 1))
    );
  }

  /** Asks to be woken at the next commit. The caller must then recheck `isCommitted`. */
  wantCommit(): void {
    Atomics.or(this.words, COMMIT_WANTED, 1 << (this.thread & 31));
  }

  /** Blocks this thread until the next commit or for `ms`, unless the place is committed. */
  awaitCommit(place: number, sleeper: Sleeper, ms: number): void {
    this.wantCommit();
    const seen = Atomics.load(this.words, COMMITTED);
    if (!this.isCommitted(place)) sleeper.wait(this.words, COMMITTED, seen, ms);
  }
}

/** The reading end. Its fields describe the last piece read, and are valid until the next read. */
export class RingReader extends RingEnd {
  readonly source: Uint8Array;
  start = 0;
  end = 0;
  database = 0;
  /** MORE, SELECTS, ASIDE and GROUP. */
  flags = 0;
  private readonly doubles: Float64Array;
  /** The place of the next piece, and the last place published in HEAD. */
  private place: number;
  private told: number;

  constructor(buffer: SharedArrayBuffer) {
    super(buffer);
    this.source = this.u8;
    this.doubles = new Float64Array(buffer);
    this.place = Atomics.load(this.words, HEAD);
    this.told = this.place;
  }

  /** Place of the next entry. */
  get next(): number {
    return this.place;
  }

  /** Continues where the previous reader stopped. */
  rejoin(): void {
    assert(this.told === this.place, "a reader has left the ring without releasing it");
    this.place = Atomics.load(this.words, HEAD);
    this.told = this.place;
  }

  isBefore(place: number): boolean {
    return precedes(this.place, place);
  }

  /** True if every reserved place has been read. */
  get isEmpty(): boolean {
    return Atomics.load(this.words, TAIL) === this.place;
  }

  /** Reads the next piece; false if it is not there yet. */
  read(): boolean {
    this.closeEntry();
    const at = this.at(this.place);
    const about = Atomics.load(this.words, at);
    if (about === 0) return false;
    const length = about & LENGTH_MASK;
    this.start = (at + 2) << 2;
    this.end = this.start + length;
    this.database = (about >>> DATABASE_SHIFT) & DATABASE_MASK;
    this.flags = about & (MORE | SELECTS | ASIDE | GROUP);
    return true;
  }

  /** Zeroes the piece just read and moves past it. */
  drop(): void {
    const units = unitsOf(this.end - this.start);
    const first = (this.start >> 3) - 1;
    const { doubles } = this;
    if (units > FILLED_FROM) doubles.fill(0, first, first + units);
    else for (let unit = first; unit < first + units; unit++) doubles[unit] = 0;
    this.place = (this.place + units) | 0;
  }

  /** Makes the dropped space available to writers. Returns the threads waiting for room. */
  release(): number {
    if (this.told === this.place) return 0;
    this.told = this.place;
    Atomics.store(this.words, HEAD, this.place);
    return Atomics.load(this.words, WANTED) === 0 ? 0 : Atomics.exchange(this.words, WANTED, 0);
  }

  /** Lets the writes before a place be acknowledged. Returns the threads that wait for a commit. */
  commit(place: number): number {
    const committed = Atomics.load(this.words, COMMITTED);
    if (place === committed) return 0;
    const isAhead = countSince(committed, place) <= countSince(committed, this.place);
    assert(isAhead, "the commit point moves back, or past what was read");
    Atomics.store(this.words, COMMITTED, place);
    return this.takeWaiting();
  }

  /** Everything that was read is committed. */
  get isAllCommitted(): boolean {
    return Atomics.load(this.words, COMMITTED) === this.place;
  }

  /** True if a change passed to `noteChange` is not committed yet. */
  get owesCommit(): boolean {
    return !this.hasReached(COMMITTED, this.lastChange);
  }

  /** Marks the waiting replies as never to be sent. Call it before the commit point passes them. */
  abandon(): void {
    Atomics.add(this.words, ABANDONS, 1);
  }

  /** Marks the journal as ended. Returns the threads waiting for a commit. */
  finish(): number {
    Atomics.store(this.words, ENDED, 1);
    return this.takeWaiting();
  }

  private takeWaiting(): number {
    if (Atomics.load(this.words, COMMIT_WANTED) === 0) return 0;
    const threads = Atomics.exchange(this.words, COMMIT_WANTED, 0);
    Atomics.notify(this.words, COMMITTED);
    return threads;
  }

  /** Asks the next writer to wake the reader. Returns false instead if there are unread entries. */
  sleep(): boolean {
    Atomics.store(this.words, ASLEEP, 1);
    if (this.isEmpty) return true;
    Atomics.store(this.words, ASLEEP, 0);
    return false;
  }
}
