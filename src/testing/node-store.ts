/** `server.store`: the methods of the embedded store on a node that runs in this thread. */

import { StoreError } from "../api/errors.ts";
import type { CallHost } from "../embed/call-host.ts";
import { Caller } from "../embed/caller.ts";
import { executeDirect } from "../embed/direct-call.ts";
import { Database, databaseOf } from "../embed/store.ts";
import { Reply } from "../protocol/reply.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { LiveTime } from "./machine/live-time.ts";
import type { TestStore } from "./types.ts";

/** How much of the node's time a call lets pass while it waits for a lock or an answer. */
const PATIENCE_MS = 5000;

export class NodeStore extends Database implements TestStore {
  constructor(host: CallHost, db: number) {
    super(new Caller(host, db));
    this.caller.session.publishAll();
  }

  db(index: number): Database {
    return databaseOf(this.caller, index);
  }
}

/** With `min-sync-replicas`: lets time pass until the replicas have what a call has seen. */
function awaitReplicas({ context }: ServerThread, time: LiveTime, isUp: () => boolean): void {
  const { commitPoint: point, reply, store } = context;
  store.needsCommit = false;
  if (point === null) return;
  const place = point.tail;
  const own = new Reply();
  reply.swap(own);
  for (let ms = 0; ms < PATIENCE_MS && isUp() && !point.request(place, false); ms++) time.run(1);
  if (!isUp() || !point.isCommitted(place) || point.hasAbandoned) {
    own.discard();
    throw new StoreError(
      "TIMEOUT min-sync-replicas has not confirmed this call, which may be lost",
    );
  }
  reply.swap(own);
}

export function callHostOf(server: ServerThread, time: LiveTime, isUp: () => boolean): CallHost {
  const { context, dispatcher, registry } = server;
  const { clients, reply, store } = context;
  const attend = (): void => {
    if (!isUp()) throw new StoreError("CLOSED The server of this store has ended");
  };
  const spare = new Reply();
  /** Hands a write to the file and the replicas before its call returns, so that a kill keeps it. */
  const commit = (): void => {
    store.needsCommit = false;
    const { commitPoint } = context;
    if (commitPoint === null) return;
    // The journal's turn may answer other clients, and the call has yet to read its reply.
    reply.swap(spare);
    commitPoint.request(commitPoint.tail, false);
    reply.swap(spare);
  };
  const wait = (waitedMs: number): void => {
    if (waitedMs === PATIENCE_MS) throw new StoreError("TIMEOUT The server is busy or paused");
    time.run(1);
    dispatcher.readClock();
  };
  const run: CallHost["run"] = (session, args) => {
    attend();
    dispatcher.readClock();
    executeDirect(server, session, args, reply, wait);
    dispatcher.memory.release();
    if (registry.hasTurnHooks) registry.afterTurn();
    if (store.needsCommit && context.syncGuard.isOn) awaitReplicas(server, time, isUp);
    else if (store.needsCommit) commit();
  };
  clients.enter(Number.POSITIVE_INFINITY);
  return {
    server,
    reply,
    attend,
    run,
    runTimeless: run,
    row: 0,
    clientRow: clients.claim(0),
    clientId: clients.nextId(),
    endings: new Set(),
    work(task) {
      attend();
      return task();
    },
    guarded(task) {
      if (isUp()) task();
      return isUp();
    },
    hurry(isDone) {
      for (let waitedMs = 0; waitedMs < PATIENCE_MS && !isDone(); waitedMs++) time.run(1);
    },
    hearBell: () => {},
  };
}
