/** Commands by which a consumer gets entries and acknowledges them. */

import { StreamId } from "../../structures/stream-id.ts";
import { key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { findGroup } from "./groups.ts";
import { idOrReply, isId } from "./id-argument.ts";
import { findPending, removePending } from "./pending-entries.ts";
import { isStreamOrReply } from "./value.ts";

const id = new StreamId();

export const XACK: CommandSpec = {
  name: "XACK",
  since: "5.0.0",
  complexity: "O(1) for each ID.",
  needsWorkingMemory: false,
  summary: "Marks entries as processed, which removes them from a group's pending list.",
  flags: ["write", "fast"],
  args: [key(["RW", "update"]), str("group"), multiple(str("id"))],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isStreamOrReply(db, p, reply)) return;
    const head = p === 0 ? 0 : db.blockOf(p);
    const group = p === 0 ? 0 : findGroup(db, head, args, 2);
    if (group === 0) {
      reply.integer(0);
      return;
    }
    for (let i = 3; i < args.count; i++) if (!idOrReply(args, i, reply, id)) return;
    const slot = args.slot[1]!;
    const before = db.store.heap.balance;
    let acknowledged = 0;
    for (let i = 3; i < args.count; i++) {
      isId(args, i, id);
      const pending = findPending(db, group, id);
      if (pending === 0) continue;
      removePending(db, db.store.shardOf(slot), head, group, pending);
      acknowledged++;
    }
    db.writer.settle(slot, head, before);
    reply.integer(acknowledged);
    if (acknowledged > 0) db.changes.streamGroups("", args, 1, acknowledged);
  },
};
