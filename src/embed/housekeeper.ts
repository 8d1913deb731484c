/**
 * A handle's periodic work, run from its event loop. Every handle tends its own connections and
 * checks for threads that have ended. Only the holder of the lease expires keys, frees memory and
 * releases pages. The lease is a word of shared memory, plus the time of its last renewal; any
 * handle may take over a stale one. A thread that never returns to its event loop does none of
 * this, but its calls still remove the expired keys that they access, and all before an OOM.
 */
import { H_LEASE, H_LEASE_TIME } from "../memory/layout.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { Members } from "./members.ts";
import type { HandleTasks } from "./node/handle-tasks.ts";

const KEEPER_BEAT_MS = 100;
const OTHER_BEAT_MS = 1000;
const SLOW_BEAT_MS = 1000;
/** The pause when housekeeping is behind, which then gets a quarter of the thread's time. */
const CATCH_UP_MS = 3;
/** The lease expires if it is not renewed within this time. */
const LEASE_MS = 1000;

/** The part of a handle that the housekeeper needs. */
export type HouseholdHandle = {
  readonly control: Int32Array;
  readonly row: number;
  readonly server: ServerThread;
  readonly members: Members;
  /** The handle's listeners and connections. */
  readonly endings: ReadonlySet<unknown>;
  /** Releases the resources of threads that have ended. */
  reap(): void;
  readonly node: { readonly tasks: HandleTasks; readonly firstThread: { tick(): void } };
  breakIfCutOff(): void;
  /** Runs a callback from the event loop. False if it could not be run. */
  guarded(run: () => void): boolean;
};

export class Housekeeper {
  private readonly thread: HouseholdHandle;
  private isKeeper = false;
  private isBehind = false;
  private cancelBeat: () => void = () => {};
  private cancelCatchUp: () => void = () => {};
  private slowAt = 0;

  constructor(thread: HouseholdHandle) {
    this.thread = thread;
    this.cancelBeat = this.thread.node.tasks.after(KEEPER_BEAT_MS, () => this.beat());
  }

  stop(): void {
    this.cancelBeat();
    this.cancelCatchUp();
  }

  private next(): void {
    const isNeeded = this.isKeeper || this.thread.row === 0 || this.thread.endings.size > 0;
    const ms = isNeeded ? KEEPER_BEAT_MS : OTHER_BEAT_MS;
    this.cancelBeat = this.thread.node.tasks.after(ms, () => this.beat());
  }

  private beat(): void {
    const { thread } = this;
    const { server } = thread;
    thread.breakIfCutOff();
    const isAlive = thread.guarded(() => {
      thread.reap();
      this.takeLease();
      if (server.tick() && !this.isBehind) this.catchUpSoon();
      thread.node.firstThread.tick();
      const now = server.context.store.clock.monotonicMs();
      if (now >= this.slowAt) {
        this.slowAt = now + SLOW_BEAT_MS;
        server.slowTick();
        if (this.isKeeper)
          server.registry.monitors.forget((row) => thread.members.threadOf(row) === 0);
      }
      server.dispatcher.count();
    });
    if (isAlive) this.next();
  }

  private catchUpSoon(): void {
    this.isBehind = true;
    this.cancelCatchUp = this.thread.node.tasks.after(CATCH_UP_MS, () => {
      this.isBehind = false;
      this.thread.guarded(() => {
        if (this.isKeeper && this.thread.server.catchUp()) this.catchUpSoon();
      });
    });
  }

  /** Takes the lease if it is free or stale, and renews it if this handle holds it. */
  private takeLease(): void {
    const { control, row, server } = this.thread;
    const now = server.context.store.clock;
    now.refresh();
    const holder = Atomics.load(control, H_LEASE);
    let isKeeper = holder === row + 1;
    if (!isKeeper && (holder === 0 || this.isLate(now.unixMs))) {
      isKeeper = Atomics.compareExchange(control, H_LEASE, holder, row + 1) === holder;
    }
    if (isKeeper) Atomics.store(control, H_LEASE_TIME, now.unixMs | 0);
    if (isKeeper !== this.isKeeper) server.keepAll(isKeeper);
    this.isKeeper = isKeeper;
  }

  private isLate(unixMs: number): boolean {
    // Subtracts as int32, so that wraparound is harmless. A clock that was set back counts as late.
    return Math.abs((unixMs - Atomics.load(this.thread.control, H_LEASE_TIME)) | 0) > LEASE_MS;
  }

  giveUpLease(): void {
    const { control, row } = this.thread;
    Atomics.compareExchange(control, H_LEASE, row + 1, 0);
    this.isKeeper = false;
  }
}
