/**
 * Hashes and JSON documents as an index reads them. This runs in the middle of other commands, so
 * it must not disturb the field that a hash command has found last.
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { latin1 } from "../../base/bytes.ts";
import { orReason } from "../../base/refuse.ts";
import { findMatches, type JsonDocument, wholeText } from "../../json/document.ts";
import {
  childrenAt,
  firstChild,
  NONE,
  numberAt,
  stringAt,
  textAt,
  typeAt,
  valueAt,
  valueEnd,
} from "../../json/read.ts";
import { WorkBudget } from "../../json/work-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { INDEXED_BYTES_MAX } from "../../limits.ts";
import type { Locator } from "../../search/definitions/definition.ts";
import type { IndexMemory } from "../../search/index/index-memory.ts";
import type { ContentReader } from "../../search/index/indexes.ts";
import { Allowance, Matches, type Row, type Value } from "../../search/row-values.ts";
import type { Content, Raw } from "../../search/text/analysis.ts";
import { refuse } from "../../search/word-reader.ts";
import { HASH } from "../../structures/record.ts";
import { liveLength } from "../hash/field-expiry.ts";
import { eachField, fieldLength, fieldTime, isHash, nameText, valueText } from "../hash/value.ts";
import { isJson, storedDocument } from "../json/value.ts";

export const readContent: ContentReader = (db, memory, p, wantsJson, nowMs) => {
  if (wantsJson) return isJson(db, p) ? new JsonContent(storedDocument(db, p)) : null;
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

function scalarAt(doc: ByteRange, at: number): Raw {
  const type = typeAt(doc, at);
  if (type === "string") return stringAt(doc, at);
  if (type === "integer" || type === "number") return numberAt(doc, at);
  if (type === "boolean") return textAt(doc, at) === "true";
  return type === "null" ? null : undefined;
}

function shownAt(doc: ByteRange, at: number, allowance: Allowance): string | number | null {
  const whole = textOf(valueAt(doc, at), allowance);
  const value = scalarAt(doc, at);
  if (typeof value === "number" || typeof value === "boolean") return Number(value);
  return typeof value === "string" || value === null ? value : whole;
}

/** Reads only the parts of a large document that a field's path touches. */
class JsonContent implements Content {
  private readonly document: JsonDocument;

  constructor(document: JsonDocument) {
    this.document = document;
  }

  private find({ path }: Locator): ReturnType<typeof findMatches> | string {
    return orReason(() => findMatches(this.document, path!, new WorkBudget()));
  }

  values(locator: Locator): readonly Raw[] {
    const found = this.find(locator);
    if (typeof found === "string") return [undefined];
    let most = 0;
    for (const { doc, matches } of found) most += matches.length * (doc.end - doc.start);
    let bytes = 0;
    const values: Raw[] = [];
    for (const { doc, matches } of found) {
      for (const at of matches) {
        if (most > INDEXED_BYTES_MAX && (bytes += valueEnd(doc, at) - at) > INDEXED_BYTES_MAX)
          return [undefined];
        values.push(
          typeAt(doc, at) === "array"
            ? childrenAt(doc, at).map((child) => scalarAt(doc, child))
            : scalarAt(doc, at),
        );
      }
    }
    return values;
  }

  shown(locator: Locator, asArray: boolean): Value | undefined {
    const found = this.find(locator);
    if (typeof found === "string") refuse(found);
    const head = found.find(({ matches }) => matches.length > 0);
    if (head === undefined) return undefined;
    const allowance = new Allowance();
    const { doc } = head;
    const at = head.matches[0]!;
    if (!asArray) return shownAt(doc, at, allowance);
    const first = typeAt(doc, at) === "array" ? firstChild(doc, at) : at;
    if (first === NONE) return undefined;
    const texts = found.flatMap((part) =>
      part.matches.map((match) => textOf(valueAt(part.doc, match), allowance)),
    );
    return new Matches(shownAt(doc, first, allowance), `[${texts.join(",")}]`);
  }

  showAll(into: Row, asArray: boolean): void {
    const text = textOf(wholeText(this.document), new Allowance());
    into.set("$", asArray ? `[${text}]` : text);
  }
}
