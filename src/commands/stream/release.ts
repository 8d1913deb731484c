/** XNACK: a consumer gives pending entries back, so that another can claim them at once. */
import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import { NOT_AN_INTEGER, OOM, oneLine } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { block, int, key, multiple, oneOf, opt, str, token } from "../core/grammar.ts";
import { propagateRequest } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { groupOrReply } from "./claim-entries.ts";
import { StreamEntries } from "./entries.ts";
import { idOrReply, isId } from "./id-argument.ts";
import {
  addUnowned,
  DELIVERIES_MAX,
  deliveriesOf,
  findPending,
  releasePending,
  removePending,
} from "./pending-entries.ts";

const MODE = 3;
const MODES = ["SILENT", "FAIL", "FATAL"] as const;

const id = new StreamId();
const entries = new StreamEntries();

type Options = {
  mode: (typeof MODES)[number];
  /** The arguments with the IDs. */
  first: number;
  count: number;
  /** The argument with the value of RETRYCOUNT, or 0, and that value. */
  retriesAt: number;
  retries: number;
  isForced: boolean;
};

/** The options, or the error. */
function optionsOf(args: Args): Options | string {
  const mode = MODES.find((word) => args.is(MODE, word));
  if (mode === undefined) return "ERR mode must be SILENT, FAIL, or FATAL";
  const options: Options = { mode, first: 0, count: 0, retriesAt: 0, retries: 0, isForced: false };
  for (let i = MODE + 1; i < args.count; i++) {
    const hasMore = i + 1 < args.count;
    if (hasMore && args.is(i, "IDS")) {
      options.count = args.integer(i + 1) ?? 0;
      options.first = i + 2;
      if (options.count < 1) return "ERR numids must be a positive integer";
      i += 1 + options.count;
      if (i >= args.count) return "ERR number of IDs doesn't match numids";
    } else if (hasMore && args.is(i, "RETRYCOUNT")) {
      options.retriesAt = ++i;
      if (!args.int64(i)) return NOT_AN_INTEGER;
      if (int64.hi < 0) return "ERR Invalid RETRYCOUNT value, must be >= 0";
      options.retries = int64ToNumber(int64.hi, int64.lo);
    } else if (args.is(i, "FORCE")) {
      options.isForced = true;
    } else {
      const word = cString(args.head(i, ARGUMENT_SHOWN_BYTES_MAX));
      return oneLine(`ERR Unrecognized XNACK option '${word}'`);
    }
  }
  return options.first === 0 ? "ERR syntax error, expected IDS keyword" : options;
}

function deliveriesAfter({ mode, retries, retriesAt }: Options, before: number): number {
  if (retriesAt !== 0) return retries;
  if (mode === "FATAL") return DELIVERIES_MAX;
  return mode === "SILENT" ? Math.max(before - 1, 0) : before;
}

function releaseOne(
  db: Database,
  shard: number,
  head: number,
  group: number,
  options: Options,
): "released" | "missing" | "full" {
  const found = findPending(db, group, id);
  if (found === 0) {
    entries.begin(db, head, id, id);
    if (!options.isForced || !entries.next()) return "missing";
  }
  const pending = found === 0 ? addUnowned(db, shard, head, group, id) : found;
  if (pending === 0) return "full";
  const times = deliveriesAfter(options, deliveriesOf(db.store.heap, pending));
  if (releasePending(db, shard, head, group, pending, times)) return "released";
  if (found === 0) removePending(db, shard, head, group, pending);
  return "full";
}

/** Propagates a call that ran out of memory after `done` IDs. */
function propagatePart(db: Database, args: Args, options: Options, done: number): void {
  const words = ["IDS", String(done)];
  for (let n = 0; n < done; n++) words.push(args.text(options.first + n));
  if (options.retriesAt !== 0) words.push("RETRYCOUNT", args.text(options.retriesAt));
  if (options.isForced) words.push("FORCE");
  propagateRequest(db, args, "XNACK", MODE + 1, words);
}

function release(db: Database, args: Args, reply: Reply): void {
  const p = db.findWrite(args, 1);
  const group = groupOrReply(db, args, p, reply);
  if (group === 0) return;
  const options = optionsOf(args);
  if (typeof options === "string") {
    reply.error(options);
    return;
  }
  const { first, count } = options;
  for (let i = first; i < first + count; i++) if (!idOrReply(args, i, reply, id)) return;
  const slot = args.slot[1]!;
  const head = db.blockOf(p);
  const before = db.store.heap.balance;
  let released = 0;
  let done = 0;
  for (; done < count; done++) {
    isId(args, first + done, id);
    const outcome = releaseOne(db, db.store.shardOf(slot), head, group, options);
    if (outcome === "full") break;
    if (outcome === "released") released++;
  }
  db.writer.settle(slot, head, before);
  if (done < count) reply.error(OOM);
  else reply.integer(released);
  if (released === 0) return;
  if (done < count) propagatePart(db, args, options, done);
  db.changes.streamGroups("", args, 1, released);
  db.changes.wake(args, 1);
}

export const XNACK: CommandSpec = {
  name: "XNACK",
  since: "8.8.0",
  complexity: "O(1) for each ID.",
  needsWorkingMemory: false,
  summary:
    "Takes pending entries from their consumers, so that any consumer can claim them at once.",
  flags: ["write", "fast"],
  args: [
    key(["RW", "update"]),
    str("group"),
    oneOf("mode", ...MODES.map((word) => token(word))),
    token("IDS", block("ids", int("numids"), multiple(str("id")))),
    opt(token("RETRYCOUNT", int("count"))),
    opt(token("FORCE")),
  ],
  locks: "keys",
  run: release,
};
