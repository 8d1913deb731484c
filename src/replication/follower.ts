/**
 * This server as a replica: connects and reconnects to its primary, applies the snapshot and the
 * stream, and acknowledges its offset. It keeps its data across connections, and asks only for the
 * missing part.
 */

import { assert, verify } from "../base/assert.ts";
import { FilterGuesses } from "../commands/core/filter-guesses.ts";
import type { Position, ShownPrimary, UpstreamState } from "../commands/core/hosts/replication.ts";
import type { JournalDeps } from "../journal/log/journal-deps.ts";
import type { StreamLog } from "../journal/log/stream-log.ts";
import { keyOf, type Source } from "../journal/position-notes.ts";
import { hasKeys, setFilesAside } from "../journal/set-aside.ts";
import { statIndex } from "../observe/counters.ts";
import type { StreamClients } from "../server/replication.ts";
import { PeerDialer } from "../topology/peer-dialer.ts";
import { Backoff } from "./backoff.ts";
import { BatchedReads } from "./batched-reads.ts";
import { type Agreement, type Introduction, loginWords, type SyncOffer } from "./handshake.ts";
import { LAG_TIMEOUTS } from "./lag-watch.ts";
import { isOtherHistory, NOT_ELECTED, type PrimaryEndpoint } from "./primary-endpoint.ts";
import { PrimaryFinder } from "./primary-finder.ts";
import { showPrimary } from "./primary-row.ts";
import type { ReceivedFile } from "./received-file.ts";
import { SnapshotLoader } from "./snapshot-loader.ts";
import { SocketDrain } from "./socket-drain.ts";
import { StreamApplier } from "./stream-applier.ts";
import { unsupportedIn } from "./unsupported.ts";
import { Upstream, type UpstreamHost } from "./upstream.ts";

const REPL_INPUT = statIndex("net_repl_input_bytes");
const SECOND_MS = 1000;
/** Reading from the primary pauses while more than this many bytes wait to be applied. */
const WAITING_BYTES_MAX: number = 32 << 20;

/** Errors which show that the primary itself is unavailable, not that it rejects this replica. */
const OUTAGE = /-(?:LOADING|NOMASTERLINK|MASTERDOWN)/;

/** The allowed transitions. Any state may also return to "connect" when the link ends. */
const NEXT_STATES: Readonly<Record<UpstreamState, readonly UpstreamState[]>> = {
  connect: ["connecting"],
  connecting: ["handshake"],
  handshake: ["sync", "connected"],
  sync: ["connected"],
  connected: [],
};

/** The conditions that `min-sync-replicas` places on a link. */
export type FollowerTerms = {
  /** The ID under which this replica sends unsolicited acknowledgements; null if it sends none. */
  readonly id: string | null;
  /**
   * Identifies the term that this node has promised. If it changes, a link that was opened earlier
   * must stop acknowledging.
   */
  readonly promiseKey: string;
  accepts(offer: SyncOffer | null): boolean;
  /** From now on, the local log continues the primary's log. */
  linked(offer: SyncOffer | null): void;
};

export type FollowerHost = {
  readonly terms: FollowerTerms;
  readonly clients: StreamClients;
  /**
   * True if a replica of this server wants heartbeats. Only the top primary can send them, so this
   * server passes the request on.
   */
  passesHeartbeats(): boolean;
  /** See `Journal.stamp`. */
  stamp(): void;
  readonly log: () => StreamLog;
  /** See `Journal.filedOffset`. */
  filedOffset(): number;
  readonly switchover: { readonly isPromoting: boolean; answered(isAccepted: boolean): void };
  /** The stream resumes where it stopped, in `database` and without a SELECT. */
  resumed(): void;
  /** The history continues under the primary's ID. */
  renamed(id: string): void;
  /** All data is about to be deleted. Until it is replaced, no server shares this one's history. */
  emptied(): void;
  /** The data now matches this offset of the primary's history, and the log restarts there. */
  replaced(id: string, offset: number): void;
  /** Called after `replaced`, once the new position is recorded, so a new base file includes it. */
  refilled(): void;
  /** More of the stream has run. */
  advanced(): void;
  /** Installs the received file as this server's own snapshot file. Returns the error, or null. */
  keep(file: ReceivedFile): string | null;
  /** A primary's stream begins. With null, the data has stopped being a copy of any primary. */
  sourceChanged(source: Source | null): void;
};

export class Follower implements UpstreamHost {
  /** Sends the offset without a request from the primary. */
  readonly acknowledgeSoon: () => void;
  private readonly socketDrain: SocketDrain;
  private readonly parts: JournalDeps;
  private readonly host: FollowerHost;
  private endpoint: PrimaryEndpoint | null = null;
  private state: UpstreamState = "connect";
  private upstream: Upstream | null = null;
  /** Batches reads of the stream. Null before it starts, or if the link cannot be polled. */
  private batches: BatchedReads | null = null;
  private readonly dialer: PeerDialer;
  /** Null unless this replica follows the failovers of a quorum by itself. */
  private finder: PrimaryFinder | null = null;
  private giveUp: () => void = () => {};
  private hideRow: () => void = () => {};
  /** The position of the data when the process started. */
  restored: Position | null = null;
  /** The primary that the data was last replicated from. */
  source: Source | null = null;
  /** A history that is known to contain all local data. */
  containedIn = "";
  private applier: StreamApplier | null = null;
  /** The stream's selected database when the link was lost. */
  lastDatabase = 0;
  private loader: SnapshotLoader | null = null;
  private triedMs = Number.NEGATIVE_INFINITY;
  private readonly backoff: Backoff;
  private saidMs = 0;
  private heardMs = 0;
  /**
   * The start of the period in which the primary has answered, but the link has never come up. Null
   * if the link is up or the primary is unavailable.
   */
  private shutOutSinceMs: number | null = null;
  /**
   * True if a full sync is required: the last snapshot could not be kept, or a command of the
   * stream has failed. Resuming before that command would fail again, and repeat part of its
   * transaction.
   */
  private hasDiverged = false;
  /**
   * Tracks whether the local Bloom and Cuckoo filters are known to match the primary's. Only a
   * snapshot of the current history proves that they do.
   */
  private guesses: FilterGuesses = new FilterGuesses("unknown");
  /**
   * The primary's reply to `REPLCONF zerohop-sync`. Null unless the primary accepts unsolicited
   * acknowledgements.
   */
  private offer: SyncOffer | null = null;
  private promiseKey = "";
  private acknowledgedOffset = -1;
  /** The unsupported feature of the primary that made the last sync fail. */
  private unsupported: string | null = null;

  constructor(parts: JournalDeps, host: FollowerHost) {
    this.parts = parts;
    this.backoff = new Backoff(parts.context.config);
    this.dialer = new PeerDialer(parts);
    this.host = host;
    this.socketDrain = new SocketDrain(parts, () => this.batches?.readAhead());
    this.acknowledgeSoon = this.socketDrain.deferring(() => this.sendOffset());
  }

  /** The stream's selected database; -1 when not following a primary. */
  get database(): number {
    if (this.endpoint === null) return -1;
    return this.state === "sync"
      ? this.lastDatabase
      : (this.applier?.database ?? this.lastDatabase);
  }

  private get nowMs(): number {
    return this.parts.context.store.clock.monotonicMs();
  }

  private get isLoading(): boolean {
    return this.parts.context.files.get("loading_since") !== 0;
  }

  /** True while a full sync can be abandoned safely, since the old data is still there. */
  get mayBreakOff(): boolean {
    return this.loader?.isReceived === false && this.parts.context.files.get("emptied") === 0;
  }

  get isStopped(): boolean {
    return this.endpoint === null;
  }

  /** Part of the received stream has not run yet. */
  get isBusy(): boolean {
    return this.applier?.isBusy === true;
  }

  /** The unapplied part is waiting for a lock, or is left over from a closed link. */
  get isHeldUp(): boolean {
    return this.isBusy && (this.applier!.isStuck || this.upstream?.isOver === true);
  }

  /** The primary has accepted this replica. */
  get isLinked(): boolean {
    return this.endpoint !== null && (this.state === "sync" || this.state === "connected");
  }

  /** A complete snapshot has arrived, and will replace the data even if the link is lost. */
  get isReplacing(): boolean {
    return this.loader?.isReceived === true;
  }

  /** A snapshot is loaded as it arrives, and the primary has yet to send some of it. */
  get isLoadingFromSocket(): boolean {
    return this.loader?.isReceived === false && this.parts.context.gate.isLoading;
  }

  /** Lets the open link acknowledge in the newly promised term. False if it is not streaming. */
  keepLink(): boolean {
    if (this.endpoint === null || this.state !== "connected") return false;
    this.promiseKey = this.host.terms.promiseKey;
    return true;
  }

  /** Closes the link and reconnects immediately. */
  reconnect(): void {
    if (this.endpoint === null || this.isReplacing) return;
    this.close();
    this.backoff.reset();
    this.setState("connect");
    if (!this.isLoading) this.connect();
  }

  begin(endpoint: PrimaryEndpoint): void {
    this.endpoint = endpoint;
    this.finder = this.makeFinder(endpoint);
    this.shutOutSinceMs = null;
    this.unsupported = null;
    this.backoff.reset();
    this.triedMs = Number.NEGATIVE_INFINITY;
    // Other threads must not take the earlier primary's data for that of the one they are shown.
    this.showSource();
    this.setState("connect");
    this.parts.context.replicationStatus.set("primary_down_since", 0);
    if (!this.isLoading) this.connect();
  }

  private makeFinder(configured: PrimaryEndpoint): PrimaryFinder | null {
    const { context, hosting } = this.parts;
    if (!hosting.findsPrimary || context.groups !== null) return null;
    const finder: PrimaryFinder = new PrimaryFinder(this.parts, configured, (source) =>
      this.whenApplied(() => {
        if (this.finder !== finder || this.endpoint === null || this.isReplacing) return;
        this.endpoint = source;
        this.reconnect();
      }),
    );
    return finder;
  }

  setSource(source: Source | null): void {
    this.source = source;
    this.containedIn = "";
    this.showSource();
    this.host.sourceChanged(source);
  }

  private get endpointKey(): string {
    return keyOf(`${this.endpoint?.host}:${this.endpoint?.port}`);
  }

  private showSource(): void {
    const hasData = this.source?.endpoint === this.endpointKey;
    this.parts.context.replicationStatus.set("has_primary_data", hasData ? 1 : 0);
  }

  /** Stops following. Every applied command is in the log. */
  stop(): void {
    this.close();
    this.endpoint = null;
  }

  private setState(state: UpstreamState): void {
    const { context, settings } = this.parts;
    const { replicationStatus: status, store } = context;
    const wasUp = this.state === "connected";
    const isListed = state === "connect" || NEXT_STATES[this.state].includes(state);
    assert(isListed, `the link to the primary goes from ${this.state} to ${state}`);
    this.state = state;
    status.set("primary_is_up", state === "connected" ? 1 : 0);
    if (state === "connected") {
      status.set("primary_down_since", 0);
      status.set("is_shut_out", 0);
      this.shutOutSinceMs = null;
    } else if (wasUp) {
      status.set("link_ended_at", store.clock.monotonicMs());
      status.set("primary_down_since", store.clock.unixMs);
    }
    const shown = {
      ...this.endpoint!,
      state,
      ...(this.unsupported && { unsupported: this.unsupported }),
    };
    settings.changeReplication({ primary: shown satisfies ShownPrimary });
  }

  private close(): void {
    const { applier, upstream } = this;
    this.giveUp();
    this.giveUp = () => {};
    this.upstream = null;
    this.batches = null;
    upstream?.stop();
    this.loader?.stop();
    this.loader = null;
    this.parts.context.replicationStatus.set("loads_snapshot", 0);
    this.parts.context.replicationStatus.set("is_replacing", 0);
    this.hideRow();
    if (applier === null) return;
    applier.stop();
    this.lastDatabase = applier.database;
    this.applier = null;
  }

  private connect(): void {
    const { context } = this.parts;
    const endpoint = this.endpoint!;
    this.triedMs = this.nowMs;
    this.heardMs = this.triedMs;
    this.setState("connecting");
    context.log("notice", `Connecting to MASTER ${endpoint.host}:${endpoint.port}`);
    const lastSeen = (): string | undefined => context.groups?.lastSeenAt(endpoint.member);
    this.giveUp = this.dialer.connect(endpoint, lastSeen, (link) => {
      this.giveUp = () => {};
      if (link === null) {
        this.lost("Error condition on socket for SYNC");
        return null;
      }
      this.setState("handshake");
      const { config, replication } = context;
      const { finder, restored } = this;
      const isUnchanged =
        restored?.offset === this.host.log().end && restored.id === replication.previousId;
      if (isUnchanged) this.lastDatabase = restored.database;
      const has = {
        id: isUnchanged && !this.host.switchover.isPromoting ? restored.id : replication.id,
        offset: this.host.log().end,
        isFailover: this.host.switchover.isPromoting,
      };
      const hasGap = context.replicationStatus.get("has_gap") !== 0;
      if ((this.hasDiverged || hasGap) && !has.isFailover) has.id = "?";
      this.offer = null;
      this.promiseKey = this.host.terms.promiseKey;
      const tlsPort = config.flag("tls-replication") ? config.number("tls-port") : 0;
      const port = config.number("replica-announce-port") || tlsPort || context.tcpPort;
      this.upstream = new Upstream(
        link,
        {
          login: loginWords(config),
          name: config.text("replica-name") || config.text("quorum-node-id"),
          nodeId: context.cluster?.nodes[0]?.id,
          primaryId: endpoint.id,
          port,
          address: config.text("replica-announce-ip"),
          has,
          sync: this.syncIntroduction(),
          checkReport: finder && ((line) => finder.check(endpoint, line)),
          onShard: finder && ((reason) => finder.explain(reason)),
          owners: context.topology && {
            announced: context.topology.announcement,
            heard: (primaryOwners) => this.parts.settings.changeReplication({ primaryOwners }),
          },
        },
        this,
      );
      return this.upstream;
    });
  }

  private syncIntroduction(): NonNullable<Introduction["sync"]> | null {
    const { terms } = this.host;
    const heard = (offer: SyncOffer | null): boolean => {
      this.offer = offer;
      return terms.accepts(offer);
    };
    return terms.id === null ? null : { id: terms.id, heard };
  }

  lost(reason: string): void {
    const { applier } = this;
    // Apply the received writes before disconnecting, since the primary has already acknowledged
    // them to its clients.
    this.whenApplied(() => {
      if (this.applier === applier) this.disconnect(reason);
    });
  }

  /**
   * Calls back once all stream data that has reached this machine is applied. `stop` would drop
   * that data.
   */
  whenApplied(done: () => void): void {
    this.whenRun(() => {
      this.readOn();
      this.whenRead(() => this.whenRun(done));
    });
  }

  /** Calls back once the socket has been read; at once if there is none. */
  whenRead(done: () => void): void {
    if (this.upstream?.isOver === false) this.socketDrain.whenRead(done);
    else done();
  }

  private whenRun(done: () => void): void {
    if (this.applier === null) done();
    else this.applier.whenApplied(done);
  }

  private readOn(): void {
    const { applier, state, upstream } = this;
    if (state !== "connected" || applier === null) return;
    this.batches?.resume();
    if (applier.waitingBytes < WAITING_BYTES_MAX / 2) upstream?.pause(false);
  }

  private disconnect(reason: string): void {
    // A whole snapshot may be the last copy of the data, so its load goes on without the link.
    if (this.loader?.isReceived) return;
    const { log } = this.parts.context;
    log("warning", reason);
    if (this.heardMs <= this.triedMs || OUTAGE.test(reason)) this.shutOutSinceMs = null;
    this.close();
    this.host.switchover.answered(false);
    if (this.endpoint === null) return;
    if (this.hasDiverged) this.backoff.failedCopy();
    else this.backoff.failed();
    const unsupported = unsupportedIn(reason);
    if (unsupported !== null) this.refuse(unsupported);
    this.setState("connect");
  }

  private refuse(name: string): void {
    this.backoff.refusedCopy();
    this.triedMs = this.nowMs;
    this.unsupported = name;
    const next = `Next attempt in ${this.backoff.waitMs / SECOND_MS} seconds`;
    this.parts.context.log("warning", `Not supported, but used by the primary: ${name}. ${next}`);
  }

  heard(): void {
    const { replicationStatus: status, store } = this.parts.context;
    store.clock.refresh();
    this.heardMs = this.nowMs;
    status.set("link_heard_at", this.heardMs);
    status.set("primary_heard_at", store.clock.unixMs);
    if (this.state !== "connected") this.noteShutOut();
  }

  private noteShutOut(): void {
    const { cluster, config, replicationStatus } = this.parts.context;
    const timeoutMs = config.number(cluster ? "cluster-node-timeout" : "quorum-down-after-ms");
    this.shutOutSinceMs ??= this.heardMs;
    if (this.heardMs - this.shutOutSinceMs >= LAG_TIMEOUTS * timeoutMs)
      replicationStatus.set("is_shut_out", 1);
  }

  agreed(how: Agreement): void {
    const { context } = this.parts;
    if (how.kind !== "failed" && isOtherHistory(this.endpoint!, how.id)) {
      this.upstream!.fail(NOT_ELECTED);
      return;
    }
    this.dialer.confirm();
    this.finder?.linked();
    this.host.switchover.answered(true);
    this.makeApplier();
    if (how.kind === "full") {
      context.log("notice", `Full resync from master: ${how.id}:${how.offset}`);
      this.loader = this.makeLoader(how.id, how.offset);
      this.setState("sync");
    } else if (how.kind === "partial") {
      context.log("notice", "Successful partial resynchronization with master.");
      if (how.id !== context.replication.id) {
        this.guesses = new FilterGuesses("unknown");
        this.host.renamed(how.id);
      }
      this.host.resumed();
      this.join();
      this.startStream(this.lastDatabase);
    }
  }

  private makeApplier(): void {
    this.applier = new StreamApplier(this.parts, this.host.log(), this.lastDatabase, (reason) => {
      this.hasDiverged = true;
      this.upstream?.fail(`The stream of the master cannot be run: ${reason}`);
    });
    this.applier.advanced = () => {
      this.host.advanced();
      this.confirm();
    };
  }

  /** Records that the local data now belongs to the primary's history. */
  private join(): void {
    this.host.terms.linked(this.offer);
    this.setSource({ id: this.parts.context.replication.id, endpoint: this.endpointKey });
  }

  private startStream(database: number): void {
    const upstream = this.upstream!;
    const { replication } = this.parts.context;
    verify(() => replication.primary !== null, "a primary applies a stream");
    verify(() => this.source?.id === replication.id, "a stream continues another history");
    this.hideRow = showPrimary(this.host.clients, upstream.link, () => upstream.onClose());
    this.heard();
    this.parts.context.replicationStatus.set("is_replacing", 0);
    this.unsupported = null;
    this.setState("connected");
    this.backoff.reset();
    if (this.promiseKey !== this.host.terms.promiseKey) {
      this.reconnect();
      return;
    }
    // Batching must stop when a client is active, but direct calls to an embedded store are not
    // counted as requests. So such a store never batches.
    if (upstream.link.readNow !== undefined && !this.parts.hosting.hasDirectCalls)
      this.batches = new BatchedReads(upstream, this.parts.after);
    this.applier!.begin(database, this.guesses);
    this.acknowledgeSoon();
  }

  openFile(size: number): ReturnType<UpstreamHost["openFile"]> {
    const { replicationStatus: status } = this.parts.context;
    status.set("sync_bytes", size);
    status.set("sync_received", 0);
    return this.loader!.open(size);
  }

  received(bytes: number): void {
    const { context } = this.parts;
    const { replicationStatus: status } = context;
    status.set("sync_received", status.get("sync_received") + bytes);
    context.stats.add(REPL_INPUT, bytes);
  }

  snapshot(): void {
    // Stop reading: the primary buffers the rest of the stream during the load.
    this.upstream!.pause(true);
    this.parts.context.replicationStatus.set("loads_snapshot", 1);
    this.loader!.received();
  }

  private makeLoader(id: string, offset: number): SnapshotLoader {
    const { cluster, log, replicationStatus: status, groups } = this.parts.context;
    const upstream = this.upstream!;
    const isContained =
      (id === this.source?.id || id === this.containedIn) && offset >= this.host.log().end;
    // Old data is set aside only in a cluster or quorum. Elsewhere an operator chose the primary.
    const isElected = cluster !== null || groups !== null;
    const mayLose = isElected && !isContained && hasKeys(this.parts);
    return new SnapshotLoader(this.parts, id, {
      emptied: () => {
        status.set("primary_down_since", 0);
        status.set("is_replacing", 1);
        if (mayLose) setFilesAside(this.parts);
        this.host.emptied();
        this.setSource(null);
      },
      done: (error, database) => {
        const { file } = this.loader!;
        this.loader = null;
        status.set("loads_snapshot", 0);
        if (error !== null) {
          this.lost(`Failed trying to load the MASTER synchronization DB: ${error}`);
          return;
        }
        this.lastDatabase = database;
        this.guesses = new FilterGuesses("exact");
        this.host.replaced(id, offset);
        this.join();
        this.host.refilled();
        const problem = file?.isKept ? this.host.keep(file) : null;
        this.hasDiverged = problem !== null;
        if (problem !== null) {
          this.lost(`Failed trying to keep the MASTER synchronization DB: ${problem}`);
          return;
        }
        log("notice", "MASTER <-> REPLICA sync: Finished with success");
        upstream.pause(false);
        this.startStream(database);
        if (this.upstream?.isOver) this.lost("Connection with master lost.");
      },
    });
  }

  stream(bytes: Uint8Array, start: number, end: number): void {
    const { applier, upstream } = this;
    if (applier === null) return;
    this.parts.context.stats.add(REPL_INPUT, end - start);
    this.socketDrain.received(end - start);
    this.host.stamp();
    applier.receive(bytes, start, end);
    if (applier.waitingBytes > 0) this.batches?.interrupt();
    this.batches?.received(end - start);
    if (applier.waitingBytes > WAITING_BYTES_MAX) upstream?.pause(true);
  }

  /**
   * Answers REPLCONF GETACK once the socket is empty: see `SocketDrain`. A short read shows that it
   * is empty, except with TLS, where a full socket also yields short records.
   */
  answerGetAck(): void {
    this.batches?.interrupt();
    const isPlain = !this.parts.context.config.flag("tls-replication");
    if (isPlain && this.socketDrain.wasLastShort) this.sendOffset();
    else this.acknowledgeSoon();
  }

  /** With `min-sync-replicas`, acknowledges newly stored writes immediately. */
  confirm(): void {
    if (this.offer === null || this.state !== "connected") return;
    if (this.host.filedOffset() === this.acknowledgedOffset) return;
    this.batches?.interrupt();
    this.sendOffset();
  }

  private sendOffset(): void {
    this.saidMs = this.nowMs;
    this.applier?.logRun();
    const isStreaming = this.isLinked && this.state === "connected";
    if (!isStreaming || this.promiseKey !== this.host.terms.promiseKey) return;
    const { config, replicationStatus: status } = this.parts.context;
    const wantsHeartbeats =
      config.number("replica-max-staleness-ms") > 0 || this.host.passesHeartbeats();
    // An offset of -1 confirms nothing, but starts the stream and keeps the link alive.
    this.acknowledgedOffset = this.offer === null ? this.host.log().end : this.host.filedOffset();
    this.upstream?.acknowledge(this.acknowledgedOffset, status.get("log_synced"), wantsHeartbeats);
  }

  tick(): void {
    if (this.endpoint === null) return;
    const { nowMs, upstream } = this;
    if (!this.isBusy && !this.isReplacing)
      this.finder?.tick(this.endpoint, this.isLinked ? this.heardMs : null);
    if (this.state === "connect") {
      if (nowMs - this.triedMs >= this.backoff.waitMs && !this.isLoading) this.connect();
      return;
    }
    if (nowMs - this.saidMs >= SECOND_MS) {
      if (this.state === "connected") this.acknowledgeSoon();
      else if (this.state === "sync") upstream?.showLife();
      this.saidMs = nowMs;
    }
    this.batches?.tick(nowMs, this.parts.context.stats.sum("reads_processed"));
    this.readOn();
    if (this.isSilent) this.whenRead(() => this.timedOut());
  }

  private get isSilent(): boolean {
    const timeoutMs = this.parts.context.config.number("repl-timeout") * SECOND_MS;
    return this.state !== "connect" && !this.isBusy && this.nowMs - this.heardMs > timeoutMs;
  }

  private timedOut(): void {
    if (this.endpoint === null || !this.isSilent) return;
    this.disconnect(
      this.isLinked
        ? "MASTER timeout: no data nor PING received..."
        : "Timeout connecting to the MASTER...",
    );
  }
}
