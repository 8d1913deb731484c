/**
 * Handles a load that is short of memory, so that running out is not mistaken for a damaged file.
 */
import type { ChunkPool } from "../../memory/pool.ts";
import { OOM } from "../../protocol/errors.ts";

export const NO_MEMORY = "there is no memory for it";

const NEARLY_FULL_BYTES: number = 8 << 20;

/**
 * Runs `load`, and lets it overdraw a nearly full heap. The snapshot of a full heap may need
 * slightly more memory, since a load lays out the keys differently.
 */
export function overdrawing(pool: ChunkPool, load: () => void): void {
  pool.mayOverdraw = !pool.allows(NEARLY_FULL_BYTES);
  load();
  pool.mayOverdraw = false;
}

/** Matches the OOM error of a replayed command, also when it is nested in the error of an EXEC. */
const REFUSED = new RegExp(`[- ]${OOM.slice(0, OOM.indexOf(" when"))}`);

/** Adds the remedy to a load's error if the cause was lack of memory. */
export function withMemoryRemedy(problem: string): string {
  if (!problem.includes(NO_MEMORY) && !REFUSED.test(problem)) return problem;
  return (
    `not enough memory to load ${problem}. Leave the file as it is, and give the server more ` +
    "memory, or fewer threads"
  );
}
