/** The main thread's side of `topology/slot-changes.ts`: when it lends the log of nodes.conf. */
import { systemWaiting } from "../env/system.ts";
import type { SlotChange, SlotChanges } from "../topology/slot-changes.ts";
import type { NodesFile } from "./nodes-file.ts";
import type { SlotRows } from "./slot-rows.ts";
import type { ClusterState } from "./state/cluster-state.ts";

export type LoanParts = {
  readonly slotChanges: SlotChanges;
  readonly file: NodesFile;
  readonly rows: SlotRows;
  state(): ClusterState;
  /** Nothing under way in the process depends on who owns a slot. */
  isQuiet(): boolean;
  soon(run: () => void): void;
};

export class LogLoan {
  private readonly parts: LoanParts;
  private isDue = false;

  constructor(parts: LoanParts) {
    this.parts = parts;
  }

  /** Returns the threads' changes. The log is lent again after the current step. */
  recall(): readonly SlotChange[] {
    const { file, slotChanges } = this.parts;
    if (!file.isLogOpen) return [];
    const { changes, hasFailed } = slotChanges.recall(systemWaiting);
    if (hasFailed) file.closeLog();
    if (!this.isDue) this.parts.soon(this.lend);
    this.isDue = true;
    return changes;
  }

  private readonly lend = (): void => {
    const { file, isQuiet, rows, slotChanges, soon } = this.parts;
    if (!rows.isInForce) {
      rows.whenInForce(() => soon(this.lend));
      return;
    }
    this.isDue = false;
    const state = this.parts.state();
    if (!isQuiet() || !mayDelegate(state)) return;
    // A save follows a recall, so this matters only when the node ends.
    const log = file.lend(() => slotChanges.recall(systemWaiting));
    if (log === null) return;
    // Its first and its last slot change what a node is to the others.
    const { slotCount } = state.view.myself;
    const mayClaim = slotCount > 0 && state.operations.isNewest;
    slotChanges.lend({ ...log, givable: slotCount - 1, mayClaim });
  };
}

/** A replica must hear of an open slot before its keys move, so its primary delegates nothing. */
function mayDelegate({ file, manual, view }: ClusterState): boolean {
  const { myself, nodes } = view;
  if (!view.isOk || !myself.isPrimary || manual.isPausing || !file.isIdle) return false;
  return nodes.all.every(
    (node) =>
      view.syncRecordOf(node) === null &&
      (node === myself || (node.primary !== myself && node.shardId !== myself.shardId)),
  );
}
