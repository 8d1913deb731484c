/**
 * Joining and leaving a store. Each handle takes a row. Freeing the last row closes the store for
 * good, because no remaining handle would know its chunks.
 */

import { CLOSED, StoreError } from "../api/errors.ts";
import { block, systemWaiting } from "../env/system.ts";
import { nodeThread, ownThread } from "../env/thread-life.ts";
import { HANDLES_MAX } from "../limits.ts";
import { H_CLOSED } from "../memory/layout.ts";
import type { Members } from "./members.ts";
import { throwIfBroken } from "./waiting.ts";

const OPEN = 0;
/** A handle has freed the last row, and is checking that no other has joined. */
const CLOSING = 1;
const GONE = 2;
/** If CLOSING lasts longer than this, the closing thread is presumed dead. */
const CLOSING_MS = 100;

/** Takes a row, or throws. `reap` frees the rows of ended threads. */
export function enter(control: Int32Array, members: Members, reap: () => void): number {
  throwIfBroken(control);
  const thread = ownThread();
  let row = members.claim(thread, nodeThread);
  if (row < 0) {
    reap();
    throwIfBroken(control);
    row = members.claim(thread, nodeThread);
  }
  if (row < 0) {
    throw new StoreError(`HANDLES There are ${HANDLES_MAX} handles of this store open already`);
  }
  if (isGone(control)) {
    members.free(row);
    throw new StoreError(CLOSED);
  }
  return row;
}

function isGone(control: Int32Array): boolean {
  const began = systemWaiting.now();
  while (Atomics.load(control, H_CLOSED) === CLOSING) {
    if (systemWaiting.now() - began > CLOSING_MS) return true;
    block(1);
  }
  return Atomics.load(control, H_CLOSED) === GONE;
}

/** Frees a row. True if it was the last one, which closes the store. */
export function leave(control: Int32Array, members: Members, row: number): boolean {
  members.free(row);
  if (members.count() > 0) return false;
  if (Atomics.compareExchange(control, H_CLOSED, OPEN, CLOSING) !== OPEN) return false;
  // A handle may have joined meanwhile. Any that joins from now on waits for this decision.
  const isLast = members.count() === 0;
  Atomics.store(control, H_CLOSED, isLast ? GONE : OPEN);
  return isLast;
}
