/** A thread's interface to persistence, implemented in `journal`. */

import type { ReplicationView } from "../commands/core/hosts/replication.ts";
import type { PersistenceHost } from "../commands/core/hosts/server.ts";
import type { Change } from "../config/config.ts";
import type { KeptFile } from "../config/keeping.ts";
import type { SideThread } from "../env/side-thread.ts";
import type { Devices } from "../env/world.ts";
import type { ShardLocks } from "../keyspace/flush.ts";
import type { Store } from "../keyspace/store.ts";
import type { Waiting } from "../memory/lock.ts";
import type { ThreadContext } from "./context.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import type { DispatchLocks } from "./dispatch/shard-locks.ts";
import type { BriefLock } from "./file-locks.ts";
import type { Hosting } from "./hosting.ts";
import type { SharedLoad } from "./threads/control/control-entry.ts";

export type Persistence = PersistenceHost & {
  /**
   * Loads the last saved dataset, and calls back with null or the reason why the server must not
   * start. Clients get -LOADING meanwhile, and during `prepare`.
   */
  load(done: (problem: string | null) => void, prepare?: () => void): void;
  /** Runs timed work. Called many times a second, on one thread. */
  tick(): void;
  /** Sends future changes to this journal buffer, which `thread` reads. Null stops logging. */
  attach(ring: SharedArrayBuffer | null, thread: number): void;
  /** The configuration or the role may have changed. */
  updateSlowPath(): void;
  /** The current ring, for a thread that joins late. */
  attached(): { ring: SharedArrayBuffer | null; thread: number };
  /** This thread has changes for which the ring had no room. */
  readonly isFlushing: boolean;
  /** Discards the changes that wait for room in the journal buffer, after its reader has exited. */
  dropUnflushed(): void;
  /** On the journal's thread: calls back once the append-only file, if any, is on the disk. */
  syncLog(done: (error: string | null) => void): void;
  /** On the journal's thread, after the last snapshot: rewrites the log if that is far longer. */
  shortenLog(done: () => void): void;
  /** Call before the last snapshot, and call the result once that and the log are on disk. */
  beforeLastSave(): () => void;
  joinLoad(load: SharedLoad): void;
  joinReplay(batch: SharedArrayBuffer): void;
  /** This thread was woken. */
  woken(): void;
};

/** Settings that are broadcast to every thread. */
export type SharedReasons = {
  /** Starts or stops refusing commands for a reason; see gate.ts. */
  setReason(reason: number, on: boolean, text?: string): void;
  setJournal(ring: SharedArrayBuffer | null, thread: number): void;
  shareLoad(load: SharedLoad, thread: number): void;
  shareReplay(batch: SharedArrayBuffer): void;
  /** Call after this thread has changed a reason in its own gate. */
  updateSlowPath(): void;
  freeze(on: boolean): void;
  /** Broadcasts changes in replication state. */
  changeReplication(changes: Partial<ReplicationView>): void;
  publishConfig(changes: Change[]): void;
  /** Locks files that the node is about to replace, unless it holds their locks anyway. */
  lockFiles(files: readonly KeptFile[]): BriefLock;
};

export type PersistenceParts = Devices & {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly dispatcher: Dispatcher;
  readonly settings: SharedReasons;
  readonly waiting: Waiting;
  readonly hosting: Hosting;
  /** Runs something on this thread once the current turn is over. */
  soon(run: () => void): void;
  /** Like `soon`, but after a delay. */
  after(ms: number, run: () => void): void;
  /** Makes `thread` call `woken`. If it is the calling thread, that happens after this turn. */
  wake(thread: number): void;
  /** Lets sessions that wait for room in the journal try again. */
  resume(): void;
  /** Reports whether this thread has changes that wait for room in the journal. */
  setUnflushed?(isOn: boolean): void;
  /** Starts a side thread that runs a `MakeStoreReader` handler; null if that is not possible. */
  startReader<Work, Reply>(): SideThread<Work, Reply> | null;
};

/** A side thread's access to the store. */
export type ReaderParts = {
  readonly store: Store;
  readonly locks: ShardLocks;
  sleep(ms: number): void;
};

/** Creates a side thread's request handler. */
export type MakeStoreReader = (parts: ReaderParts) => (work: never) => unknown;

export type MakePersistence = (parts: PersistenceParts) => Persistence;
