/**
 * `min-sync-replicas` on one thread of a primary: which commands may run, and which replies must
 * wait so that no client sees a write that can still be lost. The journal decides when they leave
 * (`replication/sync/sync-replicas.ts`).
 */
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/flags.ts";
import type { ReplicationView } from "../../commands/server/replication-host.ts";
import type { Config } from "../../config/config.ts";
import type { Store } from "../../keyspace/store.ts";
import type { ReplicationFacts } from "../../observe/replication-facts.ts";
import type { ClusterMap } from "../../topology/cluster-map.ts";
import { PRIMARY_SEAT, type SeatMap } from "../../topology/seat-map.ts";
import type { CommitPoint } from "../commit-point.ts";

type GuardContext = {
  readonly config: Config;
  readonly store: Store;
  readonly cluster: ClusterMap | null;
  readonly seats: SeatMap | null;
  readonly replication: ReplicationView;
  readonly replicationFacts: ReplicationFacts;
  readonly commitPoint: CommitPoint | null;
};

/** How long commands wait for a new primary to gather its replicas, before they are refused. */
const TAKEOVER_MS = 2000;
const UNCONFIRMED = "NOREPLICAS Not enough good replicas to confirm the data.";

/** Whether the reply of a command may depend on keys. */
export function usesData({ flagBits, locks }: Command): boolean {
  const isGroup = locks === LOCKS_SCRIPT || locks === LOCKS_QUEUED;
  return isGroup || (flagBits & (FLAG_READONLY | FLAG_WRITE)) !== 0;
}

export class SyncGuard {
  /** `min-sync-replicas`. */
  needed = 0;
  /** The directive is set, and this server follows no other. */
  isOn = false;
  private readonly context: GuardContext;
  private onSinceMs = 0;

  constructor(context: GuardContext) {
    this.context = context;
  }

  /** The configuration or the role may have changed. */
  update(): void {
    const { config, replication, store } = this.context;
    const wasOn = this.isOn;
    this.needed = config.number("min-sync-replicas");
    this.isOn = this.needed > 0 && replication.primary === null;
    if (this.isOn && !wasOn) this.onSinceMs = store.clock.monotonicMs();
  }

  /** The offset of a member that is not the primary ranks its data, so messages must not raise it. */
  get dropsMessages(): boolean {
    return this.isOn && this.context.seats?.view.rows[PRIMARY_SEAT]?.isOpen === false;
  }

  /** No other node can have acknowledged a write that this one lacks. */
  get holdsLease(): boolean {
    const { cluster, replicationFacts: facts, seats, store } = this.context;
    if (cluster === null && seats === null) return true;
    if (store.clock.monotonicMs() >= facts.get("sync_lease_until")) return false;
    return seats === null || seats.mayWrite(PRIMARY_SEAT);
  }

  /** A write would not be confirmed now. */
  get lacksReplicas(): boolean {
    if (!this.isOn) return false;
    return this.context.replicationFacts.get("sync_replicas") < this.needed || !this.holdsLease;
  }

  get state(): string {
    if (!this.isOn) return "replica";
    if (this.context.replicationFacts.get("sync_replicas") < this.needed) return "no-replicas";
    return this.holdsLease ? "ok" : "no-lease";
  }

  /** This server has just been elected, and is about to serve. */
  get isTakingOver(): boolean {
    const { cluster, seats, store } = this.context;
    if ((cluster === null && seats === null) || !this.lacksReplicas) return false;
    return store.clock.monotonicMs() - this.onSinceMs < TAKEOVER_MS;
  }

  /** The error for a command that reads a slot, or with -1 any, or null. */
  readRefusal(command: Command, slot: number): string | null {
    const { commitPoint } = this.context;
    // Tools count the keys of every node, and INFO tells that number anyway.
    if (!this.holdsLease && command.name !== "dbsize") return UNCONFIRMED;
    const mustWait = commitPoint !== null && !commitPoint.isSlotCommitted(slot);
    return mustWait && this.lacksReplicas ? UNCONFIRMED : null;
  }

  /** A command has read a slot, or with -1 any: its reply waits for the changes that it saw. */
  afterRead(slot: number): void {
    const { commitPoint: point, store } = this.context;
    if (point !== null && (!point.isSlotCommitted(slot) || point.hasAbandoned)) {
      store.needsCommit = true;
    }
  }
}
