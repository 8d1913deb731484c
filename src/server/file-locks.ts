/**
 * The locks that keep other nodes away from a node's files. A server's main thread holds them, and
 * so does each handle of a store.
 *
 * They follow CONFIG SET. The command's thread first claims the new ones, and keeps them until the
 * holders have seen the change, so the files are never written without their lock.
 */

import { fromBinary, toBinary } from "../base/bytes.ts";
import { type Change, Config } from "../config/config.ts";
import { SAVE_POINTS } from "../config/directives/persistence.ts";
import { type KeptFile, keepsIdentity, savesSnapshots } from "../config/keeping.ts";
import { hasAddress } from "../env/files/folder-address.ts";
import { type FolderLock, lockPlace } from "../env/files/folder-lock.ts";
import { lockFolderSync } from "../env/files/folder-lock-sync.ts";
import { withWriterSigns } from "../env/files/writer-sign.ts";

export type WantedLock = {
  readonly folder: string;
  /** Tells the locks of one folder apart. Earlier releases use the same names. */
  readonly name: string;
  /** The AOF's folder, which may be writable although `folder` is not. */
  readonly logFolder?: string;
  /** What the lock protects. */
  readonly path: string;
  /** Why the node does not start. */
  refusal(processId: string): string;
  warning(error: string): string;
};

const DIR_LOCK = "zerohop";

/** `refusal` is set if another node has the lock. */
export type BriefLock = { readonly refusal: string | null; release(): void };

export const NO_LOCK: BriefLock = { refusal: null, release() {} };

function dirLock(config: Config, mode: string, name: string): WantedLock {
  return {
    folder: fromBinary(config.dir),
    name,
    logFolder: fromBinary(config.host.resolvePath(config.dir, config.text("appenddirname"))),
    path: config.dir,
    refusal: (processId) =>
      `Sorry, the directory ${config.dir} is already used by a different server with ${mode} ` +
      `(process ${processId}). Please make sure that different servers use different directories (dir).`,
    warning: (error) =>
      `dir ${config.dir} cannot be locked: ${error}. No other server with ${mode} may use it.`,
  };
}

function logLockName(config: Config): string {
  const file = `${config.text("appenddirname")}.${config.text("appendfilename")}`;
  return file === "appendonlydir.appendonly.aof" ? DIR_LOCK : fromBinary(file);
}

function clusterFileLock(config: Config): WantedLock {
  const path = config.text("cluster-config-file");
  return {
    ...lockPlace(fromBinary(config.host.resolvePath(config.dir, path))),
    path,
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
    path,
    refusal: (processId) =>
      `process ${processId} already saves to ${path}. Choose another folder with --dir`,
    warning: (error) => `${path} cannot be locked: ${error}. No other server may save to it.`,
  };
}

/** A folder's server locks its `dir` whatever it keeps there, and a store if it keeps anything. */
export type NodeKind = "server" | "folder" | "store";

function keyOf({ folder, name }: WantedLock): string {
  return `${folder}\0${name}`;
}

export class FileLocks {
  /** One for each lock that the system cannot provide, or cannot check. */
  readonly warnings: string[] = [];
  /** Tells this node's locks from its rivals'. */
  readonly runId: string;
  private readonly kind: NodeKind;
  private readonly releases: Map<string, () => void> = new Map();

  constructor(kind: NodeKind, runId: string) {
    this.kind = kind;
    this.runId = runId;
  }

  wantedFor(config: Config): WantedLock[] {
    if (this.kind === "store" && config.text("dbfilename") === "" && !config.appendOnly) return [];
    const locks: WantedLock[] = [];
    // Two servers with one identity would be one node with two addresses.
    if (keepsIdentity(config)) {
      locks.push(dirLock(config, config.owners > 0 ? "shard-owners" : "quorum-peers", DIR_LOCK));
    } else if (this.kind !== "server" || hasAddress(fromBinary(config.dir)))
      locks.push(dirLock(config, "files", DIR_LOCK));
    if (config.flag("cluster-enabled")) locks.push(clusterFileLock(config));
    // A rewrite by one server would remove the file that the other one still appends to.
    if (config.appendOnly) {
      const name = logLockName(config);
      if (locks.every((lock) => lock.name !== name))
        locks.push(dirLock(config, "appendonly", name));
    }
    if (savesSnapshots(config)) {
      const lock = snapshotLock(config);
      if (locks.every(({ name }) => name !== lock.name)) locks.push(lock);
    }
    return locks;
  }

  /** Applies the signs of `writer-sign.ts` to the outcome of a lock. */
  vet({ folder, logFolder, name }: WantedLock, lock: FolderLock): FolderLock {
    return withWriterSigns(logFolder ? [folder, logFolder] : [folder], name, this.runId, lock);
  }

  add(wanted: WantedLock, lock: Exclude<FolderLock, { kind: "used" }>): void {
    if (lock.kind === "impossible") {
      this.warnings.push(wanted.warning(lock.error));
      if (lock.release) this.releases.set(keyOf(wanted), lock.release);
      return;
    }
    this.releases.set(keyOf(wanted), lock.release);
    for (const path of lock.ignored ?? [])
      this.warnings.push(`Ignoring the lock ${toBinary(path)}, which its file system cannot open.`);
  }

  /** Returns the further locks that the changes need, or the reason why one cannot be had. */
  claim(config: Config, changes: readonly Change[]): FileLocks | string {
    const next = new Config(config.host);
    next.apply([...config.changes(), { name: "dir", text: config.dir }, ...changes]);
    const held = this.wantedFor(config).map(keyOf);
    const claim = new FileLocks(this.kind, this.runId);
    for (const wanted of this.wantedFor(next)) {
      if (held.includes(keyOf(wanted))) continue;
      const lock = this.vet(wanted, lockFolderSync(wanted.folder, wanted.name, false, this.runId));
      if (lock.kind === "used") {
        claim.release();
        const doubt = lock.doubt === undefined ? "" : `. ${toBinary(lock.doubt)}`;
        return `process ${lock.processId} already uses ${wanted.path}${doubt}`;
      }
      claim.add(wanted, lock);
    }
    return claim;
  }

  /** Takes the locks that save points or `appendonly` would add. */
  lockBriefly(config: Config, files: readonly KeptFile[]): BriefLock {
    const changes = files.flatMap((file): Change[] => {
      if (file === "log") return config.appendOnly ? [] : [{ name: "appendonly", text: "yes" }];
      return savesSnapshots(config) ? [] : [{ name: "save", text: SAVE_POINTS }];
    });
    if (changes.length === 0) return NO_LOCK;
    const claim = this.claim(config, changes);
    if (typeof claim === "string") return { ...NO_LOCK, refusal: claim };
    return { refusal: null, release: () => claim.release() };
  }

  /** After a change: shares the locks of its claim, and frees those that `config` does not need. */
  follow(config: Config): void {
    const wanted = new Map(this.wantedFor(config).map((lock) => [keyOf(lock), lock]));
    for (const [key, one] of wanted) {
      if (this.releases.has(key)) continue;
      const lock = this.vet(one, lockFolderSync(one.folder, one.name, true, this.runId));
      if (lock.kind !== "used" && lock.release) this.releases.set(key, lock.release);
    }
    for (const [key, release] of this.releases) {
      // The log's open file stays in the earlier `dir` until a rewrite.
      const mayBeOpen = config.appendOnly && key.endsWith(`\0${logLockName(config)}`);
      if (wanted.has(key) || mayBeOpen) continue;
      this.releases.delete(key);
      release();
    }
  }

  release(): void {
    for (const release of this.releases.values()) release();
    this.releases.clear();
  }
}
