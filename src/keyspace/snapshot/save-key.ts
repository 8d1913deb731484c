/** Writes a key and its value in the RDB format. The key's shard is locked. */
import { RDB_VERSION_MAX } from "../../limits.ts";
import { versionOfType, writeKey } from "../../rdb/file.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { type Database, type Defer, SAVED } from "../database.ts";

/** Prepares a writer for a value, and returns the value's RDB type. */
export function beginValue(db: Database, p: number, to: RdbWriter): number {
  const rdbType = db.typeOf(p).rdbType!(db, p);
  to.padsListpacks = db.store.rdbFormat.padsListpacks && versionOfType(rdbType) <= RDB_VERSION_MAX;
  return rdbType;
}

/** Writes the expiry, type and key that precede the value. */
export function saveKeyHead(db: Database, p: number, to: RdbWriter): void {
  const start = db.keyAt(p);
  const rdbType = beginValue(db, p, to);
  writeKey(to, db.expiryOf(p), rdbType, db.bytesOf(p), start, start + db.keyLength(p));
}

/**
 * Writes the rest of a value, and calls `stepped` after each step. `from` is 0, or the last result
 * of `ValueType.save`, which also explains `defer`.
 */
export function saveRest(
  db: Database,
  p: number,
  to: RdbWriter,
  from: number,
  stepped?: () => void,
  defer?: Defer,
): void {
  const type = db.typeOf(p);
  beginValue(db, p, to);
  for (let at = from; at !== SAVED; stepped?.()) at = type.save!(db, p, to, at, defer);
}

export function saveKey(db: Database, p: number, to: RdbWriter): void {
  saveKeyHead(db, p, to);
  saveRest(db, p, to, 0);
}
