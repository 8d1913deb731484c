/**
 * This server as a primary: accepts replicas, sends them the data they lack, and tracks their
 * offsets. Runs on the journal's thread.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { LARGE_BYTES } from "../base/memory-budget.ts";
import { NO_ID, type ReplicaOptions, type WantedPart } from "../commands/core/hosts/replication.ts";
import type { ReplicationLimits } from "../journal/log/commit.ts";
import type { Journal } from "../journal/log/journal.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { JournalOwner } from "../journal/log/journal-owner.ts";
import { statIndex } from "../observe/counters.ts";
import { REPLICAS_MAX } from "../observe/replication-status.ts";
import type { StreamClient } from "../server/session/stream-client.ts";
import { SharedCommitLease } from "../topology/commit-lease.ts";
import { PRIMARY_GROUP } from "../topology/group-map.ts";
import { UNSENT_MOST } from "./file-transfer.ts";
import { FullSync } from "./full-sync.ts";
import { isCommon, newHistoryId } from "./history.ts";
import { LagNotice } from "./lag-notice.ts";
import { logSpillHost } from "./log-spill.ts";
import { LogWatcher } from "./log-watcher.ts";
import { Progress } from "./progress.ts";
import { Replica } from "./replica.ts";
import type { ScopeSync } from "./sync/scope-sync.ts";
import { SyncReplicas } from "./sync/sync-replicas.ts";
import type { SyncSet } from "./sync/topics.ts";

/**
 * In a container, the free memory that the log needs to grow until the next check. With less,
 * lagging replicas are disconnected.
 */
const LAG_BYTES_PER_TURN: number = 24 << 20;
const SYNC_FULL = statIndex("sync_full");
const SYNC_PARTIAL = statIndex("sync_partial_ok");
const SYNC_REFUSED = statIndex("sync_partial_err");

const PING: Uint8Array = latin1Bytes("*1\r\n$4\r\nPING\r\n");
const GETACK: Uint8Array = latin1Bytes("*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n");
/** The PING interval for a replica with a staleness limit, and how long its request stays valid. */
const HEARTBEAT_MS = 250;
const HEARTBEAT_REQUEST_MS = 10_000;
const NO_LINK = "NOMASTERLINK Can't SYNC while not connected with my master";
const NO_TERM = "NOMASTERLINK Can't SYNC until this primary has begun its term";

export type PrimaryHost = {
  readonly journals: JournalOwner;
  /** See `FullSyncHost`. */
  streamDatabase(): number;
  /** True while writes are paused for a change of primary. */
  isHandingOver(): boolean;
  /** A replica has acknowledged an offset. */
  heard(): void;
  lead(): void;
  /** Returns the ID for a new history. */
  newId(): string;
};

export class Primary implements ReplicationLimits {
  readonly replicas: Map<number, Replica> = new Map();
  readonly progress: Progress;
  readonly watcher: LogWatcher;
  readonly lagNotice: LagNotice;
  readonly syncReplicas: SyncReplicas;
  /** Replaces `syncReplicas` on a member with scopes. */
  scopeSync: ScopeSync | null = null;
  private readonly parts: JournalDeps;
  private readonly host: PrimaryHost;
  private readonly fullSync: FullSync;
  private readonly commitLease: SharedCommitLease;
  private pingedMs = 0;
  /** When the last replica disconnected; 0 while any is connected. */
  private aloneSinceMs = 0;
  private heartbeatsUntilMs = 0;

  constructor(parts: JournalDeps, host: PrimaryHost) {
    this.parts = parts;
    this.host = host;
    this.commitLease = new SharedCommitLease(parts.context.store.control);
    this.progress = new Progress(parts, () => this.journal?.end ?? 0);
    this.watcher = new LogWatcher(parts.context.replicationStatus);
    this.lagNotice = new LagNotice(parts.context.replicationStatus, this.replicas);
    this.syncReplicas = new SyncReplicas(
      parts,
      this.replicas,
      this.progress,
      () => this.journal?.filedOffset ?? -1,
    );
    this.fullSync = new FullSync(parts, {
      journal: () => this.journal!,
      streamDatabase: () => host.streamDatabase(),
      changed: () => this.show(),
      synced: (replica) => this.synced(replica),
    });
  }

  /** Null while there is no backlog. */
  private get journal(): Journal | null {
    return this.host.journals.of("replication");
  }

  private get isInCluster(): boolean {
    return this.parts.context.cluster !== null;
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  /** See `Journal.exclusively`. */
  private exclusively<T>(run: () => T): T {
    const journal = this.host.journals.current;
    return journal === null ? run() : journal.exclusively(run);
  }

  /** Returns why the client cannot be a replica, or null. */
  attach(client: StreamClient, wanted: WantedPart | null, options: ReplicaOptions): string | null {
    return this.exclusively(() => this.add(client, wanted, options));
  }

  private add(
    client: StreamClient,
    wanted: WantedPart | null,
    options: ReplicaOptions,
  ): string | null {
    const { context } = this.parts;
    if (this.replicas.has(client.id)) return null;
    if (wanted?.isFailover) this.host.lead();
    const refusal = this.refusal() ?? (this.syncReplicas.admits(options) ? null : NO_TERM);
    if (refusal !== null) return refusal;
    const row = this.freeRow();
    if (row < 0) return `ERR there are ${REPLICAS_MAX} replicas already`;
    const { unixMs } = context.store.clock;
    const replica = new Replica(client, { options, isOld: wanted === null, row, since: unixMs });
    context.log("notice", `Replica ${replica.name} asks for synchronization`);
    const resumes = wanted !== null && this.mayResume(replica, wanted);
    replica.tookMs = this.nowMs;
    this.replicas.set(client.id, replica);
    this.progress.add(replica);
    this.syncReplicas.recount();
    context.replicationStatus.heard(row, -1, -1, unixMs);
    client.beginStream({
      drained: () => this.drained(replica),
      heard: () => this.hear(replica, -1, -1),
      closed: () => this.exclusively(() => this.gone(replica)),
    });
    if (resumes) {
      this.resume(replica, wanted.offset);
      return null;
    }
    context.stats.add(SYNC_FULL, 1);
    this.keepBacklog();
    this.fullSync.add(replica);
    this.show();
    return null;
  }

  private refusal(): string | null {
    const { replication, groups } = this.parts.context;
    const { failover, primary } = replication;
    if (failover !== "no-failover" && groups === null)
      return "NOMASTERLINK Can't SYNC while failing over";
    if (primary !== null) return primary.state === "connected" ? null : NO_LINK;
    // Refuse syncs until elected. This member may have restarted empty, and a full sync would wipe
    // the members that still follow it.
    return this.isUnelected ? NO_LINK : null;
  }

  /** True for a quorum member that has neither a primary nor a lease. */
  private get isUnelected(): boolean {
    const { replication, groups } = this.parts.context;
    if (groups === null || groups.isDivided || replication.primary !== null) return false;
    return groups.leaseLeftMs(PRIMARY_GROUP) === 0;
  }

  /** No offset counts for WAIT meanwhile, since its replica may have voted for another primary. */
  get mayBeReplaced(): boolean {
    const { groups, store } = this.parts.context;
    return groups !== null && this.commitLease.hasLapsed(store.clock);
  }

  private freeRow(): number {
    const taken = new Set([...this.replicas.values()].map(({ row }) => row));
    for (let row = 0; row < REPLICAS_MAX; row++) if (!taken.has(row)) return row;
    return -1;
  }

  private mayResume(replica: Replica, { id, offset }: WantedPart): boolean {
    const { context } = this.parts;
    const { replication, stats } = context;
    const { journal } = this;
    if (id === "?") {
      context.log("notice", `Full resync requested by replica ${replica.name}`);
      return false;
    }
    this.configure();
    let reason = "";
    if (!isCommon(replication, id, offset)) {
      reason =
        `Partial resynchronization not accepted: Replication ID mismatch (Replica asked for '${id}', ` +
        `my replication IDs are '${replication.id}' and '${replication.previousId}')`;
    } else if (
      !replication.hasBacklog ||
      journal === null ||
      offset < journal.log.keptFrom ||
      offset > journal.log.end
    ) {
      reason =
        `Unable to partial resync with replica ${replica.name} for lack of backlog ` +
        `(Replica request was: ${offset + 1}).`;
    }
    if (reason === "") return true;
    context.log("notice", reason);
    stats.add(SYNC_REFUSED, 1);
    return false;
  }

  get onlineReplicas(): Replica[] {
    return [...this.replicas.values()].filter(({ state }) => state === "online");
  }

  /** Some replica is receiving the stream. In a quorum, only members count. */
  get isFollowed(): boolean {
    const members = this.parts.context.groups?.roster.members;
    return [...this.replicas.values()].some(
      ({ isStreaming, options }) =>
        isStreaming && (members?.some(({ port }) => port === options.port) ?? true),
    );
  }

  private resume(replica: Replica, offset: number): void {
    const { context } = this.parts;
    const { log } = this.journal!;
    context.stats.add(SYNC_PARTIAL, 1);
    const id = replica.options.takesNewId ? ` ${context.replication.id}` : "";
    replica.say(`+CONTINUE${id}\r\n`);
    replica.offset = offset;
    replica.state = "online";
    replica.isStreaming = true;
    log.add(replica);
    context.log(
      "notice",
      `Partial resynchronization request from ${replica.name} accepted. ` +
        `Sending ${log.end - offset} bytes of backlog starting from offset ${offset + 1}.`,
    );
    this.show();
    log.feed(replica);
    this.progress.pollSoon();
  }

  /** Ensures that there is a backlog. The first replica creates it, with a new history ID. */
  keepBacklog(): Journal {
    const { context, settings } = this.parts;
    this.aloneSinceMs = this.replicas.size === 0 ? this.nowMs : 0;
    const journal = this.journal ?? this.subscribe();
    if (context.replication.hasBacklog) return journal;
    const id = this.host.newId();
    this.configure();
    this.pingedMs = this.nowMs;
    settings.changeReplication({ hasBacklog: true, id, previousId: NO_ID, previousEnd: -1 });
    context.log("notice", `Replication backlog created, my new replication ID is '${id}'`);
    return journal;
  }

  private subscribe(): Journal {
    const journal = this.host.journals.subscribe("replication");
    journal.streamDatabase = () => this.host.streamDatabase();
    journal.limits.replication = this;
    journal.afterWrites = () => (this.syncReplicas.mustAsk ? GETACK : null);
    if (this.parts.context.store.budget.isLimited)
      journal.log.spillTo(logSpillHost(this.parts.context, this.parts.disk));
    // The container may get a limit later.
    journal.log.grown = () => this.parts.soon(() => this.dropLagging());
    this.watcher.watch(journal.log);
    return journal;
  }

  noticedOffset(logEnd: number): number {
    return this.isInCluster ? this.lagNotice.noticedOffset(logEnd) : logEnd;
  }

  get owesNotice(): boolean {
    return this.isInCluster && this.lagNotice.isOwed;
  }

  confirmedOffset(logEnd: number): number {
    if (this.parts.context.syncGuard.needed === 0) return logEnd;
    return this.isUnelected ? -1 : (this.scopeSync ?? this.syncReplicas).confirmedOffset();
  }

  isConfirmed(offset: number): boolean {
    // With scopes, do not recount: a follower may have left since it confirmed the write.
    if (this.scopeSync !== null) return this.scopeSync.confirmedOffset() >= offset;
    let count = 0;
    for (const replica of this.replicas.values())
      if (this.progress.offsetOf(replica) >= offset) count++;
    return count >= this.parts.context.syncGuard.needed;
  }

  /**
   * Writes must satisfy these sets from now on. Wakes all threads, since commands may be waiting
   * for the sets.
   */
  useSets(sets: readonly SyncSet[]): void {
    const { context, wake } = this.parts;
    this.syncReplicas.sets = sets;
    this.syncReplicas.recount();
    this.journal?.commit();
    for (let thread = 0; thread < context.threads; thread++) wake(thread);
  }

  /** Frees the backlog after `repl-backlog-ttl` without a replica or a feed. */
  private dropBacklog(): void {
    const { context, settings } = this.parts;
    const ttlMs = context.config.number("repl-backlog-ttl") * 1000;
    const isKept = ttlMs === 0 || context.replication.primary !== null || this.aloneSinceMs === 0;
    if (context.syncGuard.needed > 0 || this.progress.followers.length > 0) return;
    if (isKept || context.groups !== null || this.nowMs - this.aloneSinceMs < ttlMs) return;
    this.aloneSinceMs = 0;
    const id = newHistoryId(context.random);
    settings.changeReplication({ hasBacklog: false, id, previousId: NO_ID, previousEnd: -1 });
    this.journal!.log.backlogBytes = 0;
    // Without the watcher, the announced offset stands still, and a lag notice would never come.
    this.journal!.limits.replication = null;
    this.watcher.stop();
    this.host.journals.unsubscribe("replication");
    context.log("notice", "Replication backlog freed: there was no replica for long");
  }

  private configure(): void {
    if (this.journal === null) return;
    this.journal.log.backlogBytes = this.parts.context.config.number("repl-backlog-size");
  }

  private drained(replica: Replica): void {
    replica.tookMs = this.nowMs;
    replica.transfer?.advance();
    if (!replica.isAwaited) return;
    this.exclusively(() => {
      this.journal!.log.feed(replica);
      this.journal!.commit();
    });
  }

  private synced(replica: Replica): void {
    const { context } = this.parts;
    replica.transfer = null;
    if (replica.options.wantsSnapshotOnly) {
      context.log("notice", `Replica ${replica.name} wanted a snapshot only, and has it`);
      replica.client.end();
      return;
    }
    replica.state = "online";
    this.hear(replica, -1, -1);
    context.log("notice", `Synchronization with replica ${replica.name} succeeded`);
    this.show();
    this.drained(replica);
  }

  private hear({ row }: Replica, offset: number, synced: number): void {
    const { replicationStatus: status, store } = this.parts.context;
    const applied = Math.max(offset, status.appliedBy(row));
    status.heard(row, applied, Math.max(synced, status.syncedBy(row)), store.clock.unixMs);
    this.countGood();
  }

  acknowledged(client: number, offset: number, synced: number): void {
    const { progress } = this;
    const replica = this.replicas.get(client);
    if (replica === undefined) return;
    if (this.isUnelected || this.mayBeReplaced) this.hear(replica, -1, -1);
    else this.hear(replica, progress.plausible(offset), progress.plausible(synced));
    if (replica.state === "online" && !replica.isStreaming) {
      replica.isStreaming = true;
      this.drained(replica);
    }
    const isFirst = progress.offsetOf(replica) < 0;
    if (replica.isStreaming) progress.acknowledge(replica, offset);
    if (isFirst) this.syncReplicas.recount();
    else this.syncReplicas.onProgress();
    if (this.parts.context.syncGuard.isOn) this.journal?.commit();
    this.host.heard();
  }

  private gone(replica: Replica): void {
    const { context } = this.parts;
    replica.isGone = true;
    this.progress.remove(replica);
    replica.transfer?.stop();
    this.fullSync.remove(replica);
    this.journal?.log.remove(replica);
    if (!this.replicas.delete(replica.client.id)) return;
    this.syncReplicas.recount();
    if (this.isInCluster) this.lagNotice.replicaLost(replica);
    this.journal?.commit();
    context.log("notice", `Connection with replica ${replica.name} lost.`);
    if (this.replicas.size === 0) this.aloneSinceMs = this.nowMs;
    this.show();
  }

  /** Disconnects all replicas, so that they reconnect and learn the new history or term. */
  closeAll(): void {
    for (const { client } of [...this.replicas.values()]) client.destroy();
  }

  /** Publishes the list of replicas to all threads. */
  private show(): void {
    this.parts.settings.changeReplication({
      replicas: [...this.replicas.values()].map(({ shown }) => shown),
    });
    this.countGood();
  }

  /**
   * Counts the good replicas for `min-replicas-to-write`. As in Redis, any message within
   * `min-replicas-max-lag` makes an online replica good.
   */
  private countGood(): void {
    const { config, replicationStatus: status, store } = this.parts.context;
    const oldest = store.clock.unixMs - config.number("min-replicas-max-lag") * 1000;
    let good = 0;
    for (const { row, state } of this.replicas.values()) {
      if (state === "online" && status.heardAt(row) >= oldest) good++;
    }
    const { groups } = this.parts.context;
    const members = groups?.isDivided ? groups.roster.members.length : 0;
    for (let row = REPLICAS_MAX; row < REPLICAS_MAX + members; row++) {
      if (status.appliedBy(row) >= 0 && status.heardAt(row) >= oldest) good++;
    }
    status.set("good_replicas", good);
  }

  wantHeartbeats(): void {
    this.heartbeatsUntilMs = this.nowMs + HEARTBEAT_REQUEST_MS;
  }

  get givesHeartbeats(): boolean {
    return this.nowMs < this.heartbeatsUntilMs;
  }

  /** Asks every replica for its offset. Requests of one turn share a GETACK. */
  askAll(): void {
    if (this.replicas.size > 0 && this.ownsStream) this.journal?.sayNext(GETACK);
  }

  /**
   * True while this primary is handing over, or has no lease. The stream must not grow then, since
   * a replica that got ahead of the successor would need a full sync.
   */
  get isLeaving(): boolean {
    const { failover } = this.parts.context.replication;
    return failover !== "no-failover" || this.host.isHandingOver() || this.isUnelected;
  }

  /** A shutdown has stopped waiting for replicas. */
  giveUpSyncs(): void {
    this.fullSync.isGivenUp = true;
  }

  get hasGivenUpSyncs(): boolean {
    return this.fullSync.isGivenUp;
  }

  /** False on a replica, which forwards its primary's stream unchanged, even while disconnected. */
  private get ownsStream(): boolean {
    return this.parts.context.replication.primary === null;
  }

  private ping(): void {
    const { journal } = this;
    journal?.unlessBusy(() => {
      this.pingedMs = this.nowMs;
      if (this.isLeaving || this.parts.context.isFrozen || !this.ownsStream) return;
      journal.merge.say(PING);
      journal.log.feedAll();
    });
  }

  tick(): void {
    const { config, store } = this.parts.context;
    const { nowMs } = this;
    this.configure();
    if (!this.parts.context.isFrozen) this.fullSync.isGivenUp = false;
    this.journal?.log.freeDisk();
    this.progress.tick();
    this.syncReplicas.recount();
    this.scopeSync?.update();
    // Replies stop waiting for a replica once its socket is full. No event reports that, so poll.
    this.journal?.commit();
    if (this.replicas.size === 0) {
      this.dropBacklog();
      if (this.parts.context.groups !== null) this.countGood();
      return;
    }
    this.fullSync.tick();
    const periodMs = this.givesHeartbeats
      ? HEARTBEAT_MS
      : config.number("repl-ping-replica-period") * 1000;
    if (nowMs - this.pingedMs >= periodMs) this.ping();
    const silentMs = config.number("repl-timeout") * 1000;
    for (const replica of [...this.replicas.values()]) this.check(replica, silentMs);
    this.dropLagging();
    store.clock.refresh();
    this.countGood();
  }

  /** Closes a replica that is silent, or lags by more than its output buffer limit. */
  private check(replica: Replica, silentMs: number): void {
    const { config, log, replicationStatus: status, store } = this.parts.context;
    const { client, row, state } = replica;
    const { unixMs } = store.clock;
    if (client.outputBytes < UNSENT_MOST) replica.tookMs = this.nowMs;
    const isOnline = state === "online";
    const quietMs = isOnline ? unixMs - status.heardAt(row) : this.nowMs - replica.tookMs;
    if (quietMs > silentMs && !(isOnline && replica.isOld)) {
      const stage = isOnline ? "streaming" : "full";
      log("warning", `Disconnecting timedout replica (${stage} sync): ${replica.name}`);
      client.destroy();
      return;
    }
    if (replica.isLost) {
      log(
        "warning",
        `Disconnecting replica ${replica.name}: its writes were in a file that is lost`,
      );
      client.destroy();
      return;
    }
    if (replica.offset < 0) return;
    if (replica.watch.isOver(config.replicaLimit, this.lagOf(replica), unixMs))
      client.closeForLoss();
  }

  /**
   * In a container, disconnects lagging replicas when too little memory is left to buffer for them.
   */
  private dropLagging(): void {
    const { log, store } = this.parts.context;
    if (!store.budget.isLimited || this.journal?.log.isLagBounded) return;
    for (const replica of [...this.replicas.values()]) {
      const lag = replica.offset < 0 ? 0 : this.lagOf(replica);
      if (lag <= LARGE_BYTES || store.budget.hasSpare(LAG_BYTES_PER_TURN)) continue;
      log("warning", `Memory is running out: disconnecting the lagging replica ${replica.name}`);
      replica.client.destroy();
    }
  }

  /** A replica's lag in bytes. As in Redis, a lag that fits in the backlog counts as 0. */
  private lagOf({ client, isStreaming, offset }: Replica): number {
    const lacking = this.journal!.log.end - offset + (isStreaming ? client.outputBytes : 0);
    return lacking > this.parts.context.config.number("repl-backlog-size") ? lacking : 0;
  }
}
