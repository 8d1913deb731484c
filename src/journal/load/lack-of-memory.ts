/** A load that runs out of memory must not be taken for one of a damaged file. */
import { OOM } from "../../protocol/errors.ts";

export const NO_MEMORY = "there is no memory for it";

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
