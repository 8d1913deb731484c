/** The directives of a folder's server: its defaults, and those that a caller may not set. */
import type { DirectiveName } from "../config/directive-name.ts";
import { CARRIER_FILE } from "../env/files/folder-carrier.ts";
import { ADDRESS_FILE } from "../env/files/folder-names.ts";
import { IGNORE_FILE } from "../env/files/private-files.ts";
import { HOST, LOG_FILE, OLD_LOG_FILE } from "./protocol.ts";

/** Where a folder's server differs from a plain one. */
export const DEFAULTS: Readonly<Partial<Record<DirectiveName, string>>> = {
  appendonly: "yes",
  bind: HOST,
  logfile: LOG_FILE,
  port: "auto",
  save: "",
  "refuse-conflicting-files": "yes",
  // A backup is a full sync, and no other replica is worth waiting for.
  "repl-diskless-sync-delay": "0",
  // CONFIG SET could otherwise move the server, expose it, or leave a stale log for the next start.
  "immutable-configs": "appendonly bind dir http-port http-tls-port port requirepass tls-port",
};

const PRIVATE = `a folder's server has one port, on ${HOST}, and always a password`;
const ALONE = "a folder's server runs on its own; for more nodes, start servers yourself";
const MANAGED = "a folder's server sets this itself";

/** These must keep their defaults. */
const REFUSED: readonly (readonly [RegExp, string])[] = [
  [/^(?:cluster-enabled|quorum-.*|scopes|shard-owners.*|sentinel-port)$/, ALONE],
  [/^(?:(?:admin|http|http-tls|tls)-port|(?:admin-)?bind|unixsocket)$/, PRIVATE],
  [/^(?:aclfile|user|protected-mode)$/, PRIVATE],
  [/^(?:daemonize|supervised|logfile|immutable-configs)$/, MANAGED],
];

/** Some file systems ignore letter case. */
function isOwnFile(name: string): boolean {
  const lower = name.toLowerCase();
  const names = [ADDRESS_FILE, CARRIER_FILE, IGNORE_FILE, LOG_FILE, OLD_LOG_FILE];
  return names.includes(lower) || lower.includes(".lock.");
}

/** Why a caller may not give this value, or null. */
export function refusalOf(name: string, text: string, isDefault: boolean): string | null {
  if (name === "requirepass" && text === "") return PRIVATE;
  if (name === "port" && text === "0") return PRIVATE;
  if ((name === "dbfilename" || name === "appenddirname") && isOwnFile(text))
    return "the folder uses this name for a file of its own";
  return isDefault ? null : (REFUSED.find(([names]) => names.test(name))?.[1] ?? null);
}
