/** What a thread asks of the room that keeps the dataset in files: `journal` makes it. */
import type { PersistenceHost } from "../commands/server/host.ts";
import type { ReplicationView } from "../commands/server/replication-host.ts";
import type { Change } from "../config/config.ts";
import type { SideThread } from "../env/side-thread.ts";
import type { Devices } from "../env/world.ts";
import type { ShardLocks } from "../keyspace/flush.ts";
import type { Store } from "../keyspace/store.ts";
import type { Waiting } from "../memory/lock.ts";
import type { ThreadContext } from "./context.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import type { DispatchLocks } from "./dispatch/shard-locks.ts";
import type { SharedLoad } from "./threads/control-entry.ts";

export type Persistence = PersistenceHost & {
  /**
   * Loads the dataset that was saved last and calls back with null, or with the reason why the
   * server must not start. Clients are answered -LOADING meanwhile, and during `prepare`.
   */
  load(done: (problem: string | null) => void, prepare?: () => void): void;
  /** Many times a second, on one thread: what is due by the clock. */
  tick(): void;
  /** Changes go to this ring from now on, which a thread reads; null: to none. */
  attach(ring: SharedArrayBuffer | null, thread: number): void;
  /** The configuration or the role may have changed. */
  careChanged(): void;
  /** The ring as of now, for a thread that comes late. */
  attached(): { ring: SharedArrayBuffer | null; thread: number };
  /** This thread has changes for which the ring had no room. */
  readonly isFlushing: boolean;
  /** Gives up the changes that wait for room in a ring whose reader has ended. */
  dropUnflushed(): void;
  /** On the journal's thread: calls back once the append-only file, if any, is on the disk. */
  syncLog(done: (error: string | null) => void): void;
  joinLoad(load: SharedLoad): void;
  /** The doorbell of this thread rang. */
  rung(): void;
};

/** What every thread is told. */
export type SharedReasons = {
  /** Begins or ends to refuse commands for a reason; see gate.ts. */
  setReason(reason: number, on: boolean, text?: string): void;
  setJournal(ring: SharedArrayBuffer | null, thread: number): void;
  shareLoad(load: SharedLoad, thread: number): void;
  /** This thread has changed a reason of its own gate. */
  careChanged(): void;
  freeze(on: boolean): void;
  /** Tells every thread what is new about replication. */
  changeReplication(changes: Partial<ReplicationView>): void;
  publishConfig(changes: Change[]): void;
};

export type PersistenceParts = Devices & {
  readonly context: ThreadContext;
  readonly locks: DispatchLocks;
  readonly dispatcher: Dispatcher;
  readonly settings: SharedReasons;
  readonly waiting: Waiting;
  /** Calls run to their end before the event loop comes again. */
  readonly isBlocking: boolean;
  /** Runs something on this thread once the current turn is over. */
  soon(run: () => void): void;
  /** Like `soon`, after so many milliseconds. */
  after(ms: number, run: () => void): void;
  /** Makes a thread call `rung`; this one, once the current turn is over. */
  ring(thread: number): void;
  /** Lets sessions that wait for room in the journal try again. */
  resume(): void;
  /** Says whether changes of this thread wait for room in the journal. */
  setUnflushed?(isOn: boolean): void;
  /** Starts a thread that runs what `MakeStoreReader` makes; null where there can be none. */
  startReader<Work, Reply>(): SideThread<Work, Reply> | null;
};

/** What a side thread has of the store. */
export type ReaderParts = {
  readonly store: Store;
  readonly locks: ShardLocks;
  sleep(ms: number): void;
};

/** Makes what answers the requests to a side thread. */
export type MakeStoreReader = (parts: ReaderParts) => (work: never) => unknown;

export type MakePersistence = (parts: PersistenceParts) => Persistence;
