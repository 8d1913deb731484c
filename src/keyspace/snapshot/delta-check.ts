/**
 * In checked mode, proves that a delta yields its value as it was, and so that the value's type has
 * reported every change. When a section begins, its sum gets a hash of each element or block. Each
 * is hashed again when it is kept or written, and taken off the sum, which must end at zero.
 */
import { assert } from "../../base/assert.ts";
import { crc64 } from "../../rdb/crc64.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import type { Database, ValueType } from "../database.ts";
import { setValueWord, V_TABLE, valueWord } from "../values/large-value.ts";

/** The word of a section that holds its sum. Only checked heaps have it. */
export const SUM = 10;

export class DeltaCheck {
  private readonly db: Database;
  private readonly writer: RdbWriter = Object.assign(new RdbWriter(), { isCompressing: false });

  constructor(db: Database) {
    this.db = db;
  }

  /** Takes the arguments of `Defer`. */
  begin(
    type: ValueType,
    section: number,
    [owner, form, first, end]: readonly [number, number, number, number],
  ): void {
    const { heap, elements } = this.db.store;
    if (type.saveElement === undefined) {
      this.add(section, this.hashOfRange(type, owner, form, first, end));
      return;
    }
    eachRecord(elements.table, valueWord(heap, owner, V_TABLE), (element) => {
      if (elements.table.hashOf(element) >>> 0 >= first)
        this.add(section, this.hashOfElement(type, element, form));
    });
  }

  savedElement(type: ValueType, section: number, element: number, form: number): void {
    this.add(section, -this.hashOfElement(type, element, form));
  }

  savedRange(
    type: ValueType,
    section: number,
    [owner, form, first, end]: readonly [number, number, number, number],
  ): void {
    this.add(section, -this.hashOfRange(type, owner, form, first, end));
  }

  end(section: number): void {
    const sum = valueWord(this.db.store.heap, section, SUM);
    assert(sum === 0, "a value has changed without a report to its delta");
  }

  private add(section: number, hash: number): void {
    const { heap } = this.db.store;
    setValueWord(heap, section, SUM, (valueWord(heap, section, SUM) + hash) | 0);
  }

  private hashOfElement(type: ValueType, element: number, form: number): number {
    type.saveElement!(this.db, element, form, this.writer);
    return this.takeHash();
  }

  private hashOfRange(
    type: ValueType,
    owner: number,
    form: number,
    first: number,
    end: number,
  ): number {
    let sum = 0;
    for (let at = first; at < end; sum = (sum + this.takeHash()) | 0)
      at = type.saveRange!(this.db, owner, form, at, at + 1, this.writer);
    return sum;
  }

  private takeHash(): number {
    const { writer } = this;
    const sum = { hi: 0, lo: 0 };
    crc64(writer.bytes, 0, writer.length, sum);
    writer.skip();
    return sum.lo | 0;
  }
}
