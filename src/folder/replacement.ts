/**
 * `zerohop restart`, as the new server does it: it ends the old one and takes the lock at once,
 * before a caller's automatic restart can. If it then fails, that restart brings the old one back.
 */
import { fromBinary } from "../base/bytes.ts";
import type { FolderAddress } from "../env/files/folder-address.ts";
import { CARRIER_FILE, isCarrier } from "../env/files/folder-carrier.ts";
import { exists, removeFile } from "../env/files/paths.ts";
import { StartError } from "../node/start-error.ts";
import { Control } from "./control.ts";
import { LOG_FILE } from "./protocol.ts";
import { CommandError, ServerCommands } from "./server-commands.ts";

type Plan = Pick<FolderAddress, "directives">;

function isUnlogged({ directives }: Plan): boolean {
  return directives["appendonly"] === "no";
}

/** Resolves once the running server, if any, has put all its data on disk and ended. */
export async function endRunningServer(dir: string): Promise<void> {
  const control = await Control.open(dir);
  const address = await control?.address();
  if (!control || !address) return;
  const words = isUnlogged(address) ? ["SHUTDOWN", "SAVE"] : ["SHUTDOWN"];
  // SHUTDOWN has no reply but an error.
  const outcome = await ServerCommands.with(address, (server) => server.call(...words)).then(
    (reply) => new CommandError(reply),
    (error: Error) => error,
  );
  if (!(outcome instanceof CommandError) && (await control.closesSoon())) return;
  throw new StartError(
    `the running server does not end, and goes on: ${outcome.message}. See its ${LOG_FILE}`,
  );
}

/** The snapshot's name if the server keeps no data on disk, or else null. */
function unusedSnapshot(plan: Plan): string | null {
  const { dbfilename = "dump.rdb", save = "" } = plan.directives;
  return isUnlogged(plan) && save === "" ? fromBinary(dbfilename) : null;
}

/**
 * With an empty `save`, a snapshot only carries the data over the restart: a later start must not
 * find it. Returns its name, or null if the folder has or takes snapshots of its own.
 */
export function carrierOf(dir: string, plan: Plan): string | null {
  const name = unusedSnapshot(plan);
  return name === null || exists(dir, name) ? null : name;
}

/** For every server that has loaded its data, since the one that marked the carrier may fail. */
export function removeCarrier(dir: string, plan: Plan): void {
  const name = unusedSnapshot(plan);
  if (name !== null && isCarrier(dir, name)) removeFile(dir, name);
  removeFile(dir, CARRIER_FILE);
}
