/**
 * CLUSTERSCAN. Its cursor is "order-{tag}-hash". The tag names a slot, so that a client routes
 * the cursor like a key. Each process has its own order of hashes, which the first part names:
 * a cursor of another process starts its slot again.
 */

import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Database } from "../../keyspace/database.ts";
import { lastSlotOf } from "../../keyspace/tables/walk.ts";
import { SLOTS } from "../../limits.ts";
import { CLUSTER_DISABLED } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { HASH_END } from "../../structures/table-walks.ts";
import { redirectOf } from "../../topology/redirect.ts";
import { tagOf } from "../../topology/slot-tags.ts";
import { valkeyOnly } from "../core/availability.ts";
import { scanOptions } from "../core/cursor.ts";
import { int, opt, pattern, str, token } from "../core/grammar.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Page } from "../generic/scan.ts";

const CURSOR = /^(\w+)-\{[^}]+\}-(\d{1,10})$/;
const CURSOR_BYTES_MAX = 128;

function slotOf(args: Args): number {
  return keySlot(args.source(1), args.start[1]!, args.end[1]!);
}

/** Returns the error, unless it has answered. */
function scanCluster(db: Database, args: Args, reply: Reply, session: Session): string | null {
  const { cluster, status, topology } = session.server;
  const router = cluster ?? topology;
  if (router === null) return CLUSTER_DISABLED;
  const options = scanOptions(args, 2, "CLUSTERSCAN");
  if (typeof options === "string") return options;
  const only = options.slot ?? options.glob?.slot ?? -1;
  const order = status.runId.slice(0, 8);
  const cursor = args.head(1, CURSOR_BYTES_MAX);
  if (cursor === "0") {
    reply.array(2);
    reply.text(`0-{${tagOf(Math.max(only, 0))}}-0`);
    reply.array(0);
    return null;
  }
  const [, given, hash] = CURSOR.exec(cursor) ?? [];
  if (hash === undefined || Number(hash) >= HASH_END) return "ERR Invalid cursor";
  const slot = slotOf(args);
  if (options.slot !== undefined && slot !== only)
    return "ERR Cursor slot mismatch with SLOT argument";
  const redirect = (of: number): string | null =>
    session.node < 0 ? null : redirectOf(router, session, of, 0);
  if (redirect(slot) !== null) return redirect(slot);
  let last = slot;
  const shardEnd = only >= 0 ? slot : lastSlotOf(db, db.store.shardOf(slot));
  while (last < shardEnd && redirect(last + 1) === null) last++;
  const page = new Page(db.store.budget, options, slot, given === order ? Number(hash) : 0);
  page.walk(db, last);
  const isOver = page.slot >= SLOTS || (only >= 0 && page.slot > slot);
  reply.array(2);
  reply.text(isOver ? "0" : `${page.hash === 0 ? 0 : order}-{${tagOf(page.slot)}}-${page.hash}`);
  page.found.reply(reply);
  return null;
}

export const CLUSTERSCAN: CommandSpec = {
  name: "CLUSTERSCAN",
  since: "9.1.0",
  availability: valkeyOnly("9.1"),
  complexity: "O(1) per call; O(N) for a full pass over N keys.",
  summary:
    "Lists the keys of a whole cluster a few at a time, with a cursor that is routed like a key.",
  flags: ["readonly"],
  categories: ["keyspace"],
  args: [
    str("cursor"),
    opt(token("MATCH", pattern("match-pattern"))),
    opt(token("COUNT", int("count"))),
    opt(token("TYPE", str("type"))),
    opt(token("SLOT", int("slot"))),
  ],
  keys: [
    {
      flags: ["not_key"],
      begin: { type: "index", index: 1 },
      find: { type: "range", last: 0, step: 1, limit: 0 },
    },
  ],
  tips: ["nondeterministic_output", "request_policy:special", "response_policy:special"],
  locks: "cursor",
  slotOf,
  run(db, args, reply, session) {
    const error = scanCluster(db, args, reply, session);
    if (error !== null) reply.error(error);
  },
};
