/**
 * Owns the rule that a write is repeated only if the server says that nothing has run.
 *
 * For most commands, an error's first word says so. But a script can return any error after it has
 * written. So its error must be a server's whole text, and if the script can make errors at all,
 * the server must also refuse an empty script with the same keys.
 */
import { lowerWord } from "../command-info.ts";
import type { Connection } from "../connection.ts";
import type { Request } from "../peers.ts";

/** Refusals that pass by themselves. */
export const PASSING: RegExp = /^(?:TRYAGAIN|QUIESCED) /;
/** Refusals that mean that the directory may be out of date. */
export const OUTDATED: RegExp =
  /^(?:CLUSTERDOWN|LOADING|MASTERDOWN|STALE|READONLY|MOVED|ASK) |^NOREPLICAS .*fenced|^UNBLOCKED .*state changed/;
/** The address may lead to the new primary by now. */
export const DEMOTED: RegExp = /^READONLY |^UNBLOCKED .*state changed/;
/** Refusals that say nothing about the server's other slots and scopes. */
export const OF_SLOT: RegExp = /^(?:TRYAGAIN|QUIESCED|MOVED|ASK) |^CLUSTERDOWN Hash slot/;
export const REFUSED_LOGIN: RegExp = /^(?:NOAUTH|WRONGPASS|NOPERM) |^ERR .*(?:AUTH|password)/;
export const REDIRECT: RegExp = /^(?:(MOVED|ASK) (\d+)|MISDIRECTED writer is) (\S*:\d+)$/;

const OF_CLUSTER = [
  "(?:MOVED|ASK) \\d+ \\S*:\\d+",
  "TRYAGAIN (?:Multiple keys request during rehashing of slot|Slot is being trimmed)",
  "CLUSTERDOWN (?:Hash slot not served|The cluster is down(?: and only accepts read commands)?)",
];
const OF_ANY_SERVER = [
  "LOADING (?:\\w+ is loading the dataset in memory|This member is copying the scope from its writer)",
  "MASTERDOWN Link with \\w+ is down.* replica-serve-stale-data .*",
  "STALE replica is stale; read the primary or raise replica-max-staleness-ms",
  "NOREPLICAS (?:primary|scope writer) lost quorum; writes fenced",
  "(?:QUIESCED migrating to|MISDIRECTED writer is) \\S+",
  "READONLY Can not run script with write flag on readonly replica",
  // A replica refuses a script without flags at its first write.
  "READONLY You can't write (?:against a read only replica|while a FAILOVER is in progress)\\.(?: script: .*)?",
];
const CLUSTER_TEXT = new RegExp(`^(?:${OF_CLUSTER.join("|")})$`);
const SERVER_TEXT = new RegExp(`^(?:${OF_ANY_SERVER.join("|")})$`);

/** The ways to an error as a value: `error_reply`, a table with `err`, `pcall`, and decoders. */
const MAKES_ERRORS = /err|pcall|cjson|cmsgpack/;
/** Its first line makes a server admit it as a write. */
const EMPTY_SCRIPT = "#!lua flags=allow-oom\nreturn 0";

/** Whether a server refuses scripts with exactly this text. */
export function isServersText(error: string, isCluster: boolean): boolean {
  return SERVER_TEXT.test(error) || (isCluster && CLUSTER_TEXT.test(error));
}

/** Whether a script could have made an error that reads like a refusal. */
export function mayFeign([command, source]: Request): boolean {
  return lowerWord(command) !== "eval" || MAKES_ERRORS.test(lowerWord(source));
}

/** Whether the server would not run this script now. It runs an empty one in its place. */
export async function refusesScript(
  connection: Connection,
  [, , count, ...rest]: Request,
  isImporter: boolean,
  patienceMs: number,
): Promise<boolean> {
  const keys = rest.slice(0, Number(lowerWord(count)));
  if (isImporter) connection.request(["ASKING"], patienceMs).catch(() => {});
  const asked = connection.request(["EVAL", EMPTY_SCRIPT, keys.length, ...keys], patienceMs);
  // A demoted primary closes its connections.
  return (await asked.catch(() => null))?.mark !== ":";
}
