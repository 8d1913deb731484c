/**
 * The definitions and aliases of all indexes. They are one JSON text in a side table, which each
 * thread parses again when H_INDEXES has changed. A writer holds the locks of all shards.
 */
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

type Stored = Omit<SavedIndex, "slot"> & { readonly id: number };

const ROW = rangeOf(latin1Bytes("all"));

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

/** The indexes as of one serial number, and the ways to look them up. */
class Version {
  readonly serial: number;
  readonly all: readonly Index[];
  readonly revision: Revision | null;
  readonly byId: ReadonlyMap<number, Index>;
  readonly byName: ReadonlyMap<string, Index>;
  readonly byAlias: ReadonlyMap<string, Index>;
  /** Built on the first write of a key. */
  prefixes: PrefixTable<Index> | null = null;

  constructor(serial: number, all: readonly Index[], revision: Revision | null) {
    this.revision = revision;
    this.serial = serial;
    this.all = all;
    this.byId = new Map(all.map((index) => [index.id, index]));
    this.byName = new Map(all.map((index) => [index.definition.name, index]));
    this.byAlias = new Map(
      all.toReversed().flatMap((index) => index.aliases.map((alias) => [alias, index] as const)),
    );
  }
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((word, n) => word === b[n]));
}

export class IndexCatalog {
  private readonly control: Int32Array;
  private readonly tables: SideTables;
  private known: Version = new Version(0, [], null);

  constructor(control: Int32Array, tables: SideTables) {
    this.control = control;
    this.tables = tables;
  }

  /** 0 until the process has its first index. No id is greater. */
  get serial(): number {
    return this.control[H_INDEXES]!;
  }

  private get current(): Version {
    if (this.known.serial !== this.serial) this.read();
    return this.known;
  }

  get all(): readonly Index[] {
    return this.current.all;
  }

  /** The indexes and their revision, as of one moment. */
  get contents(): Pick<Version, "all" | "revision"> {
    return this.current;
  }

  /** The text for a snapshot. */
  get saved(): string {
    const { all, revision } = this.current;
    return encodeIndexes(all, revision);
  }

  get prefixes(): PrefixTable<Index> {
    const { current } = this;
    return (current.prefixes ??= new PrefixTable(current.all));
  }

  has(id: number): boolean {
    return this.current.byId.has(id);
  }

  named(name: string): Index | undefined {
    return this.current.byName.get(name);
  }

  aliased(alias: string): Index | undefined {
    return this.current.byAlias.get(alias);
  }

  find(nameOrAlias: string): Index | undefined {
    return this.named(nameOrAlias) ?? this.aliased(nameOrAlias);
  }

  private read(): void {
    const { known, tables } = this;
    let stored: Stored[] = [];
    let revision: Revision | null = null;
    tables.lock();
    const { serial } = this;
    const p = tables.find(SIDE_INDEXES, ROW);
    const bytes = p === 0 ? undefined : tables.textOf(p);
    tables.unlock();
    if (bytes !== undefined) [stored, revision] = JSON.parse(latin1(bytes, 0, bytes.length));
    const all = stored.map(({ aliases, id, words }) => ({
      id,
      aliases,
      definition: known.byId.get(id)?.definition ?? parseDefinition(words),
    }));
    this.known = new Version(serial, all, revision);
  }

  /** Replaces all indexes, or refuses and changes nothing. False if they were the same. */
  write(indexes: readonly NamedIndex[], revision: Revision | null): boolean {
    const { all, control, tables } = this;
    if (indexes.length > INDEXES_MAX) refuse(`ERR a server is limited to ${INDEXES_MAX} indexes`);
    let serial = this.serial + 1;
    const next = indexes.map(({ aliases, definition }): Index => {
      const old = this.named(definition.name);
      return old !== undefined && isSameList(old.definition.words, definition.words)
        ? { ...old, aliases }
        : { id: ++serial, definition, aliases };
    });
    const isKept = ({ aliases, id }: Index, n: number): boolean =>
      id === all[n]!.id && isSameList(aliases, all[n]!.aliases);
    const isRevised = String(revision) !== String(this.current.revision);
    if (!isRevised && next.length === all.length && next.every(isKept)) return false;
    const json = JSON.stringify([
      next.map(({ aliases, definition: { words }, id }): Stored => ({ id, words, aliases })),
      revision,
    ]);
    // The limit is on the form that snapshots have, which is at most twice as long.
    const mayBeTooLong = 2 * json.length > INDEX_CATALOG_BYTES_MAX;
    if (mayBeTooLong && encodeIndexes(indexes, revision).length > INDEX_CATALOG_BYTES_MAX)
      refuse(`ERR the definitions of indexes are limited to ${INDEX_CATALOG_BYTES_MAX} bytes`);
    const text = latin1Bytes(json);
    let isWritten = true;
    tables.lock();
    const p = tables.find(SIDE_INDEXES, ROW);
    if (indexes.length === 0 && revision === null) tables.remove(SIDE_INDEXES, p);
    else
      isWritten = p === 0 ? tables.addText(SIDE_INDEXES, ROW, 0, text) : tables.changeText(p, text);
    if (isWritten) Atomics.store(control, H_INDEXES, serial);
    tables.unlock();
    if (!isWritten) refuse(OOM);
    this.known = new Version(serial, next, revision);
    return true;
  }
}
