/** XPENDING. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { block, int, key, opt, since, str, token } from "../core/grammar.ts";
import { int64OrReply, replyWhole } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { replyId } from "./entries.ts";
import { EXCLUSIVE_BOUND } from "./exclusive-bound.ts";
import { consumerTree, findGroup, findNamed, inOrder, noGroupOrKey, replyName } from "./groups.ts";
import { boundOrReply } from "./id-argument.ts";
import {
  consumerOf,
  deliveredAt,
  deliveriesOf,
  pendingAfter,
  pendingFrom,
} from "./pending-entries.ts";
import { isStreamOrReply } from "./value.ts";

const from = new StreamId();
const to = new StreamId();
const id = new StreamId();

/** How many entries are pending, the first and the last of them, and how many each consumer has. */
function replySummary(db: Database, group: number, reply: Reply): void {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, group, V_TREE);
  reply.array(4);
  reply.integer(idTree.total(root));
  if (root === 0) {
    reply.nil();
    reply.nil();
    reply.nilArray();
    return;
  }
  for (const edge of [idTree.first(root), idTree.last(root)]) {
    id.readItem(heap, edge);
    replyId(id, reply);
  }
  const consumers = inOrder(db, group, (consumer) => consumerTree(db, consumer) !== 0);
  reply.array(consumers.length);
  for (const consumer of consumers) {
    reply.array(2);
    replyName(db, consumer, reply);
    reply.text(String(idTree.total(consumerTree(db, consumer))));
  }
}

/** XPENDING's filter: entries from `from` to `to` that have been idle for at least `idleMs`. */
type Filter = { idleMs: number; count: number; consumer: number };

/** Reads the arguments after the group; null after an error reply. */
function filterOrReply(args: Args, reply: Reply): Filter | null {
  let start = 3;
  let idleMs = 0;
  if (args.is(3, "IDLE")) {
    if (!int64OrReply(args, 4, reply)) return null;
    idleMs = int64ToNumber(int64.hi, int64.lo);
    start = 5;
  }
  if (args.count < start + 3) {
    reply.error(SYNTAX_ERROR);
    return null;
  }
  if (!int64OrReply(args, start + 2, reply)) return null;
  const count = int64ToNumber(int64.hi, int64.lo);
  if (!boundOrReply(args, start, reply, true, from)) return null;
  if (!boundOrReply(args, start + 1, reply, false, to)) return null;
  return { idleMs, count, consumer: start + 3 < args.count ? start + 3 : 0 };
}

function replyPending(db: Database, root: number, { idleMs, count }: Filter, reply: Reply): void {
  const { heap, now } = db.store;
  const mark = reply.beginArray();
  let replied = 0;
  let pending = count > 0 ? pendingFrom(db, root, from) : 0;
  for (; pending !== 0 && replied < count; pending = pendingAfter(db, root, pending)) {
    id.readItem(heap, pending);
    if (id.compare(to) > 0) break;
    const idle = now - deliveredAt(heap, pending);
    const consumer = consumerOf(heap, pending);
    if (idleMs !== 0 && idle < idleMs && consumer !== 0) continue;
    reply.array(4);
    replyId(id, reply);
    replyName(db, consumer, reply);
    replyWhole(reply, consumer === 0 ? -1 : Math.max(idle, 0));
    replyWhole(reply, deliveriesOf(heap, pending));
    replied++;
  }
  reply.endArray(mark, replied);
}

export const XPENDING: CommandSpec = {
  name: "XPENDING",
  since: "5.0.0",
  forms: [EXCLUSIVE_BOUND],
  complexity: "O(N) for N entries examined, or for N consumers in the summary.",
  summary: "Summarizes or lists the entries that a group has delivered but not seen acknowledged.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    str("group"),
    opt(
      block(
        "filters",
        opt(since("6.2.0", token("IDLE", int("min-idle-time")))),
        str("start"),
        str("end"),
        int("count"),
        opt(str("consumer")),
      ),
    ),
  ],
  tips: ["nondeterministic_output"],
  history: [["6.2.0", "Takes `IDLE`. A bound that starts with `(` is exclusive."]],
  locks: "keys",
  run(db, args, reply) {
    const isSummary = args.count === 3;
    if (!isSummary && (args.count < 6 || args.count > 9)) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const filter = isSummary ? null : filterOrReply(args, reply);
    if (filter === null && !isSummary) return;
    const p = db.findRead(args, 1);
    if (!isStreamOrReply(db, p, reply)) return;
    const group = p === 0 ? 0 : findGroup(db, db.blockOf(p), args, 2);
    if (group === 0) {
      reply.error(noGroupOrKey(args, 1, 2));
    } else if (filter === null) {
      replySummary(db, group, reply);
    } else if (filter.consumer === 0) {
      replyPending(db, valueWord(db.store.heap, group, V_TREE), filter, reply);
    } else {
      const consumer = findNamed(db, group, args, filter.consumer);
      replyPending(db, consumer === 0 ? 0 : consumerTree(db, consumer), filter, reply);
    }
  },
};
