/** Tunes V8's compilers for a server process. An embedded store leaves its host's flags alone. */
import { setFlagsFromString } from "node:v8";

/** V8 stops inlining at 920 bytes of bytecode. A command's path is 5% faster in one piece. */
const INLINING = [
  "--max-inlined-bytecode-size-cumulative=3000",
  "--max-inlined-bytecode-size=1000",
];

/**
 * By default, TurboFan would take as much CPU in a server's first seconds as the commands do. But
 * Maglev's code is about a quarter slower, so TurboFan must not wait long.
 */
const TIERING = [
  "--invocation-count-for-turbofan=10000",
  // A burst of compilations would otherwise take four cores from the clients.
  "--concurrent-maglev-max-threads=1",
  "--concurrent-turbofan-max-threads=1",
];

/** Earlier versions of Node leave it off. */
function hasMaglev(): boolean {
  const { v8_enable_maglev: isBuiltIn } = process.config.variables as { v8_enable_maglev?: number };
  return isBuiltIn === 1 && Number.parseInt(process.versions.node, 10) >= 24;
}

/**
 * Flags apply to all threads. Call this once those are up, since a change of flags invalidates code
 * caches, also Node's own.
 */
export function tuneCompilers(): void {
  for (const flag of hasMaglev() ? [...INLINING, ...TIERING] : INLINING) setFlagsFromString(flag);
}
