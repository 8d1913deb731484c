/**
 * Decides when a new connection goes to the first thread regardless of its load.
 *
 * Only the first thread commits, so a write on another one takes two wake-ups. On a machine with
 * two processors a local client needs one of them, and each wake-up then waits for the other.
 */
import type { Config } from "../../config/config.ts";
import { isLocalAddress } from "../session/protected-mode.ts";

/** An explicitly configured number of threads is always used in full. */
export function isShortOfProcessors(config: Config, processors: () => number): boolean {
  return config.text("threads") === "auto" && config.threads === 2 && processors() === 2;
}

/** Applies when `isShortOfProcessors`. `remote` is null for a unix socket. */
export function belongsOnFirstThread(hasJournal: boolean, remote: string | null): boolean {
  return hasJournal && (remote === null || isLocalAddress(remote));
}
