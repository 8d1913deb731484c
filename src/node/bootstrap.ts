/**
 * Where a node starts. The executable, the embedded store, the test kit and the simulator all take
 * these steps, and add only threads and I/O:
 *
 *   1. `lockFiles` or `lockFilesSync` keeps other nodes away from its files.
 *   2. `bootstrap` normalizes the configuration, sets the identity and allocates shared state.
 *   3. `planMember` reads the files of its cluster or quorum membership.
 *   4. The host binds its ports and starts its threads, the first of which loads the dataset.
 */
import { toBinary } from "../base/bytes.ts";
import type { ServerStatus } from "../commands/core/session.ts";
import type { Config } from "../config/config.ts";
import type { ConfigHost } from "../config/host.ts";
import { keepsIdentity } from "../config/keeping.ts";
import { type FolderLock, lockFolder } from "../env/files/folder-lock.ts";
import { lockFolderSync } from "../env/files/folder-lock-sync.ts";
import type { ProcessInfo } from "../env/process/process-info.ts";
import type { World } from "../env/world.ts";
import { newHistoryId } from "../replication/history.ts";
import type { FileLocks, WantedLock } from "../server/file-locks.ts";
import {
  makeSharedState,
  type SharedOptions,
  type SharedState,
} from "../server/threads/shared-state.ts";
import { loadOrMakeNodeId } from "../topology/identity-file.ts";
import { VERSION } from "../version.ts";
import { StartError } from "./start-error.ts";

/** Another node uses the same files. */
export class LockedError extends StartError {
  readonly processId: string;
  /** Empty, or a further sentence, if an error has kept the holder out of reach. */
  readonly doubt: string;

  constructor(message: string, { processId, doubt }: Extract<FolderLock, { kind: "used" }>) {
    super(doubt === undefined ? message : `${message} ${toBinary(doubt)}`);
    this.doubt = doubt ?? "";
    this.processId = processId;
  }
}

export type NodeHost = {
  readonly world: Pick<World, "clock" | "random">;
  readonly process: ProcessInfo;
  /** Set if the node's locks have needed it already. */
  readonly runId?: string;
  /** Where the identity file is kept. Without it, each start has a new identity. */
  readonly identityFiles?: ConfigHost;
  readonly tables: Omit<SharedOptions, "chunkBytes" | "shards" | "unixMs">;
};

/** What is known only once the host has bound its ports. */
export type HostStatus = Partial<Pick<ServerStatus, "oomScoreBefore" | "ownerPorts" | "tcpPort">> &
  Pick<ServerStatus, "acceptMode">;

export type Bootstrapped = {
  readonly shared: SharedState;
  readonly nodeId: string;
  status(host: HostStatus): ServerStatus;
};

/** Throws a StartError, or a RangeError if the system has no memory for the tables. */
export function bootstrap(config: Config, host: NodeHost): Bootstrapped {
  const { clock, random } = host.world;
  // As in Redis: a cluster has one database, and CONFIG GET says so.
  if (config.flag("cluster-enabled")) config.apply([{ name: "databases", text: "1" }]);
  const runId = host.runId ?? newHistoryId(random);
  const nodeId = nodeIdOf(config, host);
  const startedMs = clock.unixMs;
  const shared = makeSharedState({
    ...host.tables,
    shards: config.shards,
    chunkBytes: config.memoryChunk,
    unixMs: startedMs,
  });
  const status = (known: HostStatus): ServerStatus => ({
    version: VERSION,
    runId,
    nodeId,
    startedMs,
    archBits: 64,
    tcpPort: 0,
    ownerPorts: [],
    oomScoreBefore: null,
    ...host.process,
    ...known,
  });
  return { shared, nodeId, status };
}

function nodeIdOf(config: Config, { identityFiles, world }: NodeHost): string {
  const newId = (): string => newHistoryId(world.random);
  if (identityFiles === undefined || !keepsIdentity(config)) return newId();
  const id = loadOrMakeNodeId(identityFiles, config.dir, newId);
  if (!id.ok) throw new StartError(id.error);
  return id.nodeId;
}

/** Throws a LockedError, with nothing left held, if another node has the lock. */
function keep(locks: FileLocks, wanted: WantedLock, tried: FolderLock): void {
  const lock = locks.vet(wanted, tried);
  if (lock.kind !== "used") {
    locks.add(wanted, lock);
    return;
  }
  locks.release();
  throw new LockedError(wanted.refusal(lock.processId), lock);
}

/** Of several nodes that start at the same moment, exactly one gets the locks. */
export function lockFiles(config: Config, locks: FileLocks): Promise<void> {
  return locks
    .wantedFor(config)
    .reduce(
      (before, wanted) =>
        before
          .then(() => lockFolder(wanted.folder, wanted.name, undefined, locks.runId))
          .then((lock) => keep(locks, wanted, lock)),
      Promise.resolve(),
    );
}

/**
 * Like `lockFiles`, for a node inside an application; at most one gets the locks. With `joins` it
 * shares locks that its store holds.
 */
export function lockFilesSync(config: Config, locks: FileLocks, joins = false): void {
  for (const wanted of locks.wantedFor(config))
    keep(locks, wanted, lockFolderSync(wanted.folder, wanted.name, joins, locks.runId));
}
