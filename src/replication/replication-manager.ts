/** Both sides of replication, on the thread that keeps the journal. */

import { verify } from "../base/assert.ts";
import { lowerText } from "../base/bytes.ts";
import type { SlotRange } from "../base/slot-ranges.ts";
import type { Position } from "../commands/core/hosts/replication.ts";
import {
  NO_ID,
  type ReplicaOptions,
  type ReplicationView,
  type WantedPart,
} from "../commands/core/hosts/replication.ts";
import type { Endpoint } from "../env/network.ts";
import type { AcceptedHandle } from "../env/sockets/libuv/socket-link.ts";
import type { Journal } from "../journal/log/journal.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { FilePersistence } from "../journal/persistence.ts";
import { type GroupNote, isFlushedReplica, writeLine } from "../journal/position-notes.ts";
import { type FiledPosition, noteOf } from "../journal/saved-position.ts";
import { hasKeys, setSlotsAside } from "../journal/set-aside.ts";
import { LOADING } from "../server/dispatch/gate.ts";
import type { ReplicationParts } from "../server/replication.ts";
import type { StreamClient } from "../server/session/stream-client.ts";
import type { Topic } from "../server/threads/control/rpc.ts";
import { DRAIN, drain, warnOfLaggards } from "./drain.ts";
import { Durability } from "./durability.ts";
import { Copies } from "./filtered/copies.ts";
import { SlotImport } from "./filtered/slot-import.ts";
import { Follower } from "./follower.ts";
import { Generations, type Recovered, SHARD } from "./generation.ts";
import { EarlierScopes } from "./groups/earlier-scopes.ts";
import { type GroupStream, serveGroups } from "./groups/group-data.ts";
import { ScopeSnapshots } from "./groups/scope-snapshots.ts";
import { openScopeStreams } from "./groups/scope-streams.ts";
import { WholeStream } from "./groups/whole-stream.ts";
import { newHistoryId } from "./history.ts";
import { LAG_NOTICE } from "./lag-notice.ts";
import { changedEndOf, LastWrite } from "./last-write.ts";
import { Primary } from "./primary.ts";
import type { PrimaryEndpoint } from "./primary-endpoint.ts";
import { FOLLOWED } from "./progress.ts";
import { SocketDrain } from "./socket-drain.ts";
import { type NewReplica, receiveReplicas } from "./socket-passing.ts";
import { FAIL_OVER, Switchover } from "./switchover.ts";
import { Terms } from "./sync/terms.ts";
import { Waiters } from "./waits.ts";

const RECOVERING = "NOMASTERLINK Can't SYNC until the replicas have reported their offsets";
const GAP = "Promoted after a replicated write has failed: the data lacks it, but has later writes";
const OTHER_NODE = "NOMASTERLINK Can't SYNC: another node has taken your primary's address";

/** Follows another server; null stops following. */
export const FOLLOW: Topic<PrimaryEndpoint | null, null> = { name: "follow" };

/** Stops following at once and drops the rest of the stream: all keys are about to be deleted. */
export const DETACH: Topic<null, null> = { name: "detach" };

/**
 * Like `FOLLOW`, but answers false and keeps the link if this server already follows that primary.
 */
export const REPLICA_OF: Topic<Endpoint, boolean> = { name: "replica-of" };

/** Answered once all stream data that has reached this machine is applied. */
export const APPLIED: Topic<null, null> = { name: "applied" };
/** Like `APPLIED`, but also waits for the streams of scopes. */
export const ALL_APPLIED: Topic<null, null> = { name: "all applied" };

/** Reports that a cluster node has recovered, and may now serve syncs. */
export const RECOVERED: Topic<Recovered, null> = { name: "recovered" };

export type Restored = {
  /** False if the files have keys and no offset. */
  readonly isRanked: boolean;
  readonly isEmpty: boolean;
  /** The offset by which the files rank. */
  readonly offset: number;
  /** This server was a replica when it last wrote the files. */
  readonly isReplicated: boolean;
  /** The replication ID in files without position notes, such as those of Redis; else null. */
  readonly foreignId: string | null;
};

export const TOKEN: Topic<null, string> = { name: "token" };
export const RELOAD_LOG: Topic<null, string | null> = { name: "reload-log" };
export const SAVE: Topic<null, string | null> = { name: "save" };
export const START_SAVE: Topic<null, null> = { name: "start-save" };
/** See `setSlotsAside`. */
export const SET_SLOTS_ASIDE: Topic<readonly SlotRange[], boolean> = { name: "set-slots-aside" };
/** Answered once the files are loaded. */
export const RESTORED: Topic<null, Restored> = {
  name: "restored",
};
/**
 * Before a shutdown, stops the log and gives replicas this many milliseconds to catch up. Null
 * undoes that after an aborted shutdown. See `ReplicationHost.settle`.
 */
export const SETTLE: Topic<number | null, Position | null> = { name: "settle" };

export class ReplicationManager {
  readonly primary: Primary;
  readonly copies: Copies;
  readonly snapshots: ScopeSnapshots;
  readonly earlier: EarlierScopes;
  readonly lastWrite: LastWrite = new LastWrite(() => this.journal);
  abortedShutdowns = 0;
  private readonly parts: ReplicationParts;
  private readonly files: JournalDeps;
  /** Counts the changes of role, so that work for an earlier role can be dropped. */
  private changes = 0;
  private readonly persistence: FilePersistence;
  readonly waiters: Waiters;
  private readonly durability: Durability;
  private readonly switchover: Switchover;
  readonly follower: Follower;
  readonly terms: Terms;
  private readonly generations: Generations;
  /** Changes of role that wait until the dataset is loaded. */
  private readonly orders: (() => void)[] = [];
  /** The number of orders that wait for earlier stream data to be applied. */
  private earlyOrders = 0;
  private groupStreams: readonly GroupStream[] = [];
  private wholeStream: WholeStream | null = null;

  constructor(
    parts: ReplicationParts,
    files: JournalDeps,
    persistence: FilePersistence,
    connect: (handle: AcceptedHandle, replica: NewReplica) => void,
  ) {
    const { rpcServer, context } = parts;
    this.parts = parts;
    this.files = files;
    this.persistence = persistence;
    this.generations = new Generations(files, {
      lastWrite: this.lastWrite,
      notes: () => this.journal?.notes ?? null,
      logEnd: () => this.logEnd(),
      rename: () => this.journal && this.renameHistory(this.generations.newId()),
    });
    this.primary = new Primary(files, {
      newId: () => this.generations.newId(),
      journals: persistence.journals,
      streamDatabase: () => this.follower.database,
      isHandingOver: () => parts.clients.pause.heldUntilMs > 0,
      heard: () => this.heard(),
      lead: () => this.lead(),
    });
    this.copies = new Copies(files, this.primary);
    this.snapshots = new ScopeSnapshots(files, () => this.journal!);
    this.earlier = new EarlierScopes(files, {
      copies: this.copies,
      snapshots: this.snapshots,
      journal: () => this.journal!,
      rankedOffset: () => this.rankedOffset(),
      noteGroup: (key, note) => this.primary.keepBacklog().notes!.noteGroup(key, note),
    });
    this.durability = new Durability(context, {
      findOffset: (found) => this.findOffset(found),
      syncLog: (done) => persistence.syncLog(done),
      soon: files.soon,
      primary: this.primary,
    });
    this.terms = new Terms(files, this);
    if (context.cluster !== null) this.terms.serve(rpcServer);
    new SlotImport(files, this.copies, this.durability).serve(rpcServer);
    this.waiters = new Waiters(context, rpcServer, {
      offset: (found) => this.findOffset(found),
      changedEnd: () => persistence.journals.changedEnd,
      askAll: () => {
        if (!this.primary.isLeaving) this.primary.askAll();
        this.copies.askAll();
      },
      progress: this.primary.progress,
      wake: parts.wake,
    });
    this.switchover = this.openRoles();
    this.follower = this.openFollower();
    this.answerOthers();
    receiveReplicas(rpcServer, connect, (reason) =>
      context.log("warning", `A connection of a replica was lost: ${reason}`),
    );
  }

  private openFollower(): Follower {
    const { files, parts, persistence } = this;
    const { context } = parts;
    return new Follower(files, {
      terms: this.terms,
      switchover: this.switchover,
      clients: parts.clients,
      passesHeartbeats: () => this.primary.givesHeartbeats,
      stamp: () => this.journal?.stamp(),
      log: () => this.journal!.log,
      filedOffset: () => this.journal!.filedOffset,
      advanced: () => this.generations.advanced(),
      resumed: () => this.journal!.beginPart(),
      renamed: (id) => this.renameHistory(id),
      emptied: () => {
        verify(() => context.replication.primary !== null, "a full sync empties a primary");
        this.primary.closeAll();
        persistence.emptied();
        this.wholeStream?.emptied();
        this.terms.emptied();
        this.generations.emptied();
        this.lastWrite.forget();
        this.changeHistory({
          id: newHistoryId(context.random),
          previousId: NO_ID,
          previousEnd: -1,
        });
      },
      replaced: (id, offset) => {
        verify(() => context.replication.primary !== null, "a primary's data is replaced");
        verify(() => context.replication.previousId === NO_ID, "new data continues an old history");
        this.journal!.log.restart(offset);
        this.primary.watcher.show();
        this.changeHistory({ id });
        this.forgetOwnWrites();
      },
      refilled: () => persistence.refilled(),
      keep: (file) => {
        const error =
          file.finish(this.journal!.notes?.text ?? null) ?? persistence.adopt(file.path);
        file.remove();
        return error;
      },
      sourceChanged: (source) => {
        this.thawRank();
        if (source !== null) this.generations.reach(source.id);
        this.wholeStream?.linked();
      },
    });
  }

  private answerOthers(): void {
    const { rpcServer, context } = this.parts;
    const { persistence } = this;
    rpcServer.on(RELOAD_LOG, (_, answer) => persistence.reloadLog(answer));
    rpcServer.on(SAVE, (_, answer) => persistence.save(answer));
    rpcServer.on(START_SAVE, (_, answer) => persistence.startSave(() => answer(null)));
    rpcServer.on(RESTORED, (_, answer) => {
      this.orders.push(() => {
        const { position, restored } = persistence;
        const isEmpty = !hasKeys(this.files);
        const offset = position?.offset ?? restored.offset;
        answer({
          isRanked: offset !== null || isEmpty,
          isEmpty,
          offset: restored.frozenOffset ?? offset ?? 0,
          isReplicated: restored.source !== null,
          foreignId: restored.offset === null ? (position?.id ?? null) : null,
        });
      });
      this.handleOrders();
    });
    persistence.locate = (found) => this.findOffset(() => found(this.filePosition()));
    rpcServer.on(SET_SLOTS_ASIDE, (ranges, answer) => setSlotsAside(this.files, ranges, answer));
    rpcServer.on(SETTLE, (waitMs, answer) => this.settle(waitMs, answer));
    rpcServer.on(DRAIN, (waitMs, answer) => drain(this.files, this, waitMs, () => answer(null)));
    rpcServer.on(LAG_NOTICE, (_, answer) => {
      this.primary.lagNotice.request = () => answer(null);
      this.journal?.commit();
    });
    rpcServer.on(TOKEN, (_, answer) => {
      this.primary.keepBacklog();
      this.findOffset((offset) => answer(`${context.replication.id}:${offset}`));
    });
    rpcServer.on(FOLLOW, (endpoint, answer) => this.changeRole(endpoint, () => answer(null)));
    rpcServer.on(FOLLOWED, (limitMs, answer) => this.whenFollowed(limitMs, () => answer(null)));
    rpcServer.on(APPLIED, (_, answer) => this.whenApplied(() => answer(null)));
    rpcServer.on(ALL_APPLIED, (_, answer) =>
      this.copies.whenApplied(() => this.whenApplied(() => answer(null))),
    );
    rpcServer.on(SHARD, (status, answer) => {
      this.generations.told(status);
      answer(null);
    });
    rpcServer.on(RECOVERED, (as, answer) => {
      this.orders.push(() => {
        this.recovered(as);
        answer(null);
      });
      this.handleOrders();
    });
    rpcServer.on(DETACH, (_, answer) => {
      this.orders.push(() => {
        this.lead();
        answer(null);
      });
      this.handleOrders();
    });
    rpcServer.on(REPLICA_OF, (endpoint, answer) => {
      const { primary } = context.replication;
      const isSame =
        primary?.port === endpoint.port && lowerText(primary.host) === lowerText(endpoint.host);
      if (isSame && this.orders.length === 0) this.whenDemoted(() => answer(false));
      else this.changeRole(endpoint, () => this.whenDemoted(() => answer(true)));
    });
    persistence.onFiled = () => this.follower.confirm();
    persistence.onSynced = () => {
      this.heard();
      if (!this.follower.isStopped) this.follower.acknowledgeSoon();
    };
  }

  private whenFollowed(limitMs: number, done: () => void): void {
    const { primary } = this;
    primary.progress.when(() => primary.isFollowed, limitMs, done);
  }

  private recovered(as: Recovered): void {
    const { replication, replicationStatus: status } = this.parts.context;
    const isNew = as === "new" || as === "diverged";
    if (this.generations.isLeading) {
      if (isNew && this.journal !== null) this.renameHistory(this.generations.newId());
    } else if (as !== "replica" && replication.primary === null) {
      // Start a log, so that new writes advance the offset. Otherwise they would not outrank the
      // data of a disconnected replica.
      if (isNew) this.primary.keepBacklog();
      this.generations.isLeading = true;
      // Replace only the current ID, which no replica knows. The previous ID is kept, so that
      // replicas can use it for a partial resync.
      if (this.journal !== null) this.changeHistory({ id: this.generations.newId(as !== "same") });
      if (as === "diverged") this.lastWrite.forget();
      this.thawRank();
    }
    status.set("may_serve_syncs", 1);
  }

  private changeRole(endpoint: PrimaryEndpoint | null, done: () => void): void {
    this.orders.push(() => {
      if (endpoint === null) this.lead();
      else this.follow(endpoint);
      done();
    });
    this.earlyOrders++;
    this.whenApplied(() => {
      this.earlyOrders--;
      this.handleOrders();
    });
  }

  /**
   * Calls back once the last local write is in the log. The operator may promote a replica next,
   * and that replica must have been sent the write.
   */
  private whenDemoted(done: () => void): void {
    if (this.follower.isStopped) this.files.afterInFlightWrites(() => this.findOffset(done));
    else done();
  }

  private handleOrders(): void {
    const isLoading = (this.parts.context.gate.reasons & LOADING) !== 0;
    if (this.earlyOrders > 0 || (isLoading && !this.follower.mayBreakOff)) return;
    for (const order of this.orders.splice(0)) order();
  }

  /** Called once the dataset is loaded. Resumes the history recorded in its files. */
  resume(): void {
    const { position, restored } = this.persistence;
    const { groups } = this.parts.context;
    if (position !== null || groups !== null || (restored.offset ?? 0) > 0)
      this.primary.keepBacklog();
    this.follower.source = restored.source;
    this.generations.restore(restored.generation);
    this.lastWrite.restore(restored.lastWrite);
    const keys = this.groupStreams.map(({ key }) => key);
    if (groups !== null) this.earlier.restore(restored.groups, keys);
    for (const stream of this.groupStreams) stream.restore(restored.groups);
    this.terms.restore(restored.groups);
    // Each scope has restored its own offset by now, so the whole log's offset may advance again.
    if (groups?.isDivided) this.thawRank();
    // With scopes, this log mixes the streams of several owners, so no other member shares it.
    if (position !== null && !groups?.isDivided) {
      this.changeHistory({ previousId: position.id, previousEnd: position.offset + 1 });
      this.follower.restored = position;
    }
    for (const order of this.orders.splice(0)) order();
  }

  /** Returns the position at the end of the log, in the form that a file records. */
  private filePosition(): FiledPosition {
    const { follower, journal } = this;
    const { random, replication, replicationStatus } = this.parts.context;
    journal?.merge.forgetDatabase();
    return {
      // If a replicated write failed and later ones ran, record a random ID to force a full sync. A
      // partial resync would repeat the later writes.
      id: replicationStatus.get("has_gap") === 0 ? replication.id : newHistoryId(random),
      offset: this.logEnd(),
      database: follower.database < 0 ? follower.lastDatabase : follower.database,
      notes: journal?.notes?.text,
    };
  }

  private settle(waitMs: number | null, done: (position: Position | null) => void): void {
    const { context } = this.parts;
    const { follower, journal } = this;
    const { primary } = context.replication;
    if (waitMs === null) this.abortedShutdowns++;
    context.replicationStatus.set("last_write_ms", 0);
    if (waitMs === null && primary !== null) {
      if (follower.isStopped) this.follow(primary);
      else this.changes++;
    }
    if (waitMs === null || journal === null || (context.gate.reasons & LOADING) !== 0) {
      done(null);
      return;
    }
    const end = (drained: number): void => {
      context.controlLog.take();
      const position = context.isFrozen ? this.endLog(drained) : this.filePosition();
      this.persistence.syncLog(() => done(position));
    };
    // Wait a turn first, since the request for acknowledgements is logged in a turn of its own.
    const secured = (drained: number): void =>
      this.parts.soon(() => this.findOffset(() => end(drained)));
    const { changes } = this;
    const stop = (): void => {
      // The shutdown may have been aborted meanwhile.
      if (changes === this.changes) follower.stop();
      this.files.afterInFlightWrites(() =>
        this.persistence.syncLog(() => drain(this.files, this, waitMs, secured)),
      );
    };
    this.copies.whenApplied(() => follower.whenApplied(stop));
  }

  /** Records where the log ends, and where its last write does, for a shutdown. */
  private endLog(drained: number): FiledPosition {
    const { context } = this.parts;
    const { replicationStatus: status } = context;
    const position = this.filePosition();
    const whole = this.wholeStream?.lastWrite();
    const write = whole
      ? { ...whole, generation: [whole.generation] }
      : this.generations.lastWrite();
    const line = write === null ? "" : writeLine({ ...write, end: position.offset });
    this.primary.giveUpSyncs();
    // The scopes that this member follows go on writing to its log during the drain.
    const ownEnd = Math.min(drained, changedEndOf(this.journal));
    warnOfLaggards(context, this.primary, this.copies.followers, ownEnd);
    if (write !== null) this.journal?.file?.note(line);
    this.journal?.file?.note(noteOf(position));
    if (write === null) return position;
    const [epoch = 0, ms = 0, history = 0] = write.generation;
    status.set("last_write_epoch", epoch);
    status.set("last_write_history", history);
    status.set("last_write_offset", write.offset);
    status.set("last_write_ms", ms);
    return { ...position, notes: position.notes + line };
  }

  /** Makes a client a replica. Returns the error, or null. */
  attach(client: StreamClient, wanted: WantedPart | null, options: ReplicaOptions): string | null {
    // A connection passed from another thread starts as a new session, so log it in again.
    const user = this.parts.context.services.users.find(options.user);
    if (!user) return "NOAUTH Authentication required.";
    client.login(user);
    const { cluster, replicationStatus: status } = this.parts.context;
    if (cluster !== null && status.get("may_serve_syncs") === 0) return RECOVERING;
    if (options.primaryId !== "" && options.primaryId !== cluster?.nodes[0]?.id) return OTHER_NODE;
    if (options.subscription !== "") return this.copies.attach(client, options.subscription);
    if (!wanted?.isFailover) return this.primary.attach(client, wanted, options);
    const promote = (): void => {
      // A primary that has aborted its FAILOVER has closed this connection.
      if (client.phase !== "open") return;
      const refusal = this.primary.attach(client, wanted, options);
      if (refusal !== null) client.refuse(refusal);
    };
    new SocketDrain(this.files).whenRead(() => this.whenApplied(promote));
    return null;
  }

  /** Lets FAILOVER and the elections of a quorum change this server's role. */
  private openRoles(): Switchover {
    const { rpcServer, context } = this.parts;
    const { files } = this;
    const switchover = new Switchover(files, {
      offset: (found) => this.findOffset(found),
      primary: this.primary,
      follow: (endpoint) => this.follow(endpoint),
      lead: () => this.lead(),
    });
    rpcServer.on(FAIL_OVER, (order, answer) => answer(switchover.take(order)));
    const { groups } = context;
    if (groups === null) return switchover;
    if (!groups.isDivided) this.terms.serveQuorum(groups);
    this.wholeStream = groups.isDivided ? null : new WholeStream(files, this);
    this.groupStreams = this.wholeStream
      ? [this.wholeStream]
      : openScopeStreams(files, groups, this);
    serveGroups(
      files,
      rpcServer,
      this.groupStreams,
      this.primary.progress,
      this.durability,
      this.earlier,
    );
    return switchover;
  }

  noteGroup(key: string, note: GroupNote): void {
    this.primary.keepBacklog().notes!.noteGroup(key, note);
    this.earlier.noted(key);
  }

  get isHeldUp(): boolean {
    return this.follower.isHeldUp;
  }

  get isLoadingFromSocket(): boolean {
    return this.follower.isLoadingFromSocket;
  }

  abandonLoad(): void {
    this.follower.reconnect();
  }

  whenRead(done: () => void): void {
    this.follower.whenRead(done);
  }

  whenApplied(done: () => void): void {
    this.follower.whenApplied(done);
  }

  containedIn(id: string): void {
    this.follower.containedIn = id;
  }

  /** A follower or the file has advanced. */
  heard(): void {
    this.waiters.wakeWaiting();
    this.primary.progress.poll();
  }

  logEnd(): number {
    return this.journal?.end ?? 0;
  }

  rankedOffset(): number {
    return this.parts.context.replicationStatus.rankedOffset(this.logEnd());
  }

  /**
   * Lets the election rank advance with the log again, after it was frozen at startup. Call once
   * this server writes the log as a primary, or receives it from one.
   */
  private thawRank(): void {
    this.parts.context.replicationStatus.set("frozen_offset", -1);
    this.persistence.journals.current?.notes?.noteSource(this.follower.source);
  }

  /** Makes this server a primary under a new replication ID, even if it is a primary already. */
  beginHistory(): void {
    const { context } = this.parts;
    this.primary.keepBacklog();
    if (context.replication.primary !== null) {
      this.lead();
      return;
    }
    const id = newHistoryId(context.random);
    // Keep the ID from the files as the previous ID, since other members may know it. No member
    // knows the ID that this server created at startup.
    const isFirstRole = context.replicationStatus.get("frozen_offset") >= 0;
    if (isFirstRole) this.changeHistory({ id });
    else this.renameHistory(id);
    this.follower.setSource(null);
  }

  /** Null while there is no backlog. */
  get journal(): Journal | null {
    return this.persistence.journals.of("replication");
  }

  /** Calls back with the offset after all changes so far. */
  findOffset(found: (offset: number) => void): void {
    this.persistence.journals.findOffset(found);
  }

  private changeHistory(changes: Partial<ReplicationView>): void {
    const { context, settings } = this.parts;
    settings.changeReplication(changes);
    const { id, previousEnd, previousId } = context.replication;
    verify(() => id !== NO_ID, "a history has no ID");
    verify(() => (previousId === NO_ID) === (previousEnd === -1), "an earlier history has no end");
  }

  /** Continues the history under a new ID. The old ID stays valid up to the current offset. */
  private renameHistory(id: string): void {
    this.journal!.exclusively(() => {
      verify(() => id !== this.parts.context.replication.id, "a new history keeps the old ID");
      const previousEnd = this.journal!.log.end + 1;
      this.changeHistory({ id, previousId: this.parts.context.replication.id, previousEnd });
      // Disconnect the replicas, so that they learn the new ID.
      this.primary.closeAll();
    });
  }

  /** Becomes a replica, or switches to another primary. */
  follow(endpoint: PrimaryEndpoint): void {
    const { context, settings } = this.parts;
    const { follower } = this;
    const wasLeading = context.replication.primary === null;
    this.generations.checkRank();
    this.generations.isLeading = false;
    const journal = this.primary.keepBacklog();
    follower.stop();
    this.terms.begin(0, 0);
    this.copies.closeAll();
    this.changeHistory({ primary: { ...endpoint, state: "connect" }, primaryOwners: null });
    // Do not set `replicaof` on a member. CONFIG REWRITE would save it, and a member of a quorum
    // refuses to start with that directive.
    if (context.groups === null && context.cluster === null)
      settings.publishConfig([{ name: "replicaof", text: `${endpoint.host} ${endpoint.port}` }]);
    context.log("notice", `REPLICAOF ${endpoint.host}:${endpoint.port} enabled`);
    const number = ++this.changes;
    const begin = (): void => {
      if (number !== this.changes) return;
      if (context.syncGuard.needed > 0) journal.abandon();
      verify(() => context.replication.primary !== null, "a primary opens a link to another");
      verify(() => follower.isStopped, "a replica follows two primaries");
      verify(() => !this.generations.isLeading, "a replica names histories of its own");
      follower.begin(endpoint);
    };
    if (!wasLeading) {
      begin();
      return;
    }
    this.forgetOwnWrites();
    // From now on the log mirrors the primary's stream, but all local writes must reach it first.
    settings.setJournal(null, context.thread);
    this.files.locked(
      () => journal.mark(begin),
      () => {},
    );
  }

  /** Stops following and becomes a primary, under a new history ID. */
  lead(): void {
    const { context, settings } = this.parts;
    if (context.replication.primary === null) return;
    const wasDown = context.replicationStatus.get("primary_down_since") !== 0;
    context.replicationStatus.set("promoted_without_link", wasDown ? 1 : 0);
    this.changes++;
    this.follower.stop();
    this.generations.checkRank();
    this.terms.leaves();
    const journal = this.primary.keepBacklog();
    journal.merge.forgetDatabase();
    this.generations.isLeading = true;
    this.renameHistory(this.generations.newId());
    const hasGap = context.replicationStatus.get("has_gap") !== 0;
    if (hasGap) context.log("warning", GAP);
    // Refuse partial resyncs under the old ID if the data differs from the log, which lacks a local
    // flush and any writes that ran after a failed one. A node that resumed would diverge.
    if (hasGap || (context.cluster !== null && isFlushedReplica(context)))
      this.changeHistory({ previousId: NO_ID, previousEnd: -1 });
    this.follower.setSource(null);
    verify(() => this.follower.isStopped && !this.follower.isBusy, "a primary applies a stream");
    verify(
      () => [-1, journal.log.end + 1].includes(context.replication.previousEnd),
      "the old history does not end where the new one begins",
    );
    verify(() => this.rankedOffset() === this.logEnd(), "a primary ranks by its old files");
    settings.setJournal(journal.ring, context.thread);
    settings.publishConfig([{ name: "replicaof", text: "" }]);
    this.changeHistory({ primary: null });
    context.replicationStatus.set("has_gap", 0);
    context.replicationStatus.set("is_shut_out", 0);
    if (hasGap || this.hasUnloggedWrites) this.persistence.outdated();
    this.persistence.refilled();
    context.log("notice", "MASTER MODE enabled");
  }

  private forgetOwnWrites(): void {
    const { config, replicationStatus, stats } = this.parts.context;
    replicationStatus.set("was_writable", Number(!config.flag("replica-read-only")));
    replicationStatus.set("was_flushed", 0);
    replicationStatus.set("has_gap", 0);
    replicationStatus.set("dirty_logged", stats.sum("dirty"));
  }

  /** Clients have written here while this server was a replica. */
  private get hasUnloggedWrites(): boolean {
    const { replicationStatus: status, stats } = this.parts.context;
    return status.get("was_writable") !== 0 && stats.sum("dirty") > status.get("dirty_logged");
  }

  tick(): void {
    this.handleOrders();
    const { replication, syncGuard } = this.parts.context;
    this.journal?.notes?.tick();
    if (syncGuard.needed > 0 && replication.primary !== null) this.journal?.abandon();
    this.primary.tick();
    this.journal?.unlessBusy(() => this.primary.watcher.show());
    this.generations.checkRank();
    this.follower.tick();
    this.copies.tick();
  }
}
