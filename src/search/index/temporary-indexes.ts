/**
 * When each index with an idle time was last used. The times lie beside the
 * catalog in its side table, two rows for each such index, so that all threads share them. They are
 * not saved: a start or a promotion counts as a use.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { rangeOf, SIDE_INDEXES, type SideTables } from "../../keyspace/tables/side-table.ts";
import type { Definition } from "../definitions/definition.ts";
import type { CatalogChange, NamedIndex } from "../definitions/index-catalog.ts";

/** "local" is a use that the other primaries of a cluster do not see. It counts as "used" too. */
type Use = "used" | "local";

/** A row holds Unix time in this unit. It wraps around, so only differences count. */
const UNIT_MS = 100;
const NO_TEXT = new Uint8Array(0);

export class TemporaryIndexes {
  private readonly tables: SideTables;
  private readonly unixMs: () => number;
  /** The last time that this thread has noted for each, so that most uses take no lock. */
  private readonly noted = {
    used: new WeakMap<Definition, number>(),
    local: new WeakMap<Definition, number>(),
  };

  constructor(tables: SideTables, unixMs: () => number) {
    this.tables = tables;
    this.unixMs = unixMs;
  }

  private get now(): number {
    return (this.unixMs() / UNIT_MS) | 0;
  }

  use(definition: Definition): void {
    if (definition.idleSeconds > 0) this.note("used", definition);
  }

  useLocally(definition: Definition): void {
    if (definition.idleSeconds === 0) return;
    this.note("used", definition);
    this.note("local", definition);
  }

  private note(use: Use, definition: Definition): void {
    const { now, tables } = this;
    if (this.noted[use].get(definition) === now) return;
    this.noted[use].set(definition, now);
    tables.lock();
    const p = this.rowOf(use, definition.name);
    if (p !== 0) tables.setNumber(p, now);
    tables.unlock();
  }

  /** A number that changes with the index's local uses; 0 before the first. */
  lastLocalUse({ name }: Definition): number {
    const { tables } = this;
    tables.lock();
    const p = this.rowOf("local", name);
    const time = p === 0 ? 0 : tables.numberOf(p);
    tables.unlock();
    return time;
  }

  /** Without memory for its rows, an index counts as in use until its next change. */
  follow({ added, removed }: CatalogChange): void {
    const { tables } = this;
    const names = new Set(temporaryOf(added).map(({ name }) => name));
    tables.lock();
    for (const use of ["used", "local"] as const) {
      for (const { name } of temporaryOf(removed)) {
        const p = names.has(name) ? 0 : this.rowOf(use, name);
        if (p !== 0) tables.remove(SIDE_INDEXES, p);
      }
      for (const name of names)
        if (this.rowOf(use, name) === 0)
          tables.addText(SIDE_INDEXES, rowName(use, name), use === "used" ? this.now : 0, NO_TEXT);
    }
    tables.unlock();
  }

  /** Those of these indexes that have an idle time, the idlest first. */
  byIdleness(all: readonly NamedIndex[]): { definition: Definition; idleMs: number }[] {
    const { now, tables } = this;
    const temporary = temporaryOf(all);
    if (temporary.length === 0) return [];
    tables.lock();
    const idle = temporary.map((definition) => {
      const p = this.rowOf("used", definition.name);
      return { definition, idleMs: p === 0 ? 0 : UNIT_MS * ((now - tables.numberOf(p)) | 0) };
    });
    tables.unlock();
    return idle.sort((a, b) => b.idleMs - a.idleMs);
  }

  private rowOf(use: Use, name: string): number {
    return this.tables.find(SIDE_INDEXES, rowName(use, name));
  }
}

function rowName(use: Use, name: string): ViewedRange {
  return rangeOf(latin1Bytes(`${use} ${name}`));
}

function temporaryOf(all: readonly NamedIndex[]): Definition[] {
  return all.map(({ definition }) => definition).filter(({ idleSeconds }) => idleSeconds > 0);
}
