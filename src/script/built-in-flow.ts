/** What the standard library does with the tables and functions that it gets. */
import { Cell, type Flow, LIBRARIES, Table, Unfollowed } from "./value-flow.ts";

/** `rest` has every argument after the fixed ones. */
export type Arguments = { readonly fixed: readonly Cell[]; readonly rest: Cell };

type Caller = {
  /** Stands for all tables that the server or the standard library makes. */
  readonly made: Table;
  call(callee: Cell, given: Arguments, into: Cell): void;
  /** Calls `change` for each of these tables, since the program changes it. */
  change(tables: Cell, change: (table: Table) => void): void;
};

/** These keep no argument, change none and call none, as long as no metatable has a function. */
const HARMLESS = new RegExp(
  "^(?:(?:bit|cjson|cmsgpack|math|os|redis|server|string|struct)\\..*|table\\.(?:concat|getn|maxn)" +
    "|collectgarbage|gcinfo|rawequal|tonumber|tostring|type|_VERSION)$",
);
const FOLLOWED = /^(?:assert|error|i?pairs|next|x?pcall|raw[gs]et|select|setmetatable|unpack)$/;

/** False for a global that could lead anywhere, such as `_G`, `coroutine` or `loadstring`. */
export function isBuiltIn(name: string): boolean {
  return LIBRARIES.has(name) || HARMLESS.test(name) || FOLLOWED.test(name);
}

const after = ({ fixed, rest }: Arguments, count: number): Arguments => ({
  fixed: fixed.slice(count),
  rest,
});

export class BuiltIns {
  readonly made: Table;
  /** The callbacks of `register_function`. */
  readonly registered: Cell = new Cell();
  readonly #thrown: Cell = new Cell();
  readonly #flow: Flow;
  readonly #caller: Caller;

  constructor(flow: Flow, caller: Caller) {
    this.#flow = flow;
    this.#caller = caller;
    this.made = caller.made;
    // Such a table has others of its kind in it, and the error of a command is one.
    for (const cell of [this.made.others, this.made.all, this.#thrown]) flow.add(cell, this.made);
  }

  call(path: string, given: Arguments, into: Cell): void {
    const flow = this.#flow;
    const [first = given.rest, second = given.rest, third = given.rest] = given.fixed;
    switch (path) {
      case "redis.register_function":
      case "server.register_function":
        flow.pour(second, this.registered);
        flow.read(first, null, this.registered);
        break;
      case "pairs":
      case "ipairs":
        flow.add(into, "next");
        flow.pour(first, into);
        break;
      case "next":
      case "rawget":
      case "unpack":
        flow.read(first, null, into);
        break;
      case "select":
        flow.pour(this.#allOf(given), into);
        break;
      case "assert":
        flow.pour(second, this.#thrown);
        flow.pour(this.#allOf(given), into);
        break;
      case "error":
        flow.pour(first, this.#thrown);
        break;
      case "pcall":
        flow.pour(this.#thrown, into);
        this.#caller.call(first, after(given, 1), into);
        break;
      case "xpcall":
        flow.pour(this.#thrown, into);
        this.#caller.call(first, after(given, 2), into);
        this.#caller.call(second, { fixed: [], rest: this.#thrown }, into);
        break;
      case "string.gsub":
        // The callback gets strings, and only a string or a number may come of it.
        this.#caller.call(third, { fixed: [], rest: new Cell() }, new Cell());
        break;
      default:
        if (HARMLESS.test(path)) flow.add(into, this.made);
        else this.#callChanger(path, given, into);
    }
  }

  #callChanger(path: string, given: Arguments, into: Cell): void {
    const flow = this.#flow;
    const [tables = given.rest, second = given.rest] = given.fixed;
    let change: (table: Table) => void = () => {};
    if (path === "table.insert" || path === "rawset") {
      const values = this.#allOf(after(given, 1));
      change = (table) => flow.store(table, null, values);
      if (path === "rawset") flow.pour(tables, into);
    } else if (path === "table.remove") {
      flow.read(tables, null, into);
    } else if (path === "table.sort") {
      const elements = new Cell();
      flow.read(tables, null, elements);
      this.#caller.call(second, { fixed: [], rest: elements }, new Cell());
    } else if (path === "setmetatable") {
      const parents = this.#parentsIn(second);
      change = (table) => flow.pour(parents, table.parents);
      flow.pour(tables, into);
    } else {
      throw new Unfollowed();
    }
    this.#caller.change(tables, change);
  }

  /** Only a metatable whose `__index` is a table is followed. */
  #parentsIn(metatables: Cell): Cell {
    const flow = this.#flow;
    const parents = new Cell();
    flow.each(metatables, (meta) => {
      if (!(meta instanceof Table)) return;
      flow.pour(flow.field(meta, "__index"), parents);
      flow.each(meta.handlers, () => {
        throw new Unfollowed();
      });
    });
    flow.each(parents, (parent) => {
      if (!(parent instanceof Table)) throw new Unfollowed();
    });
    return parents;
  }

  #allOf({ fixed, rest }: Arguments): Cell {
    const all = new Cell();
    for (const one of [...fixed, rest]) this.#flow.pour(one, all);
    return all;
  }
}
