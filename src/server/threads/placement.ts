/**
 * When a new connection goes to the first thread, however many that has.
 *
 * Only the first thread commits, so a write on another one takes two wake-ups. On a machine with
 * two processors a local client needs one of them, and each wake-up then waits for the other.
 */
import type { Config } from "../../config/config.ts";
import { isLocalAddress } from "../session/protected-mode.ts";

/** An operator who names the number of threads gets all of them used. */
export function isShortOfProcessors(config: Config, processors: () => number): boolean {
  return config.text("threads") === "auto" && config.threads === 2 && processors() === 2;
}

/** For such a machine. `remote` is null for a unix socket. */
export function belongsOnFirstThread(hasJournal: boolean, remote: string | null): boolean {
  return hasJournal && (remote === null || isLocalAddress(remote));
}
