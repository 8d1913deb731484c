/**
 * A handler's view of its session and, through that, of the server on one thread. `server/`
 * implements both.
 */

import type { Config } from "../../config/config.ts";
import type { RandomSource } from "../../env/env.ts";
import type { KeyChoice } from "../../keyspace/key-choice.ts";
import type { Store } from "../../keyspace/store.ts";
import type { ClientTable } from "../../observe/client-table.ts";
import type { CommandStats } from "../../observe/command-stats.ts";
import type { Stats } from "../../observe/counters.ts";
import type { FileStatus } from "../../observe/file-status.ts";
import type { HotKeys } from "../../observe/hot-keys.ts";
import type { LatencyEvents } from "../../observe/latency-events.ts";
import type { LatencyHistograms } from "../../observe/latency-histogram.ts";
import type { NoteRing } from "../../observe/note-ring.ts";
import type { ReplicationStatus } from "../../observe/replication-status.ts";
import type { SlowLog } from "../../observe/slow-log.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ClusterMap } from "../../topology/cluster-map.ts";
import type { GroupMap } from "../../topology/group-map.ts";
import type { Topology } from "../../topology/slot-map.ts";
import type { CommandCatalog } from "./catalog.ts";
import type { FilterDefaults } from "./filter-defaults.ts";
import type { FilterGuesses } from "./filter-guesses.ts";
import type { TrackingOptions } from "./hosts/connection.ts";
import type { Subscriptions } from "./hosts/pubsub.ts";
import type { ReplicaOptions, ReplicationView } from "./hosts/replication.ts";
import type { SessionUser } from "./hosts/server.ts";
import type { Services } from "./services.ts";
import type { Transaction } from "./transaction.ts";

export type Session = {
  readonly id: number;
  readonly server: Server;
  /** Row of the client table that shows this session to other threads. */
  readonly row: number;
  /** The shard owner whose port the client connected to; -1 for any other port. */
  readonly ownerPort: number;
  /** The index of the node that it talks to as a cluster client; -1 if it is not one. */
  readonly node: number;
  readonly createdMs: number;
  /** "ip:port", "[v6]:port" as Redis writes it, or the path of the unix socket with ":0". */
  readonly remote: string;
  readonly local: string;
  readonly isUnix: boolean;
  /** The client uses TLS. */
  readonly isSecure?: boolean;
  /** The client connected to `http-port`. */
  readonly isHttp?: boolean;
  /** True if the peer is on a loopback address or a unix socket. */
  readonly isLocal: boolean;
  db: number;
  /** 2 or 3; takes effect with the next reply. */
  proto: number;
  name: string;
  libName: string;
  libVersion: string;
  /** The client has sent READONLY. */
  readonlyMode: boolean;
  /** The client sent ASKING just before the current command or transaction. */
  isAsking: boolean;
  noTouch: boolean;
  noEvict: boolean;
  /** The client has sent CLIENT CAPA redirect. */
  takesRedirects?: boolean;
  /** The client has sent MONITOR. */
  readonly isMonitoring: boolean;
  /** The connection carries the stream to a replica. */
  readonly isStream?: boolean;
  /** Its commands come from a log, and are never refused. */
  readonly isApplying: boolean;
  /** That log is the append-only file, so its commands have been heard and seen before. */
  readonly isReplayingFile?: boolean;
  /** For a log: the defaults of new filters, in place of the configured ones. */
  readonly filterDefaults?: FilterDefaults;
  /** For a log whose writer may have had other defaults. */
  readonly filterGuesses?: FilterGuesses;
  /**
   * Answers the running script with an error, after the first `mark` bytes of the turn's replies,
   * and closes the connection. False if that is not possible now.
   */
  answerEarly?(mark: number, error: string): boolean;
  /** For a filtered replica: the keys that a command on whole databases applies to. */
  readonly followed?: { readonly choice: KeyChoice };
  /** Its commands wait while clients are paused. */
  readonly isPausable: boolean;
  /**
   * The dispatcher's state: where a command that visits each shard has stopped, or the statistics
   * of a blocked command.
   */
  progress: unknown;
  /**
   * Defers the reply. The session runs nothing more until the returned function is called with a
   * writer for the reply.
   */
  hold(): (write: (reply: Reply) => void) => void;
  /** Adds a listening client's pending pushes to its replies. */
  writeEvents?(reply: Reply): void;
  /** Set for a connection, which the remedies for a shortage of memory apply to. */
  readonly isConnection?: true;
  /** The client connected to `sentinel-port`. */
  readonly isSentinel?: boolean;
  /** The options from REPLCONF; null before the first. */
  replica: ReplicaOptions | null;
  readonly user: SessionUser;
  /** The client has logged in, or needed no login when it connected. */
  readonly isAuthenticated: boolean;
  /** Null unless CLIENT TRACKING is on. */
  readonly tracking: TrackingOptions | null;
  caching: boolean | null;
  /** CLIENT TRACKING. */
  track(options: TrackingOptions | null): void;
  /** Logs the client in. */
  login(user: SessionUser): void;
  readonly transaction: Transaction;
  readonly subscriptions: Subscriptions;
  /** Must be called after its subscriptions change. */
  subscriptionsChanged(): void;
  /** Sends a push message. The caller must not change the bytes. */
  queuePush(bytes: Uint8Array): void;
  /** Closes a client that has missed a message. */
  closeForLoss(): void;
  /** Decides again whether its commands need the slow path. */
  updateSlowPath(): void;
  /** A command within EXEC or a script is running. */
  isNested: boolean;
  /** False where a blocking command must answer at once, as in a transaction. */
  readonly mayBlock: boolean;
  /** The current command is blocked. It is answered and counted later. */
  readonly isBlocked: boolean;
  /** Blocks the current command. `mayBlock` must be true, and the handler writes no reply. */
  block(block: Block): void;
  /** Closes once the current reply has been sent. */
  closeAfterReply(): void;
  /** Closes at once, and drops unsent output. */
  closeSilently(): void;
  /** CLIENT REPLY, which also applies to the current reply. */
  setReply(setting: ReplySetting): void;
  /** MONITOR. False if the client was a monitor already. */
  monitor(): boolean;
  /** Does what RESET does to a session's own state, HELLO 2 included. */
  reset(): void;
  /** Tells other threads of a changed name, database or library. */
  publish(): void;
};

/** CLIENT REPLY: send replies, throw them away, or throw the next one away. */
export type ReplySetting = "on" | "off" | "skip";

/** The terms of a blocked command's wait. */
export type Block = {
  /** The request, if it has keys, since its user may lose access to them meanwhile. */
  readonly words?: readonly string[];
  /** The timeout; 0 for none. */
  readonly forMs: number;
  /** Writes the reply for a timeout or CLIENT UNBLOCK. */
  timedOut(reply: Reply): void;
  /** The error that ends the wait because it cannot succeed any more, or null. */
  failure?(): string | null;
  /** For a wait that time can end: serves it if due. Returns when to ask again, in Unix ms. */
  readonly poll?: (() => number) | undefined;
  /** Called when the wait ends, for any reason. */
  ended?(): void;
};

/** Work that needs a shard's lock, and found it busy. */
export type LeftOver = { readonly shard: number; run(): void };

/** The process as the thread that runs the command sees it. */
export type Server = {
  /** See `ThreadContext.mustFinish`. */
  readonly mustFinish: boolean;
  /** A shutdown is under way. */
  readonly isFrozen: boolean;
  readonly gate: { readonly isLoading: boolean; readonly isLoadingBeside: boolean };
  readonly commands: CommandCatalog;
  readonly config: Config;
  readonly store: Store;
  /** The running session's rows of counters. All other rows can be read through them. */
  readonly stats: Stats;
  readonly commandStats: CommandStats;
  readonly latencyHistograms: LatencyHistograms;
  readonly latencyEvents: LatencyEvents;
  readonly slowLog: SlowLog;
  readonly largeRequests: SlowLog;
  readonly largeReplies: SlowLog;
  /** Refusals by ACLs, with the fields of ACL LOG. */
  readonly aclLog: SlowLog;
  readonly events: NoteRing;
  readonly keySamples: NoteRing;
  /** The tracking that HOTKEYS START began; null before that and after HOTKEYS RESET. */
  readonly hotKeys: HotKeys | null;
  /** Estimated time of calls, by slot. Threads add without a lock, and may lose a sample. */
  readonly slotUsec: Float64Array;
  readonly clients: ClientTable;
  readonly files: FileStatus;
  /** The state of replication, shared by all threads. */
  readonly replicationStatus: ReplicationStatus;
  /** `min-sync-replicas`, whether it applies to this server now, and what INFO says of it. */
  readonly syncGuard: { readonly needed: number; readonly isOn: boolean; readonly state: string };
  readonly topology: Topology | null;
  /** Null unless the process is a node of a Redis Cluster. */
  readonly cluster: ClusterMap | null;
  /** Null unless the process is a member of a quorum. */
  readonly groups: GroupMap | null;
  readonly random: RandomSource;
  readonly thread: number;
  /** The maximum number of threads. */
  readonly threads: number;
  readonly loads: { readonly running: number };
  readonly shards: number;
  readonly status: ServerStatus;
  /** The plain port, 0 if there is none. */
  readonly tcpPort: number;
  readonly replication: ReplicationView;
  readonly leftOvers: LeftOver[];
  /** The services of other layers. */
  readonly services: Services;
  log(level: "debug" | "verbose" | "notice" | "warning", text: string): void;
};

/** Facts that do not change while the process runs. */
export type ServerStatus = {
  /** The kernel's score before `oom-score-adj` was applied at the start; null if it was not. */
  readonly oomScoreBefore: number | null;
  readonly version: string;
  readonly runId: string;
  readonly nodeId: string;
  readonly startedMs: number;
  readonly processId: number;
  readonly nodeVersion: string;
  readonly os: string;
  readonly archBits: number;
  readonly executable: string;
  /** Ports as bound at the start, 0 where there is none. */
  readonly tcpPort: number;
  readonly ownerPorts: readonly number[];
  readonly acceptMode: string;
};
