/** The ports of the folders' servers that this thread has joined, which `run --redirect` spares. */
import { workerShared } from "./sandbox.ts";

const PORTS: unique symbol = Symbol.for("zerohop.folderPorts");
const FOLDERS: unique symbol = Symbol.for("zerohop.ensuredFolders");

/** All bundles share it. */
export function folderPorts(): Set<number> {
  const holder = workerShared as { [PORTS]?: Set<number> };
  holder[PORTS] ??= new Set();
  return holder[PORTS];
}

/** The paths that this thread has given to `ensureServer`, by the ports of their servers. */
export function ensuredFolders(): Map<number, string> {
  const holder = workerShared as { [FOLDERS]?: Map<number, string> };
  holder[FOLDERS] ??= new Map();
  return holder[FOLDERS];
}
