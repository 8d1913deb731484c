/** The entry of a server thread. */
import { join } from "node:path";
import { workerData } from "node:worker_threads";
import { loadCached, WHOLE } from "../env/code-cache.ts";
import { isPackageReplaced, PACKAGE_REPLACED } from "../env/process/bundle-watch.ts";
import { isNode } from "../env/runtime.ts";
import type { ThreadStart } from "../server/threads/control/worker-messages.ts";

/** All bytecode takes 9 MiB more than that of a start, and writing its cache several times that. */
const ROOM_BYTES: number = 256 << 20;

/** A cluster node's first thread runs the slot moves, and clients would wait while it compiles. */
function needsAllCode({ config, worker }: Partial<ThreadStart>): boolean {
  if (!isNode || worker !== 1) return false;
  const isCluster = config!.some(({ name, text }) => name === "cluster-enabled" && text === "yes");
  return isCluster && process.availableMemory() >= ROOM_BYTES;
}

const engine = loadCached<typeof import("./engine.ts")>(
  join(import.meta.dirname, "engine.cjs"),
  needsAllCode(workerData) ? WHOLE : "",
);
if (isPackageReplaced()) throw new Error(PACKAGE_REPLACED);
const { runThread, serverCommands, SUBSYSTEMS, WarmUp } = engine.exports;
runThread(
  serverCommands,
  { ...SUBSYSTEMS, makeWarmUp: ({ context }) => new WarmUp(context) },
  engine.save,
);
