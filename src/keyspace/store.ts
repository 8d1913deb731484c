/**
 * One thread's view of a store: its context and its databases. Each thread has its own Store, over
 * the same shared memory.
 */

import { StoreContext, type StoreOptions } from "./context.ts";
import { Database, type ValueType } from "./database.ts";
import { KeptValues } from "./snapshot/kept-values.ts";
import { MODULE_TYPES_FIRST } from "./values/module-value.ts";

export class Store extends StoreContext {
  declare kept: KeptValues;
  readonly databases: Database[] = [];

  constructor(options: StoreOptions & { types: readonly ValueType[] }) {
    super(options);
    const { databases } = this;
    const types = Array.from<ValueType>({ length: MODULE_TYPES_FIRST });
    types.push(...options.types.filter(({ versions }) => versions !== undefined));
    for (const type of options.types) for (const kind of type.kinds) types[kind] = type;
    for (let i = 0; i < options.databases; i++)
      databases.push(new Database(this, i, databases, types));
    this.kept = new KeptValues(this, databases);
  }

  /** Drops the views that are kept for speed, so that a dropped chunk can be collected. */
  forgetViews(): void {
    this.table.forgetViews();
    this.elements.forgetViews();
    this.interest.forgetViews();
    this.kept.forgetViews();
    this.tracker?.forgetViews();
    this.indexes?.forgetViews();
    for (const db of this.databases) db.tables.forgetViews();
  }
}
