/** Reads from a folder the facts that decide what a start loads: see `load-table.ts`. */
import type { Config } from "../../config/config.ts";
import type { Disk } from "../../env/files/disk.ts";
import { logOfAddress } from "../../env/files/folder-address.ts";
import { ADDRESS_FILE } from "../../env/files/folder-names.ts";
import { saveFile } from "../../env/files/save-file.ts";
import { LogFiles } from "../aof/log-files.ts";
import { isPartName, logPlace, manifestPath, readManifest } from "../aof/manifest.ts";
import { originOf } from "../snapshot/snapshot-origin.ts";
import type { Facts } from "./load-table.ts";
import { equalPosition, isDescribed } from "./snapshot-note.ts";
import { positionOf } from "./unread-log.ts";

/** A base with no keys is smaller, and a first start that was killed may leave one behind. */
const EMPTY_BASE_BYTES = 512;

export type Survey = Facts & {
  readonly files: LogFiles;
  /** The error of a damaged log, the owner of a foreign one, or the manifest of one elsewhere. */
  readonly detail: string;
  /** A doubtful snapshot may be the one from which the log began. */
  readonly mayEqualBase: boolean;
};

function textOf(disk: Disk, path: string): string {
  const read = disk.readText(path);
  return read.ok ? read.file : "";
}

/**
 * Marks the log as a store's. Stores may take turns in a folder, so the mark names the log's
 * snapshot. If the log has unusual names, a file beside the snapshot leads to it.
 */
export function claimLog(disk: Disk, config: Config): void {
  const { claim, pointer } = logPlace(config);
  const marks = new Map([[claim, config.text("dbfilename")]]);
  if (manifestPath(config) !== "appendonlydir/appendonly.aof.manifest")
    marks.set(pointer, manifestPath(config));
  // A failure leaves the log unclaimed until the next start: a full disk must not prevent reads.
  for (const [path, text] of config.text("dbfilename") === "" ? [] : marks)
    if (textOf(disk, path) !== text) saveFile(disk, path, text, () => {});
}

export function survey(disk: Disk, config: Config, isStore = false): Survey {
  const place = logPlace(config);
  const name = config.text("dbfilename");
  const inDir = (path: string): string => config.host.resolvePath(config.dir, path);
  const files = new LogFiles(disk, config, () => {});
  const error = files.read();
  const [claim, address] = [textOf(disk, place.claim), inDir(ADDRESS_FILE)];
  const hasSnapshot = name !== "" && disk.sizeOf(place.snapshot) !== 0;
  const isBase = files.manifest.increments.length === 0 && isPart(config, files.parts[0]?.name);
  const [ofServer, ofStore] = [logOfAddress(textOf(disk, address)), textOf(disk, place.pointer)];
  const other = [ofServer, ofStore].find((path) => {
    const manifest = ["", manifestPath(config)].includes(path) ? "" : textOf(disk, inDir(path));
    const read = readManifest(manifest);
    return typeof read !== "string" && read.increments.length > 0;
  });

  let log: Facts["log"] = isBase ? "base" : "whole";
  if (other !== undefined && (other === ofServer || !isStore)) log = "elsewhere";
  else if (error !== null) log = "damaged";
  else if (files.isEmpty) log = logWithoutManifest(disk, config, hasSnapshot);
  else if (name !== "" && claim !== "" && claim !== name) log = "foreign";
  if (other !== undefined && log === "none") log = "beside";

  const isApplications = claim !== "" || disk.sizeOf(address) !== 0;
  const isAlone =
    !config.flag("cluster-enabled") &&
    config.text("quorum-peers") === "" &&
    config.text("replicaof") === "";
  const strictHost = isAlone ? "refuses" : "follows";
  return {
    appendonly: config.appendOnly ? "yes" : "no",
    host: isApplications || config.flag("refuse-conflicting-files") ? strictHost : "warns",
    log,
    files,
    detail: log === "damaged" ? error! : log === "foreign" ? claim : (other ?? ""),
    ...(hasSnapshot && !files.isEmpty
      ? judgeSnapshot(disk, config, files, isBase)
      : { snapshot: hasSnapshot ? "doubtful" : "none", mayEqualBase: false }),
  };
}

/** False for Redis 6's single file, which becomes the base of a log under its own name. */
function isPart(config: Config, name = ""): boolean {
  return isPartName(config.text("appendfilename"), name) && !name.endsWith(".base.aof");
}

function logWithoutManifest(disk: Disk, config: Config, hasSnapshot: boolean): Facts["log"] {
  const { folder, note, retired, single } = logPlace(config);
  if (disk.sizeOf(retired)) return "retired";
  const has = (kind: string, bytes = 0): boolean =>
    (disk.list(folder) ?? []).some(
      (name) =>
        isPartName(config.text("appendfilename"), name) &&
        name.includes(kind) &&
        disk.sizeOf(`${folder}/${name}`)! > bytes,
    );
  const hasData = has(".incr.") || has(".base.", EMPTY_BASE_BYTES);
  // Only a complete log gets a note. The first parts of a log are written before its manifest.
  const wasComplete = disk.sizeOf(note) ? has(".") : has(".base.") && has(".incr.");
  if (wasComplete || (hasData && !hasSnapshot)) return "lost";
  return hasData || disk.sizeOf(single) ? "stray" : "none";
}

/**
 * Without a note, times can only show that the log is the later file. Redis saves its last snapshot
 * after its last write to the log, and a copy of the folder has new times.
 */
function judgeSnapshot(
  disk: Disk,
  config: Config,
  files: LogFiles,
  isBase: boolean,
): Pick<Survey, "snapshot" | "mayEqualBase"> {
  const described = isDescribed(disk, config, files.parts[0]!.name);
  if (described === true && equalPosition(disk, config) === positionOf(disk, files))
    return { snapshot: "equal", mayEqualBase: false };
  if (described !== null)
    return { snapshot: described ? "covered" : "doubtful", mayEqualBase: false };
  const path = logPlace(config).snapshot;
  const parts = files.parts.map(({ name }) => files.pathOf(name));
  const [savedMs, { begunMs, hadLog }] = [disk.modifiedMs(path), originOf(disk, path)];
  const lastWriteMs = Math.max(...parts.map((part) => disk.modifiedMs(part)));
  // A primary's clock dates the snapshot of a full sync, and may be ahead of ours.
  const predatesBase = Math.min(begunMs, savedMs) < originOf(disk, parts[0]!).begunMs + 1000;
  // In a copied folder, the snapshot's time never lies between those of the log's files.
  const isBetween = disk.modifiedMs(parts[0]!) < savedMs && savedMs < lastWriteMs;
  const isLogLater = isBetween || (predatesBase && savedMs <= lastWriteMs);
  const isCovered = isLogLater || (hadLog && !isBase) || lastWriteMs === 0;
  return { snapshot: isCovered ? "covered" : "doubtful", mayEqualBase: predatesBase };
}

/** Whether the folder has anything for a start to load, check or report. */
export function hasData(disk: Disk, config: Config): boolean {
  const { log, snapshot } = survey(disk, config);
  // An empty snapshot is a damaged one.
  const hasFile = disk.list(config.dir)?.includes(config.text("dbfilename")) === true;
  return log !== "none" || snapshot !== "none" || hasFile;
}
