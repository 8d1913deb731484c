/** Whether this member of a quorum may run a command, by the seats of the keys that it writes. */
import type { Args } from "../../base/args.ts";
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/flags.ts";
import { KEY_RO, KeyList } from "../../commands/key-specs.ts";
import type { Session } from "../../commands/session.ts";
import { PRIMARY_SEAT, type SeatMap, type SeatRow } from "../../topology/seat-map.ts";
import type { ThreadContext } from "../context.ts";
import { usesData } from "./sync-guard.ts";

const CROSSSCOPE = "CROSSSCOPE Keys in request belong to different writers";
const COPYING = "LOADING This member is copying the scope from its writer";
const ON_ALL_KEYS: ReadonlySet<string> = new Set(["flushall", "flushdb", "swapdb"]);
const keys = new KeyList();

/** The error to answer with, or null. EXEC is judged by all that was queued for it. */
export function seatRefusal(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const { commands, seats } = context;
  if (seats === null || session.isApplying) return null;
  if (command.locks !== LOCKS_QUEUED) return refusalOfOne(context, session, command, args);
  const { transaction } = session;
  for (let index = 0; index < transaction.count; index++) {
    const queued = commands.list[transaction.commands[index]!]!;
    const refusal = refusalOfOne(context, session, queued, transaction.request(index));
    if (refusal !== null) return refusal;
  }
  return null;
}

/** With `min-sync-replicas`: whether this member is a mere follower for all these keys. */
export function areFollowed(context: ThreadContext, list: KeyList, args: Args): boolean {
  for (let k = 0; k < list.count; k++) {
    const i = list.at[k]!;
    const seat = context.seats!.seatOf(args.source(i), args.start[i]!, args.end[i]!);
    if (!context.syncGuard.follows(seat)) return false;
  }
  return list.count > 0;
}

function refusalOfOne(
  context: ThreadContext,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const refusal = refusalOfOwners(context.seats!, session, command, args);
  const isGuarded = refusal === null && context.syncGuard.hasScopes && usesData(command);
  return isGuarded ? refusalOfSync(context, command, args) : refusal;
}

/** With `min-sync-replicas`, the keys that a command reads count too. */
function refusalOfSync(context: ThreadContext, command: Command, args: Args): string | null {
  const { syncGuard } = context;
  const seats = context.seats!;
  const { flagBits, hasKeys, name } = command;
  let refusal: string | null = null;
  // BY and GET of SORT read keys that the request does not name.
  if (hasKeys && name !== "sort" && name !== "sort_ro") {
    keys.clear();
    command.keyPositions(args, keys);
    for (let k = 0; k < keys.count; k++) {
      const i = keys.at[k]!;
      const seat = seats.seatOf(args.source(i), args.start[i]!, args.end[i]!);
      refusal ??= syncGuard.scopeRefusal(seat);
    }
  } else if (!hasKeys && (flagBits & FLAG_WRITE) !== 0 && !ON_ALL_KEYS.has(name)) {
    refusal = syncGuard.scopeRefusal(PRIMARY_SEAT);
  } else if (name !== "dbsize") {
    for (let seat = 0; seat < seats.view.rows.length; seat++)
      refusal ??= syncGuard.scopeRefusal(seat);
  }
  return refusal;
}

function refusalOfOwners(
  seats: SeatMap,
  session: Session,
  command: Command,
  args: Args,
): string | null {
  const { flagBits } = command;
  const isWrite = (flagBits & FLAG_WRITE) !== 0;
  const { mustFinish } = session.server;
  if (!seats.isDivided) return isWrite ? seats.admit(PRIMARY_SEAT, mustFinish) : null;
  if (command.hasKeys) {
    const mayWrite =
      isWrite || (command.locks === LOCKS_SCRIPT && (flagBits & FLAG_READONLY) === 0);
    if (!mayWrite && session.server.replication.tornSeats.length === 0) return null;
    keys.clear();
    command.keyPositions(args, keys);
    return refusalOfKeys(seats, session, command, args, mayWrite);
  }
  if (!isWrite) return null;
  if (!ON_ALL_KEYS.has(command.name)) return seats.admit(PRIMARY_SEAT, mustFinish);
  if (seats.view.rows.every((_, seat) => seats.admit(seat, mustFinish) === null)) return null;
  return `ERR ${command.name.toUpperCase()} is not allowed while other members own scopes`;
}

function refusalOfKeys(
  seats: SeatMap,
  session: Session,
  command: Command,
  args: Args,
  mayWrite: boolean,
): string | null {
  const { rows } = seats.view;
  let written = -1;
  let isTorn = false;
  let refusal: string | null = null;
  for (let k = 0; k < keys.count; k++) {
    const i = keys.at[k]!;
    const seat = seats.seatOf(args.source(i), args.start[i]!, args.end[i]!);
    isTorn ||= session.server.replication.tornSeats.includes(seat);
    if (!mayWrite || !changesKey(command, keys.flags[k]!) || seat === written) continue;
    if (written >= 0 && !isSameOwner(rows[seat]!, rows[written]!)) return CROSSSCOPE;
    written = seat;
    refusal ??= seats.admit(seat, session.server.mustFinish);
  }
  if (refusal !== null) return refusal;
  if (isTorn) return COPYING;
  if (written >= 0) seats.noteWrite(session, written);
  return null;
}

/** Redis marks the keys of XREADGROUP as read-only, although it changes their consumer groups. */
function changesKey(command: Command, keyFlags: number): boolean {
  return (keyFlags & KEY_RO) === 0 || command.name === "xreadgroup";
}

/** A seat without an owner gets its own error, which tells the client to try again. */
function isSameOwner(a: SeatRow, b: SeatRow): boolean {
  return a.owner === b.owner || a.owner === "" || b.owner === "";
}
