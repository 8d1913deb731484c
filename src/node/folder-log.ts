/**
 * Protects the log of a folder that `ensureServer` has used. A node that ignored it would serve old
 * data, and its own writes would be lost when the log is next loaded.
 */

import type { Config } from "../config/config.ts";
import { fromPath, toPath } from "../env/config-host.ts";
import { readAddress } from "../env/files/folder-address.ts";
import { exists, fileSizes } from "../env/files/paths.ts";
import { manifestName } from "../journal/aof/manifest.ts";
import { StartError } from "./start-error.ts";

/** Within `dir`. */
export function manifestPath(config: Config): string {
  return toPath(`${config.text("appenddirname")}/${manifestName(config.text("appendfilename"))}`);
}

/** The manifest of the folder's server. The node's own stands in if the address cannot be read. */
export function folderManifest(config: Config): string {
  try {
    return readAddress(toPath(config.dir))?.log ?? manifestPath(config);
  } catch {
    return manifestPath(config);
  }
}

/** Throws a StartError if the log with this manifest exists, and the node would not load it. */
export function checkLogIsRead(config: Config, manifest: string): void {
  if (!exists(toPath(config.dir), manifest)) return;
  const isLogged = config.appendOnly;
  if (isLogged && manifest === manifestPath(config)) return;
  const way = isLogged ? "Keep appenddirname and appendfilename" : "Set appendonly yes";
  const shown = fromPath(manifest);
  throw new StartError(
    `${config.dir} is a folder of ensureServer, and this start would ignore its append-only ` +
      `file (${shown}). ${way}, or use another dir`,
  );
}

/** A base with no keys is smaller, and a first start that was killed may leave one behind. */
const EMPTY_BASE_BYTES = 512;

/** Throws a StartError if the node would start empty beside a log that has lost its manifest. */
export function checkLogHasManifest(config: Config): void {
  const dir = toPath(config.dir);
  if (exists(dir, manifestPath(config)) || exists(dir, toPath(config.text("dbfilename")))) return;
  const logs = config.text("appenddirname");
  for (const [name, size] of fileSizes(dir, toPath(logs))) {
    if (!name.startsWith(`${toPath(config.text("appendfilename"))}.`)) continue;
    if (name.endsWith(".incr.aof") ? size > 0 : name.includes(".base.") && size > EMPTY_BASE_BYTES)
      throw new StartError(
        `${logs} has data, but ${fromPath(manifestPath(config))} is missing. ` +
          `Restore that file, or move ${logs} away to start empty`,
      );
  }
}
