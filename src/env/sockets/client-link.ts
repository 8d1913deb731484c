/**
 * Chooses the I/O path of a server thread's clients, and creates their links. The embedded store
 * and the test kit never use this module, since a ring takes over how its thread waits.
 */
import type { IoPath, Link, LinkHandler, LoopUse } from "../env.ts";
import { MEMORY_BYTES } from "../linux/ring.ts";
import { atExit, loopUse } from "../system.ts";
import { hasFastPath, ioSetting } from "./io-path.ts";
import { Batch } from "./libuv/batch.ts";
import { BatchedLink, BatchedSocketLink } from "./libuv/batched-link.ts";
import { type AcceptedHandle, SocketLink } from "./libuv/socket-link.ts";
import type { StartableLink } from "./portable/net-link.ts";
import { NO_CONTEXT, openRing, RING_NAMES } from "./ring/open-ring.ts";
import { RingLink } from "./ring/ring-link.ts";
import type { RingLoop } from "./ring/ring-loop.ts";

const batch = new Batch();
let ring: RingLoop | null = null;
let chosen: IoPath | null = null;

type Choice = { readonly path: IoPath; readonly loop: RingLoop | null };

/** Chooses the first working ring that the setting allows. If there is none, chooses libuv. */
function chooseRing(setting: string): Choice {
  const reasons = new Set(setting === "auto" ? [] : [`ZEROHOP_IO is ${setting}`]);
  for (const name of RING_NAMES) {
    if (setting !== "auto" && setting !== name) continue;
    const opened = openRing(name, setting === name);
    if (typeof opened !== "string") {
      const reason = [...reasons].join("; ") || "the self-test passed";
      return { path: { name, reason, bufferBytes: MEMORY_BYTES }, loop: opened };
    }
    if (setting === name) reasons.clear();
    reasons.add(opened);
  }
  const reason = [...reasons].join("; ");
  const mayDiffer = reason.includes(NO_CONTEXT);
  return { path: { name: "libuv", reason, bufferBytes: 0, mayDiffer }, loop: null };
}

function choose(): Choice {
  const setting = ioSetting();
  // Choose the ring first: its self-test needs a quiet loop, and `hasFastPath` leaves a handle that
  // is still closing.
  const choice = chooseRing(setting);
  if (hasFastPath()) return choice;
  choice.loop?.discard();
  const reason =
    setting === "portable" ? choice.path.reason : "Node's socket handles are not available";
  return { path: { name: "portable", reason, bufferBytes: 0 }, loop: null };
}

/** This thread's I/O path. The first call chooses it, and opens the ring if the path has one. */
export function clientPath(): IoPath {
  if (chosen !== null) return chosen;
  const { loop, path } = choose();
  if (loop !== null) atExit(() => loop.close());
  ring = loop;
  chosen = path;
  return path;
}

/** Why the path that `ZEROHOP_IO` forces is unavailable, or null. Leaves no ring open. */
export function forcedPathError(): string | null {
  const setting = ioSetting();
  if (setting === "auto" || setting === "portable") return null;
  const { loop, path } = choose();
  loop?.discard();
  const { name, reason } = path;
  return name === setting ? null : `environment ZEROHOP_IO: cannot use ${setting}: ${reason}`;
}

/** Creates an accepted client's link. `path` is the path of the Unix socket, or null for TCP. */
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

/**
 * Adds a client's TLS link to the thread's batch, and passes the batched link to `offer`. Returns
 * the handler for `secure`.
 */
export function offerBatched(
  secure: Link,
  offer: (link: Link) => LinkHandler | null,
): LinkHandler | null {
  const link = new BatchedLink(secure, batch);
  link.handler = offer(link);
  return link.handler === null ? null : link;
}

/** Sends the clients' output now. Call it if this thread's turn will not end for a while. */
export function flushClients(): void {
  batch.flush();
  ring?.flush();
}

/** The event loop's utilization, including the ring's turns and waits, which Node misses. */
export function clientLoopUse(): LoopUse {
  const use = loopUse();
  if (ring === null) return use;
  return { cycles: use.cycles + ring.turns, activeMs: use.activeMs - ring.idleMs };
}
