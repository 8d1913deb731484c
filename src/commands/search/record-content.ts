/**
 * Hashes and JSON documents as an index reads them. This runs in the middle of other commands, so
 * it must not disturb the field that a hash command has found last.
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { latin1 } from "../../base/bytes.ts";
import {
  childrenAt,
  firstChild,
  NONE,
  numberAt,
  stringAt,
  textAt,
  typeAt,
  valueEnd,
} from "../../json/read.ts";
import { select } from "../../json/select.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TABLE, valueWord } from "../../keyspace/large-value.ts";
import { INDEXED_BYTES_MAX } from "../../limits.ts";
import type { Content, Raw } from "../../search/analysis.ts";
import type { Locator } from "../../search/definition.ts";
import type { IndexMemory } from "../../search/index-memory.ts";
import type { ContentReader } from "../../search/indexes.ts";
import { Allowance, Matches, type Row, type Value } from "../../search/row-values.ts";
import { refuse } from "../../search/word-reader.ts";
import { HASH } from "../../structures/record.ts";
import { liveLength } from "../hash/field-expiry.ts";
import { eachField, fieldLength, fieldTime, isHash, nameText, valueText } from "../hash/value.ts";
import { documentOf, isJson } from "../json/value.ts";

export const readContent: ContentReader = (db, memory, p, wantsJson, nowMs) => {
  if (wantsJson) return isJson(db, p) ? new JsonContent(documentOf(db, p)) : null;
  const exists = isHash(db, p) && (nowMs === 0 || liveLength(db, p) > 0);
  return exists ? new HashContent(db, memory, p, nowMs) : null;
};

function textOf({ end, source, start }: ByteRange, allowance?: Allowance): string {
  allowance?.takeBytes(end - start + 32);
  return latin1(source, start, end);
}

class HashContent implements Content {
  private readonly db: Database;
  private readonly memory: IndexMemory;
  private readonly p: number;
  private readonly nowMs: number;

  constructor(db: Database, memory: IndexMemory, p: number, nowMs: number) {
    this.db = db;
    this.memory = memory;
    this.p = p;
    this.nowMs = nowMs;
  }

  private isLive(field: number): boolean {
    return this.nowMs === 0 || (fieldTime(this.db, this.p, field) || Infinity) >= this.nowMs;
  }

  private find({ identifier }: Locator): number {
    const { db, memory, p } = this;
    let found = 0;
    if (db.kindOf(p) === HASH)
      found = memory.find(valueWord(memory.heap, db.blockOf(p), V_TABLE), identifier);
    else {
      eachField(db, p, (field) => {
        if (found !== 0) return;
        const name = nameText(db, p, field);
        if (name.end - name.start === identifier.length && textOf(name) === identifier)
          found = field;
      });
    }
    return found !== 0 && this.isLive(found) ? found : 0;
  }

  values(locator: Locator): readonly Raw[] {
    const { db, p } = this;
    const field = this.find(locator);
    if (field === 0) return [];
    return [
      fieldLength(db, p, field) > INDEXED_BYTES_MAX ? undefined : textOf(valueText(db, p, field)),
    ];
  }

  shown(locator: Locator): Value | undefined {
    const field = this.find(locator);
    return field === 0 ? undefined : textOf(valueText(this.db, this.p, field), new Allowance());
  }

  showAll(into: Row): void {
    const { db, p } = this;
    const allowance = new Allowance();
    eachField(db, p, (field) => {
      if (!this.isLive(field)) return;
      const name = textOf(nameText(db, p, field), allowance);
      const text = textOf(valueText(db, p, field), allowance);
      // A number that a pipeline has asked for stays one, or it would be sorted as text.
      if (typeof into.get(name) !== "number") into.set(name, text);
    });
  }
}

class JsonContent implements Content {
  private readonly document: ByteRange;

  constructor({ end, source, start }: ByteRange) {
    this.document = { source, start, end };
  }

  values({ path }: Locator): readonly Raw[] {
    const { document } = this;
    const matches = select(path!, document);
    if (typeof matches === "string") return [undefined];
    let bytes = 0;
    if (matches.length * (document.end - document.start) > INDEXED_BYTES_MAX) {
      for (const at of matches)
        if ((bytes += valueEnd(document, at) - at) > INDEXED_BYTES_MAX) return [undefined];
    }
    return matches.map((at) =>
      typeAt(document, at) === "array"
        ? childrenAt(document, at).map((child) => this.scalar(child))
        : this.scalar(at),
    );
  }

  private scalar(at: number): Raw {
    const { document } = this;
    const type = typeAt(document, at);
    if (type === "string") return stringAt(document, at);
    if (type === "integer" || type === "number") return numberAt(document, at);
    if (type === "boolean") return textAt(document, at) === "true";
    return type === "null" ? null : undefined;
  }

  shown({ path }: Locator, asArray: boolean): Value | undefined {
    const { document } = this;
    const matches = select(path!, document);
    if (typeof matches === "string") refuse(matches);
    if (matches.length === 0) return undefined;
    const allowance = new Allowance();
    const text = (start: number): string =>
      textOf({ source: document.source, start, end: valueEnd(document, start) }, allowance);
    const [at] = matches as [number];
    if (!asArray) return this.valueAt(at, text);
    const first = typeAt(document, at) === "array" ? firstChild(document, at) : at;
    if (first === NONE) return undefined;
    return new Matches(this.valueAt(first, text), `[${matches.map(text).join(",")}]`);
  }

  private valueAt(at: number, text: (at: number) => string): string | number | null {
    const whole = text(at);
    const value = this.scalar(at);
    if (typeof value === "number" || typeof value === "boolean") return Number(value);
    return typeof value === "string" || value === null ? value : whole;
  }

  showAll(into: Row, asArray: boolean): void {
    const text = textOf(this.document, new Allowance());
    into.set("$", asArray ? `[${text}]` : text);
  }
}
