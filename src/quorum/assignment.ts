/**
 * Which member should write a scope: the one that `scopes` names, unless MOVE-SCOPE has named
 * another. Members repeat the last move with their heartbeats, and the highest epoch wins. This is
 * only a preference: elections alone give the right to write.
 */
import type { ListedSeat } from "../config/roster.ts";
import type { Done } from "../env/disk.ts";
import type { Move } from "./message.ts";
import type { SeatFile } from "./seat-file.ts";

/** A record of `scopes.meta`; `listed` is the writer that `scopes` named when it was written. */
export type SavedMove = Move & { readonly listed: string };

const NO_MOVE: Move = { epoch: 0, writer: "", from: "" };

/** Why a member must not start: `scopes` was changed against a move. */
export function contradiction(seat: ListedSeat, file: SeatFile<SavedMove>): string | null {
  const saved = file.get(seat.prefix);
  if (saved === null || saved.writer === "" || seat.writer === "") return null;
  if (seat.writer === saved.listed || seat.writer === saved.writer) return null;
  return (
    `scope ${seat.prefix} moved to ${saved.writer} at epoch ${saved.epoch} but the file says ` +
    `${seat.writer}: name ${saved.writer}, or run SCOPE FORGET`
  );
}

export class Assignment {
  move: Move;
  private readonly seat: ListedSeat;
  private readonly file: SeatFile<SavedMove>;

  constructor(seat: ListedSeat, file: SeatFile<SavedMove>, ids: readonly string[]) {
    this.seat = seat;
    this.file = file;
    this.move = (seat.writer === "" ? null : file.get(seat.prefix)) ?? NO_MOVE;
    // A scope whose writer was taken off the list returns to the configured one.
    if (!ids.includes(this.move.writer)) this.move = { ...this.move, writer: "" };
    // The configuration has caught up with the move: a later change of it must count again.
    if (this.move.writer !== "" && this.move.writer === seat.writer) this.save(this.move, () => {});
  }

  get writer(): string {
    return this.move.writer || this.seat.writer;
  }

  /** A scope that moves to its fallback gets its configured writer as the fallback. */
  get fallback(): string {
    return this.writer === this.seat.fallback ? this.seat.writer : this.seat.fallback;
  }

  heard(move: Move): void {
    if (!this.isNewer(move)) return;
    this.move = move;
    this.save(move, () => {});
  }

  /** Takes effect, and spreads, only once it is durable. */
  change(wanted: Move, done: Done): void {
    const move = { ...wanted, epoch: Math.max(wanted.epoch, this.move.epoch + 1) };
    this.save(move, (error) => {
      if (error === null && this.isNewer(move)) this.move = move;
      else this.save(this.move, () => {});
      done(error);
    });
  }

  private isNewer({ epoch, writer }: Move): boolean {
    return epoch > this.move.epoch || (epoch === this.move.epoch && writer > this.move.writer);
  }

  private save({ epoch, from, writer }: Move, done: Done): void {
    const { prefix, writer: listed } = this.seat;
    this.file.set(prefix, { epoch, writer: writer === listed ? "" : writer, from, listed }, done);
  }
}
