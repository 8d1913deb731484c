/** What every thread knows of replication, and what its commands ask of the room that does it. */

/** What a replica has said of itself by REPLCONF. */
export type ReplicaOptions = {
  /** Where it listens, as it says; 0 and "" where it has said nothing. */
  port: number;
  address: string;
  /** Its shard owners (topology/owner-sites.ts); empty without any. */
  owners: string;
  /** It can take a snapshot whose length is not known beforehand. */
  takesUnsized: boolean;
  /** It understands another id after +CONTINUE. */
  takesNewId: boolean;
  /** It wants a snapshot and no changes. */
  wantsSnapshotOnly: boolean;
  /** Of the snapshot it wants the keys, and the functions. */
  wantsKeys: boolean;
  wantsFunctions: boolean;
  /** What a filtered replica asks for; "" for a replica of everything. */
  subscription: string;
  /** Its `replica-name`, or "". */
  name: string;
  /** Its ID in a cluster, or "". */
  nodeId: string;
  /** The ID of the cluster node that it means to copy; empty for any server. */
  primaryId: string;
  /** Its id, if it acknowledges unasked for `min-sync-replicas`, and the term that it was told. */
  syncId: string;
  syncTerm: number;
  /** The user that it has logged in as. */
  user: string;
};

export function newReplicaOptions(): ReplicaOptions {
  return {
    port: 0,
    address: "",
    owners: "",
    takesUnsized: false,
    takesNewId: false,
    wantsSnapshotOnly: false,
    wantsKeys: true,
    wantsFunctions: true,
    subscription: "",
    name: "",
    nodeId: "",
    primaryId: "",
    syncId: "",
    syncTerm: 0,
    user: "",
  };
}

/** Redis's words for how far a replica is. */
export type ReplicaState = "wait_bgsave" | "send_bulk" | "online";

export type ShownReplica = {
  readonly name: string;
  readonly nodeId: string;
  readonly address: string;
  readonly port: number;
  readonly state: ReplicaState;
  readonly owners: string;
  /** Of the table in `ReplicationStatus`. */
  readonly row: number;
};

/** Redis's words for the link to a primary, as ROLE has them. */
export type UpstreamState = "connect" | "connecting" | "handshake" | "sync" | "connected";

export type ShownPrimary = {
  readonly host: string;
  readonly port: number;
  readonly state: UpstreamState;
  /** What the primary uses that is not supported here. */
  readonly unsupported?: string;
};

export type FailoverState = "no-failover" | "waiting-for-sync" | "failover-in-progress";

export type FailoverOrder = {
  /** Null for any replica. */
  readonly to: { readonly host: string; readonly port: number } | null;
  /** 0 for no limit. */
  readonly timeoutMs: number;
  readonly isForced: boolean;
};

/** The part that changes seldom; figures are in `ReplicationStatus`. */
export type ReplicationView = {
  /** 40 hexadecimal digits that name the history of the data. */
  readonly id: string;
  /** The history that this one has gone on from, and the offset up to which they are the same. */
  readonly previousId: string;
  readonly previousEnd: number;
  /** The log is kept for replicas. */
  readonly hasBacklog: boolean;
  readonly replicas: readonly ShownReplica[];
  /** Null for a server that follows nobody. */
  readonly primary: ShownPrimary | null;
  /** What the primary has said of its shard owners; null until it was asked. */
  readonly primaryOwners: string | null;
  /** Writes wait while a FAILOVER runs. */
  readonly failover: FailoverState;
  /**
   * With scopes: election groups whose keys are being copied here, and must not be read meanwhile.
   */
  readonly tornGroups: readonly number[];
  /** With scopes and `min-sync-replicas`: by election group. */
  readonly scopeStates: readonly ScopeState[];
  /** Of a member of a cluster or quorum: its position notes, with offsets that may be old. */
  readonly notes: string;
};

/**
 * An owner is "gathering" until enough members have its data. An "idle" member has restarted or was
 * the owner, and may have writes that are lost, until it has the data of a new owner.
 */
export type ScopeState = "idle" | "following" | "gathering" | "serving";

export const NO_ID: string = "0".repeat(40);

export function newReplicationView(id: string): ReplicationView {
  return {
    id,
    previousId: NO_ID,
    previousEnd: -1,
    hasBacklog: false,
    replicas: [],
    primary: null,
    primaryOwners: null,
    failover: "no-failover",
    tornGroups: [],
    scopeStates: [],
    notes: "",
  };
}

/** From where on a replica wants the changes: PSYNC. */
export type WantedPart = {
  readonly id: string;
  readonly offset: number;
  /** The caller was the primary until now, and the server that it asks takes its place. */
  readonly isFailover?: boolean;
};

/** A wait for replicas; it ends when it is told to. */
export type ReplicaWait = {
  /** How many have what was to be waited for, as far as it is known. */
  count(): number;
  /** 1 if it is in the append-only file here and on the disk. */
  local(): number;
  end(): void;
};

/** A place between two entries of a log, with the database that is selected there. */
export type Position = { readonly id: string; readonly offset: number; readonly database: number };

export type ReplicationHost = {
  /** What REPL TOKEN answers. */
  token(done: (token: string) => void): void;
  /** Calls `reached` once the log has come so far that `isReached`; the result ends the watch. */
  watch(isReached: () => boolean, reached: () => void): () => void;
  /**
   * The process is about to end: stops the log, and gives replicas up to `waitMs` to get all of it.
   * `unsettle` undoes that.
   */
  settle(waitMs: number, done: (position: Position | null) => void): void;
  unsettle(): void;
  /** Saves a snapshot with its place in the stream, on the thread that keeps the journal. */
  save(done: (error: string | null) => void): void;
  /** Like `save`, but see `PersistenceHost.startSave`. */
  startSave(started: () => void): void;
  /** DEBUG LOADAOF. */
  reloadLog(done: (error: string | null) => void): void;
  /** A replica with a bound on staleness needs to hear from this server often. */
  wantHeartbeats(): void;
  /**
   * A client wants to be a replica, or a part of what it has missed; null asks for all there is in
   * the way of SYNC. Returns why it cannot be.
   */
  attach(client: number, wanted: WantedPart | null, options: ReplicaOptions): string | null;
  /** A replica has applied so much, and has so much on its disk. */
  acknowledged(client: number, offset: number, synced: number): void;
  /** A member joins, leaves or acknowledges groups in its stream from this one. */
  requestScopes(client: number, text: string): void;
  /** Our own primary wants to know how far this server is. */
  acknowledge(): void;
  /** Follows another server from now on, or goes on following it. */
  follow(host: string, port: number, done: (isNew: boolean) => void): void;
  /** Follows nobody: this server's history goes on by itself. */
  stopFollowing(done: () => void): void;
  /** Begins a FAILOVER, or with null aborts it; answers with the error, or null. */
  failOver(order: FailoverOrder | null, done: (error: string | null) => void): void;
  /** Files here and replicas that have all changes that are in the log now. */
  levelNow(ofFiles: boolean): { readonly files: number; readonly replicas: number };
  /** Calls `reached` once so many replicas, and so many files here, have all that was changed. */
  wait(replicas: number, files: number, ofFiles: boolean, reached: () => void): ReplicaWait;
};
