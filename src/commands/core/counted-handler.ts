/** Gives handlers their working memory: see `base/working-memory.ts`. */
import { UNLIMITED_MEMORY } from "../../base/memory-budget.ts";
import { reasonOf } from "../../base/refuse.ts";
import { NO_ROOM, switchTo, using, WorkingMemory } from "../../base/working-memory.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { DataCommand } from "./spec.ts";

/** Handlers do not nest, so they share one. */
const memory = new WorkingMemory(UNLIMITED_MEMORY);

/** Makes a `Refusal` the reply that began at `mark`. Rethrows any other exception. */
export function replaceReply(reply: Reply, mark: number, thrown: unknown): void {
  const reason = reasonOf(thrown);
  const fits = reply.endDraft();
  reply.isBinding = false;
  reply.truncate(mark);
  reply.error(fits ? reason : NO_ROOM);
}

export function counted(run: DataCommand["run"]): DataCommand["run"] {
  return (db, args, reply, session) => {
    const { budget, isApplying } = db.store;
    if (!budget.isLimited) return run(db, args, reply, session);
    memory.reset(budget);
    const previous = switchTo(isApplying ? null : memory);
    try {
      run(db, args, reply, session);
    } finally {
      switchTo(previous);
    }
  };
}

/** For a command that runs in several steps: writes its reply, or the `Refusal` of `write`. */
export function replyUsing(own: WorkingMemory, reply: Reply, write: (reply: Reply) => void): void {
  const mark = reply.length;
  try {
    using(own, () => write(reply));
  } catch (thrown) {
    replaceReply(reply, mark, thrown);
  }
}
