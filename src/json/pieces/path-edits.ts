/**
 * The splices that commands make to a document in pieces, with the results that `operate`,
 * `assign`, `merge` and `removeMatches` give on its text. Nothing is changed here; null means no
 * change.
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { orReason, orRefuse } from "../../base/refuse.ts";
import { assign, type Condition, merge, nameToAdd } from "../assign.ts";
import { COMMA, closes, OPEN_ARRAY, OPEN_OBJECT } from "../characters.ts";
import { type ArrayView, type Operation, operate } from "../operations.ts";
import type { Path } from "../path.ts";
import { textAt } from "../read.ts";
import { inRemovalOrder, removeMatches } from "../removal.ts";
import type { Splice } from "../splices.ts";
import { claimItems, claimOffsets } from "../work-budget.ts";
import { focusOn, matchesIn, type Place } from "./focus.ts";
import { editMembers, type MemberEdit, mergeAt } from "./member-edits.ts";
import type { Outline } from "./outline.ts";
import { SpliceList } from "./splice-list.ts";

function arrayAt(outline: Outline, start: number): ArrayView {
  return {
    start,
    end: outline.endOf(start),
    count: outline.countOf(start),
    elementAt: (index) => outline.entryAt(start, index),
    endOf: (element) => outline.endOf(element),
    textAt(element) {
      const value = outline.valueAt(element);
      return textAt(value, value.start);
    },
  };
}

export function operateOnPieces<Result>(
  outline: Outline,
  path: Path,
  operation: Operation<Result>,
): { doc: Splice[] | null; results: readonly (Result | undefined)[] } | string {
  return orReason(() => {
    const focus = focusOn(outline, path.steps, "write");
    const { depth, places } = focus;
    const list = new SpliceList(outline, operation.added);
    const { editArray } = operation;
    const found =
      editArray !== undefined && focus.steps.length === 0 ? null : matchesIn(outline, focus);
    claimItems(places.length);
    const results: (readonly (Result | undefined)[])[] = places.map(() => [undefined]);
    // The first match in the text that fails decides the error.
    for (const n of places.map((_, i) => i).sort((a, b) => places[a]!.at - places[b]!.at)) {
      const { at } = places[n]!;
      if (found !== null) {
        const { doc, matches } = found[n]!;
        const outcome = orRefuse(operate(doc, matches, operation, outline.budget));
        if (outcome.doc !== null) list.add(at, at + doc.end - doc.start, depth, [outcome.doc]);
        results[n] = outcome.results;
      } else if (outline.byteAt(at) === OPEN_ARRAY) {
        const [splices, result] = editArray!(arrayAt(outline, at));
        for (const { from, to, parts } of splices) list.add(from, to, depth + 1, parts);
        results[n] = [result];
      }
    }
    return {
      doc: list.isEmpty ? null : list.finish(),
      results: results.length === 1 ? results[0]! : results.flat(),
    };
  });
}

/** JSON.SET, or with `isMerge` JSON.MERGE. */
export function assignInPieces(
  outline: Outline,
  path: Path,
  condition: Condition,
  value: ByteRange,
  isMerge: boolean,
): Splice[] | null | string {
  return orReason(() => {
    const focus = focusOn(outline, path.steps, "write");
    const { depth, places } = focus;
    const list = new SpliceList(outline, value);
    const found = focus.steps.length === 0 ? null : matchesIn(outline, focus);
    const exists = found?.some(({ matches }) => matches.length > 0) ?? places.length > 0;
    if (condition === "NX" || (condition === "always" && !exists)) {
      const name = nameToAdd(path, exists);
      if (name === null) return null;
      const parents = focusOn(outline, path.steps.slice(0, -1), "write");
      const object = parents.places[0]?.at;
      if (object === undefined || outline.byteAt(object) !== OPEN_OBJECT) return null;
      const close = outline.endOf(object) - 1;
      list.add(close, close, parents.depth + 1, [close > object + 1 ? "," : "", name, ":", value]);
      return list.finish();
    }
    for (const [n, { at }] of places.entries()) {
      if (found !== null) {
        const { doc, matches } = found[n]!;
        const targets = { doc, matches, newName: null };
        const text = orRefuse((isMerge ? merge : assign)(doc, targets, value, outline.budget));
        if (text !== null) list.add(at, at + doc.end - doc.start, depth, [text]);
      } else if (isMerge) {
        mergeAt(outline, at, depth, value, list);
      } else {
        list.replace(at, depth, value);
      }
    }
    return exists ? list.finish() : null;
  });
}

/** Removes each run of adjacent elements with one of the commas beside it. */
function removeElements(outline: Outline, places: readonly Place[], list: SpliceList): void {
  claimOffsets(places.length);
  const starts = places.map(({ at }) => at).sort((a, b) => a - b);
  for (let i = 0; i < starts.length;) {
    const from = starts[i]!;
    let to = outline.endOf(starts[i++]!);
    while (starts[i] === to + 1) to = outline.endOf(starts[i++]!);
    if (!closes(outline.byteAt(to))) list.add(from, to + 1, 0, []);
    else list.add(outline.byteAt(from - 1) === COMMA ? from - 1 : from, to, 0, []);
  }
}

function removePlaces(outline: Outline, places: readonly Place[], list: SpliceList): void {
  // The places of one parent are adjacent in the order of the matches.
  for (let first = 0, end = 0; first < places.length; first = end) {
    const { parent } = places[first]!;
    while (places[end]?.parent === parent) end++;
    const children = places.slice(first, end);
    if (outline.byteAt(parent) === OPEN_ARRAY) {
      removeElements(outline, children, list);
    } else {
      const names = inRemovalOrder(children.map(({ entry }) => outline.nameAt(entry)));
      const edits = names.map((name): MemberEdit => [name, null]);
      editMembers(outline, parent, 0, edits, list);
    }
  }
}

/** The path must have a step. */
export function removeFromPieces(
  outline: Outline,
  path: Path,
): { doc: Splice[]; count: number } | string {
  return orReason(() => {
    const focus = focusOn(outline, path.steps, "write");
    const list = new SpliceList(outline);
    if (focus.steps.length === 0) {
      removePlaces(outline, focus.places, list);
      return { doc: list.finish(), count: focus.places.length };
    }
    let count = 0;
    for (const [n, { doc, matches }] of matchesIn(outline, focus).entries()) {
      const removal = orRefuse(removeMatches(doc, matches, outline.budget));
      if (removal.count > 0) list.replace(focus.places[n]!.at, 0, removal.doc!);
      count += removal.count;
    }
    return { doc: list.finish(), count };
  });
}
