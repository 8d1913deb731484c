/**
 * Where a node starts. The executable, the embedded store, the test kit and the simulator all take
 * these steps, and add only threads and I/O:
 *
 *   1. `lockFiles` or `lockFilesSync` keeps other nodes away from its files.
 *   2. `bootstrap` normalizes the configuration, sets the identity and allocates shared state.
 *   3. `planMember` reads the files of its cluster or quorum membership.
 *   4. The host binds its ports and starts its threads, the first of which loads the dataset.
 */
import { fromBinary, toBinary } from "../base/bytes.ts";
import type { ServerStatus } from "../commands/core/session.ts";
import type { Config } from "../config/config.ts";
import type { ConfigHost } from "../config/host.ts";
import { savesSnapshots } from "../config/keeping.ts";
import { hasAddress } from "../env/files/folder-address.ts";
import { type FolderLock, lockFolder, lockPlace } from "../env/files/folder-lock.ts";
import { lockFolderSync } from "../env/files/folder-lock-sync.ts";
import type { ProcessInfo } from "../env/process/process-info.ts";
import type { World } from "../env/world.ts";
import { newHistoryId } from "../replication/history.ts";
import {
  makeSharedState,
  type SharedOptions,
  type SharedState,
} from "../server/threads/shared-state.ts";
import { loadOrMakeNodeId } from "../topology/identity-file.ts";
import { REDIS_VERSION, VERSION } from "../version.ts";
import { checkLogIsRead, folderManifest } from "./folder-log.ts";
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
  const runId = newHistoryId(random);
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
    redisVersion: REDIS_VERSION,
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

function keepsIdentity(config: Config): boolean {
  return config.owners > 0 || config.text("quorum-peers") !== "";
}

function nodeIdOf(config: Config, { identityFiles, world }: NodeHost): string {
  const newId = (): string => newHistoryId(world.random);
  if (identityFiles === undefined || !keepsIdentity(config)) return newId();
  const id = loadOrMakeNodeId(identityFiles, config.dir, newId);
  if (!id.ok) throw new StartError(id.error);
  return id.nodeId;
}

type WantedLock = {
  readonly folder: string;
  /** Tells the locks of one folder apart. Earlier releases use the same names. */
  readonly name: string;
  refusal(processId: string): string;
  warning(error: string): string;
};

const DIR_LOCK = "zerohop";

/** The remedy for a server that cannot have its snapshot file. */
export const SAVE_ELSEWHERE = 'Choose another folder with --dir, or keep nothing with --save ""';

function dirLock(config: Config, mode: string, name: string): WantedLock {
  return {
    folder: fromBinary(config.dir),
    name,
    refusal: (processId) =>
      `Sorry, the directory ${config.dir} is already used by a different server with ${mode} ` +
      `(process ${processId}). Please make sure that different servers use different directories (dir).`,
    warning: (error) =>
      `dir ${config.dir} cannot be locked: ${error}. No other server with ${mode} may use it.`,
  };
}

function clusterFileLock(config: Config): WantedLock {
  const path = config.text("cluster-config-file");
  return {
    ...lockPlace(fromBinary(config.host.resolvePath(config.dir, path))),
    refusal: () =>
      `Sorry, the cluster configuration file ${path} is already used by a different Redis Cluster ` +
      "node. Please make sure that different nodes use different cluster configuration files.",
    warning: (error) => `${path} cannot be locked: ${error}. No other node may use it.`,
  };
}

function snapshotLock(config: Config): WantedLock {
  const name = config.text("dbfilename");
  const path = config.host.resolvePath(config.dir, name);
  return {
    folder: fromBinary(config.dir),
    name: fromBinary(name),
    refusal: (processId) => `process ${processId} already saves to ${path}. ${SAVE_ELSEWHERE}`,
    warning: (error) => `${path} cannot be locked: ${error}. No other server may save to it.`,
  };
}

/** Throws a StartError if the node would ignore the log of a folder's server. */
function locksOf(config: Config, ownsDir: boolean): WantedLock[] {
  const locks: WantedLock[] = [];
  const hasFolderServer = hasAddress(fromBinary(config.dir));
  if (hasFolderServer) checkLogIsRead(config, folderManifest(config));
  // Two servers with one identity would be one node with two addresses.
  if (keepsIdentity(config)) {
    locks.push(dirLock(config, config.owners > 0 ? "shard-owners" : "quorum-peers", DIR_LOCK));
  } else if (ownsDir || hasFolderServer) locks.push(dirLock(config, "files", DIR_LOCK));
  if (config.flag("cluster-enabled")) locks.push(clusterFileLock(config));
  // A rewrite by one server would remove the file that the other one still appends to.
  if (config.appendOnly) {
    const file = `${config.text("appenddirname")}.${config.text("appendfilename")}`;
    const name = file === "appendonlydir.appendonly.aof" ? DIR_LOCK : fromBinary(file);
    if (locks.every((lock) => lock.name !== name)) locks.push(dirLock(config, "appendonly", name));
  }
  if (savesSnapshots(config)) {
    const lock = snapshotLock(config);
    if (locks.every(({ name }) => name !== lock.name)) locks.push(lock);
  }
  return locks;
}

/** The locks that a node holds until it ends. */
export class FileLocks {
  /** One for each lock that the system cannot provide, or cannot check. */
  readonly warnings: string[] = [];
  private readonly releases: (() => void)[] = [];

  /** Throws a LockedError, with nothing left held, if another node has the lock. */
  add(wanted: WantedLock, lock: FolderLock): void {
    if (lock.kind === "held") {
      this.releases.push(lock.release);
      for (const path of lock.ignored ?? [])
        this.warnings.push(
          `Ignoring the lock ${toBinary(path)}, which its file system cannot open.`,
        );
    } else if (lock.kind === "impossible") this.warnings.push(wanted.warning(lock.error));
    else {
      this.release();
      throw new LockedError(wanted.refusal(lock.processId), lock);
    }
  }

  release(): void {
    for (const release of this.releases.splice(0)) release();
  }
}

/** Of several nodes that start at the same moment, exactly one gets the locks. */
export function lockFiles(
  config: Config,
  { ownsDir = false }: { ownsDir?: boolean } = {},
): Promise<FileLocks> {
  const locks = new FileLocks();
  return locksOf(config, ownsDir).reduce(
    (before, wanted) =>
      before
        .then(() => lockFolder(wanted.folder, wanted.name))
        .then((lock) => {
          locks.add(wanted, lock);
          return locks;
        }),
    Promise.resolve(locks),
  );
}

/**
 * Like `lockFiles`, for a node inside an application; at most one gets the locks. With `ownsDir` it
 * locks its directory whatever files it keeps. With `joins` it shares locks that its store holds.
 */
export function lockFilesSync(
  config: Config,
  { ownsDir = false, joins = false }: { ownsDir?: boolean; joins?: boolean } = {},
): FileLocks {
  const locks = new FileLocks();
  for (const wanted of locksOf(config, ownsDir)) {
    locks.add(wanted, lockFolderSync(wanted.folder, wanted.name, joins));
  }
  return locks;
}
