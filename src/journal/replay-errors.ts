/**
 * Which errors a replay may pass over. A logged write has succeeded once, so an error means that it
 * is lost here, and the replay stops. The exceptions are errors that come from the data alone: the
 * clients of a writable replica can cause them, in its stream and so in its append-only file.
 */
import {
  NAN_OR_INFINITY,
  NO_SUCH_KEY,
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  OOM,
  OVERFLOW,
} from "../protocol/errors.ts";

/** How such errors begin. Redis gives most of them no code of their own. */
const DATA_ERRORS: readonly string[] = [
  "WRONGTYPE ",
  "BUSYKEY ",
  "BUSYGROUP ",
  "NOGROUP ",
  "INVALIDOBJ ",
  NO_SUCH_KEY,
  NOT_AN_INTEGER,
  NOT_A_FLOAT,
  OVERFLOW,
  NAN_OR_INFINITY,
  "ERR hash value is not ",
  "ERR index out of range",
  "ERR resulting score is not a number",
  "ERR One or more scores can't be converted",
  "ERR could not decode requested zset member",
  "ERR The ID specified in X",
  "ERR The entries_added specified in XSETID",
  "ERR The stream has exhausted",
  "ERR The XGROUP subcommand requires the key",
  "ERR Library ",
  "ERR Function ",
];

/** They change no data. Valkey passes CLUSTER SETSLOT on to its replicas. */
const NO_WRITES: ReadonlySet<string> = new Set(["cluster", "replconf", "publish", "spublish"]);
/** Redis before 7 logs a script as it was sent, even if it has failed after a write. */
const SCRIPTS: ReadonlySet<string> = new Set(["eval", "evalsha"]);

export type ReplayError = "harmless" | "data" | "fatal";

/** `command` is the request's name in lower case. */
export function replayErrorOf(command: string, error: string): ReplayError {
  if (NO_WRITES.has(command)) return "harmless";
  if (SCRIPTS.has(command)) return error.startsWith(OOM) ? "fatal" : "data";
  return DATA_ERRORS.some((start) => error.startsWith(start)) ? "data" : "fatal";
}
