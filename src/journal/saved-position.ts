/**
 * The place in the replication stream at which a server ended, so that it needs no full sync after
 * the restart. A snapshot has it in Redis's facts, the append-only file in a last line that
 * redis-server skips.
 */
import type { Position } from "../commands/server/replication-host.ts";
import { writeFact } from "../rdb/file.ts";
import type { RdbWriter } from "../rdb/writer.ts";

const FACTS = ["repl-id", "repl-offset", "repl-stream-db"];

export function writePosition(to: RdbWriter, { database, id, offset }: Position): void {
  for (const [i, value] of [id, offset, database].entries())
    writeFact(to, FACTS[i]!, String(value));
}

export function positionOfFacts(facts: ReadonlyMap<string, string>): Position | null {
  return positionOfNote(`#ZH ${FACTS.map((name) => facts.get(name)).join(" ")}\r\n`);
}

export function noteOf({ database, id, offset }: Position): string {
  return `#ZH ${id} ${offset} ${database}\r\n`;
}

export function positionOfNote(note: string): Position | null {
  const [, id, offset, database] = /^#ZH ([0-9a-f]{40}) (\d+) (\d+)\r\n$/.exec(note) ?? [];
  return id === undefined ? null : { id, offset: Number(offset), database: Number(database) };
}
