/**
 * The replication position at which the files end, which spares a server a full sync after a
 * restart. Every snapshot records the position in Redis's aux fields. The append-only file records
 * it at shutdown, in a last line that redis-server skips.
 */
import type { Position } from "../commands/core/hosts/replication.ts";
import { writeAuxField } from "../rdb/file.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import { NOTES_AUX_FIELD } from "./position-notes.ts";

/** A position, plus the position notes if the server is a member of a cluster or quorum. */
export type FiledPosition = Position & { readonly notes?: string | undefined };

/** Call with all shards locked. Calls back with the position at the time of the call. */
export type Locate = (found: (position: FiledPosition) => void) => void;

const AUX_FIELDS = ["repl-id", "repl-offset", "repl-stream-db"];

export function writePosition(to: RdbWriter, { database, id, notes, offset }: FiledPosition): void {
  if (notes !== undefined) writeAuxField(to, NOTES_AUX_FIELD, notes);
  for (const [i, value] of [id, offset, database].entries())
    writeAuxField(to, AUX_FIELDS[i]!, String(value));
}

export function positionOfAuxFields(auxFields: ReadonlyMap<string, string>): Position | null {
  return positionOfNote(`#ZH ${AUX_FIELDS.map((name) => auxFields.get(name)).join(" ")}\r\n`);
}

export function noteOf({ database, id, offset }: Position): string {
  return `#ZH ${id} ${offset} ${database}\r\n`;
}

export function positionOfNote(note: string): Position | null {
  const [, id, offset, database] = /^#ZH ([0-9a-f]{40}) (\d+) (\d+)\r\n$/.exec(note) ?? [];
  return id === undefined ? null : { id, offset: Number(offset), database: Number(database) };
}
