/** Walks over whole databases for the digests that compare two datasets. */
import { latin1Bytes } from "../base/bytes.ts";
import { SLOTS } from "../limits.ts";
import { eachRecord } from "../structures/table-walks.ts";
import type { Database } from "./database.ts";
import { type DataTerms, Digest } from "./digest.ts";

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

function nameDigest(db: Database, p: number): Digest {
  const digest = new Digest();
  const at = db.keyAt(p);
  digest.mix(db.bytesOf(p).slice(at, at + db.keyLength(p)));
  return digest;
}

/** Redis's digest of a key's name and value. */
export function keyDigest(db: Database, p: number): Digest {
  const digest = nameDigest(db, p);
  db.typeOf(p).digest(db, p, digest);
  return digest;
}

/** The digest of all data of a key, with its database and expiry. Null if it has expired. */
export function dataDigest(db: Database, p: number, terms: DataTerms): Digest | null {
  const expiryMs = db.expiryOf(p);
  if (expiryMs !== 0 && expiryMs <= terms.nowMs) return null;
  const [digest, type] = [nameDigest(db, p), db.typeOf(p)];
  if (type.digestData === undefined) type.digest(db, p, digest);
  else if (!type.digestData(db, p, digest, terms)) return null;
  digest.mix(latin1Bytes(`${db.index} ${expiryMs}`));
  return digest;
}
