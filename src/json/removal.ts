import type { ByteRange } from "../base/byte-range.ts";
import { OPEN_OBJECT } from "./characters.ts";
import { MemberList } from "./member-list.ts";
import { firstChild, NONE, nextChild, valueAt } from "./read.ts";
import { orReason } from "./refuse.ts";
import { TextBuffer } from "./text-buffer.ts";
import type { WorkBudget } from "./work-budget.ts";

/** `doc` is null if the root was removed. `count` leaves out values inside removed ones. */
export type Removal = { readonly doc: ByteRange | null; readonly count: number };

export function removeMatches(
  doc: ByteRange,
  matches: readonly number[],
  budget: WorkBudget,
): Removal | string {
  const offsets = matches.toSorted((a, b) => a - b);
  let next = 0;
  let count = 0;
  const visit = (value: ByteRange): ByteRange | null => {
    while (next < offsets.length && offsets[next]! < value.start) next++;
    if (next === offsets.length || offsets[next]! >= value.end) return value;
    if (offsets[next] !== value.start)
      return doc.source[value.start] === OPEN_OBJECT ? visitObject(value) : visitArray(value);
    count++;
    return null;
  };
  const visitObject = (object: ByteRange): ByteRange => {
    const list = new MemberList(object, budget);
    const removed: string[] = [];
    for (const member of list.members) {
      const kept = visit(member.value);
      if (kept === null) removed.push(member.name.slice(1, -1));
      else member.value = kept;
    }
    // Redis removes in the order of the names, which decides the order of the other members.
    for (const name of removed.sort()) list.remove(`"${name}"`);
    return list.text();
  };
  const visitArray = ({ start, end }: ByteRange): ByteRange => {
    budget.spend(end - start);
    const output = new TextBuffer(end - start);
    output.add("[");
    for (let at = firstChild(doc, start); at !== NONE; at = nextChild(doc, start, at)) {
      const kept = visit(valueAt(doc, at));
      if (kept === null) continue;
      if (output.end > 1) output.add(",");
      output.copy(kept.source, kept.start, kept.end);
    }
    output.add("]");
    return output;
  };
  return orReason(() => ({ doc: visit(doc), count }));
}
