/**
 * What a command that touches no keys is given: the session it came by and, through it, the server
 * as one thread sees it. `server/` implements both.
 */

import type { Config } from "../config/config.ts";
import type { RandomSource } from "../env/env.ts";
import type { KeyChoice } from "../keyspace/key-choice.ts";
import type { Store } from "../keyspace/store.ts";
import type { ClientTable } from "../observe/client-table.ts";
import type { CommandStats } from "../observe/command-stats.ts";
import type { Stats } from "../observe/counters.ts";
import type { FileStatus } from "../observe/file-status.ts";
import type { HotKeys } from "../observe/hot-keys.ts";
import type { LatencyEvents } from "../observe/latency-events.ts";
import type { LatencyHistograms } from "../observe/latency-histogram.ts";
import type { NoteRing } from "../observe/note-ring.ts";
import type { ReplicationStatus } from "../observe/replication-status.ts";
import type { SlowLog } from "../observe/slow-log.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ClusterMap } from "../topology/cluster-map.ts";
import type { GroupMap } from "../topology/group-map.ts";
import type { Topology } from "../topology/slot-map.ts";
import type { CommandCatalog } from "./catalog.ts";
import type { TrackingOptions } from "./connection/host.ts";
import type { Subscriptions } from "./pubsub/host.ts";
import type { SessionUser } from "./server/host.ts";
import type { ReplicaOptions, ReplicationView } from "./server/replication-host.ts";
import type { Services } from "./services.ts";
import type { Transaction } from "./transactions/transaction.ts";

export type Session = {
  readonly id: number;
  readonly server: Server;
  /** Row of the client table that shows this session to other threads. */
  readonly row: number;
  /** Shard owner whose port it came by, -1 for any other port. */
  readonly ownerPort: number;
  /** Index of the node that it talks to as a cluster client, -1 if it is none. */
  readonly node: number;
  readonly createdMs: number;
  /** "ip:port", "[v6]:port" as Redis writes it, or the path of the unix socket with ":0". */
  readonly remote: string;
  readonly local: string;
  readonly isUnix: boolean;
  /** It came by TLS. */
  readonly isSecure?: boolean;
  /** It came by `http-port`. */
  readonly isHttp?: boolean;
  /** True if the peer is on a loopback address or a unix socket. */
  readonly isLocal: boolean;
  db: number;
  /** 2 or 3; takes effect with the next reply. */
  proto: number;
  name: string;
  libName: string;
  libVersion: string;
  /** READONLY was said. */
  readonlyMode: boolean;
  /** ASKING was said, just before the command or the transaction under way. */
  isAsking: boolean;
  noTouch: boolean;
  noEvict: boolean;
  /** CLIENT CAPA redirect was said. */
  takesRedirects?: boolean;
  /** It is sent every command that is run: MONITOR. */
  readonly isMonitoring: boolean;
  /** The connection carries the stream to a replica. */
  readonly isStream?: boolean;
  /** Its commands come from a log and are run whatever else holds. */
  readonly isApplying: boolean;
  /** Of a filtered replica: the keys that a command on whole databases applies to. */
  readonly followed?: { readonly choice: KeyChoice };
  /** Its commands wait while clients are paused. */
  readonly isPausable: boolean;
  /**
   * The dispatcher's own: where a command that visits shard after shard was stopped, or what is to
   * be counted of one that waits.
   */
  progress: unknown;
  /**
   * Puts the reply off: the session runs nothing more until the returned function is called, with
   * what writes the reply.
   */
  hold(): (write: (reply: Reply) => void) => void;
  /** Adds the pushes that have come for a listening client to its replies. */
  writeEvents?(reply: Reply): void;
  /** It came by `sentinel-port`. */
  readonly isSentinel?: boolean;
  /** What REPLCONF has said; null before that. */
  replica: ReplicaOptions | null;
  readonly user: SessionUser;
  /** It has logged in, or had no need to when it came. */
  readonly isAuthenticated: boolean;
  /** Null unless it is told of changes of what it has read. */
  readonly tracking: TrackingOptions | null;
  caching: boolean | null;
  /** CLIENT TRACKING. */
  track(options: TrackingOptions | null): void;
  /** Logs it in. */
  login(user: SessionUser): void;
  readonly transaction: Transaction;
  readonly subscriptions: Subscriptions;
  /** It subscribes to more, or to less. */
  subscriptionsChanged(): void;
  /** Sends bytes that answer no request. They must stay as they are. */
  queuePush(bytes: Uint8Array): void;
  /** Closes it, because it has missed something. */
  closeForLoss(): void;
  /** Whether its commands take the longer path may have changed. */
  updateSlowPath(): void;
  /** A command within EXEC or a script is running. */
  isNested: boolean;
  /** False where a command that would wait is to answer at once instead, as in a transaction. */
  readonly mayBlock: boolean;
  /** The command under way waits; its answer comes later, and it is counted then. */
  readonly isBlocked: boolean;
  /** Lets the command under way wait; `mayBlock` is true, and it writes no reply. */
  block(block: Block): void;
  /** Closes once the reply under way has been sent. */
  closeAfterReply(): void;
  /** Closes at once, with what is under way not sent. */
  closeSilently(): void;
  /** CLIENT REPLY; it decides about the reply under way too. */
  setReply(setting: ReplySetting): void;
  /** Sends it every command that is run, by whomever, from now on. False if that was so before. */
  monitor(): boolean;
  /** Does what RESET does to a session's own state, HELLO 2 included. */
  reset(): void;
  /** Tells other threads of a changed name, database or library. */
  publish(): void;
};

/** CLIENT REPLY: send replies, throw them away, or throw the next one away. */
export type ReplySetting = "on" | "off" | "skip";

/** What a command that waits for something to happen says of its waiting. */
export type Block = {
  /** The request, where it has keys: its user may lose the right to them meanwhile. */
  readonly words?: readonly string[];
  /** For how long; 0 if for ever. */
  readonly forMs: number;
  /** Writes the answer for when nothing has happened: at that time, or after CLIENT UNBLOCK. */
  timedOut(reply: Reply): void;
  /** The error that ends the wait because it cannot succeed any more, or null. */
  failure?(): string | null;
  /** Called ten times a second while it waits. */
  readonly poll?: (() => void) | undefined;
  /** The wait is over, in whatever way. */
  ended?(): void;
};

/** Something that is to be done under the lock of a shard, which was taken then. */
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
  /** Rows that the running session is counted in; all rows can be read through them. */
  readonly stats: Stats;
  readonly commandStats: CommandStats;
  readonly latencyHistograms: LatencyHistograms;
  readonly latencyEvents: LatencyEvents;
  readonly slowLog: SlowLog;
  readonly largeRequests: SlowLog;
  readonly largeReplies: SlowLog;
  /** What users were refused; its entries have words of their own: see ACL LOG. */
  readonly aclLog: SlowLog;
  readonly events: NoteRing;
  readonly keySamples: NoteRing;
  /** What HOTKEYS START began; null before that and after HOTKEYS RESET. */
  readonly hotKeys: HotKeys | null;
  /** Estimated time of calls, by slot. Threads add without a lock, and may lose a sample. */
  readonly slotUsec: Float64Array;
  readonly clients: ClientTable;
  readonly files: FileStatus;
  /** Null without shard owners. */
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
  /** As many as there may be. */
  readonly threads: number;
  readonly loads: { readonly running: number };
  readonly shards: number;
  readonly status: ServerStatus;
  /** The plain port, 0 if there is none. */
  readonly tcpPort: number;
  readonly replication: ReplicationView;
  readonly leftOvers: LeftOver[];
  /** What other layers do for handlers. */
  readonly services: Services;
  log(level: "debug" | "verbose" | "notice" | "warning", text: string): void;
};

/** What does not change while the process runs. */
export type ServerStatus = {
  /** The kernel's score before `oom-score-adj` was applied at the start; null if it was not. */
  readonly oomScoreBefore: number | null;
  readonly version: string;
  readonly redisVersion: string;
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
