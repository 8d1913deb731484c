/**
 * What the head of a snapshot says about the server that wrote it. A start that loads the
 * append-only file may ignore the snapshot of a server that also wrote the log, so each snapshot
 * records whether its server kept one.
 */
import type { Disk } from "../../env/files/disk.ts";
import { RdbFileReader } from "../../rdb/file.ts";
import { LOGGED_AUX_FIELD } from "./rdb-file.ts";

/** The aux fields that identify the snapshot's server lie within this many bytes. */
const HEAD_BYTES = 512;
/**
 * Matches a snapshot from a ZeroHop release before 0.7.0, which lacks LOGGED_AUX_FIELD. Those
 * releases claim a Redis version that does not match their RDB version.
 */
const EARLIER_RELEASE = /^REDIS00(?:09|10|11).{1,2}redis-ver.7\.4\.2/s;

export type Origin = {
  /** False also if the file does not say, as Redis's do not. */
  readonly hadLog: boolean;
  /** Another server than ZeroHop has written it. */
  readonly isFromRedis: boolean;
  /** The second in which the snapshot began, in Unix milliseconds; 0 if the file does not say. */
  readonly begunMs: number;
};

/** A file that cannot be read has an unknown origin. */
export function originOf(disk: Disk, path: string): Origin {
  const head = disk.readEnd(path, "head", HEAD_BYTES);
  const file = new RdbFileReader();
  const fields = new Map<string, string>();
  file.open(head, new DataView(head.buffer), 0, head.length);
  while (file.next() === "aux") fields.set(file.name, file.value);
  const logged = fields.get(LOGGED_AUX_FIELD);
  const isEarlier = logged === undefined && EARLIER_RELEASE.test(String.fromCharCode(...head));
  return {
    hadLog: isEarlier || logged === "1",
    isFromRedis: logged === undefined && !isEarlier,
    begunMs: 1000 * Number(fields.get("ctime") ?? 0),
  };
}
