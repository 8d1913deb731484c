/**
 * The object with which a thread opens another thread's store. It is plain data, and can pass
 * through postMessage and workerData any number of times. It refers to the shared memory, which
 * therefore stays allocated while any thread holds such an object or has the store open.
 */
import type { ServerStatus } from "../commands/core/session.ts";
import type { ChunkMessage } from "../memory/pool.ts";
import type { ControlEntry } from "../server/threads/control/control-entry.ts";
import type { SharedState } from "../server/threads/shared-state.ts";
import type { StoreHandle } from "./types.ts";

/** The store's changing state. A thread that joins later needs the current version. */
export type StoreState = {
  readonly chunks: { version: number; chunks: ChunkMessage[] };
  /** The state that the control log has produced, up to at least `controlSerial`. */
  readonly settings: ControlEntry[];
  readonly controlSerial: number;
};

/** The parts of a store that never change. */
export type StoreShared = StoreHandle & {
  readonly shared: SharedState;
  readonly members: SharedArrayBuffer;
  readonly channel: string;
  readonly status: ServerStatus;
};

export type WholeHandle = StoreShared & StoreState;

/** Omits the chunks, which would keep a closed store's memory allocated. */
export function sharedOf(handle: WholeHandle): StoreShared {
  const { zerohop, shared, members, channel, status } = handle;
  return { zerohop, shared, members, channel, status };
}

/** True for a value of `Store.handle`, from this thread or another. */
export function isWholeHandle(value: unknown): value is WholeHandle {
  const handle = value as Partial<WholeHandle> | null;
  return (
    typeof handle === "object" &&
    handle !== null &&
    typeof handle.zerohop === "string" &&
    handle.members instanceof SharedArrayBuffer
  );
}
