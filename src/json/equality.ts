import type { ByteRange } from "../base/byte-range.ts";
import { equalBytes } from "../base/bytes.ts";
import { OPEN_OBJECT, opens } from "./characters.ts";
import { firstChild, membersAt, NONE, nextChild, valueEnd } from "./read.ts";
import { ITEM_COST, type WorkBudget } from "./work-budget.ts";

/** True if two values differ at most in the order of members. So 1 is not 1.0. */
export function isSameValue(
  docA: ByteRange,
  a: number,
  docB: ByteRange,
  b: number,
  budget: WorkBudget,
): boolean {
  const first = docA.source[a]!;
  if (first !== docB.source[b]) return false;
  const endA = valueEnd(docA, a);
  const endB = valueEnd(docB, b);
  budget.spend(endA - a + (b === docB.start ? 0 : endB - b));
  if (endA - a !== endB - b) return false;
  if (equalBytes(docA.source, a, endA, docB.source, b, endB)) return true;
  if (!opens(first)) return false;
  if (first === OPEN_OBJECT) {
    const others = membersAt(docB, b);
    const members = membersAt(docA, a);
    budget.spend(ITEM_COST * (members.size + others.size));
    for (const [name, at] of members) {
      const other = others.get(name);
      if (other === undefined || !isSameValue(docA, at, docB, other, budget)) return false;
    }
    return true;
  }
  let other = firstChild(docB, b);
  for (let at = firstChild(docA, a); at !== NONE; at = nextChild(docA, a, at)) {
    if (other === NONE || !isSameValue(docA, at, docB, other, budget)) return false;
    other = nextChild(docB, b, other);
  }
  return true;
}
