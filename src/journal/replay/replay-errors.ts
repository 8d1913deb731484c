/**
 * Which errors a replay may skip. A logged write has succeeded once, so an error means that the
 * write is lost here, and the replay stops. The exceptions are errors that come from the data
 * alone: the clients of a writable replica can cause such errors in the replica's stream, and
 * therefore in its append-only file. An error about a single item is no failure at all: see
 * `protocol/item-errors.ts`.
 */
import type { Command } from "../../commands/core/command.ts";
import { isDataError } from "../../protocol/data-errors.ts";
import { OOM } from "../../protocol/errors.ts";

/** Commands that change no data. Valkey passes CLUSTER SETSLOT on to its replicas. */
const NO_WRITES: ReadonlySet<string> = new Set(["cluster", "replconf", "publish", "spublish"]);
/** Commands that change no key, and affect only search features that ZeroHop lacks. */
const SEARCH_ONLY: ReadonlySet<string> = new Set(["ft.dictadd", "ft.dictdel", "ft._dropifx"]);
/** Redis before 7 logs a script as it was sent, even if it has failed after a write. */
const SCRIPTS: ReadonlySet<string> = new Set(["eval", "evalsha"]);

/** Whether a single-key write may fail even on an exact copy that has memory to spare. */
export function mayFailOnCopy({ spec }: Command): boolean {
  return spec.mayFailOnCopy === true || spec.flags.includes("module");
}

export type ReplayError = "harmless" | "data" | "fatal";

/** `command` is the request's name in lower case. */
export function replayErrorOf(command: string, error: string): ReplayError {
  if (NO_WRITES.has(command) || SEARCH_ONLY.has(command)) return "harmless";
  if (SCRIPTS.has(command)) return error.startsWith(OOM) ? "fatal" : "data";
  return isDataError(error) ? "data" : "fatal";
}

/**
 * `mayDiffer` means that the local data may differ from the data of the server that wrote the log.
 */
export function stopsReplay(command: string, error: string, mayDiffer: boolean): boolean {
  const kind = replayErrorOf(command, error);
  return kind === "fatal" || (kind === "data" && !mayDiffer);
}
