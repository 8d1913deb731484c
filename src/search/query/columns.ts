/** What RETURN, LOAD and SORTBY read from a document. */
import { INDEX_FIELDS_MAX } from "../../limits.ts";
import { type Definition, type Field, fieldNamed, locatorOf } from "../definitions/definition.ts";
import type { Document } from "../index/document.ts";
import { Allowance, type Row, type Value } from "../row-values.ts";
import { hasColumn } from "../text/analysis.ts";
import { sortingForm } from "../text/terms.ts";
import { WordReader } from "../word-reader.ts";
import type { Probe, Query } from "./query-tree.ts";

/** Undefined if the document has no such value. */
export type Reading = (document: Document, score: number) => Value | undefined;
export type Renaming = { readonly source: string; readonly name: string };

/** Reads "count name [AS alias] ...". */
export function readRenamings(outer: WordReader, option: string): Renaming[] {
  const reader = new WordReader(outer.list(option, 3 * INDEX_FIELDS_MAX));
  const renamings: Renaming[] = [];
  while (reader.hasMore) {
    const written = reader.text(option);
    const source = option === "LOAD" ? withoutAt(written) : written;
    renamings.push({ source, name: reader.take("AS") ? reader.text("AS") : source });
  }
  return renamings;
}

export function withoutAt(name: string): string {
  return name.startsWith("@") ? name.slice(1) : name;
}

function distanceReading(probe: Probe): Reading {
  return (document) => {
    const distance = document.distance(probe);
    return distance <= probe.radius ? distance : undefined;
  };
}

/** Takes a field's value from the index, and leaves what is not there to `fromContent`. */
function columnReading(
  field: Field,
  fromContent: Reading,
  shown = (text: string) => text,
): Reading {
  if (!hasColumn(field)) return fromContent;
  return (document, score) => {
    const column = document.column(field);
    if (column === null) return fromContent(document, score);
    if (column !== undefined) return shown(column);
    return field.type === "NUMERIC" ? document.numbers(field)[0] : undefined;
  };
}

function isSortedFolded({ flags }: Field): boolean {
  return flags.has("SORTABLE") && !flags.has("UNF");
}

/** A field's first value; of a SORTABLE text in lower case, as Redis keeps it. */
function firstValueReading(field: Field): Reading {
  const { type } = field;
  const isFolded = isSortedFolded(field);
  const shown = (text: string): string => (isFolded ? sortingForm(text) : text);
  const fromContent: Reading = (document) => {
    const number = type === "NUMERIC" ? document.numbers(field)[0] : undefined;
    if (number !== undefined) return number;
    const value = document.content.values(field).flat()[0];
    if (typeof value === "string") return shown(value);
    return typeof value === "number" || typeof value === "boolean" ? Number(value) : undefined;
  };
  return columnReading(field, fromContent, shown);
}

export class Columns {
  /** By the name in the reply. */
  readonly readings: Map<string, Reading> = new Map();
  hasAll = false;
  readonly definition: Definition;
  private readonly query: Query;
  private readonly asArrays: boolean;
  private readonly added: Set<string> = new Set();
  /** The readings, from the first `load` on. */
  private listed: { name: string; read: Reading }[] | null = null;

  constructor(definition: Definition, query: Query, dialect: number) {
    this.definition = definition;
    this.query = query;
    this.asArrays = dialect >= 3;
  }

  /** Of a distance or a field of the schema; else null. */
  sortKey(name: string): Reading | null {
    const field = fieldNamed(this.definition, name);
    const distance = this.distance(name);
    if (distance !== null || field === undefined) return distance;
    const isLoaded = this.definition.isJson && !field.flags.has("SORTABLE");
    return isLoaded ? this.stored(name) : firstValueReading(field);
  }

  /** Like `sortKey`, for a pipeline. In dialects 3 and 4 it shows all of several values. */
  property(name: string): Reading | null {
    const field = fieldNamed(this.definition, name);
    const first = this.sortKey(name);
    if (!this.asArrays || !this.definition.isJson || !field?.flags.has("SORTABLE")) return first;
    const all = this.distance(name) ?? this.stored(name);
    return (document, score) => {
      const values = document.content.values(field);
      return (values.length > 1 || Array.isArray(values[0]) ? all : first!)(document, score);
    };
  }

  /** Shows the key of FT.SEARCH's SORTBY, unless `hasAll` shows it under that name already. */
  addSortKey(name: string): void {
    const field = fieldNamed(this.definition, name);
    if (this.definition.isJson || field?.identifier !== name)
      this.readings.set(name, this.sortKey(name)!);
  }

  /** The field whose tree of numbers has the order of `sortKey`, if there is one. */
  orderedField(name: string): Field | null {
    const field = fieldNamed(this.definition, name);
    if (field?.type !== "NUMERIC" || !hasColumn(field) || this.distance(name) !== null) return null;
    return this.definition.isJson && !field.flags.has("SORTABLE") ? null : field;
  }

  /** Orders a document's `sortKey` against a text without reading it, or gives 0. */
  quickOrder(name: string): (document: Document, text: string) => number {
    const field = fieldNamed(this.definition, name);
    if (field === undefined || !hasColumn(field) || this.distance(name) !== null) return () => 0;
    if (this.definition.isJson && !field.flags.has("SORTABLE")) return () => 0;
    const isFolded = isSortedFolded(field);
    return (document, text) => document.compareColumn(field, text, isFolded);
  }

  private distance(name: string): Reading | null {
    const probe = this.query.probes.find(({ alias }) => alias === name);
    return probe === undefined ? null : distanceReading(probe);
  }

  addDistances(): void {
    for (const { alias } of this.query.probes)
      if (alias !== "") this.add({ source: alias, name: alias });
  }

  /** Of several columns with one name, the first counts. */
  add({ name, source }: Renaming): void {
    if (this.added.has(name)) return;
    this.added.add(name);
    const score = source === "__score" ? this.readings.get(source) : undefined;
    this.readings.set(name, score ?? this.distance(source) ?? this.stored(source));
  }

  private stored(source: string): Reading {
    const { asArrays, definition } = this;
    if (source === "__key") return ({ key }) => key;
    const field = fieldNamed(definition, source);
    if (field === undefined && definition.isJson && !source.startsWith("$")) return () => undefined;
    const locator = field ?? locatorOf(definition, source);
    if (field?.type === "NUMERIC" && !definition.isJson) return firstValueReading(field);
    const fromContent: Reading = ({ content }) => content.shown(locator, asArrays);
    const isPlain = field !== undefined && !(asArrays && definition.isJson);
    return isPlain ? columnReading(field, fromContent) : fromContent;
  }

  private list(): { name: string; read: Reading }[] {
    return [...this.readings].map(([name, read]) => ({ name, read }));
  }

  /** `spare` is an earlier row of these columns, which it may fill again. */
  load(document: Document, score: number, spare?: Row): Row {
    const row: Row = spare === undefined || this.hasAll ? new Map() : spare;
    const allowance = new Allowance();
    for (const { name, read } of (this.listed ??= this.list())) {
      const value = read(document, score);
      if (value !== undefined) row.set(name, allowance.take(value));
      else row.delete(name);
    }
    if (!this.hasAll) return row;
    document.content.showAll(row, this.asArrays);
    const { languageField, payloadField, scoreField } = this.definition;
    for (const hidden of [languageField, payloadField, scoreField])
      if (hidden && !this.readings.has(hidden.identifier)) row.delete(hidden.identifier);
    return row;
  }
}
