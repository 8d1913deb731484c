/**
 * A backup in place of the snapshot looks like the older snapshot of a crashed run, which a start
 * from the log may ignore. To tell them apart, a node with `refuse-conflicting-files` describes its
 * snapshot in a file beside the manifest: `<time in ms> <last bytes in hex> <dbfilename>`. Those
 * bytes are the snapshot's checksum. Without a snapshot, the time is that of the start, and the
 * bytes are empty.
 *
 * A missing or unreadable description proves nothing, so failures are ignored.
 */
import { fromBinary, toHex } from "../../base/bytes.ts";
import type { Config } from "../../config/config.ts";
import { modifiedMs, readHead, readTail, removeFile } from "../../env/files/paths.ts";
import { HEAD_BYTES, originOf } from "./snapshot-origin.ts";

const CHECKSUM_BYTES = 8;

function isKept(config: Config): boolean {
  const hasBoth = config.appendOnly && config.text("dbfilename") !== "";
  return hasBoth && config.flag("refuse-conflicting-files");
}

function notePath(config: Config): string {
  const name = `${config.text("appenddirname")}/${config.text("appendfilename")}.snapshot`;
  return config.host.resolvePath(config.dir, name);
}

function snapshotPath(config: Config): string {
  return fromBinary(config.host.resolvePath(config.dir, config.text("dbfilename")));
}

/** The time and the bytes; empty unless they describe the file that `dbfilename` names now. */
function readNote(config: Config): string {
  const read = config.host.readFile(notePath(config));
  const [, note = "", name] = /^(\d+ [0-9a-f]*) (.*)$/s.exec(read.ok ? read.text : "") ?? [];
  return name === config.text("dbfilename") ? note : "";
}

function describe(config: Config): string | null {
  const head = readHead(snapshotPath(config), HEAD_BYTES);
  const tail = readTail(snapshotPath(config), CHECKSUM_BYTES);
  return head && tail && `${originOf(head).begunMs} ${toHex(tail, 0, tail.length)}`;
}

/** After a start, and after each attempt to replace the snapshot. */
export function noteOwnSnapshot(config: Config, nowMs: number): void {
  if (!isKept(config)) return;
  const [old, note] = [readNote(config), describe(config)];
  if (note === null ? old.endsWith(" ") : note === old) return;
  const text = `${note ?? `${nowMs} `} ${config.text("dbfilename")}`;
  if (config.host.replaceFile(notePath(config), text) !== null) forgetOwnSnapshot(config);
}

/**
 * Before the snapshot is replaced, so that no outdated description is left by a crash, or by a node
 * that writes none.
 */
export function forgetOwnSnapshot(config: Config): void {
  if (readNote(config) === "") return;
  try {
    removeFile(fromBinary(notePath(config)));
  } catch {
    // At worst, the next start compares the two files.
  }
}

/** Whether the snapshot was put there from elsewhere. `lastWriteMs` is the time of the log. */
export function isForeignSnapshot(config: Config, lastWriteMs: number): boolean {
  const [note, found] = [readNote(config), describe(config)];
  if (note === "" || found === null || found === note) return false;
  // A server that keeps no description may have saved a later one, and gone on with the log.
  const isLater = Number.parseInt(found, 10) > Number.parseInt(note, 10);
  return !isLater || modifiedMs(snapshotPath(config)) > lastWriteMs;
}
