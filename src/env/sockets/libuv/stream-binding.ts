/**
 * Node's internal stream requests, which have no public API. If a write completes synchronously,
 * its request can be reused. The binding's state array tells whether the last write did, and holds
 * the result of the last read.
 */
import { isNode, throwsAtPendingDeprecations } from "../../runtime.ts";

export type WriteRequest = {
  oncomplete: ((status: number) => void) | null;
  /** The data being written, kept alive until the write completes. */
  bytes?: unknown;
  handle?: unknown;
};

type StreamBinding = {
  WriteWrap: new () => WriteRequest;
  ShutdownWrap: new () => WriteRequest;
  streamBaseState: Int32Array;
  kReadBytesOrError: number;
  kLastWriteWasAsync: number;
  /** Newer versions of Node report the error here. */
  kLastWriteErr?: number;
};

/** One of Node's internal bindings. */
export function binding(name: string): unknown {
  const internal = process as unknown as { binding(name: string): unknown };
  if (process.noDeprecation) return internal.binding(name);
  // With --pending-deprecation, each thread would print DEP0111, which users can do nothing about.
  process.noDeprecation = true;
  try {
    return internal.binding(name);
  } finally {
    process.noDeprecation = false;
  }
}

/**
 * Null if the runtime has no such binding, or denies access to it as Node does under --permission.
 */
function streamBinding(): StreamBinding | null {
  // Node would throw the deprecation error later, where nothing can catch it.
  if (throwsAtPendingDeprecations()) return null;
  try {
    const found = isNode ? (binding("stream_wrap") as Partial<StreamBinding>) : {};
    const isWhole =
      found.WriteWrap !== undefined &&
      found.ShutdownWrap !== undefined &&
      found.streamBaseState !== undefined &&
      found.kReadBytesOrError !== undefined &&
      found.kLastWriteWasAsync !== undefined;
    return isWhole ? (found as StreamBinding) : null;
  } catch {
    return null;
  }
}

class NoRequest {
  oncomplete: WriteRequest["oncomplete"] = null;
}

/** Stands in for a missing binding. Nothing is ever written through it. */
const NOTHING: StreamBinding = {
  WriteWrap: NoRequest,
  ShutdownWrap: NoRequest,
  streamBaseState: new Int32Array(1),
  kReadBytesOrError: 0,
  kLastWriteWasAsync: 0,
};

const stream = streamBinding();
const { WriteWrap, streamBaseState, kLastWriteWasAsync, kLastWriteErr } = stream ?? NOTHING;
const { ShutdownWrap, kReadBytesOrError } = stream ?? NOTHING;

/** libuv's code for the end of a stream. */
export const END_OF_STREAM = -4095;

export const hasStreamBinding: boolean = stream !== null;

export function newWriteRequest(): WriteRequest {
  return new WriteWrap();
}

export function newShutdownRequest(): WriteRequest {
  return new ShutdownWrap();
}

/** Within a handle's `onread`: the number of bytes, `END_OF_STREAM` or another negative code. */
export function lastRead(): number {
  return streamBaseState[kReadBytesOrError]!;
}

/** Returns libuv's error code for the last write, or 0. `status` is the write's return value. */
export function lastWriteError(status: number): number {
  return status !== 0 || kLastWriteErr === undefined ? status : streamBaseState[kLastWriteErr]!;
}

/** For a handle that imitates libuv's: sets the result of `lastRead`. */
export function reportRead(result: number): void {
  streamBaseState[kReadBytesOrError] = result;
}

/** For a handle that imitates libuv's: reports that the last write finished at once. */
export function reportWritten(): void {
  streamBaseState[kLastWriteWasAsync] = 0;
  if (kLastWriteErr !== undefined) streamBaseState[kLastWriteErr] = 0;
}

export function lastWriteWasAsync(): boolean {
  return streamBaseState[kLastWriteWasAsync] !== 0;
}
