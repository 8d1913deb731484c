/**
 * Buffers the keys found by a scan across shards, until no lock is held. To avoid recopying under a
 * lock, it uses pieces of growing size.
 */

import type { MemoryBudget } from "../../base/memory-budget.ts";
import { WorkingMemory } from "../../base/working-memory.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";

const PIECE_BYTES_MIN = 1024;
const PIECE_BYTES_MAX = 65536;
/** The average key length assumed when sizing a piece. */
const KEY_BYTES = 16;

/** Keys copied one after another, and where each ends. */
class Piece {
  readonly bytes: Uint8Array;
  readonly ends: Int32Array;
  count = 0;
  length = 0;

  constructor(bytes: number, keys: number) {
    this.bytes = new Uint8Array(bytes);
    this.ends = new Int32Array(keys);
  }
}

/** The last reply's largest buffer, reused because allocating costs more than a short scan. */
let kept: Piece | null = null;

function firstPiece(): Piece {
  const piece = kept ?? new Piece(PIECE_BYTES_MIN, PIECE_BYTES_MIN / KEY_BYTES);
  kept = null;
  piece.count = 0;
  piece.length = 0;
  return piece;
}

export class CopiedKeys {
  private readonly memory: WorkingMemory;
  private count = 0;
  private last: Piece = firstPiece();
  private readonly pieces: Piece[] = [this.last];

  constructor(budget: MemoryBudget) {
    this.memory = new WorkingMemory(budget);
  }

  /** Keys are missing for lack of memory, so the reply is an error. */
  get isFull(): boolean {
    return this.memory.hasFailed;
  }

  add(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    let piece = this.last;
    if (piece.count === piece.ends.length || piece.length + length > piece.bytes.length) {
      if (this.isFull || !this.memory.tryClaim(piece.bytes.length + length)) return;
      piece = this.next(length);
    }
    for (let i = start, to = piece.length; i < end; i++) piece.bytes[to++] = source[i]!;
    piece.length += length;
    piece.ends[piece.count++] = piece.length;
    this.count++;
  }

  /** Begins another piece, with room for a key of this length. */
  private next(length: number): Piece {
    const bytes = Math.min(this.last.bytes.length * 2, PIECE_BYTES_MAX);
    this.last = new Piece(Math.max(bytes, length), bytes / KEY_BYTES);
    this.pieces.push(this.last);
    return this.last;
  }

  /** The last call on this object. */
  reply(reply: Reply): void {
    if (this.isFull) {
      reply.error(OOM);
      return;
    }
    reply.array(this.count);
    for (const { bytes, ends, count } of this.pieces) {
      for (let k = 0, start = 0; k < count; k++) {
        const end = ends[k]!;
        reply.bulk(bytes, start, end);
        start = end;
      }
    }
    if (this.last.bytes.length <= PIECE_BYTES_MAX) kept = this.last;
  }
}
