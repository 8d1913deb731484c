/**
 * A graph of where a program's tables and functions may flow, regardless of the order of its
 * statements. Strings and numbers are not followed. All work goes through one queue, so that
 * neither a deep expression nor a long chain of assignments uses the stack.
 */
import type { FunctionBody } from "../lua/syntax.ts";

/** The program does something that is not followed, or following it takes too long. */
export class Unfollowed extends Error {}

/** Stands for all tables that one constructor makes. */
export class Table {
  /** Made while the library loads. */
  readonly isKept: boolean;
  /** The values under each constant name. */
  readonly fields: Map<string, Cell> = new Map();
  /** The values under other keys, and the keys themselves. */
  readonly others: Cell = new Cell();
  readonly all: Cell = new Cell();
  /** The tables that its metatables name in `__index`. */
  readonly parents: Cell = new Cell();
  /** What it would contribute as a metatable, apart from `__index`. */
  readonly handlers: Cell = new Cell();

  constructor(isKept: boolean) {
    this.isKept = isKept;
  }
}

/** A string is the path of a global, such as "table" or "table.insert". */
export type Value = Table | FunctionBody | string;

/** The values that a variable, a field or an expression may have. */
export class Cell {
  readonly values: Set<Value> = new Set();
  readonly readers: ((value: Value) => void)[] = [];
}

/** Bounds the time that a load spends here, since the work can grow with the cube of the text. */
const STEPS_MAX = 1_000_000;

export class Flow {
  readonly #due: (() => void)[] = [];
  #steps = 0;

  later(step: () => void): void {
    if (++this.#steps > STEPS_MAX) throw new Unfollowed();
    this.#due.push(step);
  }

  /** Runs until no cell gains a value. */
  settle(): void {
    for (let step = this.#due.pop(); step !== undefined; step = this.#due.pop()) step();
  }

  add(cell: Cell, value: Value): void {
    if (cell.values.has(value)) return;
    cell.values.add(value);
    for (const reader of cell.readers) this.later(() => reader(value));
  }

  /** Calls `reader` once for each value that the cell has or gains. */
  each(cell: Cell, reader: (value: Value) => void): void {
    cell.readers.push(reader);
    for (const value of cell.values) this.later(() => reader(value));
  }

  pour(from: Cell, into: Cell): void {
    this.each(from, (value) => this.add(into, value));
  }

  /** `name` is null for a key that is no constant string. */
  store(table: Table, name: string | null, from: Cell): void {
    this.pour(from, name === null ? table.others : this.field(table, name));
    this.pour(from, table.all);
    if (name === null || (name.startsWith("__") && name !== "__index"))
      this.pour(from, table.handlers);
  }

  field(table: Table, name: string): Cell {
    return table.fields.getOrInsertComputed(name, () => new Cell());
  }

  /** Reads a key of the tables in `from`, also through their metatables. */
  read(from: Cell, name: string | null, into: Cell): void {
    const sources = new Cell();
    this.pour(from, sources);
    this.each(sources, (source) => {
      if (typeof source === "string") this.#readGlobal(source, name, into);
      if (!(source instanceof Table)) return;
      this.pour(source.parents, sources);
      this.pour(name === null ? source.all : source.others, into);
      if (name !== null) this.pour(this.field(source, name), into);
    });
  }

  /** Only the fields of the standard library's tables are followed: it has no deeper ones. */
  #readGlobal(path: string, name: string | null, into: Cell): void {
    if (!LIBRARIES.has(path)) return;
    if (name === null) throw new Unfollowed();
    this.add(into, `${path}.${name}`);
  }
}

export const LIBRARIES: ReadonlySet<string> = new Set(
  "bit cjson cmsgpack math os redis server string struct table".split(" "),
);
