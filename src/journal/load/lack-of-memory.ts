/** A load that is short of memory. If it runs out, that must not be taken for a damaged file. */
import type { ChunkPool } from "../../memory/pool.ts";
import { OOM } from "../../protocol/errors.ts";

export const NO_MEMORY = "there is no memory for it";

const NEARLY_FULL_BYTES: number = 8 << 20;

/** The snapshot of a full heap may need a little more, since a load lays its keys out anew. */
export function overdrawing(pool: ChunkPool, load: () => void): void {
  pool.mayOverdraw = !pool.allows(NEARLY_FULL_BYTES);
  load();
  pool.mayOverdraw = false;
}

/** A replayed command's error, perhaps within that of its EXEC. */
const REFUSED = new RegExp(`[- ]${OOM.slice(0, OOM.indexOf(" when"))}`);

/** Adds the remedy to the error of a load, if that lacked memory. */
export function withMemoryRemedy(problem: string): string {
  if (!problem.includes(NO_MEMORY) && !REFUSED.test(problem)) return problem;
  return (
    `not enough memory to load ${problem}. Leave the file as it is, and give the server more ` +
    "memory, or fewer threads"
  );
}
