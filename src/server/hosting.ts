/**
 * The ways in which a thread's behavior differs between a server and an embedded store. A server
 * owns its threads, and waits by returning to the event loop. For the store, see
 * `embed/guest-hosting.ts`.
 */
import type { PeersHost } from "../commands/core/hosts/generic.ts";
import { peerNetwork } from "../config/peer-network.ts";
import type { Devices } from "../env/world.ts";
import type { StoreContext } from "../keyspace/context.ts";
import type { ThreadContext } from "./context.ts";
import { type Barrier, yieldingBarrier } from "./dispatch/barrier.ts";
import { JOURNAL_FULL } from "./dispatch/gate.ts";
import type { DispatchLocks } from "./dispatch/shard-locks.ts";
import { MigrateConnections } from "./migrate-connections.ts";

/** The terms on which the journal's thread lets other threads commit. */
export type CommitOptions = {
  /**
   * Whether other threads may write to this thread's file and replica sockets. False if this thread
   * can be terminated, which would close those descriptors while they are in use.
   */
  readonly mayLend: boolean;
  /**
   * Whether a write may proceed uncommitted while the journal's thread is stalled, leaving the
   * replicas to lag. Applies only without an AOF or a quorum: see `ReplicaLag`.
   */
  readonly mayPassReplicas: boolean;
  /** Other threads sync the file themselves, even on a slow disk. */
  readonly maySyncSlowly: boolean;
};

export type Hosting = {
  barrier(store: StoreContext, locks: DispatchLocks): Barrier;
  /** Runs the rest of a call after the current turn, or at once if calls cannot yield. */
  defer(run: () => void): void;
  /** Schedules `again`. False if calls cannot yield: the caller goes on without waiting. */
  retryAfter(ms: number, again: () => void): boolean;
  /** How many other threads may be given a part of a load or a replay. */
  helpers(context: ThreadContext): number;
  /** Starts or stops parking this thread's writers until the journal has room. */
  parkWriters(context: ThreadContext, settings: { updateSlowPath(): void }, isOn: boolean): void;
  /** Connections to other servers, for MIGRATE. */
  openPeers(context: ThreadContext): PeersHost;
  /** Logs a warning that must reach the user, who may have no log to read. */
  alert(context: ThreadContext, text: string): void;
  readonly commitOptions: CommitOptions;
  /** If false, a save finishes within its call, under the locks, and waits for no replica. */
  readonly savesInBackground: boolean;
  /** The program calls the store itself. Such calls are never parked, paused or killed. */
  readonly hasDirectCalls: boolean;
  /** No Sentinel repoints such a replica, so it looks for the primary of its source's quorum. */
  readonly findsPrimary: boolean;
  /** A full sync may leave a snapshot file behind even if no save point is configured. */
  readonly mayLeaveFiles: boolean;
};

type EventLoop = {
  readonly devices: Devices;
  soon(run: () => void): void;
  after(ms: number, run: () => void): () => void;
};

export function serverHosting(loop: EventLoop): Hosting {
  const soon = (run: () => void): void => loop.soon(run);
  return {
    barrier: (store, locks) => yieldingBarrier(store, locks, soon),
    defer: soon,
    retryAfter(ms, again) {
      loop.after(ms, again);
      return true;
    },
    helpers: ({ loads }) => loads.running - 1,
    parkWriters({ gate }, settings, isOn) {
      gate.hold(JOURNAL_FULL, isOn);
      settings.updateSlowPath();
    },
    openPeers({ config, log, store }) {
      const network = peerNetwork(loop.devices.network, config, "tls-cluster", log);
      return new MigrateConnections(network, {
        monotonicMs: () => store.clock.monotonicMs(),
        after: (ms, run) => loop.after(ms, run),
        soon,
      });
    },
    alert: ({ log }, text) => log("warning", text),
    commitOptions: { mayLend: true, mayPassReplicas: false, maySyncSlowly: false },
    savesInBackground: true,
    hasDirectCalls: false,
    findsPrimary: false,
    mayLeaveFiles: true,
  };
}
