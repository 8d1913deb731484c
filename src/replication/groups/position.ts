/**
 * How far a member's data goes. `generation` is the epoch of the owner whose history the data
 * belongs to, 0 for none; offsets compare only within one generation.
 */
export type Position = { readonly generation: number; readonly offset: number };

export const NOTHING: Position = { generation: 0, offset: 0 };

/** Positive if `a` has more than `b`. */
export function comparePositions(a: Position, b: Position): number {
  return a.generation - b.generation || a.offset - b.offset;
}
