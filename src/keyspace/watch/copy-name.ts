/**
 * The temporary name under which MIGRATE builds a large value on its target:
 *
 *   {tag of the slot}:migrating:zerohop:unique
 *
 * The name is all that marks such a copy, so the target's replicas recognize it in the log too.
 */

import { latin1Bytes } from "../../base/bytes.ts";

const MARK = "}:migrating:zerohop:";
const OPENING = "{".charCodeAt(0);
const CLOSING = "}".charCodeAt(0);

export function copyName(tag: string, unique: string): Uint8Array {
  return latin1Bytes(`{${tag}${MARK}${unique}`);
}

export function isCopyName(source: Uint8Array, start: number, end: number): boolean {
  const last = end - MARK.length;
  if (start >= last || source[start] !== OPENING) return false;
  let at = start;
  while (at < last && source[at] !== CLOSING) at++;
  for (let n = 0; n < MARK.length; n++) if (source[at + n] !== MARK.charCodeAt(n)) return false;
  return true;
}
