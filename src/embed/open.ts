/**
 * Makes a store, or joins one that another thread made.
 */

import { StoreError } from "../api/errors.ts";
import { kindOf } from "../api/options.ts";
import { enableVerifying } from "../base/assert.ts";
import type { CommandTable } from "../commands/core/table.ts";
import type { Config } from "../config/config.ts";
import { canBroadcast } from "../env/channel.ts";
import { entropy } from "../env/entropy.ts";
import { hasAddresses } from "../env/memory-grant.ts";
import { memoryLimit } from "../env/process/cgroup.ts";
import { isChecked, isVerified, processInfo } from "../env/process/process-info.ts";
import { makeSharedBuffer, SystemClock, systemWaiting } from "../env/system.ts";
import { makeWasmMemory } from "../env/webassembly.ts";
import { HANDLES_MAX, HEAP_SHARE, STORE_RING_BYTES, STORE_SLOW_LOG_BYTES } from "../limits.ts";
import { type Bootstrapped, bootstrap } from "../node/bootstrap.ts";
import { firstChunk } from "../server/threads/shared-state.ts";
import { VERSION } from "../version.ts";
import { forgetDrop } from "./dropped-stores.ts";
import { isWholeHandle, type WholeHandle } from "./handle.ts";
import { Listener } from "./listener.ts";
import { membersBytes } from "./members.ts";
import { configOf } from "./options.ts";
import { loadSnapshot } from "./snapshot.ts";
import { Store } from "./store.ts";
import { asOfNow, StoreThread } from "./store-thread.ts";
import type { OpenOptions, StoreOptions } from "./types.ts";

const WRITE_HANDLE = "OPTION handle: write open({ handle: store.handle })";

export function openStore(options: OpenOptions, commands: CommandTable): Store {
  if (isVerified()) enableVerifying();
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    const example = 'open({ maxmemory: "64mb" }) or open({ handle })';
    throw new TypeError(`options are ${kindOf(options)}: write them as in ${example}`);
  }
  if (options instanceof Store || isWholeHandle(options)) throw new StoreError(WRITE_HANDLE);
  // An undefined handle must not silently create a new, empty store.
  if ("handle" in options) {
    const thread = new StoreThread(given(options, options.handle), commands);
    thread.node.lockDir(true);
    const store = new Store(thread);
    forgetDrop(thread);
    return store;
  }
  const { data, ...directives } = options;
  if (data !== undefined && !ArrayBuffer.isView(data))
    throw new StoreError(`OPTION data: is ${kindOf(data)}, not the bytes of a snapshot`);
  const thread = startThread(directives, commands);
  try {
    if (data !== undefined) loadSnapshot(thread, data);
  } catch (error) {
    thread.close(false);
    throw error;
  }
  return new Store(thread);
}

/** The first handle of a new store, with its data loaded. Throws with nothing left open. */
export function startThread(options: StoreOptions, commands: CommandTable): StoreThread {
  const thread = new StoreThread(newStore(options, commands), commands);
  try {
    thread.node.lockDir(false);
    if (options.listen !== undefined) {
      const { bind, port, tcpBacklog: backlog } = thread.server.context.config;
      new Listener(thread, { host: bind[0]!, port, backlog, path: "", permissions: 0 }).openNow();
    }
    thread.node.begin();
  } catch (error) {
    thread.close(false);
    throw error;
  }
  return thread;
}

function given(options: object, handle: unknown): WholeHandle {
  if (handle instanceof Store) throw new StoreError(WRITE_HANDLE);
  if (!isWholeHandle(handle)) {
    const way = "it goes by workerData or postMessage to threads of the same process";
    throw new StoreError(`OPTION handle: is ${kindOf(handle)}, not what store.handle gave; ${way}`);
  }
  const other = Object.keys(options).find((name) => name !== "handle");
  if (other !== undefined) {
    throw new StoreError(`OPTION ${other}: a store that is open has its options already`);
  }
  if (!canBroadcast)
    throw new StoreError("OPTION handle: only Node can share a store between handles");
  if (handle.zerohop !== VERSION) {
    const versions = `${handle.zerohop}, and this thread has ${VERSION}`;
    throw new StoreError(`OPTION handle: the store was made by version ${versions}`);
  }
  return asOfNow(handle);
}

const NO_TABLES = "OOM The system has no memory for the tables of a store";

/** `clients` is the option `maxclients`, which sizes the tables of connections. */
function bootstrapStore(
  config: Config,
  clients: StoreOptions["maxclients"],
  commands: CommandTable,
): Bootstrapped {
  if (!hasAddresses(0)) throw new StoreError(NO_TABLES);
  try {
    return bootstrap(config, {
      world: { clock: new SystemClock(), random: entropy },
      process: processInfo(),
      tables: {
        threads: HANDLES_MAX,
        commands: commands.list.length,
        clientRows: config.maxclients + HANDLES_MAX,
        owners: 0,
        memoryLimit: Math.floor(memoryLimit() * HEAP_SHARE),
        random: entropy,
        checked: isChecked(),
        isOld: isChecked(),
        slowLogBytes: STORE_SLOW_LOG_BYTES,
        ringBytes: STORE_RING_BYTES,
      },
    });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new StoreError(
      clients === undefined
        ? NO_TABLES
        : `OPTION maxclients: the system has no memory for ${clients} connections`,
    );
  }
}

function newStore(options: StoreOptions, commands: CommandTable): WholeHandle {
  const config = configOf(options);
  const node = bootstrapStore(config, options.maxclients, commands);
  const { shared } = node;
  const chunks = firstChunk(shared, {
    waiting: systemWaiting,
    makeBuffer: makeSharedBuffer,
    makeWasmMemory,
  });
  if (chunks === null) throw new StoreError("OOM The system has no memory for a first chunk");
  const status = node.status({ acceptMode: "embedded" });
  return {
    zerohop: VERSION,
    shared,
    members: new SharedArrayBuffer(membersBytes()),
    channel: `zerohop ${status.runId}`,
    chunks,
    settings: [{ kind: "config", changes: config.changes() }],
    controlSerial: shared.firstCount | 0,
    status,
  };
}
