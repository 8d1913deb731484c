/** The clean end of a run leaves the folder so that the next start needs no comparison. */
import type { ThreadContext } from "../../server/context.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { isLogged } from "../snapshot/rdb-file.ts";
import { noteEqualLog } from "./snapshot-note.ts";
import { survey } from "./survey.ts";
import { positionOf, putLogAway } from "./unread-log.ts";

/** Changes with every write that is logged, a client's or a primary's. */
function progressOf({ commitPoint, replication, replicationStatus }: ThreadContext): string {
  return `${commitPoint?.tail} ${replication.id} ${replicationStatus.get("log_end")}`;
}

/**
 * Call before the last snapshot. Call the result once that is saved, writes have stopped, and the
 * log is on disk.
 */
export function beforeLastSave(parts: JournalDeps): () => void {
  const { context, hosting, lockedDisk } = parts;
  const { config, files } = context;
  const progress = progressOf(context);
  return () => {
    if (files.get("snapshot_moved") !== 0 || files.get("unread_log") !== 0) return;
    const found = survey(lockedDisk, config, hosting.hasDirectCalls);
    if (found.log !== "whole") return;
    if (!config.appendOnly) {
      const hadLog = files.get("log_base_bytes") > 0;
      if (hadLog && found.host === "refuses") retireStoppedLog(parts);
    } else if (isLogged(context) && progress === progressOf(context)) {
      noteEqualLog(lockedDisk, config, positionOf(lockedDisk, found.files));
    }
  };
}

/**
 * This run has loaded or written the log, and has then turned it off. The snapshot has all its
 * writes and maybe more, so the next strict start would refuse the two.
 */
function retireStoppedLog(parts: JournalDeps): void {
  const lock = parts.settings.lockFiles(["log"]);
  const error = lock.refusal ?? putLogAway(parts, false);
  lock.release();
  if (error !== null) parts.context.log("warning", error);
}
