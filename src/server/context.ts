/**
 * The state shared by all parts of a server thread: store, settings, tables in shared memory and
 * the current reply. Data only. A part that needs callbacks declares a narrow host type
 * (`LockHost`, `SessionHost`), so no part depends on the whole thread.
 */

import { newReplicationView, type ReplicationView } from "../commands/core/hosts/replication.ts";
import type { Services } from "../commands/core/services.ts";
import type { LeftOver, Server, ServerStatus } from "../commands/core/session.ts";
import type { CommandTable } from "../commands/core/table.ts";
import type { Config } from "../config/config.ts";
import { rosterOf } from "../config/roster.ts";
import type { RandomSource } from "../env/env.ts";
import type { Store } from "../keyspace/store.ts";
import type { ClientTable } from "../observe/client-table.ts";
import type { CommandStats } from "../observe/command-stats.ts";
import type { Stats } from "../observe/counters.ts";
import type { FileStatus } from "../observe/file-status.ts";
import type { HotKeys } from "../observe/hot-keys.ts";
import type { LatencyEvents } from "../observe/latency-events.ts";
import type { LatencyHistograms } from "../observe/latency-histogram.ts";
import { keepingEvents, type NoteRing } from "../observe/note-ring.ts";
import type { ReplicationStatus } from "../observe/replication-status.ts";
import { portRow, threadOfRow } from "../observe/rows.ts";
import type { SlowLog } from "../observe/slow-log.ts";
import type { ThreadLoads } from "../observe/thread-loads.ts";
import { Reply } from "../protocol/reply.ts";
import { ClusterMap } from "../topology/cluster-map.ts";
import { SharedCommitLease } from "../topology/commit-lease.ts";
import { GroupMap } from "../topology/group-map.ts";
import type { Router } from "../topology/redirect.ts";
import type { Topology } from "../topology/slot-map.ts";
import type { CommitPoint } from "./commit-point.ts";
import { Gate } from "./dispatch/gate.ts";
import { SyncGuard } from "./dispatch/sync-guard.ts";
import type { ControlEntry } from "./threads/control/control-entry.ts";
import type { ControlLog } from "./threads/control/control-log.ts";

export type ContextParts = {
  readonly thread: number;
  readonly threads: number;
  readonly loads: ThreadLoads;
  readonly store: Store;
  readonly commands: CommandTable;
  readonly config: Config;
  /** Indexed by statistics row: see `observe/rows.ts`. */
  readonly stats: readonly Stats[];
  readonly commandStats: readonly CommandStats[];
  readonly latencyHistograms: LatencyHistograms;
  readonly latencyEvents: LatencyEvents;
  readonly slowLog: SlowLog;
  readonly largeRequests: SlowLog;
  readonly largeReplies: SlowLog;
  readonly aclLog: SlowLog;
  readonly events: NoteRing;
  readonly keySamples: NoteRing;
  readonly slotUsec: Float64Array;
  readonly clients: ClientTable;
  readonly files: FileStatus;
  readonly replicationStatus: ReplicationStatus;
  readonly topology: Topology | null;
  /** The shared slot table, with each slot's node and state: see `topology/slot-map.ts`. */
  readonly slots: Int32Array;
  readonly random: RandomSource;
  readonly status: ServerStatus;
  readonly controlLog: ControlLog<ControlEntry>;
  readonly log: (level: string, text: string) => void;
};

export class ThreadContext implements Server {
  readonly thread: number;
  readonly threads: number;
  readonly loads: ThreadLoads;
  readonly shards: number;
  readonly store: Store;
  readonly commands: CommandTable;
  readonly config: Config;
  readonly latencyHistograms: LatencyHistograms;
  readonly latencyEvents: LatencyEvents;
  readonly slowLog: SlowLog;
  readonly largeRequests: SlowLog;
  readonly largeReplies: SlowLog;
  readonly aclLog: SlowLog;
  readonly events: NoteRing;
  readonly keySamples: NoteRing;
  readonly slotUsec: Float64Array;
  readonly clients: ClientTable;
  readonly files: FileStatus;
  readonly replicationStatus: ReplicationStatus;
  readonly topology: Topology | null;
  readonly cluster: ClusterMap | null;
  /** `topology` or `cluster`, whichever exists. */
  readonly router: Router | null;
  readonly groups: GroupMap | null;
  readonly random: RandomSource;
  readonly status: ServerStatus;
  readonly controlLog: ControlLog<ControlEntry>;
  readonly log: (level: string, text: string) => void;
  /** The current turn's replies. */
  readonly reply: Reply;
  readonly gate: Gate = new Gate();
  readonly syncGuard: SyncGuard = new SyncGuard(this);
  /** The statistics rows for the current session. */
  stats: Stats;
  commandStats: CommandStats;
  replication: ReplicationView;
  /**
   * The commit point of the journal that this thread last wrote to; null if there has been none.
   */
  commitPoint: CommitPoint | null = null;
  /** The process is about to end, and its data must stay as it is. */
  isFrozen = false;
  /** DEBUG SET-DISABLE-DENY-SCRIPTS. */
  allowsDebugInScripts = false;
  /**
   * Set once the running script or transaction has begun to write. Its remaining commands run even
   * if the primary's lease expires, since refusing them would leave it half done.
   */
  mustFinish = false;
  hotKeys: HotKeys | null = null;
  readonly leftOvers: LeftOver[] = [];
  /** Set once the parts of the thread are made. */
  services!: Services;
  private ownerPort = -1;
  private readonly allStats: readonly Stats[];
  private readonly allCommandStats: readonly CommandStats[];
  /** The configured `port` at startup. `status` has the port actually bound. */
  private readonly portAtStart: number;

  constructor(parts: ContextParts) {
    this.thread = parts.thread;
    this.threads = parts.threads;
    this.loads = parts.loads;
    this.shards = parts.store.shards;
    this.store = parts.store;
    this.reply = new Reply(parts.store.budget);
    this.commands = parts.commands;
    this.config = parts.config;
    this.latencyHistograms = parts.latencyHistograms;
    this.latencyEvents = parts.latencyEvents;
    this.slowLog = parts.slowLog;
    this.largeRequests = parts.largeRequests;
    this.largeReplies = parts.largeReplies;
    this.aclLog = parts.aclLog;
    this.events = parts.events;
    this.keySamples = parts.keySamples;
    this.slotUsec = parts.slotUsec;
    this.clients = parts.clients;
    this.files = parts.files;
    this.replicationStatus = parts.replicationStatus;
    this.topology = parts.topology;
    this.cluster = parts.config.flag("cluster-enabled")
      ? new ClusterMap(parts.slots, parts.store.control, {
          config: parts.config,
          clock: parts.store.clock,
          catchUp: () => parts.controlLog.take(),
          hasDataOf: ({ ip, tcpPort, tlsPort }) => {
            const { primary } = this.replication;
            const isFollowed =
              primary?.host === ip && (primary.port === tcpPort || primary.port === tlsPort);
            return isFollowed && parts.replicationStatus.get("has_primary_data") !== 0;
          },
        })
      : null;
    this.router = this.topology ?? this.cluster;
    const roster = rosterOf(parts.config);
    const { clock, control } = parts.store;
    const groups = roster && new GroupMap(roster, clock, new SharedCommitLease(control));
    this.groups = groups;
    if (groups !== null) {
      this.store.isForeign = (_slot, source, start, end) => {
        const group = groups.groupOf(source, start, end);
        return !groups.view.rows[group]!.isOpen || this.syncGuard.isGathering(group);
      };
    }
    this.random = parts.random;
    this.status = parts.status;
    this.controlLog = parts.controlLog;
    this.log = keepingEvents(parts.log, parts.events, parts.store.clock);
    this.gate.lacksReplicas = () =>
      this.replicationStatus.get("good_replicas") < this.config.number("min-replicas-to-write");
    this.gate.lacksSyncReplicas = () => this.syncGuard.lacksReplicas;
    this.gate.isTooOld = () =>
      this.store.clock.unixMs - this.replicationStatus.get("level_at") >
      this.config.number("replica-max-staleness-ms");
    this.replication = newReplicationView(parts.status.runId);
    this.portAtStart = parts.config.port;
    this.allStats = parts.stats;
    this.allCommandStats = parts.commandStats;
    this.stats = parts.stats[parts.thread]!;
    this.commandStats = parts.commandStats[parts.thread]!;
  }

  /**
   * Points `stats` and `commandStats` at the rows for a shard owner's port. Pass -1 for any other
   * port.
   */
  countFor(ownerPort: number): void {
    this.ownerPort = ownerPort;
    const row = portRow(this.threads, this.thread, ownerPort);
    this.stats = this.allStats[row]!;
    this.store.stats = this.stats;
    this.store.isInCluster = ownerPort >= 0 || this.cluster !== null;
    this.commandStats = this.allCommandStats[row]!;
  }

  /**
   * Calls `run`, which may serve other sessions in the middle of a turn. Then restores the current
   * session's statistics rows and RESP version.
   */
  keepingRows(run: () => void): void {
    const { ownerPort } = this;
    const { proto } = this.reply;
    const { isInCluster } = this.store;
    run();
    this.reply.proto = proto;
    this.countFor(ownerPort);
    this.store.isInCluster = isInCluster;
  }

  /** The rows that this thread writes. */
  ownRows(): { stats: Stats[]; commandStats: CommandStats[] } {
    const { thread, threads } = this;
    const isOwn = (_: unknown, row: number): boolean => threadOfRow(threads, row) === thread;
    return {
      stats: this.allStats.filter(isOwn),
      commandStats: this.allCommandStats.filter(isOwn),
    };
  }

  /**
   * True if expired keys must not be deleted: the server is a replica, is in a FAILOVER, or is
   * about to exit.
   */
  get keepsKeys(): boolean {
    if (this.isFrozen) return true;
    const { failover, primary } = this.replication;
    return primary !== null || failover !== "no-failover";
  }

  get tcpPort(): number {
    const { port } = this.config;
    return port === this.portAtStart ? this.status.tcpPort : port;
  }

  /** Whether the log level includes lines about individual connections. */
  get isTalkative(): boolean {
    const { logLevel } = this.config;
    return logLevel === "verbose" || logLevel === "debug";
  }
}
