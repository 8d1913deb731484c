/**
 * A pop's reply is the only copy of its elements. So a pop writes its reply between these two
 * calls, and removes the elements only afterwards.
 */
import { refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";

export function beginPop({ store }: Database, reply: Reply): void {
  // A pop from a log has already happened.
  if (store.budget.isLimited && !store.isApplying) reply.beginDraft();
}

/** Throws a `Refusal` if the reply did not fit. */
export function confirmPop(reply: Reply): void {
  if (!reply.endDraft()) refuse(OOM);
}
