/**
 * When each index with an idle time was last searched or written to. The times lie beside the
 * catalog in its side table, one row for each such index, so that all threads share them. They are
 * not saved: a start or a promotion counts as a use.
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { rangeOf, SIDE_INDEXES, type SideTables } from "../../keyspace/tables/side-table.ts";
import type { Definition } from "../definitions/definition.ts";
import type { NamedIndex } from "../definitions/index-catalog.ts";

const ROW_PREFIX = "used ";
/** A row holds Unix time in this unit. It wraps around, so only differences count. */
const UNIT_MS = 100;
const NO_TEXT = new Uint8Array(0);

export class TemporaryIndexes {
  private readonly tables: SideTables;
  private readonly unixMs: () => number;
  /** The last time that this thread has written for each, so that most uses take no lock. */
  private readonly written = new WeakMap<Definition, number>();

  constructor(tables: SideTables, unixMs: () => number) {
    this.tables = tables;
    this.unixMs = unixMs;
  }

  private get now(): number {
    return (this.unixMs() / UNIT_MS) | 0;
  }

  use(definition: Definition): void {
    if (definition.idleSeconds === 0) return;
    const { now, tables } = this;
    if (this.written.get(definition) === now) return;
    this.written.set(definition, now);
    tables.lock();
    const p = this.rowOf(definition.name);
    if (p !== 0) tables.setNumber(p, now);
    tables.unlock();
  }

  /** Gives a row to each of these indexes that has an idle time, and to no other. */
  keepOnly(all: readonly NamedIndex[]): void {
    const { tables } = this;
    const missing = new Set(temporaryOf(all).map(({ name }) => name));
    const gone: string[] = [];
    tables.lock();
    tables.each(SIDE_INDEXES, (_, { end, source, start }) => {
      const row = latin1(source, start, end);
      const name = row.slice(ROW_PREFIX.length);
      if (row.startsWith(ROW_PREFIX) && !missing.delete(name)) gone.push(name);
    });
    for (const name of gone) tables.remove(SIDE_INDEXES, this.rowOf(name));
    // Without memory for its row, an index counts as in use until the next change of the catalog.
    for (const name of missing)
      tables.addText(SIDE_INDEXES, rangeOf(latin1Bytes(ROW_PREFIX + name)), this.now, NO_TEXT);
    tables.unlock();
  }

  /** Those of these indexes that have an idle time, the idlest first. */
  byIdleness(all: readonly NamedIndex[]): { definition: Definition; idleMs: number }[] {
    const { now, tables } = this;
    const temporary = temporaryOf(all);
    if (temporary.length === 0) return [];
    tables.lock();
    const idle = temporary.map((definition) => {
      const p = this.rowOf(definition.name);
      return { definition, idleMs: p === 0 ? 0 : UNIT_MS * ((now - tables.numberOf(p)) | 0) };
    });
    tables.unlock();
    return idle.sort((a, b) => b.idleMs - a.idleMs);
  }

  private rowOf(name: string): number {
    return this.tables.find(SIDE_INDEXES, rangeOf(latin1Bytes(ROW_PREFIX + name)));
  }
}

function temporaryOf(all: readonly NamedIndex[]): Definition[] {
  return all.map(({ definition }) => definition).filter(({ idleSeconds }) => idleSeconds > 0);
}
