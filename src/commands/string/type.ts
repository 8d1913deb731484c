import type { ValueType } from "../../keyspace/database.ts";
import { bigStart } from "../../keyspace/values/big-string.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import {
  STRING_BIG,
  STRING_BYTES,
  STRING_INT32,
  STRING_INT64,
  STRING_RAW,
} from "../../structures/record.ts";
import { loadString, saveString } from "./rdb-value.ts";
import { found, readString, stringEncoding, stringLength } from "./value.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 0);

export const STRING_TYPE: ValueType = {
  name: "string",
  kinds: [STRING_BYTES, STRING_INT32, STRING_INT64, STRING_BIG, STRING_RAW],
  encoding: stringEncoding,
  length: stringLength,
  saveBlock(heap, block, length, to) {
    const start = bigStart(block);
    to.string(heap.u8[block >>> CHUNK_SHIFT]!, start, start + length);
  },
  rdbTypes: [0],
  rdbType: () => 0,
  save: saveString,
  load: (db, _shard, _type, from, into) => loadString(db, from, into),
  digest(db, p, into) {
    readString(db, p);
    into.mix(TYPE_NUMBER);
    into.mix(found.source.subarray(found.start, found.end));
  },
};
