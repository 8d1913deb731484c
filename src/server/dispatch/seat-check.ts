/** Whether this member of a quorum may run a command, by the seats of the keys that it writes. */
import type { Args } from "../../base/args.ts";
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/flags.ts";
import { KeyList } from "../../commands/key-specs.ts";
import type { Session } from "../../commands/session.ts";
import { PRIMARY_SEAT, type SeatMap } from "../../topology/seat-map.ts";
import type { ThreadContext } from "../context.ts";

const CROSSSCOPE = "CROSSSCOPE Keys in request belong to different writers";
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
  if (command.locks !== LOCKS_QUEUED) return refusalOfOne(seats, command, args);
  const { transaction } = session;
  for (let index = 0; index < transaction.count; index++) {
    const queued = commands.list[transaction.commands[index]!]!;
    const refusal = refusalOfOne(seats, queued, transaction.request(index));
    if (refusal !== null) return refusal;
  }
  return null;
}

function refusalOfOne(seats: SeatMap, command: Command, args: Args): string | null {
  const { flagBits } = command;
  if (command.locks === LOCKS_SCRIPT) {
    const mayWrite = seats.isDivided && (flagBits & FLAG_READONLY) === 0;
    return mayWrite ? refusalOfKeys(seats, command, args) : null;
  }
  if ((flagBits & FLAG_WRITE) === 0) return null;
  if (!seats.isDivided) return seats.admit(PRIMARY_SEAT);
  if (command.hasKeys) return refusalOfKeys(seats, command, args);
  if (!ON_ALL_KEYS.has(command.name)) return seats.admit(PRIMARY_SEAT);
  if (seats.view.rows.every((_, seat) => seats.admit(seat) === null)) return null;
  return `ERR ${command.name.toUpperCase()} is not allowed while other members own scopes`;
}

function refusalOfKeys(seats: SeatMap, command: Command, args: Args): string | null {
  const { rows } = seats.view;
  keys.clear();
  command.keyPositions(args, keys);
  let last = -1;
  let refusal: string | null = null;
  for (let k = 0; k < keys.count; k++) {
    const i = keys.at[k]!;
    const seat = seats.seatOf(args.source(i), args.start[i]!, args.end[i]!);
    if (seat === last) continue;
    if (last >= 0 && rows[seat]!.owner !== rows[last]!.owner) return CROSSSCOPE;
    last = seat;
    refusal ??= seats.admit(seat);
  }
  return refusal;
}
