/**
 * A start loads the append-only file, and ignores the snapshot beside it. That is right only if the
 * snapshot's server also wrote that log, so each snapshot records whether its server had one.
 */
import { RdbFileReader } from "../../rdb/file.ts";
import { keepSnapshot } from "../kept-files.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { LOGGED_AUX_FIELD } from "./rdb-file.ts";

/** The aux fields that tell are among the first. */
const HEAD_BYTES = 512;
/** Releases before 0.7.0 lack our field. They call themselves a Redis that writes other files. */
const EARLIER_RELEASE = /^REDIS00(?:09|10|11).{1,2}redis-ver.7\.4\.2/s;

function isOfLoggingServer(head: Uint8Array): boolean {
  const file = new RdbFileReader();
  file.open(head, new DataView(head.buffer), 0, head.length);
  while (file.next() === "aux") if (file.name === LOGGED_AUX_FIELD) return file.value === "1";
  return EARLIER_RELEASE.test(String.fromCharCode(...head));
}

/** Warns of a newer snapshot of another server, and keeps it from being overwritten. */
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
