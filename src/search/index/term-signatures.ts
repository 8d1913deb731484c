/**
 * Finds the terms that may contain a text. A *signature* has one of 32 bits set for each pair of
 * adjacent bytes, so a search for an infix or a suffix reads only the terms that have all its bits.
 * A shard keeps the signatures of its terms in one array, bit-sliced: one word tests 32 terms.
 *
 *   group   for each bit of a signature, a word with that bit of 32 terms; then those terms
 */

import { SPACE_BYTES } from "../text/terms.ts";
import { type IndexMemory, T_PLACE, X_SIGNATURES, X_TERMS } from "./index-memory.ts";
import { RowArray } from "./row-arrays.ts";

const BITS = 32;
const GROUP_WORDS = 2 * BITS;

export const SIGNATURE_GROUPS: RowArray = new RowArray(X_SIGNATURES, GROUP_WORDS);

/** Of the text from `start` on. 0 if that is shorter than two bytes. */
export function signatureOf(text: string, start: number): number {
  let signature = 0;
  for (let i = start + 1; i < text.length; i++) {
    const pair = (text.charCodeAt(i - 1) << 8) | text.charCodeAt(i);
    signature |= 1 << (Math.imul(pair, 0x9e3779b1) >>> 27);
  }
  return signature;
}

function termCount(memory: IndexMemory, head: number): number {
  return memory.rows.table.count(memory.word(head, X_TERMS));
}

/** Sets the bits of a free place, or clears those of the term that has it. */
function toggle(
  memory: IndexMemory,
  block: number,
  place: number,
  term: number,
  name: string,
): void {
  const cells = memory.cells(block);
  const group = SIGNATURE_GROUPS.cellOf(block, place >> 5);
  for (let bits = signatureOf(name, SPACE_BYTES); bits !== 0; bits &= bits - 1)
    cells[group + 31 - Math.clz32(bits & -bits)]! ^= 1 << place;
  cells[group + BITS + (place & 31)] = term;
  memory.setTermWord(term, T_PLACE, place);
}

/** The term has just entered the table of terms. False when memory is out. */
export function addSignature(
  memory: IndexMemory,
  shard: number,
  head: number,
  term: number,
  name: string,
): boolean {
  const place = termCount(memory, head) - 1;
  const isNewGroup = place % BITS === 0;
  if (isNewGroup && !SIGNATURE_GROUPS.push(memory, shard, head)) return false;
  const block = SIGNATURE_GROUPS.block(memory, head);
  const group = SIGNATURE_GROUPS.cellOf(block, place >> 5);
  if (isNewGroup) memory.cells(block).fill(0, group, group + BITS);
  toggle(memory, block, place, term, name);
  return true;
}

/** The term is about to leave the table of terms. The last term takes its place. */
export function removeSignature(
  memory: IndexMemory,
  shard: number,
  head: number,
  term: number,
  name: string,
): void {
  const block = SIGNATURE_GROUPS.block(memory, head);
  const last = termCount(memory, head) - 1;
  const place = memory.termWord(term, T_PLACE);
  toggle(memory, block, place, term, name);
  if (place !== last) {
    const moved =
      memory.cells(block)[SIGNATURE_GROUPS.cellOf(block, last >> 5) + BITS + (last & 31)]!;
    const movedName = memory.nameOf(moved);
    toggle(memory, block, last, moved, movedName);
    toggle(memory, block, place, moved, movedName);
  }
  if (last % BITS === 0) SIGNATURE_GROUPS.truncate(memory, shard, head, last >> 5);
}

/** The terms whose signatures have all the bits of this one, which is not 0. */
export function termsWithBits(memory: IndexMemory, head: number, signature: number): number[] {
  const block = SIGNATURE_GROUPS.block(memory, head);
  const cells = memory.cells(block);
  const end = SIGNATURE_GROUPS.cellOf(block, SIGNATURE_GROUPS.count(memory, head));
  const lowest = 31 - Math.clz32(signature & -signature);
  const highest = 31 - Math.clz32(signature);
  const terms: number[] = [];
  for (let group = SIGNATURE_GROUPS.cellOf(block, 0); group < end; group += GROUP_WORDS) {
    let places = cells[group + lowest]! & cells[group + highest]!;
    for (let bits = signature & (signature - 1); places !== 0 && bits !== 0; bits &= bits - 1)
      places &= cells[group + 31 - Math.clz32(bits & -bits)]!;
    for (; places !== 0; places &= places - 1)
      terms.push(cells[group + BITS + 31 - Math.clz32(places & -places)]!);
  }
  return terms;
}
