/** Walks over whole databases for the digests that compare two datasets. */
import { SLOTS } from "../limits.ts";
import { eachRecord } from "../structures/table-walks.ts";
import type { Database } from "./database.ts";
import { Digest } from "./digest.ts";

/** Visits every record, including those of expired keys. All shards must be locked. */
export function eachKey(db: Database, visit: (p: number) => void): void {
  const last = SLOTS - 1;
  for (
    let slot = db.tables.nextSlot(0, last);
    slot <= last;
    slot = db.tables.nextSlot(slot + 1, last)
  ) {
    eachRecord(db.store.table, db.tables.rootOf(slot), visit);
  }
}

/** The digest of a key's name and value. */
export function keyDigest(db: Database, p: number): Digest {
  const digest = new Digest();
  const at = db.keyAt(p);
  digest.mix(db.bytesOf(p).slice(at, at + db.keyLength(p)));
  db.typeOf(p).digest(db, p, digest);
  return digest;
}
