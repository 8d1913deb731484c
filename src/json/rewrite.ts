/** Makes a new document from an old one by editing some of its values. */
import type { ByteRange } from "../base/byte-range.ts";
import { latin1 } from "../base/bytes.ts";
import { refuse } from "../base/refuse.ts";
import { JSON_DEPTH_MAX } from "../limits.ts";
import { OPEN_ARRAY } from "./characters.ts";
import { MISMATCH } from "./mismatches.ts";
import {
  depthOf,
  elementAt,
  firstChild,
  memberAt,
  NONE,
  nameOf,
  nextChild,
  valueAt,
  valueEnd,
} from "./read.ts";
import { TextBuffer } from "./text-buffer.ts";
import { claimOffsets, ITEM_COST, type WorkBudget } from "./work-budget.ts";

/** Returns the new value, or null to leave it. `match` is an index into the matches. */
export type Edit = (value: ByteRange, match: number) => ByteRange | null;

const SPARE_BYTES = 64;

/**
 * Edits inner matches before the ones around them, and a repeated match again. Returns null if no
 * edit returned a value.
 */
export function rewrite(
  doc: ByteRange,
  matches: readonly number[],
  budget: WorkBudget,
  edit: Edit,
): ByteRange | null {
  claimOffsets(matches.length);
  const order = matches.map((_, i) => i).sort((a, b) => matches[a]! - matches[b]!);
  let next = 0;
  const nextOffset = (): number => (next < order.length ? matches[order[next]!]! : doc.end);
  const visit = (value: ByteRange): ByteRange | null => {
    const first = next;
    while (nextOffset() === value.start) next++;
    const last = next;
    let output: TextBuffer | null = null;
    let copied = value.start;
    while (nextOffset() < value.end) {
      const inner = valueAt(doc, nextOffset());
      const edited = visit(inner);
      if (edited === null) continue;
      output ??= new TextBuffer(value.end - value.start + SPARE_BYTES);
      output.copy(doc.source, copied, inner.start);
      output.copy(edited.source, edited.start, edited.end);
      copied = inner.end;
    }
    output?.copy(doc.source, copied, value.end);
    budget.spend(output?.end ?? 0);
    let result: ByteRange | null = output;
    for (let i = first; i < last; i++) {
      const current: ByteRange = result ?? value;
      budget.spend(ITEM_COST + current.end - current.start);
      result = edit(current, order[i]!) ?? result;
      if (result !== null) budget.spend(result.end - result.start);
    }
    return result;
  };
  return visit(doc);
}

/** Refuses a document that has become too deep by taking in `added`. */
export function checkDepth(doc: ByteRange | null, added: ByteRange): void {
  if (doc !== null && depthOf(added) > 0 && depthOf(doc) > JSON_DEPTH_MAX) refuse(MISMATCH.tooDeep);
}

/** The value of `to` at the same names and indexes as `at` in `from`; or NONE. */
export function relocate(from: ByteRange, at: number, to: ByteRange, budget: WorkBudget): number {
  if (from === to) return at;
  let twin = to.start;
  for (let parent = from.start; parent !== at && twin !== NONE;) {
    if (from.source[parent] !== to.source[twin]) return NONE;
    budget.spend(valueEnd(from, parent) - parent + valueEnd(to, twin) - twin);
    let child = firstChild(from, parent);
    let index = 0;
    for (; valueEnd(from, child) <= at; index++) child = nextChild(from, parent, child);
    twin =
      from.source[parent] === OPEN_ARRAY
        ? elementAt(to, twin, index)
        : memberAt(to, twin, latin1(from.source, nameOf(from, child), child - 1));
    parent = child;
  }
  return twin;
}
