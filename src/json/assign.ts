/** Sets and merges values at a path. */
import type { ByteRange } from "../base/byte-range.ts";
import { orReason, orRefuse, refuse } from "../base/refuse.ts";
import { LETTER_N, OPEN_OBJECT } from "./characters.ts";
import { membersOf, objectText } from "./member-list.ts";
import { MISMATCH } from "./mismatches.ts";
import type { Path, Step } from "./path.ts";
import { isEmpty, memberAt, NONE, valueEnd } from "./read.ts";
import { checkDepth, relocate, rewrite } from "./rewrite.ts";
import { select } from "./select.ts";
import { spliced } from "./text-buffer.ts";
import { claimOffsets, type WorkBudget } from "./work-budget.ts";

export type Condition = "always" | "NX" | "XX";

/** The values of `doc` to replace; or, with `newName`, the object that gets a member. */
export type Targets = {
  readonly doc: ByteRange;
  readonly matches: readonly number[];
  readonly newName: string | null;
};

function isSingular(step: Step): boolean {
  return step.kind === "names"
    ? step.names.length === 1
    : step.kind === "indexes" && step.indexes.length === 1;
}

/** The member that a write adds if it may not replace; null if that exists. Refuses other paths. */
export function nameToAdd({ steps }: Path, exists: boolean): string | null {
  if (!steps.every(isSingular)) refuse(MISMATCH.notSingular);
  if (exists) return null;
  const last = steps.at(-1)!;
  return last.kind === "names" ? last.names[0]! : refuse(MISMATCH.noElement);
}

export function findTargets(
  doc: ByteRange,
  path: Path,
  condition: Condition,
  budget: WorkBudget,
): Targets | string {
  const matches = select(path, doc, budget);
  if (typeof matches === "string") return matches;
  if (condition === "XX" || (condition === "always" && matches.length > 0))
    return { doc, matches, newName: null };
  return orReason(() => {
    const newName = nameToAdd(path, matches.length > 0);
    if (newName === null) return { doc, matches: [], newName };
    const parents = orRefuse(select({ steps: path.steps.slice(0, -1) }, doc, budget));
    return { doc, matches: parents, newName };
  });
}

function relocated(
  from: ByteRange,
  matches: readonly number[],
  to: ByteRange,
  budget: WorkBudget,
): number[] {
  claimOffsets(matches.length);
  return matches.map((at) => relocate(from, at, to, budget)).filter((at) => at !== NONE);
}

/** Returns null if nothing was set. The targets may be those of an earlier version of `doc`. */
export function assign(
  doc: ByteRange,
  targets: Targets,
  value: ByteRange,
  budget: WorkBudget,
): ByteRange | null | string {
  const { newName } = targets;
  return orReason(() => {
    const result = rewrite(
      doc,
      relocated(targets.doc, targets.matches, doc, budget),
      budget,
      (old) => {
        if (newName === null) return value;
        if (old.source[old.start] !== OPEN_OBJECT || memberAt(old, old.start, newName) !== NONE)
          return null;
        return spliced(old, old.end - 1, old.end - 1, isEmpty(old) ? "" : ",", newName, ":", value);
      },
    );
    checkDepth(result, value);
    return result;
  });
}

/** RFC 7396. */
export function patched(
  old: ByteRange | undefined,
  patch: ByteRange,
  budget: WorkBudget,
): ByteRange {
  if (patch.source[patch.start] !== OPEN_OBJECT) return patch;
  const list = membersOf(old, budget);
  for (const { name, value } of membersOf(patch, budget).members) {
    if (value.source[value.start] === LETTER_N) list.remove(name);
    else list.set(name, patched(list.get(name), value, budget));
  }
  return objectText(list);
}

/** Like `assign`, with a patch. Redis: outer matches go first, and a new member keeps nulls. */
export function merge(
  doc: ByteRange,
  targets: Targets,
  patch: ByteRange,
  budget: WorkBudget,
): ByteRange | null | string {
  if (targets.newName !== null || targets.matches.length === 0)
    return assign(doc, targets, patch, budget);
  return orReason(() => {
    let result = doc;
    for (let left = targets.matches; left.length > 0;) {
      const outer: number[] = [];
      const inner: number[] = [];
      let end = 0;
      claimOffsets(left.length);
      for (const at of left.toSorted((a, b) => a - b)) {
        if (at === outer.at(-1)) continue;
        (at < end ? inner : outer).push(at);
        if (at >= end) end = valueEnd(result, at);
      }
      const before = result;
      result = rewrite(before, outer, budget, (old) => patched(old, patch, budget))!;
      left = relocated(before, inner, result, budget);
    }
    checkDepth(result, patch);
    return result;
  });
}
