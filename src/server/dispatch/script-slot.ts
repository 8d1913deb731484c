/** `scripts-stay-in-slot`: which scripts promise to stay in one slot, and which calls leave it. */
import type { Args } from "../../base/args.ts";
import { type Command, LOCKS_KEYS, LOCKS_NONE } from "../../commands/core/command.ts";
import type { KeyList } from "../../commands/core/key-specs.ts";
import type { Script } from "../scripts.ts";
import { mayVisitShards } from "./nested-calls.ts";

export const LEAVES_SLOT =
  "ERR Script attempted to access keys outside the slot of its hash tag, which scripts-stay-in-slot forbids";

const OPEN = 123;
const CLOSE = 125;

/** The position of the first byte of the key's hash tag, or -1 if it has none. */
function tagStart(args: Args, i: number): number {
  const source = args.source(i);
  const end = args.end[i]!;
  let at = args.start[i]!;
  while (at < end && source[at] !== OPEN) at++;
  const first = ++at;
  while (at < end && source[at] !== CLOSE) at++;
  return at < end && at > first ? first : -1;
}

/**
 * True if the script declares keys, all with the same hash tag, and lacks `allow-cross-slot-keys`.
 */
export function staysInSlot(script: Script, args: Args, keys: KeyList): boolean {
  if (keys.count === 0 || script.flags?.has("allow-cross-slot-keys")) return false;
  const first = args.source(keys.at[0]!);
  const firstStart = tagStart(args, keys.at[0]!);
  if (firstStart < 0) return false;
  for (let k = 1; k < keys.count; k++) {
    const source = args.source(keys.at[k]!);
    const start = tagStart(args, keys.at[k]!);
    if (start < 0) return false;
    for (let n = 0; n === 0 || source[start + n - 1] !== CLOSE; n++)
      if (source[start + n] !== first[firstStart + n]) return false;
  }
  return true;
}

/** True if a call with this lock set and these keys may touch another slot. */
export function leavesSlot(
  slot: number,
  command: Command,
  lockSet: number,
  args: Args,
  keys: KeyList,
): boolean {
  if (lockSet === LOCKS_NONE) return mayVisitShards(command);
  if (lockSet !== LOCKS_KEYS) return true;
  for (let k = 0; k < keys.count; k++) if (args.slot[keys.at[k]!] !== slot) return true;
  return false;
}
