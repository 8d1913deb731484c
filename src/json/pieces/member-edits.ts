/** Merges into and removes from an object in pieces, without reading its other members. */
import type { ByteRange } from "../../base/byte-range.ts";
import { patched } from "../assign.ts";
import { closes, LETTER_N, OPEN_OBJECT } from "../characters.ts";
import { MemberList, membersOf } from "../member-list.ts";
import { NONE } from "../read.ts";
import type { Part } from "../text-buffer.ts";
import type { Outline } from "./outline.ts";
import type { SpliceList } from "./splice-list.ts";

/** The JSON text of a name, and a merge patch for its value or null to remove it. */
export type MemberEdit = readonly [name: string, patch: ByteRange | null];

/** A member's entry and value in the document, or NONE for a new one. */
type Member = { readonly entry: number; readonly at: number; readonly patch: ByteRange | null };

/** RFC 7396, on the value at `at`, which is inside `depth` containers. */
export function mergeAt(
  outline: Outline,
  at: number,
  depth: number,
  patch: ByteRange,
  to: SpliceList,
): void {
  const { budget } = outline;
  if (patch.source[patch.start] !== OPEN_OBJECT || outline.byteAt(at) !== OPEN_OBJECT) {
    to.replace(at, depth, patched(undefined, patch, budget));
    return;
  }
  const edits = membersOf(patch, budget).members.map(
    ({ name, value }): MemberEdit => [name, value.source[value.start] === LETTER_N ? null : value],
  );
  if (!outline.isWorthLookups(edits.length, [at]))
    to.replace(at, depth, patched(outline.valueAt(at), patch, budget));
  else editMembers(outline, at, depth, edits, to);
}

/** The entries that edits can change: the named ones, and the last ones, which fill the gaps. */
function affectedEntries(outline: Outline, object: number, edits: readonly MemberEdit[]): number[] {
  const entries = new Set<number>();
  let removals = 0;
  for (const [name, patch] of edits) {
    const entry = outline.entryNamed(object, name);
    if (entry === NONE) continue;
    entries.add(entry);
    if (patch === null) removals++;
  }
  let last = removals === 0 ? NONE : outline.entryAt(object, outline.countOf(object) - removals);
  for (; last !== NONE; last = outline.entryAfter(last, 1)) entries.add(last);
  return [...entries].sort((a, b) => a - b);
}

/** Applies edits of distinct names, in their order. */
export function editMembers(
  outline: Outline,
  object: number,
  depth: number,
  edits: readonly MemberEdit[],
  to: SpliceList,
): void {
  const list = new MemberList<Member>();
  for (const entry of affectedEntries(outline, object, edits)) {
    const name = outline.nameAt(entry);
    list.set(name, { entry, at: entry + name.length + 1, patch: null });
  }
  const before = list.members.map(({ value }) => value);
  for (const [name, patch] of edits) {
    if (patch === null) list.remove(name);
    else list.set(name, { entry: NONE, at: NONE, ...list.get(name), patch });
  }
  const appended: Part[] = [];
  for (const [i, { name, value }] of list.members.entries()) {
    const old = before[i];
    if (old?.entry === value.entry) {
      if (value.patch !== null) mergeAt(outline, value.at, depth + 1, value.patch, to);
      continue;
    }
    const moved = value.at === NONE ? undefined : outline.valueAt(value.at);
    const text = value.patch === null ? moved! : patched(moved, value.patch, outline.budget);
    if (old !== undefined) to.add(old.entry, outline.endOf(old.at), depth + 1, [name, ":", text]);
    else appended.push(i === 0 && closes(outline.byteAt(object + 1)) ? "" : ",", name, ":", text);
  }
  if (list.members.length === before.length) return;
  const close = outline.endOf(object) - 1;
  const firstGone = before[list.members.length];
  if (firstGone === undefined) to.add(close, close, depth + 1, appended);
  else to.add(Math.max(firstGone.entry - 1, object + 1), close, 0, []);
}
