/** Moves the log of a primary on to a greater offset; `cluster/offset-limit.ts` says when. */
import { NO_ID } from "../commands/server/replication-host.ts";
import type { JournalDeps } from "../journal/journal-deps.ts";
import type { Topic } from "../server/threads/rpc.ts";
import type { Copies } from "./filtered/copies.ts";
import { newHistoryId } from "./history.ts";
import type { Primary } from "./primary.ts";

const RETRY_MS = 10;

export const SKIP: Topic<number, null> = { name: "skip" };

/** The history that begins at `offset` is one that no replica has a part of. */
export function skipTo(parts: JournalDeps, primary: Primary, copies: Copies, offset: number): void {
  const { context, settings } = parts;
  const journal = primary.keepBacklog();
  journal.mark(() => {
    if (context.replication.primary !== null || journal.log.end >= offset) return;
    const dropReaders = (): void => {
      primary.closeAll();
      copies.closeAll();
    };
    if (!journal.skipTo(offset, dropReaders)) {
      parts.after(RETRY_MS, () => skipTo(parts, primary, copies, offset));
      return;
    }
    primary.watcher.show();
    const id = newHistoryId(context.random);
    settings.changeReplication({ id, previousId: NO_ID, previousEnd: -1 });
    context.log("notice", `A replica may have writes that this node lost: the offset is ${offset}`);
  });
}
