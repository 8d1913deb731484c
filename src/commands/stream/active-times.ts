/**
 * When each consumer last got an entry, as the appendix of a payload. `rdb-write-version 10` writes
 * the stream type of Redis 7.0, which has no room for that.
 *
 *   4 bytes TAG | i64 Unix milliseconds for each consumer, by the names of groups and consumers
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { activeAt, inOrder, seenAt, setActive } from "./groups.ts";
import { readTime } from "./rdb-load.ts";
import { RDB_STREAM_ACTIVE, saveTime, streamRdbType } from "./rdb-save.ts";

const TAG = "ZHat";
const TIME_BYTES = 8;

function consumersOf(db: Database, head: number): number[] {
  return inOrder(db, head).flatMap((group) => inOrder(db, db.store.elements.pointerOf(group)));
}

export function saveActiveTimes(db: Database, p: number, to: RdbWriter): void {
  if (streamRdbType(db, p) >= RDB_STREAM_ACTIVE) return;
  const consumers = consumersOf(db, db.blockOf(p));
  if (consumers.every((consumer) => activeAt(db, consumer) === seenAt(db, consumer))) return;
  to.raw(latin1Bytes(TAG), 0, TAG.length);
  for (const consumer of consumers) saveTime(activeAt(db, consumer), to);
}

export function loadActiveTimes(db: Database, head: number, from: RdbReader, bytes: number): void {
  if (!from.raw(TAG.length) || latin1(from.source, from.start, from.end) !== TAG) return;
  const consumers = consumersOf(db, head);
  if (bytes !== TAG.length + consumers.length * TIME_BYTES) return;
  for (const consumer of consumers) setActive(db, consumer, readTime(from));
}
