/**
 * Stops a script before it takes more memory than its node's budget has left. Small allocations are
 * seen at the next interrupt, and large ones ask first.
 */
import { LARGE_BYTES, type MemoryBudget, UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import { Stop } from "./stop.ts";

/** Shorter strings need no check: they cannot use much memory between two interrupts. */
const CLAIMED_FROM = 128;

/** `pcall` cannot catch this, because a script that continued would keep its memory. */
export class OutOfMemory extends Stop {}

/** The budget of the node whose script is running. */
let budget: MemoryBudget = UNLIMITED_MEMORY;
/** Bytes reserved by the running script, and the last string that it reserved memory for. */
let claimed = 0;
let lastText = "";
/** Upper bound on the bytes in unflattened strings, which V8 flattens on the first read. */
let unjoined = 0;

/** Directs the next script's claims to a budget. Returns the previous one, to be restored. */
export function claimFrom(next: MemoryBudget): MemoryBudget {
  const previous = budget;
  budget = next;
  claimed = 0;
  lastText = "";
  unjoined = 0;
  return previous;
}

/** Call it before allocating this much. */
export function claim(bytes: number): void {
  if (!budget.isLimited || bytes < CLAIMED_FROM) return;
  claimed += bytes;
  if (claimed >= LARGE_BYTES && !budget.reserveBuffer(bytes, 0, true)) throw new OutOfMemory(0);
}

/** Call it with the result of a concatenation. */
export function inParts(text: string): string {
  if (text.length >= CLAIMED_FROM) unjoined += text.length;
  return text;
}

/** Call it before reading a text. A loop over one text claims it once. */
export function claimText(text: string): string {
  if (!budget.isLimited || text.length < CLAIMED_FROM) return text;
  // An equal string may be a separate copy, which the comparison would flatten.
  if (unjoined >= text.length) unjoined -= text.length;
  else if (text === lastText) return text;
  claim(text.length);
  lastText = text;
  return text;
}

/** At an interrupt. It only measures: counting the bytes as garbage would force collections. */
export function checkMemory(line: number): void {
  if (!budget.reserve(LARGE_BYTES, 0, true)) throw new OutOfMemory(line);
}
