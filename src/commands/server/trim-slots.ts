/** TRIMSLOTS, which a Redis primary sends to its replicas once it has migrated slots. */
import type { Args } from "../../base/args.ts";
import type { SlotRange } from "../../base/slot-ranges.ts";
import { keysOfSlots } from "../../keyspace/key-choice.ts";
import { NOT_AN_INTEGER } from "../../protocol/errors.ts";
import { readRanges } from "../cluster/migration.ts";
import { block, int, multiple } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { flushChosen } from "./chosen-keys.ts";

const FIRST_RANGE = 3;
const FROM_PRIMARY_ONLY = "ERR TRIMSLOTS is taken only from a primary";

function readSlots(args: Args): SlotRange[] | string {
  if (!args.is(1, "RANGES")) return "ERR missing ranges argument";
  const count = args.integer(2);
  if (count === null) return NOT_AN_INTEGER;
  if (count < 1 || args.count !== FIRST_RANGE + 2 * count) return "ERR invalid number of ranges";
  return readRanges(args, FIRST_RANGE);
}

export const TRIMSLOTS: CommandSpec = {
  name: "TRIMSLOTS",
  since: "8.4.0",
  complexity: "O(N) for N keys in the slots.",
  summary: "Deletes the keys of slots that a primary has migrated.",
  flags: ["write"],
  categories: ["keyspace", "dangerous"],
  args: [
    {
      ...block(
        "ranges",
        int("numranges"),
        multiple(block("slots", int("startslot"), int("endslot"))),
      ),
      token: "RANGES",
    },
  ],
  differs: "Only a replica's stream and the append-only file may send it.",
  locks: "all",
  run(db, args, reply, session) {
    const ranges = readSlots(args);
    if (typeof ranges === "string") return reply.error(ranges);
    if (!session.isApplying) return reply.error(FROM_PRIMARY_ONLY);
    flushChosen(db, db.databases, keysOfSlots(ranges));
    reply.ok();
  },
};
