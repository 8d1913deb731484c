/**
 * All changes as one byte stream, on the journal's thread. Offsets count from the start of the
 * stream (`master_repl_offset`), however much of it has been dropped.
 *
 * The readers are the append-only file and the replicas. Bytes are kept while a reader requires
 * them, and beyond that up to the backlog size, for replicas that reconnect. A dropped piece is
 * reused unless a reader may still refer to it: allocating a new one for each megabyte would make
 * V8 collect the whole heap every few seconds.
 *
 * In a container that is short of memory, the pieces that only lagging replicas need go to a file.
 */

import { assert } from "../../base/assert.ts";
import { copyBytes } from "../../base/bytes.ts";
import { type MemoryBudget, UNLIMITED_MEMORY } from "../../base/memory-budget.ts";
import type { StreamClient } from "../../server/session/stream-client.ts";
import { SpilledLog, type SpillHost } from "./spilled-log.ts";

/** Bytes per allocation. */
const PIECE_BYTES = 1 << 20;
/** Enough spare pieces for the bytes that one turn reads from the ring. */
const SPARES_MAX = 5;
/**
 * glibc may not return freed allocations of up to 32 MiB to the system, so the heap cannot use that
 * memory. In a container, the log therefore allocates slabs above that size, and cuts its pieces
 * from them, once it exceeds the backlog by LAG_BYTES.
 */
const SLAB_BYTES: number = 33 * PIECE_BYTES;
const LAG_BYTES: number = 8 * PIECE_BYTES;
/** Spilling begins when a lag exceeds this share of the container's free memory. */
const LAG_SHARE: number = 1 / 8;
/**
 * The bytes beyond the backlog that always stay in memory. One turn may append this much before it
 * feeds any reader, so this much does not indicate a lag.
 */
const UNSPILLED_BYTES: number = 4 * PIECE_BYTES;

export type LogReader = {
  /** How far the reader has consumed the log. The log advances this. */
  offset: number;
  /** If true, the log keeps all unread bytes. Otherwise it may drop them and call `lost`. */
  readonly mustHaveAll: boolean;
  /**
   * The reader's unread bytes may be kept in a file. Such a reader must read only through `take`.
   */
  readonly maySpill?: boolean;
  /** Consumes `start..end`, or a prefix of it. Returns the byte count: 0 while busy. */
  take(source: Uint8Array, start: number, end: number): number;
  /** The reader has kept no reference to the bytes of its last `take`. */
  readonly hasCopied?: boolean;
  /**
   * The first offset not yet handed to the kernel; replies to later writes are held. Bytes that
   * wait for a slow peer do not count.
   */
  unsentFrom?(): number;
  /**
   * False if writes are acknowledged without this reader. A change takes effect at the next commit.
   */
  readonly isAwaited?: boolean;
  /** The reader's connection, if it receives the bytes of the log unchanged. */
  readonly socket?: StreamClient | undefined;
  /** The reader's next bytes were dropped, or are lost with their file. */
  lost(): void;
};

/** Interleaves a replica's own writes with its primary's stream in the append-only file. */
export type Interleaving = {
  /** Writes pending own writes to the file. False if the primary's stream must wait for them. */
  catchUp(): boolean;
  /** True if own writes ran before the primary's last command, and are still unread in the ring. */
  readonly isOvertaken: boolean;
  /**
   * Moves the own writes that precede the primary's last command to the file. The log must hold the
   * primary's earlier commands. Returns false if some of the writes are not in the ring yet.
   */
  takeEarlier(): boolean;
  /**
   * Reserves space in the file for the own writes that `takeEarlier` could not take, so that the
   * primary's command can be logged without waiting for them.
   */
  reserveEarlier(): void;
  /** Resumes reading own writes from the ring. Call when the primary's command is logged. */
  takeLater(): void;
  /** The stream's next commands create filters with the defaults in this annotation. */
  noteDefaults(note: string): void;
};

type Piece = {
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  length: number;
  /** A reader may still refer to its bytes. */
  isLent: boolean;
};

function newPiece(offset: number, bytes: Uint8Array = new Uint8Array(PIECE_BYTES)): Piece {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return { offset, bytes, view, length: 0, isLent: false };
}

/** The piece that follows another in its slab, or the first of a new slab. */
function sliceAfter({ buffer, byteOffset }: Uint8Array): Uint8Array {
  const at = byteOffset + PIECE_BYTES;
  return at < buffer.byteLength
    ? new Uint8Array(buffer, at, PIECE_BYTES)
    : new Uint8Array(new ArrayBuffer(SLAB_BYTES), 0, PIECE_BYTES);
}

export class StreamLog {
  /** Bytes kept at the end of the log, even after all readers have consumed them. */
  backlogBytes = 0;
  /** If set, files also get the replica-only bytes, so that a file's length gives the offset. */
  isFiledWhole = false;
  /** Orders a replica's own writes against its primary's stream. Set by the journal. */
  interleaving: Interleaving | null = null;
  /**
   * Set by the journal: adopts other threads' commits, and stops those threads from committing
   * until the journal delegates again. See `delegation.ts`.
   */
  claim: () => void = () => {};
  /** Called within `append` whenever the log has taken more memory. */
  grown: () => void = () => {};
  private readonly pieces: Piece[] = [];
  readonly readers: Set<LogReader> = new Set();
  /** Parts that are for replicas alone, in ascending order; see `asideAt`. */
  private readonly asides: { readonly start: number; readonly end: number }[] = [];
  private last: Piece;
  private readonly spares: Uint8Array[] = [];
  /** The bytes before `start` that readers still lack; null outside a container. */
  private spilled: SpilledLog | null = null;
  /** A piece was added since the last `freeDisk`. */
  private hasGrown = false;
  /** The last contiguous range added by `appendAside`. */
  private saidStart = -1;
  private saidEnd = -1;
  private readonly budget: MemoryBudget;

  constructor(offset: number, budget: MemoryBudget = UNLIMITED_MEMORY) {
    this.budget = budget;
    this.last = newPiece(offset);
    this.pieces.push(this.last);
  }

  /** Offset after the last byte. */
  get end(): number {
    return this.last.offset + this.last.length;
  }

  /** The offset after the last change: `end`, less any trailing PINGs and GETACKs. */
  get changedEnd(): number {
    return this.saidEnd === this.end ? this.saidStart : this.end;
  }

  /** The first offset that is in memory, where a new reader may begin. */
  get start(): number {
    return this.pieces[0]!.offset;
  }

  /** The log is retained from here on. Earlier bytes remain only until their piece is dropped. */
  get keptFrom(): number {
    let from = this.end - this.backlogBytes;
    for (const reader of this.readers) if (reader.mustHaveAll) from = Math.min(from, reader.offset);
    return Math.max(from, this.start);
  }

  /** The least `unsentFrom` of all readers. */
  get unsentFrom(): number {
    let from = Number.POSITIVE_INFINITY;
    for (const reader of this.readers) from = Math.min(from, reader.unsentFrom?.() ?? from);
    return from;
  }

  /** The bytes from an offset up to `end` or the end of their piece; valid until `append`. */
  slice(offset: number, end: number): Uint8Array {
    const piece = this.pieceAt(offset);
    const to = Math.min(piece.length, end - piece.offset) | 0;
    return piece.bytes.subarray((offset - piece.offset) | 0, to);
  }

  /** Discards everything and continues at an offset in another history. */
  restart(offset: number): void {
    this.claim();
    this.pieces.length = 0;
    this.asides.length = 0;
    this.saidEnd = -1;
    this.last = newPiece(offset);
    this.pieces.push(this.last);
    for (const reader of this.readers) {
      assert(!reader.mustHaveAll, "a reader of the log lacks what is forgotten");
      reader.offset = offset;
    }
  }

  /** Continues at a later offset, which all readers have reached. */
  skipTo(offset: number): void {
    for (const reader of this.readers)
      assert(reader.offset >= offset, "a reader lacks what is skipped");
    this.last = newPiece(offset, this.last.isLent ? undefined : this.last.bytes);
    this.pieces.splice(0, this.pieces.length, this.last);
    this.asides.length = 0;
  }

  /** `view` has the same indices as `source`. */
  append(source: Uint8Array, view: DataView, start: number, end: number): void {
    let from = start;
    while (from < end) {
      const { last } = this;
      const taken = Math.min(end - from, PIECE_BYTES - last.length);
      copyBytes(last.bytes, last.view, last.length, source, view, from, taken);
      last.length += taken;
      from += taken;
      if (last.length === PIECE_BYTES) this.addPiece();
    }
  }

  /** Like `append`, but for bytes that do not change the data. Files omit them. */
  appendAside(source: Uint8Array): void {
    this.saidStart = this.changedEnd;
    this.append(source, new DataView(source.buffer, source.byteOffset), 0, source.length);
    this.saidEnd = this.end;
    this.setAside(source.length);
  }

  /** Notes that the last bytes, which came from a primary or a file, do not change the data. */
  endsAside(bytes: number): void {
    const start = this.end - bytes;
    if (this.saidEnd < start) this.saidStart = start;
    this.saidEnd = this.end;
  }

  /** Marks the last bytes of the log as for replicas alone. */
  setAside(bytes: number): void {
    if (this.isFiledWhole) return;
    const { asides, end } = this;
    const start = asides.at(-1)?.end === end - bytes ? asides.pop()!.start : end - bytes;
    asides.push({ start, end });
  }

  /** The first replica-only range that ends after an offset, or null. */
  asideAt(offset: number): { readonly start: number; readonly end: number } | null {
    return this.asides[this.asidesUpTo(offset)] ?? null;
  }

  private asidesUpTo(offset: number): number {
    let low = 0;
    let high = this.asides.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.asides[middle]!.end <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Lets the log spill to a temporary file. */
  spillTo(host: SpillHost): void {
    this.spilled ??= new SpilledLog(host, PIECE_BYTES);
  }

  /** True if the lag held in memory is small, and any further lag can be spilled to the file. */
  get isLagBounded(): boolean {
    return this.spilled?.isFailing === false && this.lagBytes <= LAG_BYTES;
  }

  /** The bytes in memory beyond the backlog. */
  private get lagBytes(): number {
    return this.end - this.start - this.backlogBytes;
  }

  /** Moves the first piece to the file if that is due. */
  private spillPiece(): boolean {
    const { lagBytes, spilled } = this;
    if (spilled === null || lagBytes < UNSPILLED_BYTES + PIECE_BYTES) return false;
    const lagging = [...this.readers].filter(({ offset }) => offset < this.start + PIECE_BYTES);
    if (lagging.length === 0 || !lagging.every(({ maySpill }) => maySpill)) return false;
    if (spilled.isEmpty && lagBytes < this.budget.left() * LAG_SHARE) return false;
    if (!spilled.add(this.pieces[0]!)) return false;
    this.dropPieces(1);
    return true;
  }

  private addPiece(): void {
    this.hasGrown = true;
    // Spill two pieces for each piece added, so that memory use falls without a long pause.
    if (this.spillPiece()) this.spillPiece();
    const isLong = this.budget.isLimited && this.lagBytes > LAG_BYTES;
    const spare = isLong ? undefined : this.spares.pop();
    this.last = newPiece(this.end, isLong ? sliceAfter(this.last.bytes) : spare);
    this.pieces.push(this.last);
    if (spare !== undefined) return;
    this.budget.allocated(PIECE_BYTES);
    this.grown();
  }

  /** Whether a reader that may spill can begin at this offset. */
  has(offset: number): boolean {
    if (offset >= this.start) return offset <= this.end;
    return this.spilled?.has(offset) === true;
  }

  /** Adds a reader, whose offset must still be within the log. */
  add(reader: LogReader): void {
    this.claim();
    const isReadable = reader.maySpill || reader.offset >= this.start;
    assert(isReadable && this.has(reader.offset), "a reader outside of the log");
    this.readers.add(reader);
  }

  remove(reader: LogReader): void {
    this.claim();
    this.readers.delete(reader);
    this.trimSpilled();
  }

  /** Gives a reader as many unread bytes as it accepts. */
  feed(reader: LogReader): void {
    for (;;) {
      if (reader.offset < this.start) {
        if (this.feedSpilled(reader)) continue;
        return;
      }
      const piece = this.pieceAt(reader.offset);
      // Keep this a small integer: offsets outgrow V8's small integers, and passing a double would
      // affect the optimized code that all links share.
      const from = (reader.offset - piece.offset) | 0;
      if (from === piece.length) return;
      const taken = reader.take(piece.bytes, from, piece.length);
      if (reader.hasCopied !== true) piece.isLent = true;
      if (taken === 0) return;
      reader.offset += taken;
    }
  }

  /** Gives a reader some bytes from the file. False if it got none. */
  private feedSpilled(reader: LogReader): boolean {
    if (!this.readers.has(reader)) return false;
    const piece = this.spilled!.pieceOf(reader);
    if (piece === null) {
      reader.lost();
      return false;
    }
    const from = (reader.offset - piece.offset) | 0;
    const taken = reader.take(piece.bytes, from, PIECE_BYTES);
    reader.offset += taken;
    if (from + taken === PIECE_BYTES) {
      this.trimSpilled();
      // Reclaim memory now: a replica can consume many pieces between two ticks, and each becomes
      // garbage.
      this.budget.tend();
    }
    return taken > 0;
  }

  private trimSpilled(): void {
    this.spilled?.dropBefore(Math.min(...[...this.readers].map(({ offset }) => offset)));
  }

  /** Feeds all readers, then drops the pieces that are not needed. */
  feedAll(): void {
    for (const reader of this.readers) this.feed(reader);
    this.trim();
    if (this.hasGrown) this.freeDisk();
  }

  /** Drops the readers of the temporary file if other files need its space. */
  freeDisk(): void {
    this.hasGrown = false;
    if (this.spilled?.givesWay() !== true) return;
    this.claim();
    this.dropReaders();
    this.trimSpilled();
  }

  private pieceAt(offset: number): Piece {
    const { last, pieces } = this;
    if (offset >= last.offset) return last;
    const index = Math.floor((offset - pieces[0]!.offset) / PIECE_BYTES);
    return pieces[Math.min(index, pieces.length - 1)]!;
  }

  /** Drops whole pieces. */
  private trim(): void {
    const needed = this.keptFrom;
    const { pieces } = this;
    let dropped = 0;
    while (dropped < pieces.length - 1 && pieces[dropped + 1]!.offset <= needed) dropped++;
    if (dropped === 0) return;
    this.dropPieces(dropped);
    this.dropReaders();
  }

  /** Drops the readers that lack bytes from before `start`. */
  private dropReaders(): void {
    for (const reader of this.readers) {
      if (reader.offset >= this.start) continue;
      this.readers.delete(reader);
      reader.lost();
    }
  }

  private dropPieces(count: number): void {
    for (const { bytes, isLent } of this.pieces.splice(0, count)) {
      if (bytes.buffer.byteLength === SLAB_BYTES) this.budget.dropped(PIECE_BYTES);
      else if (!isLent && this.spares.length < SPARES_MAX) this.spares.push(bytes);
    }
    this.asides.splice(0, this.asidesUpTo(this.start));
  }
}
