/** Names a job that still waits for its children when nothing is left to run. */
import type { QueueView } from "./queue-view.ts";

/** Null for a child that waits for children of its own. */
function reasonOf(views: readonly QueueView[], child: string): string | null {
  const failure = views.map((view) => view.failureOf(child)).find((one) => one !== undefined);
  if (failure === undefined) return `waits for ${child}, whose queue was not passed`;
  return failure === null ? null : `waits for good for ${child}, which has failed: ${failure}`;
}

export function checkNoParentWaits(views: readonly QueueView[]): void {
  const stuck = views.flatMap((view) =>
    view.parents().map(({ children, id, name }) => ({
      parent: `Job ${id} ("${name}") of the queue "${view.queue.name}"`,
      reason: children.map((child) => reasonOf(views, child)).find((one) => one !== null),
    })),
  );
  const named = stuck.find(({ reason }) => reason !== undefined) ?? stuck[0];
  if (named !== undefined)
    throw new Error(`${named.parent} ${named.reason ?? "waits for children that do not run"}`);
}
