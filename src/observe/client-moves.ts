/**
 * Decides which thread has a client that is moving. The first word of the client's row holds its
 * thread + 1 and, during a move, an offer above that: the destination and a count of the row's
 * offers. One compare-and-swap ends an offer: the destination takes it, or any thread calls it off.
 *
 * A ticket names the row and the offer. It travels with the descriptor, and is worthless once the
 * offer has ended.
 */

export const THREAD_BITS = 0xff;
const OFFER_SHIFT = 8;
const COUNT_SHIFT = 7;
const DESTINATION_BITS = 0x7f;
const COUNTS = 0xffff;
const OFFERS: number = 2 ** 23;

/** Word offsets from `MOVE_WORD`. The count persists when a row is reused. */
const COUNT = 0;
const PINNED = 1;

export function rowOfTicket(ticket: number): number {
  return Math.floor(ticket / OFFERS);
}

export function destinationOf(ticket: number): number {
  return (ticket % OFFERS) & DESTINATION_BITS;
}

export class ClientMoves {
  private readonly i32: Int32Array;
  private readonly wordOf: (row: number) => number;
  private readonly moveWord: number;

  /** `moveWord` is the offset of the two words that this class uses in each row. */
  constructor(i32: Int32Array, wordOf: (row: number) => number, moveWord: number) {
    this.i32 = i32;
    this.wordOf = wordOf;
    this.moveWord = moveWord;
  }

  /** The row has a new client. */
  unpin(row: number): void {
    this.i32[this.wordOf(row) + this.moveWord + PINNED] = 0;
  }

  /** From now on the client stays on its thread. Any thread may call this. */
  pin(row: number): void {
    const at = this.wordOf(row);
    Atomics.store(this.i32, at + this.moveWord + PINNED, 1);
    const word = Atomics.load(this.i32, at);
    Atomics.compareExchange(this.i32, at, word, word & THREAD_BITS);
  }

  isPinned(row: number): boolean {
    return Atomics.load(this.i32, this.wordOf(row) + this.moveWord + PINNED) !== 0;
  }

  /** Call on the client's thread, which must not touch the row until the offer ends. */
  offer(row: number, destination: number): number {
    const { i32 } = this;
    const at = this.wordOf(row);
    const own = at + this.moveWord;
    const count = (i32[own + COUNT]! % COUNTS) + 1;
    i32[own + COUNT] = count;
    const offer = (count << COUNT_SHIFT) | destination;
    Atomics.or(i32, at, offer << OFFER_SHIFT);
    const ticket = row * OFFERS + offer;
    // `pin` sets its flag and then checks for an offer, so at least one side detects a race.
    if (this.isPinned(row)) this.callOff(ticket);
    return ticket;
  }

  /** The thread that has made this offer; -1 once it has ended. */
  sourceOf(ticket: number): number {
    const word = Atomics.load(this.i32, this.wordOf(rowOfTicket(ticket)));
    return word >>> OFFER_SHIFT === ticket % OFFERS ? (word & THREAD_BITS) - 1 : -1;
  }

  /** Gives the client to the destination. False if the offer has ended. */
  take(ticket: number): boolean {
    return this.end(ticket, destinationOf(ticket));
  }

  /** Leaves the client with its thread, unless the offer has ended. */
  callOff(ticket: number): void {
    this.end(ticket, this.sourceOf(ticket));
  }

  private end(ticket: number, thread: number): boolean {
    const source = this.sourceOf(ticket);
    if (source < 0) return false;
    const word = ((ticket % OFFERS) << OFFER_SHIFT) | (source + 1);
    const at = this.wordOf(rowOfTicket(ticket));
    return Atomics.compareExchange(this.i32, at, word, thread + 1) === word;
  }
}
