/** Simulates the dedicated threads that walk a large snapshot: each request is a task. */
import type { SideThread } from "../../src/env/side-thread.ts";
import {
  type PieceReply,
  type PieceRequest,
  snapshotWalker,
} from "../../src/journal/snapshot/snapshot-walker.ts";
import type { ShardLocks } from "../../src/keyspace/flush.ts";
import { makeBigBlock } from "../../src/keyspace/values/big-string.ts";
import type { Scene } from "./scene.ts";

/** A heap with this much in use gets two threads for a snapshot. */
const BALLAST_BYTES: number = 32 << 20;

function startWalker(scene: Scene): SideThread<PieceRequest, PieceReply> {
  const { random, stage, subject } = scene;
  const { time } = stage;
  const { store } = subject.node!.servers[1]!.context;
  const locks: ShardLocks = {
    tryShard(shard, run) {
      store.heap.pool.sync();
      store.shardTimes.enter(shard);
      run();
      return true;
    },
  };
  const fill = snapshotWalker({ store, locks, sleep: (ms) => (time.nowMs += ms) });
  const thread = {
    isReady: false,
    ask(request: PieceRequest, answered: (reply: PieceReply) => void): void {
      const copy = structuredClone(request);
      time.after(random.float(), () => {
        const reply = fill(copy);
        if (reply.length > 0) stage.count("pieces from threads");
        time.after(random.float(), () => answered(reply));
      });
    },
    end: () => {},
  };
  // The job begins the walk itself if its first thread is late.
  time.after(random.pick([1, 1, 20, 600]), () => (thread.isReady = true));
  return thread;
}

/** Makes the next snapshot large enough for threads. Returns the function that undoes that. */
export function useThreads(scene: Scene): () => void {
  const { heap } = scene.store;
  const setStart = (startReader: () => unknown): void => {
    for (const { host } of scene.subject.node!.servers) Object.assign(host, { startReader });
  };
  setStart(() => startWalker(scene));
  const ballast = makeBigBlock(heap, BALLAST_BYTES);
  return () => {
    setStart(() => null);
    heap.freeLarge(ballast);
  };
}
