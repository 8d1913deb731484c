/** The journal's turns that are read and not yet committed, oldest first. */

/** A power of two. When the queue is full, further turns are merged into the last one. */
const TURNS_MAX = 4096;

class Turn {
  /** The position in the journal buffer after the turn's entries, and the log's end there. */
  place = 0;
  offset = 0;
  /**
   * How many notes the file must have before the turn can commit. A replica's own writes are stored
   * as notes.
   */
  notes = 0;
}

/** A circular queue that reuses its entries. */
export class PendingTurns {
  length = 0;
  private readonly turns: Turn[] = [];
  private first = 0;

  push(place: number, offset: number, notes: number): void {
    if (this.length === 0) this.first = 0;
    if (this.length < TURNS_MAX) this.length++;
    const at = (this.first + this.length - 1) & (TURNS_MAX - 1);
    if (at === this.turns.length) this.turns.push(new Turn());
    const turn = this.turns[at]!;
    turn.place = place;
    turn.offset = offset;
    turn.notes = notes;
  }

  /**
   * Removes the turns that `offset` and `notes` cover. Returns the last turn removed, or null. The
   * result is valid until the next `push`.
   */
  takeUpTo(offset: number, notes: number): Readonly<Turn> | null {
    let last: Turn | null = null;
    for (; this.length > 0; this.length--) {
      const turn = this.turns[this.first]!;
      if (turn.offset > offset || turn.notes > notes) break;
      last = turn;
      this.first = (this.first + 1) & (TURNS_MAX - 1);
    }
    return last;
  }

  forgetNotes(): void {
    for (const turn of this.turns) turn.notes = 0;
  }

  clear(): void {
    this.length = 0;
  }
}
