/** Commands that read the entries of streams. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { int, key, opt, str, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { StreamEntries } from "./entries.ts";
import { EXCLUSIVE_BOUND } from "./exclusive-bound.ts";
import { boundOrReply } from "./id-argument.ts";
import { replyEntries } from "./read-streams.ts";
import { isStreamOrReply, streamLength } from "./value.ts";

const from = new StreamId();
const to = new StreamId();
const entries = new StreamEntries();

/** Parses COUNT: -1 for no limit, NaN after an error reply. */
function countOrReply(args: Args, i: number, reply: Reply): number {
  let count = -1;
  for (let j = i; j < args.count; j += 2) {
    if (j + 1 === args.count || !args.is(j, "COUNT")) {
      reply.error(SYNTAX_ERROR);
      return Number.NaN;
    }
    if (!int64OrReply(args, j + 1, reply)) return Number.NaN;
    count = Math.max(int64ToNumber(int64.hi, int64.lo), 0);
  }
  return count;
}

function range(db: Database, args: Args, isDown: boolean, reply: Reply): void {
  if (!boundOrReply(args, isDown ? 3 : 2, reply, true, from)) return;
  if (!boundOrReply(args, isDown ? 2 : 3, reply, false, to)) return;
  const count = countOrReply(args, 4, reply);
  if (Number.isNaN(count)) return;
  const p = db.findRead(args, 1);
  if (!isStreamOrReply(db, p, reply)) return;
  if (p !== 0 && count === 0) {
    reply.nilArray();
    return;
  }
  if (p !== 0) entries.begin(db, db.blockOf(p), from, to, isDown);
  if (p === 0 || !entries.next()) reply.array(0);
  else replyEntries(entries, count, reply);
}

export const XLEN: CommandSpec = {
  name: "XLEN",
  since: "5.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the entries of a stream.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isStreamOrReply(db, p, reply)) return;
    reply.integer(p === 0 ? 0 : streamLength(db.store.heap, db.blockOf(p)));
  },
};

export const XRANGE: CommandSpec = {
  name: "XRANGE",
  since: "5.0.0",
  forms: [EXCLUSIVE_BOUND],
  complexity: "O(N) for N entries returned.",
  summary: "Reads the stream entries between two IDs, oldest first.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), str("start"), str("end"), opt(token("COUNT", int("count")))],
  history: [["6.2.0", "A bound that starts with `(` is exclusive."]],
  locks: "keys",
  run: (db, args, reply) => range(db, args, false, reply),
};

export const XREVRANGE: CommandSpec = {
  name: "XREVRANGE",
  since: "5.0.0",
  forms: [EXCLUSIVE_BOUND],
  complexity: "O(N) for N entries returned.",
  summary: "Reads the stream entries between two IDs, newest first.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), str("end"), str("start"), opt(token("COUNT", int("count")))],
  history: [["6.2.0", "A bound that starts with `(` is exclusive."]],
  locks: "keys",
  run: (db, args, reply) => range(db, args, true, reply),
};
