/**
 * Protects the log of a folder that `ensureServer` or a store has used. A node that ignored it would
 * serve old data, and its own writes would be lost when the log is next loaded.
 */

import { fromBinary, toBinary } from "../base/bytes.ts";
import type { Config } from "../config/config.ts";
import { readAddress } from "../env/files/folder-address.ts";
import { absolutePath, exists, fileSizes, modifiedMs, move, readHead } from "../env/files/paths.ts";
import { looksAtLog, manifestName } from "../journal/aof/manifest.ts";
import { FOLDER } from "../journal/kept-files.ts";
import { HEAD_BYTES, originOf } from "../journal/snapshot/snapshot-origin.ts";
import { StartError } from "./start-error.ts";

/** Within `dir`. */
export function manifestPath(config: Config): string {
  return fromBinary(
    `${config.text("appenddirname")}/${manifestName(config.text("appendfilename"))}`,
  );
}

/** The manifest of the folder's server. The node's own stands in if the address cannot be read. */
export function folderManifest(config: Config): string {
  try {
    return readAddress(fromBinary(config.dir))?.log ?? manifestPath(config);
  } catch {
    return manifestPath(config);
  }
}

/**
 * Without `appendonly`, BGREWRITEAOF leaves a base alone, which no write ever follows. A server
 * that logs always has an incremental file too.
 */
function isBaseAlone(dir: string, manifest: string): boolean {
  const names = [...fileSizes(dir, manifest, "..").keys()];
  const hasPart = (suffix: string): boolean => names.some((name) => name.endsWith(suffix));
  return hasPart(".base.rdb") && !hasPart(".incr.aof");
}

/** Whether a node has logged its writes in `dir`. */
export function hasLog(config: Config): boolean {
  const [dir, manifest] = [fromBinary(config.dir), manifestPath(config)];
  return exists(dir, manifest) && !isBaseAlone(dir, manifest);
}

/** The snapshot was written after every file of the log with this manifest. */
function isSnapshotNewer(config: Config, manifest: string): boolean {
  const dir = fromBinary(config.dir);
  const name = fromBinary(config.text("dbfilename"));
  const times = [...fileSizes(dir, manifest, "..").keys()].map((part) =>
    modifiedMs(dir, manifest, "..", part),
  );
  return name !== "" && modifiedMs(dir, name) > Math.max(...times);
}

/** Only such a snapshot can have writes that the log lacks, whatever the times of the files. */
function wasSavedWithoutLog(config: Config): boolean {
  const path = absolutePath(fromBinary(config.dir), fromBinary(config.text("dbfilename")));
  const head = readHead(path, HEAD_BYTES);
  return head !== null && !originOf(head).hadLog;
}

/**
 * For a node that turns `appendonly` on by default: moves an earlier BGREWRITEAOF's base to
 * `discarded`, since the start would load it in place of the newer snapshot.
 */
export function setOutdatedLogAside(config: Config): void {
  const [dir, manifest] = [fromBinary(config.dir), manifestPath(config)];
  if (!config.appendOnly || !exists(dir, manifest) || !isBaseAlone(dir, manifest)) return;
  if (!isSnapshotNewer(config, manifest)) return;
  const logs = fromBinary(config.text("appenddirname"));
  const time = Math.floor(modifiedMs(dir, manifest));
  move(absolutePath(dir, logs), absolutePath(dir, FOLDER, `${time}-${logs}`));
}

/**
 * Throws a StartError if the log with this manifest exists, and the node would neither load it nor
 * compare it with the snapshot.
 */
export function checkLogIsRead(config: Config, manifest: string): void {
  if (!exists(fromBinary(config.dir), manifest)) return;
  if (looksAtLog(config) && manifest === manifestPath(config)) return;
  if (isBaseAlone(fromBinary(config.dir), manifest)) return;
  const logs = toBinary(manifest.slice(0, manifest.lastIndexOf("/")));
  let way = config.appendOnly ? "Keep appenddirname and appendfilename" : "Set appendonly yes";
  if (isSnapshotNewer(config, manifest) && wasSavedWithoutLog(config))
    way = `${config.text("dbfilename")} is newer, so move ${logs} away to start from that snapshot`;
  const shown = toBinary(manifest);
  throw new StartError(
    `${config.dir} is a folder of ensureServer, and this start would ignore its append-only ` +
      `file (${shown}). ${way}, or use another dir`,
  );
}

/** A base with no keys is smaller, and a first start that was killed may leave one behind. */
const EMPTY_BASE_BYTES = 512;

/** Throws a StartError if the node would start empty beside a log that has lost its manifest. */
export function checkLogHasManifest(config: Config): void {
  const dir = fromBinary(config.dir);
  if (exists(dir, manifestPath(config)) || exists(dir, fromBinary(config.text("dbfilename"))))
    return;
  const logs = config.text("appenddirname");
  for (const [name, size] of fileSizes(dir, fromBinary(logs))) {
    if (!name.startsWith(`${fromBinary(config.text("appendfilename"))}.`)) continue;
    if (name.endsWith(".incr.aof") ? size > 0 : name.includes(".base.") && size > EMPTY_BASE_BYTES)
      throw new StartError(
        `${logs} has data, but ${toBinary(manifestPath(config))} is missing. ` +
          `Restore that file, or move ${logs} away to start empty`,
      );
  }
}
