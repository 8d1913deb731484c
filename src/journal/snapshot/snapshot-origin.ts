/**
 * Startup loads the append-only file and ignores the snapshot beside it. That is correct only if
 * the server that wrote the snapshot also wrote the log, so each snapshot records whether its
 * server kept a log.
 */
import { RdbFileReader } from "../../rdb/file.ts";
import { keepSnapshot } from "../kept-files.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { LOGGED_AUX_FIELD } from "./rdb-file.ts";

/** The aux fields that identify the snapshot's server lie within this many bytes. */
export const HEAD_BYTES = 512;
/**
 * Matches a snapshot from a ZeroHop release before 0.7.0, which lacks LOGGED_AUX_FIELD. Those
 * releases claim a Redis version that does not match their RDB version.
 */
const EARLIER_RELEASE = /^REDIS00(?:09|10|11).{1,2}redis-ver.7\.4\.2/s;

export function isOfLoggingServer(head: Uint8Array): boolean {
  const file = new RdbFileReader();
  file.open(head, new DataView(head.buffer), 0, head.length);
  while (file.next() === "aux") if (file.name === LOGGED_AUX_FIELD) return file.value === "1";
  return EARLIER_RELEASE.test(String.fromCharCode(...head));
}

/** Warns if another server has written a newer snapshot, and protects it from being overwritten. */
export function checkSnapshotBeside(
  parts: JournalDeps,
  log: readonly string[],
  done: () => void,
): void {
  const { context, disk, pathOf } = parts;
  const name = context.config.text("dbfilename");
  const timeOf = (path: string): number => disk.modifiedMs?.(path) ?? 0;
  const isNewer = name !== "" && timeOf(pathOf(name)) > Math.max(...log.map(timeOf));
  const opened = isNewer ? disk.openInput(pathOf(name)) : null;
  const warn = (where: string): void => {
    parts.hosting.alert(
      context,
      `Another server has written ${name} after the last write to the append-only file. Only the ` +
        `append-only file is loaded. ${where}. To load it instead, stop this server, put it back ` +
        `as ${name}, and move ${context.config.text("appenddirname")} away.`,
    );
    done();
  };
  if (opened === null) done();
  else if (!opened.ok) warn(`The snapshot cannot be read (${opened.error})`);
  else {
    const head = new Uint8Array(HEAD_BYTES);
    opened.file.read(head, (bytes) => {
      opened.file.close();
      if (isOfLoggingServer(head.slice(0, bytes))) done();
      else
        keepSnapshot(parts, (path, error) =>
          warn(error === null ? `The snapshot is kept as ${path}` : `Copy the snapshot (${error})`),
        );
    });
  }
}
