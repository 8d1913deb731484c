/**
 * The latest short notes of all threads, in shared memory and without a lock: the log's last lines
 * for EVENTS, and sampled keys for HOTKEYS. A new note overwrites the oldest.
 *
 *   word 0    the serial of the newest note
 *   byte 64   cells: 0 i32 serial, 4 i32 length, 8 f64 Unix ms, 16 f64 value, 24 text
 *
 * A writer clears a cell's serial, fills the cell, then sets the serial. A reader skips a cell
 * whose serial is not the expected one both before and after it reads.
 */

import { latin1, latin1Bytes } from "../base/bytes.ts";
import type { Clock } from "../env/env.ts";
import { fence, isStill } from "../env/memory-order.ts";

/** `cells` is a power of two, `textBytes` a multiple of 8. A longer text is cut. */
export type RingShape = { readonly cells: number; readonly textBytes: number };
export type Note = {
  readonly id: number;
  readonly unixMs: number;
  readonly value: number;
  readonly text: string;
};

export const EVENT_RING: RingShape = { cells: 256, textBytes: 232 };
export const KEY_SAMPLE_RING: RingShape = { cells: 2048, textBytes: 104 };
/** An event's value is its index in this list. */
export const EVENT_LEVELS: readonly string[] = ["notice", "warning"];

const CELLS_AT = 64;
const TEXT_AT = 24;

export function noteRingBytes({ cells, textBytes }: RingShape): number {
  return CELLS_AT + cells * (TEXT_AT + textBytes);
}

export class NoteRing {
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  readonly #bytes: Uint8Array;
  readonly #shape: RingShape;

  constructor(buffer: SharedArrayBuffer, shape: RingShape) {
    this.#words = new Int32Array(buffer);
    this.#doubles = new Float64Array(buffer);
    this.#bytes = new Uint8Array(buffer);
    this.#shape = shape;
  }

  #cellOf(serial: number): number {
    return CELLS_AT + (serial & (this.#shape.cells - 1)) * (TEXT_AT + this.#shape.textBytes);
  }

  startAt(count: number): void {
    this.#words[0] = count;
  }

  #nextSerial(): number {
    return (Atomics.add(this.#words, 0, 1) + 1) | 0;
  }

  add(unixMs: number, value: number, source: Uint8Array, start: number, end: number): void {
    // 0 marks a cell that is being written.
    const serial = this.#nextSerial() || this.#nextSerial();
    const at = this.#cellOf(serial);
    const length = Math.min(end - start, this.#shape.textBytes);
    Atomics.store(this.#words, at >> 2, 0);
    fence();
    this.#words[(at >> 2) + 1] = length;
    this.#doubles[(at >> 3) + 1] = unixMs;
    this.#doubles[(at >> 3) + 2] = value;
    for (let i = 0; i < length; i++) this.#bytes[at + TEXT_AT + i] = source[start + i]!;
    Atomics.store(this.#words, at >> 2, serial);
  }

  /** Newest first. */
  notes(): Note[] {
    const notes: Note[] = [];
    const newest = Atomics.load(this.#words, 0);
    for (let age = 0; age < this.#shape.cells; age++) {
      const serial = (newest - age) | 0;
      const at = this.#cellOf(serial);
      if (serial === 0 || Atomics.load(this.#words, at >> 2) !== serial) continue;
      const text = latin1(this.#bytes, at + TEXT_AT, at + TEXT_AT + this.#words[(at >> 2) + 1]!);
      const note = {
        id: serial >>> 0,
        unixMs: this.#doubles[(at >> 3) + 1]!,
        value: this.#doubles[(at >> 3) + 2]!,
        text,
      };
      if (isStill(this.#words, at >> 2, serial)) notes.push(note);
    }
    return notes;
  }

  /** Advances the serial by a full lap, which invalidates every cell. */
  clear(): void {
    Atomics.add(this.#words, 0, this.#shape.cells);
  }
}

type Log = (level: string, text: string) => void;

/** Returns a log that also keeps its notices and warnings as events, whatever `loglevel` says. */
export function keepingEvents(log: Log, events: NoteRing, clock: Clock): Log {
  return (level, text) => {
    const rank = EVENT_LEVELS.indexOf(level);
    if (rank >= 0)
      events.add(Math.floor(clock.unixUsec() / 1000), rank, latin1Bytes(text), 0, text.length);
    log(level, text);
  };
}
