/** XDELEX and XACKDEL, which delete entries with regard to the groups that refer to them. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { block, int, key, multiple, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { renewFirstId } from "./entries.ts";
import { findNamed } from "./groups.ts";
import { idOrReply, isId } from "./id-argument.ts";
import { POLICY, type Policy, policyAt, References } from "./references.ts";
import { isStreamOrReply, streamLength } from "./value.ts";

/** Per-ID reply codes. */
const MISSING = -1;
const DELETED = 1;
const STILL_NEEDED = 2;

const IDS = token("IDS", block("ids", int("numids"), multiple(str("id"))));

const id = new StreamId();

type Options = { policy: Policy; first: number; count: number };

/** The options from argument `from` on, or the error. */
function optionsOf(args: Args, from: number): Options | string {
  let policy: Policy | undefined;
  let first = 0;
  let count = 0;
  for (let i = from; i < args.count; i++) {
    const named = policyAt(args, i);
    if (named !== undefined && policy === undefined) {
      policy = named;
    } else if (args.is(i, "IDS") && i + 1 < args.count) {
      count = args.integer(i + 1) ?? 0;
      first = i + 2;
      if (count < 1) return "ERR Number of IDs must be a positive integer";
      if (count > args.count - first)
        return "ERR The `numids` parameter must match the number of arguments";
      i += 1 + count;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return first === 0 ? "ERR IDS option is required" : { policy: policy ?? "KEEPREF", first, count };
}

/** With `acknowledges`, argument 2 is a group, and only its pending entries are deleted. */
function deleteEntries(db: Database, args: Args, acknowledges: boolean, reply: Reply): void {
  const p = db.findWrite(args, 1);
  if (!isStreamOrReply(db, p, reply)) return;
  const options = optionsOf(args, acknowledges ? 3 : 2);
  if (typeof options === "string") {
    reply.error(options);
    return;
  }
  const { policy, first, count } = options;
  const head = p === 0 ? 0 : db.blockOf(p);
  const group = acknowledges && p !== 0 ? findNamed(db, head, args, 2) : 0;
  if (p === 0 || (acknowledges && group === 0)) {
    reply.array(count);
    for (let n = 0; n < count; n++) reply.integer(MISSING);
    return;
  }
  for (let i = first; i < first + count; i++) if (!idOrReply(args, i, reply, id)) return;
  const { heap } = db.store;
  const references = new References(db, args, head);
  const before = heap.balance;
  const length = streamLength(heap, head);
  reply.array(count);
  for (let i = first; i < first + count; i++) {
    isId(args, i, id);
    if (acknowledges && !references.acknowledge(group, id)) reply.integer(MISSING);
    else if (!references.release(policy, id) && references.has(id)) reply.integer(STILL_NEEDED);
    else reply.integer(references.delete(id) || acknowledges ? DELETED : MISSING);
  }
  db.writer.settle(args.slot[1]!, head, before);
  const deleted = length - streamLength(heap, head);
  if (deleted > 0) {
    renewFirstId(db, head);
    db.changes.key("xdel", args, 1);
    db.changes.addCount(deleted - 1);
  } else if (references.acknowledged > 0) {
    db.changes.streamGroups("", args, 1, references.acknowledged);
  }
}

export const XDELEX: CommandSpec = {
  name: "XDELEX",
  since: "8.2.0",
  complexity: "O(N) for N IDs; with DELREF or ACKED, O(N*G) for G groups.",
  summary: "Deletes stream entries by ID, with a rule for those that groups still refer to.",
  flags: ["write", "fast"],
  boundedWords: 0,
  args: [key(["RW", "delete"]), POLICY, IDS],
  locks: "keys",
  run: (db, args, reply) => deleteEntries(db, args, false, reply),
};

export const XACKDEL: CommandSpec = {
  name: "XACKDEL",
  since: "8.2.0",
  complexity: "O(N) for N IDs; with DELREF or ACKED, O(N*G) for G groups.",
  summary: "Acknowledges pending entries of a group and deletes them, as XDELEX does.",
  flags: ["write", "fast"],
  boundedWords: 0,
  args: [key(["RW", "update", "delete"]), str("group"), POLICY, IDS],
  locks: "keys",
  run: (db, args, reply) => deleteEntries(db, args, true, reply),
};
