/** Turns splices of a document's text into replacements of its pieces. */
import type { ByteRange } from "../../base/byte-range.ts";
import { growthOf, type Splice, withSplices } from "../splices.ts";
import { cut, type Piece } from "./cut.ts";
import { type PieceTable, replacementBytes } from "./piece-table.ts";

/** New pieces, in `text`, for those from `first` to `end` (excluded). */
export type Patch = {
  readonly first: number;
  readonly end: number;
  readonly text: ByteRange;
  readonly pieces: readonly Piece[];
};

type Group = { readonly first: number; end: number; readonly splices: Splice[] };

/**
 * A text is cut anew when it has grown or shrunk by this factor, which keeps memory in proportion.
 */
const DRIFT_MAX = 1.5;
/** Likewise when its pieces have become this many times too small. */
const FRAGMENTATION_MAX = 4;

/** Splices that share a piece belong to one group. */
function groupsOf(table: PieceTable, splices: readonly Splice[]): Group[] {
  const groups: Group[] = [];
  for (const splice of splices) {
    const first = table.pieceAt(splice.from);
    const end = (splice.to > splice.from ? table.pieceAt(splice.to - 1) : first) + 1;
    const last = groups.at(-1);
    if (last === undefined || first >= last.end) {
      groups.push({ first, end, splices: [splice] });
    } else {
      last.end = Math.max(last.end, end);
      last.splices.push(splice);
    }
  }
  return groups;
}

/** Changes nothing. Returns null if it is better to cut the whole new text. */
export function patchesFor(table: PieceTable, splices: readonly Splice[]): Patch[] | null {
  const { cutLength, pieceBytes } = table;
  const growth = growthOf(splices);
  const length = table.length + growth;
  if (length > DRIFT_MAX * cutLength || DRIFT_MAX * length < cutLength) return null;
  if (table.count * pieceBytes > FRAGMENTATION_MAX * length) return null;
  const groups = groupsOf(table, splices);
  let written = growth;
  for (const { first, end } of groups) written += table.offsetOf(end) - table.offsetOf(first);
  if (2 * written > length) return null;
  return groups.map(({ first, end, splices: own }) => {
    const offset = table.offsetOf(first);
    const text = withSplices(table.slice(offset, table.offsetOf(end)), own, offset);
    return { first, end, text, pieces: cut(text, table.depthOf(first), pieceBytes) };
  });
}

/** The free bytes that `applyPatches` needs. */
export function patchBytes(patches: readonly Patch[]): number {
  let bytes = 0;
  for (const { pieces } of patches) bytes += replacementBytes(pieces);
  return bytes;
}

export function applyPatches(table: PieceTable, patches: readonly Patch[]): void {
  for (let i = patches.length - 1; i >= 0; i--) {
    const { first, end, text, pieces } = patches[i]!;
    table.replace(first, end, text.source, pieces);
  }
}
