import type { ByteRange } from "../../base/byte-range.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { MOVE_TABLE_AND_ELEMENTS } from "../../keyspace/compaction/value-moves.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import { Digest } from "../../keyspace/digest.ts";
import { entryBlock, unlinkBlock } from "../../keyspace/values/big-entry.ts";
import { eachElementBlock, freeElements } from "../../keyspace/values/elements.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { presize } from "../../keyspace/values/presize.ts";
import { HASH, HASH_PACK, HASH_PACK_TIMED } from "../../structures/record.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { expireFields } from "./field-expiry.ts";
import { copyLarge } from "./large-hash.ts";
import { HASH_RDB_TYPES, hashRdbType, loadHash, saveField, saveHash } from "./rdb-value.ts";
import { eachField, earliestField, fieldTime, hashLength, nameText, valueText } from "./value.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 4);
/** Added to the digest of a field that has a TTL. */
const EXPIRES = latin1Bytes("!!hexpire!!");

function bytesOf({ source, start, end }: ByteRange): Uint8Array {
  return source.subarray(start, end);
}

function fieldDigest(db: Database, p: number, field: number): Digest {
  const digest = new Digest();
  digest.mix(bytesOf(nameText(db, p, field)));
  digest.mix(bytesOf(valueText(db, p, field)));
  return digest;
}

export const HASH_TYPE: ValueType = {
  name: "hash",
  kinds: [HASH_PACK, HASH_PACK_TIMED, HASH],
  encoding(db, p) {
    const kind = db.kindOf(p);
    if (kind === HASH) return "hashtable";
    return kind === HASH_PACK ? "listpack" : "listpackex";
  },
  length: hashLength,
  digest(db, p, into) {
    into.mix(TYPE_NUMBER);
    eachField(db, p, (field) => {
      const one = fieldDigest(db, p, field);
      if (fieldTime(db, p, field) !== 0) one.add(EXPIRES);
      into.add(one.bytes);
    });
  },
  digestData(db, p, into, { nowMs }) {
    let hasFields = false;
    into.mix(TYPE_NUMBER);
    eachField(db, p, (field) => {
      const expiryMs = fieldTime(db, p, field);
      if (expiryMs !== 0 && expiryMs <= nowMs) return;
      const one = fieldDigest(db, p, field);
      if (expiryMs !== 0) one.mix(latin1Bytes(String(expiryMs)));
      into.add(one.bytes);
      hasFields = true;
    });
    return hasFields;
  },
  copy: copyLarge,
  free(db, shard, head, limit) {
    const { elements, heap } = db.store;
    return freeElements(db.store, shard, head, limit, (field) => {
      unlinkBlock(heap, entryBlock(elements.bytesOf(field), elements.valueAt(field)));
    });
  },
  rdbTypes: HASH_RDB_TYPES,
  rdbType: hashRdbType,
  save: saveHash,
  saveElement: saveField,
  load: loadHash,
  loadAppendix: presize,
  due: earliestField,
  expire: expireFields,
  moveWalks: [MOVE_TABLE_AND_ELEMENTS],
  eachBlock(db, head, visit) {
    const { elements, heap } = db.store;
    eachElementBlock(db.store, head, visit);
    eachRecord(elements.table, valueWord(heap, head, V_TABLE), (field) => {
      const block = entryBlock(elements.bytesOf(field), elements.valueAt(field));
      if (block !== 0) visit(block);
    });
  },
};
