/**
 * Which faults may destroy a server's copy of a write: those that its kind of files does not
 * survive, by the table in `docs/keep-data.md`. A copy that vanishes for any other reason
 * still counts as held, so it excuses no loss.
 */
import { IN_FLIGHT_MS } from "./excuses.ts";

/** With `appendfsync everysec`, a write waits for the sync under way, and then for its own. */
const UNSYNCED_MS = 2000;

export type Files = "none" | "snapshots" | "everysec" | "always";

/** The end of a server's process, or harm to its files. */
export type Mishap = {
  readonly kind: "clean stop" | "crash" | "power cut" | "erased files" | "cut log";
  readonly atMs: number;
  readonly files: Files;
  /** A full sync had replaced the data in memory, but not yet the files. */
  readonly isRefilling: boolean;
};

export type HeldWrite = {
  /** The server has acknowledged the write itself, and no other has been the writer with it. */
  readonly isOwn: boolean;
  /** The write reached this process between these two times. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /** The server's disk has been slow, full or broken since the write was sent. */
  readonly hadDiskFault: boolean;
};

export function harmsFiles({ kind }: Mishap): boolean {
  return kind === "erased files" || kind === "cut log";
}

/** A power cut may drop the end of a log that was not yet synced. */
export function mayCutLog({ kind }: Mishap): boolean {
  return kind === "cut log" || kind === "power cut";
}

export function destroys(mishap: Mishap, write: HeldWrite): boolean {
  const { atMs, files, isRefilling, kind } = mishap;
  const { earliestMs, hadDiskFault, isOwn, latestMs } = write;
  if (harmsFiles(mishap) || files === "none" || (isRefilling && !isOwn)) return true;
  if (kind === "clean stop") return false;
  if (files === "snapshots") return true;
  // A primary answers once its AOF has the write. A replica shows the write a moment earlier.
  if (kind === "crash") return !isOwn && (hadDiskFault || atMs - earliestMs < IN_FLIGHT_MS);
  if (files === "always") return !isOwn && (hadDiskFault || atMs - latestMs < IN_FLIGHT_MS);
  return hadDiskFault || atMs - latestMs < UNSYNCED_MS;
}
