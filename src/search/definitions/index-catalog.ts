/**
 * The definitions and aliases of all indexes. They are one JSON text in a side table, which each
 * thread parses again when H_INDEXES has changed. A writer holds the locks of all shards.
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { rangeOf, SIDE_INDEXES, type SideTables } from "../../keyspace/side-table.ts";
import { INDEX_CATALOG_BYTES_MAX, INDEXES_MAX } from "../../limits.ts";
import { H_INDEXES } from "../../memory/layout.ts";
import { OOM } from "../../protocol/errors.ts";
import type { SavedIndex } from "../../rdb/indexes-fact.ts";
import { refuse } from "../word-reader.ts";
import { type Definition, parseDefinition } from "./definition.ts";

export type NamedIndex = { readonly definition: Definition; readonly aliases: readonly string[] };
/** The id is local to the process, and changes with the definition. */
export type Index = NamedIndex & { readonly id: number };

type Stored = Omit<SavedIndex, "slot"> & { readonly id: number };

export function encodeIndexes(indexes: readonly NamedIndex[]): string {
  return JSON.stringify(
    indexes.map(
      ({ aliases, definition: { slot, words } }): SavedIndex => ({ words, aliases, slot }),
    ),
  );
}

export function decodeIndexes(text: string): NamedIndex[] {
  const damaged = "ERR the definitions of indexes are damaged";
  const areBinary = (list: unknown): boolean =>
    Array.isArray(list) && list.every((one) => typeof one === "string" && !/[^\0-\xff]/.test(one));
  let list: unknown;
  try {
    list = text.length > INDEX_CATALOG_BYTES_MAX ? null : JSON.parse(text);
  } catch {
    refuse(damaged);
  }
  if (!Array.isArray(list) || list.length > INDEXES_MAX) refuse(damaged);
  const indexes = (list as (Stored | null)[]).map((one) =>
    one !== null && areBinary(one.words) && areBinary(one.aliases)
      ? { definition: parseDefinition(one.words), aliases: one.aliases }
      : refuse(damaged),
  );
  const names = new Set(indexes.map(({ definition }) => definition.name));
  return names.size === indexes.length ? indexes : refuse(damaged);
}

export class IndexCatalog {
  private readonly control: Int32Array;
  private readonly tables: SideTables;
  private known: readonly Index[] = [];
  private knownSerial = 0;

  constructor(control: Int32Array, tables: SideTables) {
    this.control = control;
    this.tables = tables;
  }

  /** 0 until the process has its first index. No id is greater. */
  get serial(): number {
    return this.control[H_INDEXES]!;
  }

  get all(): readonly Index[] {
    if (this.knownSerial !== this.serial) this.read();
    return this.known;
  }

  named(name: string): Index | undefined {
    return this.all.find(({ definition }) => definition.name === name);
  }

  aliased(alias: string): Index | undefined {
    return this.all.find(({ aliases }) => aliases.includes(alias));
  }

  find(nameOrAlias: string): Index | undefined {
    return this.named(nameOrAlias) ?? this.aliased(nameOrAlias);
  }

  private read(): void {
    const { tables } = this;
    let stored: Stored[] = [];
    let bytes: Uint8Array | undefined;
    tables.lock();
    this.knownSerial = this.serial;
    tables.each(SIDE_INDEXES, (p) => {
      bytes = tables.textOf(p);
    });
    tables.unlock();
    if (bytes !== undefined) stored = JSON.parse(latin1(bytes, 0, bytes.length));
    const parsed = new Map(this.known.map(({ definition, id }) => [id, definition]));
    this.known = stored.map(({ aliases, id, words }) => ({
      id,
      aliases,
      definition: parsed.get(id) ?? parseDefinition(words),
    }));
  }

  /** Replaces all indexes, or refuses and changes nothing. False if they were the same. */
  write(indexes: readonly NamedIndex[]): boolean {
    const { all, control, tables } = this;
    if (indexes.length > INDEXES_MAX) refuse(`ERR a server is limited to ${INDEXES_MAX} indexes`);
    const encoded = encodeIndexes(indexes);
    if (encoded === encodeIndexes(all)) return false;
    if (encoded.length > INDEX_CATALOG_BYTES_MAX)
      refuse(`ERR the definitions of indexes are limited to ${INDEX_CATALOG_BYTES_MAX} bytes`);
    const ids = new Map(all.map(({ definition, id }) => [JSON.stringify(definition.words), id]));
    let serial = this.serial + 1;
    const stored = indexes.map(
      ({ aliases, definition: { words } }): Stored => ({
        id: ids.get(JSON.stringify(words)) ?? ++serial,
        words,
        aliases,
      }),
    );
    const text = latin1Bytes(JSON.stringify(stored));
    const name = rangeOf(latin1Bytes("all"));
    let isWritten = true;
    tables.lock();
    const p = tables.find(SIDE_INDEXES, name);
    if (indexes.length === 0) tables.remove(SIDE_INDEXES, p);
    else
      isWritten =
        p === 0 ? tables.addText(SIDE_INDEXES, name, 0, text) : tables.changeText(p, text);
    if (isWritten) Atomics.store(control, H_INDEXES, serial);
    tables.unlock();
    return isWritten || refuse(OOM);
  }
}
