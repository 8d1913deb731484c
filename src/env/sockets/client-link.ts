/**
 * Chooses the I/O path of a server thread's clients, and makes their links. The store and the test
 * kit never come here, since a ring takes over the waiting of its thread.
 */
import type { IoPath, Link, LinkHandler, LoopUse } from "../env.ts";
import { KERNEL } from "../linux/layouts.ts";
import { Native, SystemCallError } from "../linux/native.ts";
import { MEMORY_BYTES } from "../linux/uring.ts";
import { isNode } from "../runtime.ts";
import { atExit, loopUse } from "../system.ts";
import { hasFastPath, ioSetting } from "./io-path.ts";
import { Batch } from "./libuv/batch.ts";
import { BatchedLink, BatchedSocketLink } from "./libuv/batched-link.ts";
import { type AcceptedHandle, SocketLink } from "./libuv/socket-link.ts";
import type { StartableLink } from "./portable/net-link.ts";
import { RingLink } from "./ring/ring-link.ts";
import { RingLoop } from "./ring/ring-loop.ts";

const CAUSES: Readonly<Record<number, string>> = {
  [KERNEL.EPERM]: "the container or the kernel forbids io_uring",
  [KERNEL.ENOSYS]: "the container or the kernel lacks io_uring",
  [KERNEL.EINVAL]: "io_uring needs a newer Linux",
};

const batch = new Batch();
let ring: RingLoop | null = null;
let chosen: IoPath | null = null;

/** A ring that has passed its self-test, or why there is none. */
function openRing(isForced: boolean): RingLoop | string {
  if (process.platform !== "linux" || process.arch !== "x64" || !isNode)
    return "io_uring needs Node on Linux x64";
  try {
    const native = Native.load();
    return native === null
      ? "this version of Node has no node:ffi"
      : new RingLoop(native, isForced);
  } catch (error) {
    const text = (error instanceof Error ? error.message : String(error)).split("\n")[0]!;
    const cause = error instanceof SystemCallError ? CAUSES[error.errno] : undefined;
    return cause === undefined ? text : `${cause} (${text})`;
  }
}

function choose(): IoPath {
  const setting = ioSetting();
  const forced = `ZEROHOP_IO is ${setting}`;
  // The self-test needs a quiet loop, and `hasFastPath` leaves a handle to be closed.
  const mayUseRing = setting === "auto" || setting === "io_uring";
  const opened = mayUseRing ? openRing(setting === "io_uring") : forced;
  if (!hasFastPath()) {
    if (typeof opened !== "string") opened.close();
    const reason = setting === "portable" ? forced : "Node's socket handles are not available";
    return { name: "portable", reason, bufferBytes: 0 };
  }
  if (typeof opened === "string") return { name: "libuv", reason: opened, bufferBytes: 0 };
  ring = opened;
  atExit(() => opened.close());
  const reason = setting === "io_uring" ? forced : "the self-test passed";
  return { name: "io_uring", reason, bufferBytes: MEMORY_BYTES };
}

/** The first call opens this thread's ring, if it can have one. */
export function clientPath(): IoPath {
  chosen ??= choose();
  return chosen;
}

/** Why the path that `ZEROHOP_IO` forces is not available, or null. */
export function forcedPathError(): string | null {
  const setting = ioSetting();
  if (setting === "auto" || setting === "portable") return null;
  const { name, reason } = clientPath();
  return name === setting ? null : `environment ZEROHOP_IO: cannot use ${setting}: ${reason}`;
}

/** `path` is the unix socket's own, null for TCP. */
export function clientLink(
  handle: AcceptedHandle,
  path: string | null,
  keepAliveSeconds: number,
): StartableLink {
  const link = new SocketLink(handle, path, keepAliveSeconds);
  return ring === null ? batchedLink(link) : new RingLink(link, ring);
}

export function batchedLink(link: SocketLink): StartableLink {
  return new BatchedSocketLink(link, batch);
}

/** Offers a client's TLS link as a part of the thread's batch. Returns the handler for `secure`. */
export function offerBatched(
  secure: Link,
  offer: (link: Link) => LinkHandler | null,
): LinkHandler | null {
  const link = new BatchedLink(secure, batch);
  link.handler = offer(link);
  return link.handler === null ? null : link;
}

/** Sends the clients' output now. For a thread that will not end its turn for a while. */
export function flushClients(): void {
  batch.flush();
  ring?.flush();
}

/** Like `loopUse`, with the turns and waits of the ring. */
export function clientLoopUse(): LoopUse {
  const use = loopUse();
  if (ring === null) return use;
  return { cycles: use.cycles + ring.turns, activeMs: use.activeMs - ring.idleMs };
}
