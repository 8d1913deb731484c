/**
 * Stores may take turns in one folder, each with a `dbfilename` of its own. With one log between
 * them, each would load the other's data and save it over its snapshot. So a file beside the
 * manifest names the snapshot that the log belongs to.
 */
import { fromBinary } from "../../base/bytes.ts";
import type { Config } from "../../config/config.ts";
import { exists } from "../../env/files/paths.ts";
import { hasLog, manifestPath } from "../../node/folder-log.ts";
import { StartError } from "../../node/start-error.ts";

/** Within `dir`. */
function claimPath(config: Config): string {
  return `${config.text("appenddirname")}/${config.text("appendfilename")}.dbfilename`;
}

/** Empty for a log that no store has claimed, such as a server's. */
function claimOf(config: Config): string {
  const read = config.host.readFile(config.host.resolvePath(config.dir, claimPath(config)));
  return read.ok ? read.text : "";
}

/** Whether `dir` has a log that belongs to no other snapshot. */
export function hasOwnLog(config: Config): boolean {
  return hasLog(config) && ["", config.text("dbfilename")].includes(claimOf(config));
}

/** Throws a StartError if the log belongs to another snapshot. */
export function checkLogClaim(config: Config): void {
  const [own, claim] = [config.text("dbfilename"), claimOf(config)];
  if (own === "" || claim === "" || claim === own) return;
  if (!exists(fromBinary(config.dir), manifestPath(config))) return;
  throw new StartError(
    `${config.text("appenddirname")} in ${config.dir} has the data of ${claim}, not of ${own}. ` +
      "Give this store a dir or an appenddirname of its own. If you have only renamed the " +
      `snapshot, remove ${claimPath(config)}`,
  );
}

/** A failure leaves the log unclaimed until the next `open`: a full disk must not prevent reads. */
export function claimLog(config: Config): void {
  const own = config.text("dbfilename");
  if (own === "" || claimOf(config) === own) return;
  config.host.replaceFile(config.host.resolvePath(config.dir, claimPath(config)), own);
}
