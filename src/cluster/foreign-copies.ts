/**
 * Tells the threads in which slots this node's keys are only copies of another shard's, so that
 * they hide them. A replica cannot tell from its stream, which has plain writes and deletions, so
 * it goes by its primary's notice (see `SlotMoveNotices`).
 *
 * Other keys of foreign slots stay visible: they may be the only copy, which the tools must find.
 */
import { formatRanges, type SlotRange } from "../base/slot-ranges.ts";
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";
import type { View } from "./state/view.ts";

export class ForeignCopies {
  readonly #view: View;
  readonly #threads: ClusterThreads;
  #ranges: readonly SlotRange[] = [];
  /** The shard that `#ranges` is for. */
  #shardId = "";
  #told = "";

  constructor(view: View, threads: ClusterThreads) {
    this.#view = view;
    this.#threads = threads;
  }

  /** Call before the rows of slots change, so that a client that is redirected finds no key here. */
  update(): void {
    const { myself, slots } = this.#view;
    const isForeign = (slot: number): boolean => {
      const owner = slots.ownerOf(slot);
      return owner !== null && owner !== myself.speaksFor && owner.shardId !== myself.shardId;
    };
    const ranges: SlotRange[] = [];
    for (const [from, last] of this.#candidates()) {
      for (let first = from, end = 0; first <= last; first = end) {
        end = Math.min(slots.endOfRun(first), last + 1);
        if (isForeign(first)) ranges.push([first, end - 1]);
      }
    }
    this.#ranges = ranges;
    this.#shardId = myself.shardId;
    const text = formatRanges(ranges);
    if (text !== this.#told) this.#threads.publish({ kind: "foreign-copies", ranges });
    this.#told = text;
  }

  #candidates(): readonly SlotRange[] {
    const { expendable, myself, outdated } = this.#view;
    if (myself.isPrimary) return outdated.ranges;
    if (expendable.length > 0) return expendable;
    // After a failover, the new primary's deletions may arrive before its first notice.
    return myself.shardId === this.#shardId && myself.primary?.isZeroHop ? this.#ranges : [];
  }
}
