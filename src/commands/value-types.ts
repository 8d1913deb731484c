/** The types of values, one line each; see `ValueType`. */
import type { ValueType } from "../keyspace/database.ts";
import { HASH_TYPE } from "./hash/type.ts";
import { JSON_TYPE } from "./json/type.ts";
import { LIST_TYPE } from "./list/type.ts";
import { SET_TYPE } from "./set/type.ts";
import { SORTED_SET_TYPE } from "./sorted-set/type.ts";
import { STREAM_TYPE } from "./stream/type.ts";
import { STRING_TYPE } from "./string/type.ts";

export const VALUE_TYPES: readonly ValueType[] = [
  STRING_TYPE, //
  HASH_TYPE,
  LIST_TYPE,
  SET_TYPE,
  SORTED_SET_TYPE,
  STREAM_TYPE,
  JSON_TYPE,
];
