/**
 * A side thread with a view of the store and no clients, for work that would delay clients: walking
 * a snapshot. It takes shard locks like any thread, but does not follow the settings.
 */

import { VALUE_TYPES } from "../../../commands/value-types.ts";
import { openChannel } from "../../../env/channel.ts";
import { waitingDisk } from "../../../env/files/disk.ts";
import { answerRequests, type SideThread, startSideThread } from "../../../env/side-thread.ts";
import {
  block,
  makeSharedBuffer,
  SystemClock,
  systemRandom,
  systemWaiting,
} from "../../../env/system.ts";
import { makeWasmMemory } from "../../../env/webassembly.ts";
import type { ShardLocks } from "../../../keyspace/flush.ts";
import { SpillFile } from "../../../keyspace/snapshot/spill-file.ts";
import { Store } from "../../../keyspace/store.ts";
import { wakeEach, wakeThread } from "../../../memory/doorbell.ts";
import { Heap } from "../../../memory/heap.ts";
import { shardRow } from "../../../memory/layout.ts";
import { release, tryAcquire } from "../../../memory/lock.ts";
import type { ChunkMessage } from "../../../memory/pool.ts";
import { Stats, statsBytes } from "../../../observe/counters.ts";
import type { MakeStoreReader } from "../../persistence.ts";
import { Bus, type BusMessage } from "../control/bus.ts";
import { type Chunks, newLockCounters, type SharedState } from "../shared-state.ts";

export type ReaderStart = {
  readonly isReader: true;
  readonly url: string;
  readonly shared: SharedState;
  readonly channel: string;
  readonly databases: number;
};

/**
 * The chunks are sent with the first request. By then the thread is on the bus, so it cannot miss
 * any later chunks.
 */
type Request = { readonly chunks: Chunks | null; readonly work: unknown };

export function startStoreReader<Work, Reply>(
  start: ReaderStart,
  store: Store,
  notStarted: (error: unknown) => void,
): SideThread<Work, Reply> | null {
  const thread = startSideThread<Request, Reply>(start.url, start, notStarted);
  if (thread === null) return null;
  let hasChunks = false;
  return {
    get isReady(): boolean {
      return thread.isReady;
    },
    ask(work, answered) {
      thread.ask({ chunks: hasChunks ? null : store.heap.pool.snapshot(), work }, answered);
      hasChunks = true;
    },
    end: thread.end,
  };
}

export function runStoreReader(start: ReaderStart, makeReader: MakeStoreReader): void {
  const channel = openChannel<BusMessage>(start.channel, (each) => {
    if (each.to === "chunks") bus.accept(each);
  });
  const bus: Bus = new Bus(channel);
  const store = viewStore(start, bus);
  // This thread changes no key, so it never creates the spill file and needs no directory for it.
  store.kept.spillFile = new SpillFile(store.control, waitingDisk.scratch, () => "");
  const read = makeReader({ store, locks: shardLocks(start.shared, store), sleep: block });
  answerRequests(({ chunks, work }: Request) => {
    if (chunks !== null) store.heap.pool.adopt(chunks);
    // Discard the control entries, which would otherwise pile up.
    bus.takeControl();
    return read(work as never);
  });
}

function viewStore({ databases, shared }: ReaderStart, bus: Bus): Store {
  const thread = shared.threads;
  const pool = {
    thread,
    waiting: systemWaiting,
    counters: newLockCounters(),
    publish: (chunk: ChunkMessage) => bus.postChunk(chunk),
    receive: () => bus.nextChunk(),
    makeBuffer: makeSharedBuffer,
    makeWasmMemory,
  };
  return new Store({
    types: VALUE_TYPES,
    heap: new Heap(new Int32Array(shared.control), pool, shared.checked),
    thread,
    databases,
    clock: new SystemClock(),
    random: systemRandom(),
    stats: new Stats(new SharedArrayBuffer(statsBytes(1)), 1, 0),
  });
}

function shardLocks(shared: SharedState, { control, heap, thread }: Store): ShardLocks {
  const bells = new Int32Array(shared.bells);
  const wake = (other: number): void => wakeThread(bells, other);
  return {
    tryShard(shard, run) {
      const line = shardRow(shard);
      if (!tryAcquire(control, line, thread)) return false;
      heap.pool.sync();
      run();
      heap.work.settle(true);
      wakeEach(release(control, line), shared.threads, wake);
      return true;
    },
  };
}
