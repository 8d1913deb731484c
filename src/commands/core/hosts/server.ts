/** What the commands of this group ask of the process and of its settings. */
import type { Args } from "../../../base/args.ts";
import type { Change } from "../../../config/config.ts";
import type { IoPath } from "../../../env/env.ts";
import type { Usage } from "../../../env/process/usage.ts";
import type { HotKeyTracking } from "../../../observe/hot-keys.ts";
import type { CommandInfo } from "../catalog.ts";

export type FileClaim = {
  /** The changes are published or given up. Calls back once only the needed locks are held. */
  end(done: () => void): void;
};

/** Settings that every thread shares. A change holds for the next command on any of them. */
export type SettingsHost = {
  /** This is an embedded store, whose calls return without waiting for the network. */
  readonly isEmbedded: boolean;
  /** False in an embedded store that has lost the handle that writes the append-only file. */
  canLog(): boolean;
  /**
   * Locks the files that the node would write after these changes. Returns the reason if another
   * node has one, and null if this node locks no files.
   */
  claimFiles(changes: readonly Change[]): FileClaim | string | null;
  publishConfig(changes: Change[]): void;
  /** Makes the kernel's score what the configuration says with these changes; null, or why not. */
  setOomScore(changes: readonly Change[]): string | null;
  resetStats(): void;
  /** Replaces what HOTKEYS tracks. */
  trackHotKeys(tracking: HotKeyTracking | null): void;
  setActiveExpire(on: boolean): void;
  /** Stops housekeeping, or goes on with it. */
  setCronPaused(on: boolean): void;
  setDebugInScripts(on: boolean): void;
  /** Gives the history of the data another name. */
  changeReplicationId(): void;
};

/** How SHUTDOWN saves: as `save` says where neither word is given. */
export type EndOptions = {
  /** Does not wait for replicas. */
  readonly isNow?: boolean;
  /** Refuses while this node has slots of a cluster. */
  readonly isSafe?: boolean;
  /** An embedded store outlives SHUTDOWN: only the snapshot is saved, and writes go on. */
  readonly keepsRunning?: boolean;
  readonly saves: "save" | "nosave" | "as-configured";
  /** Ends though the dataset could not be saved. */
  readonly forces: boolean;
  /** The attempt is given up once `shutdown_attempt` has another number. */
  readonly attempt?: number;
};

/** The dataset's files. What takes long calls back with null, or with why it has failed. */
export type PersistenceHost = {
  /** Rewrites the append-only log soon. */
  rewriteLog(): void;
  /** FLUSHALL has run and still holds all locks: with save points, writes a snapshot at once. */
  flushed(): void;
  /** Writes a snapshot. */
  save(done: (error: string | null) => void): void;
  /** Waits for the running snapshot, and writes another unless that one has every change. */
  saveNext(done: (error: string | null) => void): void;
  /**
   * Starts a snapshot. Calls back once its point in time is fixed, or it has failed, or it must
   * wait for another snapshot.
   */
  startSave(started: () => void): void;
  /**
   * DEBUG RELOAD: takes the dataset from the file, which is written first if `saves`; the keys
   * there are now go first if `empties`.
   */
  reload(saves: boolean, empties: boolean, done: (error: string | null) => void): void;
  /** Makes the process ready to end: after it nothing changes any more. */
  prepareEnd(options: EndOptions, done: (error: string | null) => void): void;
};

/** How a member of a cluster or quorum shuts down. */
export type Leave = {
  /** How long it may wait for the other members. */
  readonly limitMs: number;
  /** It will return with all its data, so the others may wait for it rather than lose writes. */
  readonly keepsData: boolean;
};

export type ProcessHost = {
  /**
   * Listens on another plain port, or on none (0), or on other addresses, and no more where it did
   * before. Calls `done` when that is so; with an error nothing has changed.
   */
  listenOn(place: ListenEndpoint, done: (error: ListenError | null) => void): void;
  /**
   * Begins a shutdown, or joins the one under way. With `handsOver`, a replica first takes this
   * primary's place. Calls back with true if the process is about to end.
   */
  requestShutdown(options: EndOptions, handsOver: boolean, done: (isEnding: boolean) => void): void;
  /** Writes are frozen: tells the other members, if any, and calls back when this one may exit. */
  leave(how: Leave, done: () => void): void;
  /** The shutdown is called off. */
  stay(): void;
  /** Ends the process without saving, once what is under way has been answered. */
  shutdown(): void;
  /** Blocks this thread alone, as DEBUG SLEEP does. */
  sleep(ms: number): void;
  /** Where threads come and go, whether this one is there. */
  isThread(thread: number): boolean;
  usage(): Usage;
  readonly ioPath: IoPath;
};

/** Where to listen for the plain port; addresses as `bind` has them, null for those of now. */
export type ListenEndpoint = {
  readonly tlsPort: number;
  readonly port: number;
  readonly bind: readonly string[] | null;
};

/** What a CONFIG SET is answered when that is not possible. */
export type ListenError = {
  readonly directive: "port" | "tls-port" | "bind";
  readonly reason: string;
};

/** What ACL GETUSER tells; the first selector is the user's own. */
export type UserInfo = {
  readonly flags: readonly string[];
  readonly passwords: readonly string[];
  readonly selectors: readonly { commands: string; keys: string; channels: string }[];
};

/** Who a session is logged in as. */
export type SessionUser = {
  /** For a command that reads keys which its arguments do not name. */
  mayReadAllKeys?(command: string): boolean;
  /** Likewise for the key in argument `i`. */
  mayReadKey?(command: string, args: Args, i: number): boolean;
  /** Likewise for all keys with these prefixes. */
  mayUsePrefixes?(command: string, prefixes: readonly string[], writes: boolean): boolean;
  /** Whether it may be told of a change to this key, which it has not read. */
  mayKnowKey?(key: string): boolean;

  readonly name: string;
  /** May do everything. */
  readonly isFree: boolean;
};

/** Users and what they may do. Texts that are returned say what is wrong; null: nothing. */
export type UsersHost = {
  /** The default user. */
  readonly initial: SessionUser & { readonly isOpen: boolean };
  find(name: string): SessionUser | null;
  names(): string[];
  /** As ACL LIST shows them. */
  lines(): string[];
  /** The `user` directive that makes the users of now at the next start. */
  directive(): string;
  info(name: string): UserInfo | null;
  /** Makes or changes a user. */
  set(name: string, rules: readonly string[]): string | null;
  /** False if there is none. */
  delete(name: string): boolean;
  /** Why a user may not send this request. */
  dryRun(name: string, command: CommandInfo, args: Args): string | null;
  /** The user, if that is the password and it may log in. */
  login(name: string, password: string): SessionUser | null;
  load(): string | null;
  save(): string | null;
};

export type MemoryUse = {
  /** Bytes in blocks of the heap, without the roots of databases: what `maxmemory` bounds. */
  used(): number;
  /** How long that has been more than `maxmemory`: now, and in all since CONFIG RESETSTAT. */
  readonly exceeded: { currentMs(): number; totalMs(): number };
};

export type ShardsHost = {
  /** Runs something under a shard's lock; false if that was not had within a millisecond. */
  withShard(shard: number, run: () => void): boolean;
  /** Between commands, if the slot takes writes: serves those who wait for keys that `run` wakes. */
  serveSlot(slot: number, run: () => void): void;
  /** Something that sessions of any thread may wait for has come: they try again. */
  resumeAll(): void;
};
