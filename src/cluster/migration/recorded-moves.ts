/**
 * Slot moves between shards with `min-sync-replicas`. Either primary may be replaced at any moment,
 * so the records of their shards decide who owns the slots, and the claims on the bus follow:
 *
 * - The source records `giving` before it answers HOLD. From then on every primary of its shard
 *   holds the slots until the serving primary of the other shard has reported the outcome, or that
 *   whole shard is forgotten.
 * - The destination records `gained` once the keys are committed, and only then claims. From then
 *   on every primary of its shard claims them, and outbids any claim of the source.
 * - The source records `lost`, so that no later primary of its shard claims them again.
 *
 * Keys are deleted only by a serving primary, which knows all this.
 */
import { rangesOf, type SlotRange, slotsIn } from "../../base/slot-ranges.ts";
import type { Move } from "../../commands/core/hosts/cluster.ts";
import type { ClusterThreads } from "../../server/threads/control/cluster-rpc.ts";
import { isNodeId } from "../bus/codec.ts";
import type { ClusterState } from "../state/cluster-state.ts";
import type { ClusterNode } from "../state/node.ts";
import { type Giving, hasSlot, type ShardRecord } from "../sync/record.ts";
import type { Term } from "../sync/term.ts";

const ONE_SIDED = "ERR a slot move needs min-sync-replicas in force on both shards, or on neither";
const NOT_SERVING = "ERR this node lacks the replicas or the lease for min-sync-replicas";

function without(ranges: readonly SlotRange[], others: readonly SlotRange[]): SlotRange[] {
  return rangesOf(slotsIn(ranges).filter((slot) => !hasSlot(others, slot)));
}

function joined(ranges: readonly SlotRange[], others: readonly SlotRange[]): SlotRange[] {
  return rangesOf(slotsIn([...ranges, ...others]));
}

export class RecordedMoves {
  private readonly state: ClusterState;
  private readonly threads: ClusterThreads;
  /** Slots to empty once this node serves. */
  private readonly doomed: Set<number> = new Set();
  /** The last attempt that the destination has given up for good. */
  private aborted = "";

  constructor(state: ClusterState, threads: ClusterThreads) {
    this.state = state;
    this.threads = threads;
  }

  get isOn(): boolean {
    return (this.state.sync?.needed ?? 0) > 0;
  }

  /** Null unless this node serves. */
  get servingTerm(): Term | null {
    const { sync } = this.state;
    return sync?.isServing ? sync.term : null;
  }

  /** Null until this node's term has a record in force. */
  private get record(): ShardRecord | null {
    const term = this.state.sync?.term;
    return term?.isRecorded ? term.record : null;
  }

  private amend(changes: Partial<ShardRecord>, done?: (isRecorded: boolean) => void): void {
    this.state.enter(() => this.state.sync!.term!.amend(changes, done));
  }

  /** Why no move with this node can begin now, or null. */
  refusal(other: ClusterNode): string | null {
    if (this.isOn !== (this.state.view.syncRecordOf(other) !== null)) return ONE_SIDED;
    return !this.isOn || this.servingTerm?.record?.giving === null ? null : NOT_SERVING;
  }

  /** Deletes the keys of slots that this node does not own. */
  empty(slots: readonly number[], done: () => void): void {
    const { myself } = this.state.view;
    const gained = this.servingTerm?.record?.gained;
    if (!this.isOn) this.threads.run({ kind: "empty", slots }, done);
    else if (gained === undefined) {
      if (myself.isPrimary) for (const slot of slots) this.doomed.add(slot);
      done();
    } else {
      const all = new Set([...this.doomed, ...slots]);
      const foreign = [...all].filter((slot) => !myself.hasSlot(slot) && !hasSlot(gained, slot));
      this.doomed.clear();
      this.threads.run({ kind: "empty", slots: foreign }, done);
    }
  }

  /** On the source, which holds the slots. `done` gets an error, or null. */
  give(move: Move, done: (error: string | null) => void): void {
    const { attempt, id, ranges } = move;
    const dest = this.state.view.nodes.find(move.dest);
    if (!this.isOn) done(null);
    else if (this.servingTerm === null || dest === null) done(NOT_SERVING);
    else if (!isNodeId(id) || !isNodeId(attempt)) done("ERR invalid task id");
    else {
      const giving = { id, attempt, ranges, dest: dest.id, shard: dest.shardId };
      this.amend({ giving }, (isRecorded) => done(isRecorded ? null : NOT_SERVING));
    }
  }

  /** On the destination: whether the source's shard is bound to this attempt. */
  isGivenBy(source: ClusterNode, { attempt }: Move): boolean {
    return this.state.view.syncRecordOf(source)?.giving?.attempt === attempt;
  }

  /** Records the gain, on the serving destination. If `done` gets false, the next term decides. */
  gain(ranges: readonly SlotRange[], done: (isRecorded: boolean) => void): void {
    const { gained, lost } = this.record!;
    this.amend({ gained: joined(gained, ranges), lost: without(lost, ranges) }, done);
  }

  noteAborted({ attempt }: Move): void {
    this.aborted = attempt;
  }

  /** On the source: false once it is certain that no destination was promised this attempt. */
  mayHaveGiven({ attempt }: Move): boolean {
    return this.record === null || this.record.giving?.attempt === attempt;
  }

  /** The node that knows the outcome of a move. */
  destinationOf({ dest }: Move): ClusterNode | null {
    const { nodes } = this.state.view;
    const shard = this.isOn ? this.record?.giving?.shard : undefined;
    const primaries = nodes.all
      .filter((node) => node.isPrimary && node.shardId === shard)
      .sort((a, b) => b.configEpoch - a.configEpoch);
    return primaries.find(({ isVoter }) => isVoter) ?? primaries[0] ?? nodes.find(dest);
  }

  /** An operator has made the cluster forget the destination's whole shard, and so its claim. */
  get isDestinationForgotten(): boolean {
    const shard = this.record?.giving?.shard;
    return shard !== undefined && !this.state.view.nodes.all.some((one) => one.shardId === shard);
  }

  /** At the start of a term: makes the claim agree with the record. False if it had to change. */
  restoreClaim(): boolean {
    const { myself, host } = this.state.view;
    const { gained, giving, lost } = this.record!;
    const extra = slotsIn(lost).filter((slot) => myself.hasSlot(slot));
    const missing = slotsIn(gained).filter(
      (slot) => !myself.hasSlot(slot) && !(giving !== null && this.hasArrived(giving, slot)),
    );
    for (const slot of slotsIn(lost)) this.doomed.add(slot);
    if (extra.length + missing.length === 0) return true;
    host.log("notice", `Slot moves have brought ${missing.length} slots and taken ${extra.length}`);
    for (const slot of extra) this.state.view.setOwner(slot, null, "heard");
    this.state.claimSlots(missing, 0, () => {});
    return false;
  }

  private hasArrived({ ranges, shard }: Giving, slot: number): boolean {
    const gained = this.state.view.shardEntries.get(shard)?.record?.gained ?? [];
    return hasSlot(ranges, slot) && hasSlot(gained, slot);
  }

  /** The hand-over whose outcome is unknown, so that its slots must be held. Else null. */
  get undecided(): Move | null {
    const { myself } = this.state.view;
    const giving = this.record?.giving ?? null;
    if (giving === null || giving.attempt === this.aborted) return null;
    const isOwn = slotsIn(giving.ranges).some((slot) => myself.hasSlot(slot));
    return isOwn ? { ...giving, source: myself.id } : null;
  }

  /** While no task runs: records how the last one has ended, and what operators have changed. */
  tidy(): void {
    const { myself } = this.state.view;
    const record = this.servingTerm?.record ?? null;
    if (myself.isReplica) this.doomed.clear();
    if (record === null || this.undecided !== null) return;
    const isOwn = (slot: number): boolean => myself.hasSlot(slot);
    const given = slotsIn(record.giving?.ranges ?? []).filter((slot) => !isOwn(slot));
    const gained = rangesOf(slotsIn(record.gained).filter(isOwn));
    const lost = rangesOf([...slotsIn(record.lost).filter((slot) => !isOwn(slot)), ...given]);
    const isSame = String(gained) === String(record.gained) && String(lost) === String(record.lost);
    if (!isSame || record.giving !== null) this.amend({ gained, lost, giving: null });
    if (this.doomed.size + given.length > 0) this.empty(given, () => {});
  }
}
