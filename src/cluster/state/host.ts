/** What the rules of the cluster need of the process, and what they order it to do. */
import type { Clock, RandomSource } from "../../env/env.ts";
import type { Recovered } from "../../replication/generation.ts";
import type { SyncHost } from "../sync/host.ts";
import type { ClusterNode } from "./node.ts";
import type { ReportedRank } from "./reported-rank.ts";

export type Save = {
  /** It must outlive the machine too. */
  readonly mustSync: boolean;
  /** Many more are likely to follow. It is enough that the next start finds it. */
  readonly isFrequent: boolean;
};

/** The directives; CONFIG SET may change them at any time. */
export type ClusterSettings = {
  readonly nodeTimeoutMs: number;
  /** 0: half of the timeout. */
  readonly pingIntervalMs: number;
  /** 0: a replica stands for election however old its data is. */
  readonly replicaValidityFactor: number;
  readonly replicaPingPeriodMs: number;
  readonly replicaTimeoutMs: number;
  readonly replicaNoFailover: boolean;
  readonly failsOverOnCrash: boolean;
  readonly migrationBarrier: number;
  readonly allowReplicaMigration: boolean;
  readonly requireFullCoverage: boolean;
  /** Bytes that may wait for another node before the connection is closed; 0: any number. */
  readonly linkBufferLimit: number;
  /** The bus and the first port of a node use TLS. */
  readonly tlsCluster: boolean;
  /** Announced address; empty: others see where this node's connections come from. */
  readonly ip: string;
  readonly hostname: string;
  readonly nodename: string;
  /** As announced; 0: none. */
  readonly tcpPort: number;
  readonly tlsPort: number;
  readonly busPort: number;
};

export type ClusterHost = {
  readonly settings: ClusterSettings;
  readonly clock: Clock;
  readonly random: RandomSource;
  /** A host without it takes no part in `min-sync-replicas`. */
  readonly sync?: SyncHost;
  /** See `DataRank`. Without it, all data is of one generation. */
  readonly data?: {
    readonly rank: ReportedRank;
    readonly isFlushed: boolean;
    readonly finalOffset: number | undefined;
  };
  /** 40 random hexadecimal digits that no other node ever gets. */
  newId(): string;
  log(level: "debug" | "verbose" | "notice" | "warning", text: string): void;

  /** "unranked": the files have keys and do not tell their offset. */
  dataState(): "loading" | "unranked" | "ready";
  /** Of a primary that has restarted: its files are all but certain to lack its last writes. */
  hasStaleFiles?(): boolean;
  /** No replica has data that this node lost in its restart: they may sync with it. */
  recovered(as: Recovered): void;
  /** What this primary writes from now on outranks the data of all earlier epochs. */
  beginGeneration?(): void;
  /** Bytes of the replication stream that this node has of its shard. */
  replicationOffset(): number;
  /** The replicas were told on the bus that this node has the stream up to here. */
  offsetAnnounced(offset: number): void;
  /** How long nothing has come from the primary; 0 on a primary. */
  primarySilenceMs(): number;
  /** The same, but a link to an earlier primary of the shard counts too. */
  dataAgeMs?(): number;
  /** When the link to the primary ended, by the monotonic clock; 0 if there has been none. */
  linkEndedMs(): number;
  /** Ends the read-only scripts that are past their time, and may hold up the primary's stream. */
  killLateReads?(): void;
  /** False once the link to the primary has ended and all that came by it is applied. */
  isReplicating(): boolean;
  /** The data is "loading" until all that has come from the primary is applied. Then calls back. */
  awaitStream?(then: () => void): void;

  /** It holds slots for a destination that may claim them at any moment. */
  isHandingSlotsOver?(): boolean;

  /** Saves nodes.conf. `done` is called once it outlives this process, or with the error. */
  save(text: string, how: Save, done: (error: string | null) => void): void;
  /** Replicate this node; null: be a primary. Said again when the address changes. */
  follow(primary: ClusterNode | null, dropsData?: boolean): void;
  /** A primary must not take writes after this moment of the monotonic clock. */
  leaseUntil(endMs: number): void;
  /** The writers of a lost lease are being closed, and new ones would be closed with them. */
  isClosingWriters?(): boolean;
  /** Owner or state of these slots has changed, or what is known of the nodes. */
  changed(slots: readonly number[]): void;
  /** This node has lost these slots: what is left of their keys must go. */
  drop(slots: readonly number[]): void;
  /** Delete all keys. */
  empty(): void;
  /**
   * Clients' writes wait until `resumeWrites`, or for so long. `paused`: the last one has ended.
   */
  pauseWrites(forMs: number, paused: () => void): void;
  resumeWrites(): void;
  /**
   * Another node has claimed slots that this one takes writes for. `isDeposed`: a replica has taken
   * over without waiting for the last of them.
   */
  losesSlots?(isDeposed: boolean): void;
  /** This node's primary is about to shut down, or cannot write its log. */
  askedToTakeOver?(primary: ClusterNode): void;
  /** A message that was published on another node. The views are valid during the call. */
  deliver(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void;
};
