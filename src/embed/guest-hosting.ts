/**
 * An embedded store runs on its program's threads, which may end at any time. Its calls finish
 * without returning to the event loop.
 */

import { fromBinary } from "../base/bytes.ts";
import { warnApplication } from "../env/log.ts";
import { nodeThread } from "../env/thread-life.ts";
import { blockingBarrier } from "../server/dispatch/barrier.ts";
import type { Hosting } from "../server/hosting.ts";
import { NO_PEERS } from "../server/migrate-connections.ts";

export function guestHosting(): Hosting {
  return {
    barrier: blockingBarrier,
    defer: (run) => run(),
    retryAfter: () => false,
    helpers: () => 0,
    parkWriters: () => {},
    openPeers: () => NO_PEERS,
    alert: (_context, text) => warnApplication(fromBinary(text)),
    commitOptions: { mayLend: nodeThread === 0, mayPassReplicas: true, maySyncSlowly: true },
    savesInBackground: false,
    hasDirectCalls: true,
    findsPrimary: true,
    mayLeaveFiles: false,
  };
}
