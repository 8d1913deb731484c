/** Makes the `ValueType` of a filter or sketch from the way it reads and writes its fields. */

import { claim } from "../../base/working-memory.ts";
import { type Database, SAVED, type ValueType } from "../../keyspace/database.ts";
import { LOAD_MORE, LOADED, type LoadedValue } from "../../keyspace/values/loaded-value.ts";
import { blockBytes, tagNamed } from "../../keyspace/values/module-value.ts";
import { FIELD_END, readModuleId, writeModuleId } from "../../rdb/module-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { FlatBytes } from "../core/flat-value.ts";
import { FieldWriter, MODULE_DEFAULTS, readFields, TYPE_NUMBER } from "../core/module-type.ts";
import { FlatLoader, type Reading } from "./flat-loader.ts";

/** A type whose values are flat bytes, which its commands change through a `FlatValue`. */
export type FlatType = {
  /** Nine letters: the module's id. */
  readonly name: string;
  readonly version: number;
  write(value: FlatBytes, to: FieldWriter): void;
  /** Must refuse any input that could lead a command outside the value. */
  read(loader: FlatLoader): Reading<void>;
};

function save(type: FlatType, value: FlatBytes, to: RdbWriter): void {
  writeModuleId(to, type.name, type.version);
  type.write(value, new FieldWriter(to));
  to.count(FIELD_END);
}

function* read(db: Database, type: FlatType, from: RdbReader, into: LoadedValue): Reading<void> {
  const loader = new FlatLoader(db.store.heap, from, into);
  readModuleId(from);
  yield* type.read(loader);
  yield* loader.finish(tagNamed(db, type.name));
}

function load(db: Database, type: FlatType, from: RdbReader, into: LoadedValue): number {
  const reading = (into.own as Reading<void> | null) ?? read(db, type, from, into);
  return readFields(from, into, () => {
    const { done } = reading.next();
    into.own = done ? null : reading;
    into.next = from.at;
    return done ? LOADED : LOAD_MORE;
  });
}

export function flatType(type: FlatType): ValueType {
  return {
    ...MODULE_DEFAULTS,
    name: type.name,
    versions: [type.version],
    length: (db, p) => db.valueLength(p),
    save(db, p, to) {
      save(type, new FlatBytes().open(db, p), to);
      return SAVED;
    },
    saveBlock: (heap, block, length, to) =>
      save(type, Object.assign(new FlatBytes(), blockBytes(heap, block, length)), to),
    load: (db, _shard, _rdbType, from, into) => load(db, type, from, into),
    // Equal values may differ in their spare room, but not in their fields.
    digest(db, p, into) {
      claim(db.valueLength(p));
      const to = new RdbWriter();
      save(type, new FlatBytes().open(db, p), to);
      into.mix(TYPE_NUMBER);
      into.mix(to.bytes.subarray(0, to.length));
    },
  };
}
