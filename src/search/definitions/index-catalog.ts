/**
 * The definitions and aliases of all indexes, in a side table. Each index is a row of JSON that
 * never changes, and one more row lists those. When H_INDEXES has changed, a thread reads the list,
 * and the rows that it does not know. A writer holds the locks of all shards.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { rangeOf, SIDE_INDEXES, type SideTables } from "../../keyspace/tables/side-table.ts";
import { INDEX_CATALOG_BYTES_MAX, INDEXES_MAX } from "../../limits.ts";
import { H_INDEXES } from "../../memory/layout.ts";
import { OOM } from "../../protocol/errors.ts";
import {
  formatCatalog,
  parseCatalog,
  type Revision,
  type SavedCatalog,
  type SavedIndex,
} from "../../rdb/indexes-aux.ts";
import { refuse } from "../word-reader.ts";
import { type Definition, parseDefinition } from "./definition.ts";
import { PrefixTable } from "./prefix-table.ts";

export type NamedIndex = { readonly definition: Definition; readonly aliases: readonly string[] };
/** The id is local to the process, and changes with the definition. */
export type Index = NamedIndex & { readonly id: number };

/** What a change has added and removed. An index with new fields or aliases is in both. */
export type CatalogChange = {
  readonly added: readonly Index[];
  readonly removed: readonly Index[];
};

type Stored = Omit<SavedIndex, "slot"> & { readonly id: number };
/** An index with the number and the length of its row. */
type Entry = Index & { readonly row: number; readonly bytes: number };
type Contents = { readonly all: readonly Entry[]; readonly revision: Revision | null };

const LIST = rangeOf(latin1Bytes("all"));
const rowName = (row: number): ViewedRange => rangeOf(latin1Bytes(`index ${row}`));
const parsed = (bytes: Uint8Array): unknown => JSON.parse(latin1(bytes, 0, bytes.length));

export function encodeIndexes(
  all: readonly NamedIndex[],
  revision: Revision | null = null,
): string {
  const indexes = all.map(({ aliases, definition: { slot, words } }) => ({ words, aliases, slot }));
  return formatCatalog({ revision, indexes });
}

function isRevision(one: unknown): boolean {
  const [history, number, more] = Array.isArray(one) ? one : [];
  const isNamed = typeof history === "string" && /^\w{1,40}$/.test(history);
  return isNamed && Number.isSafeInteger(number) && more === undefined;
}

export function decodeCatalog(text: string): { indexes: NamedIndex[]; revision: Revision | null } {
  const damaged = "ERR the definitions of indexes are damaged";
  const areBinary = (list: unknown): boolean =>
    Array.isArray(list) && list.every((one) => typeof one === "string" && !/[^\0-\xff]/.test(one));
  let saved: SavedCatalog | null;
  try {
    saved = text.length > INDEX_CATALOG_BYTES_MAX ? null : parseCatalog(text);
  } catch {
    refuse(damaged);
  }
  const { indexes: list, revision = null } = saved ?? {};
  if (revision !== null && !isRevision(revision)) refuse(damaged);
  if (!Array.isArray(list) || list.length > INDEXES_MAX) refuse(damaged);
  const indexes = (list as (Stored | null)[]).map((one) =>
    one !== null && areBinary(one.words) && areBinary(one.aliases)
      ? { definition: parseDefinition(one.words), aliases: one.aliases }
      : refuse(damaged),
  );
  const names = new Set(indexes.map(({ definition }) => definition.name));
  return names.size === indexes.length ? { indexes, revision } : refuse(damaged);
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((word, n) => word === b[n]));
}

export class IndexCatalog {
  private readonly control: Int32Array;
  private readonly tables: SideTables;
  private known: Contents = { all: [], revision: null };
  private knownSerial = 0;
  private readonly byId: Map<number, Entry> = new Map();
  private readonly byName: Map<string, Entry> = new Map();
  // Both are built at their first use after a change.
  private byAlias: ReadonlyMap<string, Index> | null = null;
  private byPrefix: PrefixTable<Index> | null = null;

  constructor(control: Int32Array, tables: SideTables) {
    this.control = control;
    this.tables = tables;
  }

  /** 0 until the process has its first index. No id is greater. */
  get serial(): number {
    return this.control[H_INDEXES]!;
  }

  private update(): void {
    if (this.knownSerial !== this.serial) this.read();
  }

  get all(): readonly Index[] {
    return this.contents.all;
  }

  /** The indexes and their revision, as of one moment. */
  get contents(): { readonly all: readonly Index[]; readonly revision: Revision | null } {
    this.update();
    return this.known;
  }

  /** The text for a snapshot. */
  get saved(): string {
    const { all, revision } = this.contents;
    return encodeIndexes(all, revision);
  }

  get prefixes(): PrefixTable<Index> {
    this.update();
    return (this.byPrefix ??= new PrefixTable<Index>(this.known.all));
  }

  has(id: number): boolean {
    this.update();
    return this.byId.has(id);
  }

  named(name: string): Index | undefined {
    this.update();
    return this.byName.get(name);
  }

  aliased(alias: string): Index | undefined {
    this.update();
    this.byAlias ??= new Map(
      this.known.all.toReversed().flatMap((one) => one.aliases.map((name) => [name, one] as const)),
    );
    return this.byAlias.get(alias);
  }

  find(nameOrAlias: string): Index | undefined {
    return this.named(nameOrAlias) ?? this.aliased(nameOrAlias);
  }

  private read(): void {
    const { tables } = this;
    const byRow = new Map(this.known.all.map((entry) => [entry.row, entry]));
    tables.lock();
    const { serial } = this;
    const p = tables.find(SIDE_INDEXES, LIST);
    const [rows, revision] = (p === 0 ? [[], null] : parsed(tables.textOf(p))) as [
      number[],
      Revision | null,
    ];
    const found = rows.map(
      (row) => byRow.get(row) ?? tables.textOf(tables.find(SIDE_INDEXES, rowName(row))),
    );
    tables.unlock();
    const all = found.map((one, n): Entry => {
      if ("row" in one) return one;
      const { aliases, id, words } = parsed(one) as Stored;
      const definition = this.byId.get(id)?.definition ?? parseDefinition(words);
      return { id, aliases, definition, row: rows[n]!, bytes: one.length };
    });
    const added = all.filter(({ row }) => !byRow.has(row));
    this.remember(serial, { all, revision }, added, this.missingFrom(all));
  }

  private missingFrom(next: readonly Entry[]): Entry[] {
    // Most changes keep the order, and then nothing needs looking up.
    let at = 0;
    const unmatched: Entry[] = [];
    for (const entry of this.known.all) {
      if (entry === next[at]) at++;
      else unmatched.push(entry);
    }
    const rest = new Set(next.slice(at));
    return unmatched.filter((entry) => !rest.has(entry));
  }

  private remember(
    serial: number,
    contents: Contents,
    added: readonly Entry[],
    removed: readonly Entry[],
  ): void {
    for (const { definition, id } of removed) {
      this.byId.delete(id);
      this.byName.delete(definition.name);
    }
    for (const entry of added) {
      this.byId.set(entry.id, entry);
      this.byName.set(entry.definition.name, entry);
    }
    this.known = contents;
    this.knownSerial = serial;
    this.byAlias = this.byPrefix = null;
  }

  /** Replaces all indexes, or refuses and changes nothing. Null if they were the same. */
  write(indexes: readonly NamedIndex[], revision: Revision | null): CatalogChange | null {
    this.update();
    const { known } = this;
    if (indexes.length > INDEXES_MAX) refuse(`ERR a server is limited to ${INDEXES_MAX} indexes`);
    let serial = this.serial + 1;
    const texts = new Map<Entry, Uint8Array>();
    const all = indexes.map(({ aliases, definition }): Entry => {
      const { name, words } = definition;
      const old = this.byName.get(name);
      const kept = old !== undefined && isSameList(old.definition.words, words) ? old : null;
      if (kept !== null && isSameList(kept.aliases, aliases)) return kept;
      const row = ++serial;
      const id = kept?.id ?? row;
      const text = latin1Bytes(JSON.stringify({ id, words, aliases } satisfies Stored));
      const entry = {
        id,
        aliases,
        definition: kept?.definition ?? definition,
        row,
        bytes: text.length,
      };
      texts.set(entry, text);
      return entry;
    });
    const isSame = all.length === known.all.length && all.every((one, n) => one === known.all[n]);
    if (isSame && String(revision) === String(known.revision)) return null;
    // The limit is on the form that snapshots have, which is at most twice as long.
    const mayBeTooLong =
      2 * all.reduce((sum, { bytes }) => sum + bytes, 0) > INDEX_CATALOG_BYTES_MAX;
    if (mayBeTooLong && encodeIndexes(indexes, revision).length > INDEX_CATALOG_BYTES_MAX)
      refuse(`ERR the definitions of indexes are limited to ${INDEX_CATALOG_BYTES_MAX} bytes`);
    const [added, removed] = [[...texts.keys()], this.missingFrom(all)];
    if (!this.store(serial, { all, revision }, texts, removed)) refuse(OOM);
    this.remember(serial, { all, revision }, added, removed);
    return { added, removed };
  }

  /** False, with nothing changed, when memory is out. */
  private store(
    serial: number,
    { all, revision }: Contents,
    texts: ReadonlyMap<Entry, Uint8Array>,
    removed: readonly Entry[],
  ): boolean {
    const { tables } = this;
    const list = latin1Bytes(JSON.stringify([all.map(({ row }) => row), revision]));
    tables.lock();
    let isWritten = texts
      .entries()
      .every(([{ row }, text]) => tables.addText(SIDE_INDEXES, rowName(row), 0, text));
    if (isWritten) {
      const p = tables.find(SIDE_INDEXES, LIST);
      if (all.length === 0 && revision === null) tables.remove(SIDE_INDEXES, p);
      else
        isWritten =
          p === 0 ? tables.addText(SIDE_INDEXES, LIST, 0, list) : tables.changeText(p, list);
    }
    for (const { row } of isWritten ? removed : texts.keys()) {
      const p = tables.find(SIDE_INDEXES, rowName(row));
      if (p !== 0) tables.remove(SIDE_INDEXES, p);
    }
    if (isWritten) Atomics.store(this.control, H_INDEXES, serial);
    tables.unlock();
    return isWritten;
  }
}
