/**
 * Closes a store that the program has dropped. The store's timers keep its StoreThread
 * alive, so this watches the Caller, which every view, method and transaction of the store holds.
 */
import { StoreError } from "../api/errors.ts";
import type { Caller } from "./caller.ts";
import type { StoreThread } from "./store-thread.ts";

const RETRY_MS = 1000;

// biome-ignore lint/style/noRestrictedGlobals: no call can see when a dropped store closes.
const registry = new FinalizationRegistry(closeWhenIdle);

export function closeWhenDropped(thread: StoreThread, caller: Caller): void {
  registry.register(caller, thread, thread);
}

/** For a store that is closed, or that other threads may open at any time. */
export function forgetDrop(thread: StoreThread): void {
  registry.unregister(thread);
}

function closeWhenIdle(thread: StoreThread): void {
  if (!thread.isOpen) return;
  const { config, replication } = thread.server.context;
  const isBackup = replication.primary !== null && config.text("dbfilename") !== "";
  // Listeners, connections, subscriptions and waiting calls still use the store.
  if (thread.endings.size > 0 || isBackup) {
    thread.node.tasks.after(RETRY_MS, () => closeWhenIdle(thread));
    return;
  }
  try {
    thread.close();
  } catch (error) {
    // A store that cannot save keeps its data, and tries again at its save points.
    if (!(error instanceof StoreError)) throw error;
  }
}
