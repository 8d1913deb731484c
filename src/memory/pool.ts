/**
 * The pool of spans, shared by all shards: a bitmap of free spans per chunk.
 *
 * A touched span stays in RAM until it is discarded, which not every platform can do. So single
 * spans come from the lowest free position, and runs from the highest position that was used
 * before. The last chunks therefore empty first. An empty chunk is dropped if the others have
 * enough room: all threads release its buffer, which returns the memory to the system. `renew`
 * replaces the last chunk with an untouched one.
 *
 * The pool's lock is the last in the lock order, and covers creating and dropping chunks.
 * `host.publish` tells the other threads before the version is incremented, and they call `sync`
 * before they follow a pointer into a new chunk.
 */
import { assert } from "../base/assert.ts";
import { tryClaim } from "../base/working-memory.ts";
import type { WasmMemory } from "../env/webassembly.ts";
import { attachChunk, CHUNK_SCRATCH_BYTES } from "../kernels/instance.ts";
import { CHUNK_BYTES_MAX, CHUNK_BYTES_MIN, CHUNKS_MAX, SPAN_BYTES } from "../limits.ts";
import { type Discard, discardSpans, markDiscarded } from "./discarded-spans.ts";
import {
  BITMAP_WORDS,
  BITMAPS_AT,
  CHUNK_DISCARDED,
  CHUNK_FIRST_SPAN,
  CHUNK_FREE,
  CHUNK_PEAK,
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_SERIAL,
  CHUNK_SHIFT,
  CHUNK_SPANS,
  CHUNK_STATE,
  CHUNK_TOP,
  H_CHUNK_BYTES,
  H_CHUNK_VERSION,
  H_FREE_SPANS,
  H_POOL_LOCK,
  H_SPANS_LIMIT,
  H_SPANS_PEAK,
  H_SPANS_USED,
  PAGE_BYTES,
  PAGE_ROW_WORDS,
  SPAN_UNIT_SHIFT,
  UNIT_MASK,
} from "./layout.ts";
import { acquire, type LockCounters, release, type Waiting } from "./lock.ts";

/** Free spans that must remain elsewhere before an empty chunk is dropped. */
const KEEP_FREE_SPANS = 1024;
/** `renew` costs a garbage collection, so it runs only once this many spans have been used. */
const RENEWED_FROM_SPANS = 256;
const DISCARDED_PER_LOCK = 64;
/** The number of spans by which a thread with `mayOverdraw` may exceed the limit. */
const OVERDRAFT_SPANS = 128;
/** If the system refuses a chunk, smaller sizes are tried, down to the usual size / SMALLER_BY. */
const SMALLER_BY = 8;

/** A chunk's memory. WebAssembly kernels can work on it in place only if it is a `WasmMemory`. */
type ChunkBuffer = SharedArrayBuffer | WasmMemory;

export type ChunkMessage = {
  chunk: number;
  /** The value of H_CHUNK_VERSION after this message was announced. */
  serial: number;
  buffer: ChunkBuffer | null;
  /** Checked mode: one bit per unit. */
  bits: SharedArrayBuffer | null;
};

export type PoolHost = {
  thread: number;
  waiting: Waiting;
  counters: LockCounters;
  /** Sends a new or dropped chunk to all other threads, before it returns. */
  publish(message: ChunkMessage): void;
  /** Called after a chunk is dropped. Its RAM is freed once all its views are garbage collected. */
  dropped?(): void;
  /** Next chunk message from another thread, or null. */
  receive(): ChunkMessage | null;
  /** Makes a buffer, or returns null when the system refuses. */
  makeBuffer(bytes: number): SharedArrayBuffer | null;
  /** Makes a WebAssembly memory for a chunk. If it returns null, `makeBuffer` is used. */
  makeWasmMemory?(bytes: number): WasmMemory | null;
  discardPages?: Discard;
};

const NO_BUFFER = new SharedArrayBuffer(0);
const NO_BYTES = new Uint8Array(0);

export class ChunkPool {
  readonly i32: Int32Array[] = [];
  readonly u8: Uint8Array[] = [];
  readonly view: DataView[] = [];
  readonly bits: Int32Array[] = [];
  /**
   * While true, this thread may not take spans. The remaining spans are reserved for other threads,
   * or for commands that free memory.
   */
  isSealed = false;
  /** This thread may exceed the limit a little, for work that must go on in a full heap. */
  mayOverdraw = false;
  private readonly buffers: ChunkBuffer[] = [];
  private readonly control: Int32Array;
  private readonly host: PoolHost;
  private readonly checked: boolean;
  private version = 0;
  /** How many times this thread holds the lock. It is reentrant: `renew` allocates under it. */
  private lockDepth = 0;
  /** By chunk: the serial of the last message received. */
  private readonly serials: Int32Array = new Int32Array(CHUNKS_MAX);

  constructor(control: Int32Array, host: PoolHost, checked: boolean) {
    this.control = control;
    this.host = host;
    this.checked = checked;
    for (let i = 0; i < CHUNKS_MAX; i++) this.install(i, NO_BUFFER, NO_BUFFER);
  }

  /** Brings this thread's views up to date; cheap when nothing changed. */
  sync(): void {
    // A plain read suffices: the caller holds the lock that guards any pointer into a new chunk.
    if (this.control[H_CHUNK_VERSION] !== this.version) this.takeMessages();
  }

  /** The current chunks, for a new thread. The caller must hold no lock. */
  snapshot(): { version: number; chunks: ChunkMessage[] } {
    this.lock();
    this.sync();
    const chunks: ChunkMessage[] = [];
    for (let i = 0; i < CHUNKS_MAX; i++) {
      const buffer = this.buffers[i]!;
      const bits = this.bits[i]!.buffer as SharedArrayBuffer;
      const serial = this.serials[i]!;
      if (buffer !== NO_BUFFER) chunks.push({ chunk: i, serial, buffer, bits });
    }
    const version = this.version;
    this.unlock();
    return { version, chunks };
  }

  /** Installs the result of `snapshot()`. A message that repeats one of its chunks is ignored. */
  adopt(snapshot: { version: number; chunks: ChunkMessage[] }): void {
    for (const message of snapshot.chunks) this.receive(message);
    this.version = snapshot.version;
  }

  /**
   * Takes the pending messages, and returns true if this thread then has every chunk. A new thread
   * may have missed the chunks created between `snapshot()` and its start.
   */
  isComplete(): boolean {
    this.lock();
    this.takeMessages();
    let isComplete = true;
    for (let i = 0; i < CHUNKS_MAX; i++) {
      const row = CHUNK_ROWS_AT + i * CHUNK_ROW_WORDS;
      if (this.control[row + CHUNK_STATE] === 0) this.install(i, NO_BUFFER, NO_BUFFER);
      else if (this.control[row + CHUNK_SERIAL] !== this.serials[i]) isComplete = false;
    }
    this.unlock();
    return isComplete;
  }

  /** A pointer to `spans` adjacent spans; 0 when memory runs out. */
  take(spans: number): number {
    if (!this.claims(spans)) return 0;
    this.lock();
    const p = this.takeLocked(spans);
    this.unlock();
    return p;
  }

  /**
   * Claims RAM for `spans` new spans from the memory budget, which the heap shares with the working
   * memory of commands. Returns false if the RAM is not available.
   */
  claims(spans: number): boolean {
    if (this.control[H_SPANS_LIMIT] === 0 || this.mayOverdraw || !this.isAllowed(spans))
      return true;
    const missing = spans - this.idleSpans();
    // Claim the full amount if idle spans can be discarded, since the claim may discard them.
    return missing <= 0 || tryClaim((this.canDiscard ? spans : missing) * SPAN_BYTES);
  }

  /** Like `take`, but the caller must have called `claims`, and must hold the pool's lock. */
  takeLocked(spans: number): number {
    // Update this thread's views, since `find` may choose a chunk that another thread created.
    this.sync();
    const isAllowed = (this.mayOverdraw || !this.isSealed) && this.isAllowed(spans);
    let p = isAllowed ? this.find(spans) : 0;
    if (p === 0 && isAllowed && this.mayTouch(spans) && this.addChunk(spans)) p = this.find(spans);
    if (p !== 0) {
      const used = this.control[H_SPANS_USED]! + spans;
      this.control[H_SPANS_USED] = used;
      if (used > this.control[H_SPANS_PEAK]!) this.control[H_SPANS_PEAK] = used;
      const excess = this.limit === 0 ? 0 : this.touchedSpans() - this.limit;
      if (excess > 0) this.discard(excess);
    }
    return p;
  }

  give(p: number, spans: number): void {
    this.lock();
    this.giveLocked(p, spans);
    this.unlock();
  }

  private giveLocked(p: number, spans: number): void {
    const chunk = p >>> CHUNK_SHIFT;
    const first = (p & UNIT_MASK) >>> SPAN_UNIT_SHIFT;
    const bits = BITMAPS_AT + chunk * BITMAP_WORDS;
    for (let i = first; i < first + spans; i++) {
      const word = bits + (i >>> 5);
      assert((this.control[word]! & (1 << (i & 31))) === 0, "give: span is free already");
      this.control[word] = this.control[word]! | (1 << (i & 31));
    }
    const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
    const free = this.control[row + CHUNK_FREE]! + spans;
    this.control[row + CHUNK_FREE] = free;
    this.control[H_FREE_SPANS] = this.control[H_FREE_SPANS]! + spans;
    this.control[H_SPANS_USED] = this.control[H_SPANS_USED]! - spans;
    if (free === this.control[row + CHUNK_SPANS]!) this.dropIfSpare(chunk, row);
  }

  /**
   * True if the shards can now allocate a total of `bytes`, in blocks of any size. Creates chunks
   * if needed, so that an allocation under a shard's lock rarely has to.
   */
  reserve(bytes: number): boolean {
    const spans = Math.ceil(bytes / SPAN_BYTES);
    const control = this.control;
    if (!this.isAllowed(spans)) return false;
    if (control[H_FREE_SPANS]! >= spans) return true;
    this.lock();
    let enough = true;
    while (enough && control[H_FREE_SPANS]! < spans) enough = this.addChunk(1);
    this.unlock();
    return enough;
  }

  /** Whether a block of this size fits in adjacent spans within the limit. Needs no lock. */
  allows(bytes: number): boolean {
    const spans = Math.ceil(bytes / SPAN_BYTES);
    if (!this.isAllowed(spans)) return false;
    if (this.mayTouch(spans)) return true;
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) if (this.runIn(chunk, spans) >= 0) return true;
    return false;
  }

  /**
   * Whether `spans` more spans may become resident. The limit applies to RAM, so it also counts
   * idle spans, unless they can be discarded.
   */
  private mayTouch(spans: number): boolean {
    const { limit } = this;
    return limit === 0 || spans <= 0 || this.touchedSpans() + spans <= limit || this.canDiscard;
  }

  /** Finds `spans` adjacent free spans in a chunk, within the limit. Returns the first, or -1. */
  private runIn(chunk: number, spans: number): number {
    const { control } = this;
    const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
    if (control[row + CHUNK_FREE]! < spans) return -1;
    const bits = BITMAPS_AT + chunk * BITMAP_WORDS;
    const top = control[row + CHUNK_TOP]!;
    const first = spans === 1 ? firstFree(control, bits) : findRun(control, bits, spans, top);
    return first >= 0 && this.mayTouch(first + spans - top) ? first : -1;
  }

  /** The most spans that may be in use, including any overdraft; 0 for no limit. */
  private get limit(): number {
    const limit = this.control[H_SPANS_LIMIT]!;
    return this.mayOverdraw && limit !== 0 ? limit + OVERDRAFT_SPANS : limit;
  }

  /** False if `spans` more would exceed the limit. */
  private isAllowed(spans: number): boolean {
    const { limit } = this;
    return limit === 0 || this.control[H_SPANS_USED]! + spans <= limit;
  }

  /** Shared memory outside of the heap; null if the system refuses. */
  makeBuffer(bytes: number): SharedArrayBuffer | null {
    return this.host.makeBuffer(bytes);
  }

  /** Releases all chunks: this thread is done with the store. */
  forget(): void {
    for (let i = 0; i < CHUNKS_MAX; i++) this.install(i, NO_BUFFER, NO_BUFFER);
  }

  /** Calls `run` while no other thread takes or frees spans. */
  frozen(run: () => void): void {
    this.lock();
    this.sync();
    try {
      run();
    } finally {
      this.unlock();
    }
  }

  private find(spans: number): number {
    const control = this.control;
    if (control[H_FREE_SPANS]! < spans) return 0;
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) {
      const first = this.runIn(chunk, spans);
      if (first < 0) continue;
      const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
      const bits = BITMAPS_AT + chunk * BITMAP_WORDS;
      control[row + CHUNK_TOP] = Math.max(control[row + CHUNK_TOP]!, first + spans);
      markDiscarded(control, chunk, first, first + spans, false);
      for (let i = first; i < first + spans; i++) {
        control[bits + (i >>> 5)] = control[bits + (i >>> 5)]! & ~(1 << (i & 31));
      }
      control[row + CHUNK_FREE] = control[row + CHUNK_FREE]! - spans;
      control[H_FREE_SPANS] = control[H_FREE_SPANS]! - spans;
      const used = control[row + CHUNK_SPANS]! - control[row + CHUNK_FREE]!;
      if (used > control[row + CHUNK_PEAK]!) control[row + CHUNK_PEAK] = used;
      return (chunk << CHUNK_SHIFT) | (first << SPAN_UNIT_SHIFT);
    }
    return 0;
  }

  /** Spans that take RAM. Needs no lock. */
  touchedSpans(): number {
    let spans = 0;
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) {
      const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
      spans += Math.max(0, this.control[row + CHUNK_TOP]! - this.control[row + CHUNK_FIRST_SPAN]!);
      spans -= this.control[row + CHUNK_DISCARDED]!;
    }
    return spans;
  }

  /** Free spans that take RAM. Needs no lock. */
  idleSpans(): number {
    return Math.max(0, this.touchedSpans() - this.control[H_SPANS_USED]!);
  }

  get canDiscard(): boolean {
    return this.host.discardPages?.(NO_BYTES) === true;
  }

  /** Returns the RAM of up to `limit` idle spans to the system. Returns how many. */
  discard(limit: number): number {
    const { discardPages } = this.host;
    let done = 0;
    for (let chunk = CHUNKS_MAX - 1; discardPages !== undefined && chunk >= 0 && done < limit;) {
      const wanted = Math.min(limit - done, DISCARDED_PER_LOCK);
      this.lock();
      this.sync();
      const spans = discardSpans(this.control, chunk, this.u8[chunk]!, wanted, discardPages);
      this.unlock();
      done += spans;
      if (spans < wanted) chunk--;
    }
    return done;
  }

  /** Whether `renew` would free enough RAM, and at most `spans` are in use. Needs no lock. */
  isRenewable(spans: number): boolean {
    const { control } = this;
    if (control[H_SPANS_USED]! > spans) return false;
    let peaks = 0;
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++)
      peaks += control[CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS + CHUNK_PEAK]!;
    return peaks >= RENEWED_FROM_SPANS + 2 * spans;
  }

  /**
   * Replaces all chunks with an untouched one, if `isRenewable`. The caller owns the `spans` spans
   * in use: `vacate` frees them, and `restore` allocates their contents again. No other thread can
   * take spans in between, so there is room.
   */
  renew(spans: number, vacate: () => void, restore: () => void): void {
    this.lock();
    this.sync();
    // Allow for more spans, since the same blocks may take more room when allocated in another
    // order.
    const buffer =
      this.isRenewable(spans) && this.isAllowed(spans + 1) ? this.makeChunk(2 * spans + 1) : null;
    if (buffer !== null) {
      vacate();
      if (this.control[H_SPANS_USED] === 0) this.replaceAll(buffer);
      restore();
    }
    this.unlock();
  }

  private replaceAll(buffer: ChunkBuffer): void {
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) if (this.hasChunk(chunk)) this.drop(chunk);
    this.openChunk(0, buffer);
  }

  private hasChunk(chunk: number): boolean {
    return this.control[CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS + CHUNK_STATE] !== 0;
  }

  /**
   * Adds a chunk with at least `spans` usable spans. False if the system or the table has no room.
   */
  private addChunk(spans: number): boolean {
    let chunk = 0;
    while (chunk < CHUNKS_MAX && this.hasChunk(chunk)) chunk++;
    if (chunk === CHUNKS_MAX) return false;
    this.sync();
    const buffer = this.makeChunk(spans);
    if (buffer !== null) this.openChunk(chunk, buffer);
    return buffer !== null;
  }

  /**
   * Allocates a chunk's buffer: larger than usual if the spans need it, and smaller if the system
   * refuses. The size shrinks by at most a factor of SMALLER_BY, which leaves the remaining address
   * space to V8's heaps.
   */
  private makeChunk(spans: number): ChunkBuffer | null {
    const control = this.control;
    let bytes = control[H_CHUNK_BYTES]!;
    while (bytes < CHUNK_BYTES_MAX && usableSpans(bytes) < spans) bytes *= 2;
    bytes = Math.min(bytes, CHUNK_BYTES_MAX);
    const smallest = Math.max(CHUNK_BYTES_MIN, control[H_CHUNK_BYTES]! / SMALLER_BY);
    while (bytes >= smallest && usableSpans(bytes) >= spans) {
      const buffer =
        this.host.makeWasmMemory?.(bytes + CHUNK_SCRATCH_BYTES) ?? this.host.makeBuffer(bytes);
      if (buffer !== null) return buffer;
      bytes = Math.floor(bytes / 2 / SPAN_BYTES) * SPAN_BYTES;
    }
    return null;
  }

  private openChunk(chunk: number, buffer: ChunkBuffer): void {
    const control = this.control;
    const bytes = heapBytesOf(buffer);
    const bits = this.checked ? new SharedArrayBuffer(bytes / 64) : NO_BUFFER;
    this.install(chunk, buffer, bits);
    const total = bytes / SPAN_BYTES;
    const first = tableSpans(bytes);
    const map = BITMAPS_AT + chunk * BITMAP_WORDS;
    for (let i = 0; i < total; i++) {
      const bit = 1 << (i & 31);
      const word = map + (i >>> 5);
      control[word] = i < first ? control[word]! & ~bit : control[word]! | bit;
    }
    const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
    control[row + CHUNK_STATE] = 1;
    control[row + CHUNK_FIRST_SPAN] = first;
    control[row + CHUNK_TOP] = first;
    control[row + CHUNK_SPANS] = total - first;
    control[row + CHUNK_FREE] = total - first;
    control[H_FREE_SPANS] = control[H_FREE_SPANS]! + total - first;
    control[row + CHUNK_SERIAL] = this.announce(chunk, buffer, bits);
  }

  private dropIfSpare(chunk: number, row: number): void {
    const control = this.control;
    const free = control[row + CHUNK_FREE]!;
    if (control[H_FREE_SPANS]! - free >= KEEP_FREE_SPANS) this.drop(chunk);
  }

  private drop(chunk: number): void {
    const control = this.control;
    const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
    const free = control[row + CHUNK_FREE]!;
    this.sync();
    markDiscarded(control, chunk, 0, control[row + CHUNK_TOP]!, false);
    control[row + CHUNK_PEAK] = 0;
    control[row + CHUNK_TOP] = 0;
    control[row + CHUNK_STATE] = 0;
    control[row + CHUNK_FREE] = 0;
    control[row + CHUNK_SPANS] = 0;
    control[H_FREE_SPANS] = control[H_FREE_SPANS]! - free;
    const bits = BITMAPS_AT + chunk * BITMAP_WORDS;
    control.fill(0, bits, bits + BITMAP_WORDS);
    this.install(chunk, NO_BUFFER, NO_BUFFER);
    this.announce(chunk, null, null);
    this.host.dropped?.();
  }

  /** Publishes a change to the other threads, then increments the version. Returns its serial. */
  private announce(
    chunk: number,
    buffer: ChunkBuffer | null,
    bits: SharedArrayBuffer | null,
  ): number {
    const serial = (this.control[H_CHUNK_VERSION]! + 1) | 0;
    this.host.publish({ chunk, serial, buffer, bits });
    this.serials[chunk] = serial;
    Atomics.store(this.control, H_CHUNK_VERSION, serial);
    this.version = serial;
    return serial;
  }

  /** Applies a message from another thread, unless a newer one was applied. */
  receive(message: ChunkMessage): void {
    const isOld = ((message.serial - this.serials[message.chunk]!) | 0) <= 0;
    if (isOld) return;
    this.serials[message.chunk] = message.serial;
    this.install(message.chunk, message.buffer ?? NO_BUFFER, message.bits ?? NO_BUFFER);
    if (message.buffer === null) this.host.dropped?.();
  }

  private takeMessages(): void {
    const version = Atomics.load(this.control, H_CHUNK_VERSION);
    for (;;) {
      const message = this.host.receive();
      if (message === null) break;
      this.receive(message);
    }
    this.version = version;
  }

  private install(chunk: number, memory: ChunkBuffer, bits: SharedArrayBuffer): void {
    const buffer = "buffer" in memory ? memory.buffer : memory;
    const bytes = heapBytesOf(memory);
    this.buffers[chunk] = memory;
    this.bits[chunk] = new Int32Array(bits);
    this.i32[chunk] = new Int32Array(buffer, 0, bytes / 4);
    this.u8[chunk] = new Uint8Array(buffer, 0, bytes);
    this.view[chunk] = new DataView(buffer, 0, bytes);
    if ("buffer" in memory) attachChunk(this.u8[chunk], memory, this.host.thread);
  }

  private lock(): void {
    if (this.lockDepth++ > 0) return;
    const { thread, waiting, counters } = this.host;
    while (!acquire(this.control, H_POOL_LOCK, thread, waiting, 1000, counters)) {
      // Retry. The lock is held for microseconds only, so its holder must be waiting for a core.
    }
  }

  private unlock(): void {
    if (--this.lockDepth === 0) release(this.control, H_POOL_LOCK);
  }
}

function heapBytesOf(memory: ChunkBuffer): number {
  return "buffer" in memory ? memory.buffer.byteLength - CHUNK_SCRATCH_BYTES : memory.byteLength;
}

/** Spans at the start of a chunk that hold its page table. */
function tableSpans(chunkBytes: number): number {
  return Math.ceil(((chunkBytes / PAGE_BYTES) * PAGE_ROW_WORDS * 4) / SPAN_BYTES);
}

function usableSpans(chunkBytes: number): number {
  return chunkBytes / SPAN_BYTES - tableSpans(chunkBytes);
}

function firstFree(control: Int32Array, bits: number): number {
  for (let word = 0; word < BITMAP_WORDS; word++) {
    const value = control[bits + word]!;
    if (value !== 0) return word * 32 + 31 - Math.clz32(value & -value);
  }
  return -1;
}

function isFree(control: Int32Array, bits: number, span: number): boolean {
  return span < BITMAP_WORDS * 32 && (control[bits + (span >>> 5)]! & (1 << (span & 31))) !== 0;
}

/** The start of a free run that extends past `top` as little as possible; -1 if there is none. */
function findRun(control: Int32Array, bits: number, spans: number, top: number): number {
  const below = lastRun(control, bits, spans, top);
  if (below >= 0) return below;
  let first = top;
  while (isFree(control, bits, first - 1)) first--;
  return isFree(control, bits, first + spans - 1) ? first : -1;
}

/** Start of the highest run of `spans` free spans below `top`, -1 if there is none. */
function lastRun(control: Int32Array, bits: number, spans: number, top: number): number {
  let run = 0;
  for (let i = top - 1; i >= 0; i--) {
    const value = control[bits + (i >>> 5)]!;
    if (value === 0) {
      run = 0;
      i &= ~31;
      continue;
    }
    run = value & (1 << (i & 31)) ? run + 1 : 0;
    if (run === spans) return i;
  }
  return -1;
}
