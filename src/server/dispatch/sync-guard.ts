/**
 * `min-sync-replicas` on one thread of a primary: which commands may run, and which replies must
 * wait so that no client sees a write that can still be lost. The journal decides when the replies
 * are sent (`replication/sync/sync-replicas.ts`). A member with scopes is a primary for the scopes
 * that it owns, and a replica for the others.
 */
import { type Command, LOCKS_QUEUED, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { FLAG_READONLY, FLAG_WRITE } from "../../commands/core/flags.ts";
import type { ReplicationView, ScopeState } from "../../commands/core/hosts/replication.ts";
import type { Config } from "../../config/config.ts";
import type { Store } from "../../keyspace/store.ts";
import type { ReplicationStatus } from "../../observe/replication-status.ts";
import type { ClusterMap } from "../../topology/cluster-map.ts";
import { type GroupMap, PRIMARY_GROUP } from "../../topology/group-map.ts";
import { leaseLeftMs, nodeLeases, SYNC_LEASE } from "../../topology/lease.ts";
import type { CommitPoint } from "../commit-point.ts";

type GuardContext = {
  readonly config: Config;
  readonly store: Store;
  readonly cluster: ClusterMap | null;
  readonly groups: GroupMap | null;
  readonly replication: ReplicationView;
  readonly replicationStatus: ReplicationStatus;
  readonly commitPoint: CommitPoint | null;
  readonly mustFinish: boolean;
};

/** How long commands wait for a new primary to gather its replicas, before they are refused. */
const TAKEOVER_MS = 2000;
/**
 * How long commands wait after a cluster primary loses its replicas, which may be following a new
 * primary.
 */
const LOSS_MS = 500;
const UNCONFIRMED = "NOREPLICAS Not enough good replicas to confirm the data.";
const CHANGING_OWNER = "NOREPLICAS The scope is changing its owner.";
/** In place of a slot: the command reads only scopes that this member follows. */
export const FOLLOWED_KEYS = -2;

function showsFunctions({ traits }: Command): boolean {
  return traits.libraries === "shows";
}

/** Whether the reply of a command may depend on keys or functions. */
export function usesData(command: Command): boolean {
  const { flagBits, locks } = command;
  const isGroup = locks === LOCKS_SCRIPT || locks === LOCKS_QUEUED;
  return isGroup || (flagBits & (FLAG_READONLY | FLAG_WRITE)) !== 0 || showsFunctions(command);
}

export class SyncGuard {
  /** The reply of the running command has been replaced by an error, which need not wait. */
  showsNoData = false;
  /** `min-sync-replicas`. */
  needed = 0;
  /** `min-sync-replicas` is set, and this server is not a replica. */
  isOn = false;
  /** `isOn` is true, and the quorum has scopes, so keys may have different primaries. */
  hasScopes = false;
  private readonly context: GuardContext;
  /** When this server became a primary, or a scope last changed its state. */
  private onSinceMs = 0;
  private scopeStates: readonly ScopeState[] = [];
  private servesScope = false;
  private leases: Float64Array | null = null;

  constructor(context: GuardContext) {
    this.context = context;
  }

  /** The configuration or the role may have changed. */
  update(): void {
    const { config, replication, groups, store } = this.context;
    const wasOn = this.isOn;
    this.needed = config.number("min-sync-replicas");
    this.isOn = this.needed > 0 && replication.primary === null;
    this.hasScopes = this.isOn && groups?.isDivided === true;
    const isNew = !wasOn || replication.scopeStates !== this.scopeStates;
    if (this.isOn && isNew) this.onSinceMs = store.clock.monotonicMs();
    this.scopeStates = replication.scopeStates;
    this.servesScope = this.scopeStates.includes("serving");
  }

  /**
   * True if Pub/Sub messages must stay out of the log because this member is not the primary. No
   * replica would confirm them, and a hand-over would count them as unconfirmed writes. With scopes
   * it does not, and the followers of any other scope need them.
   */
  get dropsMessages(): boolean {
    if (this.hasScopes) return false;
    return this.isOn && this.context.groups?.view.rows[PRIMARY_GROUP]?.isOpen === false;
  }

  /**
   * True while this node's lease guarantees that it has every acknowledged write. Always true with
   * scopes, whose leases `scopeRefusal` checks.
   */
  get holdsLease(): boolean {
    const { cluster, groups, store } = this.context;
    if ((cluster === null && groups === null) || this.hasScopes) return true;
    const { clock } = store;
    this.leases ??= nodeLeases(store.control.buffer);
    if (leaseLeftMs(this.leases, SYNC_LEASE, clock.monotonicMs(), clock.unixMs) === 0) return false;
    return groups === null || groups.mayWrite(PRIMARY_GROUP);
  }

  /** True if too few replicas are in sync to confirm a write, or the lease has expired. */
  get lacksReplicas(): boolean {
    if (!this.isOn || (this.hasScopes && !this.servesScope)) return false;
    return this.context.replicationStatus.get("sync_replicas") < this.needed || !this.holdsLease;
  }

  get state(): string {
    if (!this.isOn) return "replica";
    if (this.hasScopes) return this.stateOfScopes(this.context.groups!);
    if (this.context.replicationStatus.get("sync_replicas") < this.needed) return "no-replicas";
    return this.holdsLease ? "ok" : "no-lease";
  }

  private stateOfScopes(groups: GroupMap): string {
    const owned = [...groups.view.rows.keys()].filter((group) => groups.isOwn(group));
    if (owned.length === 0) return "replica";
    if (owned.some((group) => groups.leaseLeftMs(group) === 0)) return "no-lease";
    const isServing = owned.every((group) => this.scopeStates[group] === "serving");
    return isServing && !this.lacksReplicas ? "ok" : "no-replicas";
  }

  private get isNew(): boolean {
    return this.context.store.clock.monotonicMs() - this.onSinceMs < TAKEOVER_MS;
  }

  /** Whether a command should wait instead of getting this error: the server is about to serve. */
  postpones(refusal: string): boolean {
    return this.hasScopes ? refusal === CHANGING_OWNER : this.expectsReplicas;
  }

  /** This elected primary lacks replicas, but will soon have them or be a replica itself. */
  get expectsReplicas(): boolean {
    const { cluster, replicationStatus: status, groups, store } = this.context;
    if ((cluster === null && groups === null) || this.hasScopes || !this.lacksReplicas)
      return false;
    const sinceLossMs = store.clock.monotonicMs() - status.get("sync_lost_at");
    return this.isNew || (cluster !== null && sinceLossMs < LOSS_MS);
  }

  /**
   * True while a scope's new owner is still gathering its replicas. Writes do not wait for those
   * replicas yet, so the scope's keys must not expire.
   */
  isGathering(group: number): boolean {
    return this.scopeStates[group] === "gathering";
  }

  follows(group: number): boolean {
    return this.scopeStates[group] === "following" && !this.context.groups!.isOwn(group);
  }

  /** The error if clients may not read or write an election group's keys at the moment, or null. */
  scopeRefusal(group: number): string | null {
    if (!this.hasScopes || this.follows(group)) return null;
    const groups = this.context.groups!;
    const state = this.scopeStates[group];
    if (state === "serving" && groups.isOwn(group))
      return this.context.mustFinish || groups.leaseLeftMs(group) > 0 ? null : UNCONFIRMED;
    // These states contradict the election's result, which the journal's thread will soon apply.
    const isOutdated = state === "serving" || state === "following";
    return isOutdated || this.isNew ? CHANGING_OWNER : UNCONFIRMED;
  }

  /** The error for a command that reads `slot` (-1: any slot), or null. */
  readRefusal(command: Command, slot: number): string | null {
    const { commitPoint } = this.context;
    if (slot === FOLLOWED_KEYS) return null;
    // Commands that only count keys or show functions need no lease: tools send them to every node,
    // and INFO reveals the same numbers anyway.
    if (!this.holdsLease && !command.traits.onlyCounts && !showsFunctions(command))
      return UNCONFIRMED;
    const mustWait = commitPoint !== null && !commitPoint.isSlotCommitted(slot);
    return mustWait && this.lacksReplicas ? UNCONFIRMED : null;
  }

  /** Makes the reply to a read of `slot` (-1: any slot) wait for the changes that it saw. */
  afterRead(slot: number): void {
    const { commitPoint: point, store } = this.context;
    const { showsNoData } = this;
    this.showsNoData = false;
    if (slot === FOLLOWED_KEYS || showsNoData) return;
    if (point !== null && (!point.isSlotCommitted(slot) || point.hasAbandoned)) {
      store.needsCommit = true;
    }
  }
}
