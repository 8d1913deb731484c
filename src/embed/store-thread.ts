/**
 * One open handle: what it has of its own (a row, a channel, views of the memory) and the
 * ServerThread that runs its calls. To the engine a handle is a thread, though handles may share a
 * thread of the system.
 */

import { CLOSED, StoreBroken, StoreError } from "../api/errors.ts";
import type { Args } from "../base/args.ts";
import { forgetScratchRanges } from "../base/byte-range.ts";
import type { CommandTable } from "../commands/core/table.ts";
import { openChannel } from "../env/channel.ts";
import { block, collectGarbage, soon, systemWaiting } from "../env/system.ts";
import { hasEnded, nodeThread, onWorkerEnd, ownThread } from "../env/thread-life.ts";
import type { Devices } from "../env/world.ts";
import { disownGarbage, freeGarbageSlice, hasGarbage } from "../keyspace/flush.ts";
import { freeLooseOf, unpinAllOf } from "../keyspace/values/big-string.ts";
import { REPLY_BYTES_MAX } from "../limits.ts";
import { wakeThread } from "../memory/doorbell.ts";
import {
  H_ATTENTION,
  H_BROKEN,
  H_CLOSING,
  H_CONTROL_LOCK,
  H_CONTROL_SERIAL,
  H_RESERVED_UNITS,
  H_WANTED,
} from "../memory/layout.ts";
import { acquire, release } from "../memory/lock.ts";
import { SESSION_GAUGES, statIndex } from "../observe/counters.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ControlEntry } from "../server/threads/control/control-entry.ts";
import type { Question } from "../server/threads/control/rpc.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import { newLockCounters } from "../server/threads/shared-state.ts";
import type { ThreadHost } from "../server/threads/thread-parts.ts";
import type { CallHost } from "./call-host.ts";
import { releaseHeap, storeClosed } from "./closed-stores.ts";
import { executeDirect } from "./direct-call.ts";
import { GuestHost } from "./guest-host.ts";
import { type StoreShared, type StoreState, sharedOf, type WholeHandle } from "./handle.ts";
import { makeServer } from "./handle-server.ts";
import { Housekeeper } from "./housekeeper.ts";
import { StoreLocks } from "./locks.ts";
import { busyWord, Members } from "./members.ts";
import { enter, leave } from "./membership.ts";
import { StoreNode } from "./node/store-node.ts";
import { BROKEN_BY_FAULT, breakStore, type Reaper, reapEnded } from "./reaper.ts";
import type { StoreSession } from "./session.ts";
import { hearBell, stopHearing } from "./sessions/bell.ts";
import { StoreBus, type StoreMessage } from "./store-bus.ts";
import { StoreWaiting, throwIfBroken } from "./waiting.ts";

/** Attention word of a handle that must look before its next call. */
const LOOK: number = Number.NaN;
const LIBRARY_CLOSED =
  "MISCONF The library may keep state, which was in the handle that made this store: that is closed";
const STACK_OVERFLOW = "Maximum call stack size exceeded";
/** Calls after which the statistics are brought up to date. */
const COUNT_EVERY = 1024;
/** Records of flushed databases that a call frees at once when memory is out. */
const RELIEF_RECORDS = 4096;

/** Handles that are open in this thread of Node. */
const openHere: Set<StoreThread> = new Set();

/** A handle object as of now, if this thread has its store open: it could not answer meanwhile. */
export function asOfNow(handle: WholeHandle): WholeHandle {
  for (const thread of openHere) {
    if (thread.about.channel === handle.channel) return { ...handle, ...thread.currentState() };
  }
  return handle;
}

export class StoreThread extends GuestHost implements CallHost, ThreadHost {
  readonly about: StoreShared;
  readonly members: Members;
  readonly row: number;
  readonly control: Int32Array;
  private readonly locks: StoreLocks;
  readonly bells: Int32Array;
  readonly devices: Devices;
  readonly server: ServerThread;
  readonly reply: Reply;
  readonly clientId: number;
  readonly clientRow: number;
  readonly node: StoreNode;
  isOpen = true;
  /** Port that `listen` has bound last. */
  listenPort = 0;
  private readonly bus: StoreBus;
  private readonly waiting: StoreWaiting;
  private readonly counters = newLockCounters();
  private readonly reaper: Reaper;
  private readonly housekeeper: Housekeeper;
  private readonly forgetWorkers: () => void;
  private readonly busyAt: number;
  private attention = LOOK;
  private wantedSeen = 0;
  private calls = 0;
  private isCollecting = false;
  /** What broke the store, if it happened here. */
  private fault: unknown;

  /** Joins the store, or throws with nothing left behind. */
  constructor(handle: WholeHandle, commands: CommandTable) {
    super();
    const { shared } = handle;
    this.node = new StoreNode(this, shared);
    this.devices = this.node.world;
    this.about = sharedOf(handle);
    this.control = new Int32Array(shared.control);
    this.bells = new Int32Array(shared.bells);
    this.members = new Members(handle.members);
    this.locks = new StoreLocks(shared);
    this.reaper = this.makeReaper();
    const reap = (): number => {
      for (const other of openHere) {
        if (other !== this && other.about.channel === this.about.channel) other.breakIfCutOff();
      }
      return reapEnded(this.reaper);
    };
    this.row = enter(this.control, this.members, reap);
    this.busyAt = busyWord(this.row);
    this.waiting = new StoreWaiting(this.control, this.locks, this.members, this.row, reap);
    this.bus = new StoreBus(
      openChannel<StoreMessage>(handle.channel, (message) => this.arrived(message)),
    );
    try {
      const { bus, counters, waiting } = this;
      const dropped = (): void => this.chunkDropped();
      this.server = makeServer(handle, { host: this, commands, bus, counters, waiting, dropped });
    } catch (error) {
      this.bus.close();
      leave(this.control, this.members, this.row);
      throw error;
    }
    const { clients, reply, store } = this.server.context;
    store.heap.pinned = this.members.pinned(this.row);
    // A synchronous call would block the thread that writes the snapshot.
    store.kept.canWait = false;
    this.server.dispatcher.memory.reclaimer.sweepsBeforeRefusal = true;
    this.reply = reply;
    // There are rows for all handles beyond those of the most connections.
    this.clientRow = clients.claim(this.row);
    this.clientId = clients.nextId();
    clients.enter(Number.POSITIVE_INFINITY);
    this.wantedSeen = Atomics.load(this.control, H_WANTED);
    this.forgetWorkers = onWorkerEnd((worker) => this.workerEnded(worker));
    this.housekeeper = new Housekeeper(this);
    openHere.add(this);
    if (this.row === 0) this.node.answerOthers();
  }

  private makeReaper(): Reaper {
    return {
      control: this.control,
      locks: this.locks,
      members: this.members,
      thread: ownThread(),
      nodeThread,
      hasEnded,
      monotonicMs: () => systemWaiting.now(),
      sleep: block,
      giveBack: (row) => this.giveBack(row),
    };
  }

  /** Runs the request in `args`; its reply is in `reply` then. */
  run(session: StoreSession, args: Args): void {
    if (this.control[H_ATTENTION] !== this.attention) this.attend();
    this.server.dispatcher.readClock();
    this.runNow(session, args);
  }

  /**
   * As `run`, for GET and SET without a time: the clock, which costs a tenth of either, is only
   * read if the key has an expiry.
   */
  runTimeless(session: StoreSession, args: Args): void {
    if (this.control[H_ATTENTION] !== this.attention) this.attend();
    const { store } = this.server.context;
    store.isTimeless = true;
    this.runNow(session, args);
    store.isTimeless = false;
  }

  private runNow(session: StoreSession, args: Args): void {
    const { server, reply } = this;
    if ((++this.calls & (COUNT_EVERY - 1)) === 0) server.dispatcher.count();
    server.context.store.needsCommit = false;
    // The last call was cut off before it read its reply.
    if (reply.length !== 0) reply.discard();
    reply.errors = 0;
    if (this.execute(session, args)) this.node.awaitLibrary(session);
    else if (reply.errors !== 0) this.relieve(session, args);
    server.dispatcher.memory.release();
    if (server.registry.hasTurnHooks) this.work(() => server.registry.afterTurn());
    if (reply.isOverflown) this.overflown();
    if (server.context.store.effects !== null) this.journalled(session);
  }

  private journalled(session: StoreSession): void {
    const { store } = this.server.context;
    store.isTimeless = false;
    session.deferHeld();
    const error = this.node.afterCall();
    if (error === null) return;
    session.dropHeld();
    this.reply.discard();
    throw new StoreError(error);
  }

  /** True if the call has gone to the first handle. */
  private execute(session: StoreSession, args: Args): boolean {
    const { words } = this.members;
    if (words[this.busyAt] !== 0) this.failIfCutOff();
    this.waiting.begin();
    words[this.busyAt] = 1;
    try {
      // Each wait for a lock checks that its owner is alive, so a retry needs no further pause.
      const isForwarded = executeDirect(this.server, session, args, this.reply, null);
      words[this.busyAt] = 0;
      return isForwarded;
    } catch (error) {
      this.server.context.store.isTimeless = false;
      // No calls: after a stack overflow there may be no room for one, and other threads must know.
      if ((error as Error).message === STACK_OVERFLOW) {
        this.fault = error;
        this.control[H_BROKEN] = BROKEN_BY_FAULT;
        this.control[H_ATTENTION]!++;
      }
      throw this.failed(error);
    }
  }

  /**
   * A time-out of `node:vm` ends a call without running its `catch`, so the handle stays marked as
   * busy. Only for places where none of its calls can be under way.
   */
  breakIfCutOff(): void {
    if (this.members.words[this.busyAt] !== 0) breakStore(this.control, BROKEN_BY_FAULT);
  }

  private failIfCutOff(): void {
    this.breakIfCutOff();
    throwIfBroken(this.control, this.fault);
  }

  /** Memory was out while that of flushed databases was not freed yet: frees it and tries again. */
  private relieve(session: StoreSession, args: Args): void {
    const { reply, control, server } = this;
    if (reply.lastErrorCode !== "OOM" || !hasGarbage(server.context.store)) return;
    this.guarded(() => {
      while (freeGarbageSlice(server.context.store, server.dispatcher.locks, RELIEF_RECORDS) > 0);
    });
    throwIfBroken(control, this.fault);
    reply.truncate(0);
    reply.errors = 0;
    if (this.execute(session, args)) this.node.awaitLibrary(session);
  }

  private overflown(): never {
    this.reply.truncate(0);
    this.reply.isOverflown = false;
    throw new StoreError(`ERR The reply would have more than ${REPLY_BYTES_MAX} bytes`);
  }

  /** Looks at what has changed for all handles. Throws if this one cannot go on. */
  attend(): void {
    if (!this.isOpen) throw new StoreError(CLOSED);
    const { control } = this;
    throwIfBroken(control, this.fault);
    this.attention = Atomics.load(control, H_ATTENTION);
    const wanted = Atomics.load(control, H_WANTED);
    if (wanted === this.wantedSeen) return;
    this.wantedSeen = wanted;
    this.bus.post({ to: "state", state: this.state() });
  }

  /** As `state`, for the application. */
  currentState(): StoreState {
    return this.work(() => this.state());
  }

  /** Runs something on the heap that belongs to a call, beside the command itself. */
  work<T>(run: () => T): T {
    if (this.control[H_ATTENTION] !== this.attention) this.attend();
    const { words } = this.members;
    if (words[this.busyAt] !== 0) this.failIfCutOff();
    this.waiting.begin();
    words[this.busyAt] = 1;
    try {
      const result = run();
      words[this.busyAt] = 0;
      return result;
    } catch (error) {
      throw this.failed(error);
    }
  }

  /** What a handle that opens the store now needs to know. */
  private state(): StoreState {
    const { control, server } = this;
    const controlSerial = Atomics.load(control, H_CONTROL_SERIAL);
    if (server.context.controlLog.isBehind()) server.context.controlLog.take();
    const chunks = server.context.store.heap.pool.snapshot();
    const own = server.settings.state();
    const isReplica = server.context.replication.primary !== null;
    return { chunks, settings: isReplica ? this.node.lastRing.addTo(own) : own, controlSerial };
  }

  /** Makes an error of what was thrown inside a call. */
  private failed(error: unknown): unknown {
    this.reply.truncate(0);
    const { control, members, locks, row } = this;
    if (error instanceof StoreBroken) {
      this.attention = LOOK;
      return error;
    }
    if (!locks.isHeldBy(row) && (error as Error).message !== STACK_OVERFLOW) {
      members.words[this.busyAt] = 0;
      return error;
    }
    this.fault = error;
    breakStore(control, BROKEN_BY_FAULT);
    this.attention = LOOK;
    return new StoreBroken("Something failed inside a call; the data may be half changed", {
      cause: error,
    });
  }

  /**
   * Runs what the event loop asks for. Nobody is there to catch what goes wrong, so it breaks the
   * store, and the next call tells. False if it could not be run.
   */
  guarded(run: () => void): boolean {
    if (!this.isOpen) return false;
    const { words } = this.members;
    const wasBusy = words[this.busyAt]!;
    try {
      if (this.control[H_ATTENTION] !== this.attention) this.attend();
      if (wasBusy === 0) this.waiting.begin();
      words[this.busyAt] = 1;
      run();
      words[this.busyAt] = wasBusy;
      return true;
    } catch (error) {
      if (!(error instanceof StoreBroken)) {
        this.fault = error;
        breakStore(this.control, BROKEN_BY_FAULT);
      }
      this.attention = LOOK;
      this.halt();
      return false;
    }
  }

  /** Ends what the event loop does for this handle. */
  private halt(): void {
    this.housekeeper.stop();
    this.endListening();
    this.node.close();
  }

  private arrived(message: StoreMessage): void {
    if (message.to !== "wanted") this.bus.accept(message);
    else this.guarded(() => {});
  }

  private workerEnded(worker: number): void {
    this.members.markEnded(worker);
    this.guarded(() => this.reap());
  }

  /** Gives back what ended threads had. */
  reap(): void {
    reapEnded(this.reaper);
    throwIfBroken(this.control);
    this.node.endOrphanedJournal();
  }

  firstThreadAbsence(): string | null {
    return this.members.creator === "gone" ? LIBRARY_CLOSED : null;
  }

  canLog(): boolean {
    return this.node.canLog();
  }

  private giveBack(row: number): boolean {
    const { server } = this;
    server.context.clients.freeAllOf(row);
    server.events.forget(row);
    server.context.files.setBlockedCall(row, 0);
    for (const gauge of SESSION_GAUGES) server.context.stats.clear(row, statIndex(gauge));
    Atomics.sub(this.control, H_RESERVED_UNITS, this.members.takeReserved(row));
    const { heap } = server.context.store;
    freeLooseOf(heap, row);
    unpinAllOf(heap, this.members.pinned(row));
    return disownGarbage(server.context.store, row);
  }

  private chunkDropped(): void {
    if (this.isCollecting) return;
    this.isCollecting = true;
    soon(() => {
      this.isCollecting = false;
      if (!this.isOpen) return;
      this.server.context.store.forgetViews();
      forgetScratchRanges();
      collectGarbage();
    });
  }

  /** Closes the handle. True if it was the last one. */
  close(saves = true): boolean {
    if (!this.isOpen) return false;
    this.breakIfCutOff();
    if (saves) this.guarded(() => this.reap());
    // Of handles that close at the same time, the last to begin counts as the last.
    const closing = Atomics.add(this.control, H_CLOSING, 1) + 1;
    try {
      if (saves && this.control[H_BROKEN] === 0) this.node.save(closing >= this.members.count());
      return this.leaveStore();
    } finally {
      Atomics.sub(this.control, H_CLOSING, 1);
    }
  }

  private leaveStore(): boolean {
    const { control, members, server } = this;
    this.halt();
    this.housekeeper.giveUpLease();
    server.dispatcher.count();
    server.context.clients.free(this.clientRow);
    this.isOpen = false;
    openHere.delete(this);
    this.attention = LOOK;
    this.forgetWorkers();
    stopHearing(this);
    // Ends the wait for it.
    wakeThread(this.bells, this.row);
    this.bus.close();
    // The row will be another handle's.
    server.context.store.heap.pinned = null;
    releaseHeap(server.context.store);
    const isLast = leave(control, members, this.row);
    if (isLast) storeClosed(control);
    return isLast;
  }

  hearBell(): void {
    hearBell(this);
  }

  hurry(isDone: () => boolean): void {
    this.node.hurry(isDone);
  }

  neighbours(): StoreNode[] {
    return [...openHere]
      .filter(({ about }) => about.channel === this.about.channel)
      .map(({ node }) => node);
  }

  wake(thread: number): void {
    wakeThread(this.bells, thread);
  }

  soon(run: () => void): void {
    this.node.tasks.soon(() => this.guarded(run));
  }

  after(ms: number, run: () => void): () => void {
    return this.node.tasks.after(ms, () => this.guarded(run));
  }

  isThread(thread: number): boolean {
    return this.members.threadOf(thread) !== 0;
  }

  get reservation(): Int32Array {
    return this.members.reservation(this.row);
  }

  setUnflushed(isOn: boolean): void {
    this.members.setUnflushed(this.row, isOn);
  }

  ordered(run: () => void): void {
    while (!acquire(this.control, H_CONTROL_LOCK, this.row, this.waiting, 1000, this.counters)) {
      // Held for microseconds only; the waiting sees whether its owner lives.
    }
    run();
    release(this.control, H_CONTROL_LOCK);
  }

  postControl(entry: ControlEntry): void {
    if (this.node.lastRing.note(entry)) this.members.hasRingReader = true;
    this.bus.common.postControl(entry);
  }

  takeControl(): ControlEntry[] {
    const entries = this.bus.common.takeControl();
    for (const entry of entries) this.node.lastRing.note(entry);
    return entries;
  }

  askMain(question: Question): void {
    this.node.askMain(question);
  }
}
