/**
 * Libraries of functions: their texts are shared by all threads, in the side shard; each thread
 * compiles them for itself when `H_LIBRARIES` says that there are others. Whoever changes them has
 * all shards locked, so that changes come one after another, in the journal too.
 */

import { latin1, latin1Bytes } from "../base/bytes.ts";
import { countSince } from "../base/wrapping.ts";
import type { FunctionsHost, LibraryCounts } from "../commands/core/hosts/scripting.ts";
import {
  rangeOf,
  SIDE_DELETED_LIBRARIES,
  SIDE_LIBRARIES,
  type SideTables,
} from "../keyspace/tables/side-table.ts";
import { H_FORMER_FUNCTIONS, H_FORMER_LIBRARIES, H_LIBRARIES } from "../memory/layout.ts";
import { dataErrorAbout } from "../protocol/data-errors.ts";
import { OOM } from "../protocol/errors.ts";
import type { ThreadContext } from "../server/context.ts";
import type { Library, LibraryFunction, Registration } from "./registration.ts";
import { KEY_LOCKING } from "./shebang.ts";

const libraryExists = dataErrorAbout("ERR Library ", " already exists");
const functionExists = dataErrorAbout("ERR Function ", " already exists");

/** Bounds the names that are kept for clients that send a deletion to one shard owner only. */
const DELETED_MAX = 1024;
const NO_TEXT = new Uint8Array(0);

/** Null, or an error with its code. */
type Outcome = string | null;

type Found = { readonly library: string; readonly one: LibraryFunction };

export class Libraries implements FunctionsHost {
  private readonly control: Int32Array;
  private readonly tables: SideTables;
  private readonly registration: () => Registration;
  private readonly known: Map<string, Library> = new Map();
  /** By name in lower case. */
  private readonly functions: Map<string, Found> = new Map();
  /** `H_LIBRARIES` when they were looked at last. No count equals the first value. */
  private seen: number = Number.NaN;
  /** Calls of `beginChanges` that have not ended. */
  private depth = 0;

  /** What registers functions is made when it is needed. */
  constructor(context: ThreadContext, tables: SideTables, registration: () => Registration) {
    this.control = context.store.control;
    this.tables = tables;
    this.registration = registration;
  }

  /** The libraries as of now. */
  all(): ReadonlyMap<string, Library> {
    if (this.control[H_LIBRARIES] !== this.seen) this.refresh();
    return this.known;
  }

  libraries(): readonly Library[] {
    return [...this.all().values()];
  }

  counts(): LibraryCounts {
    const { control, tables } = this;
    for (;;) {
      const own = { libraries: this.all().size, functions: this.functions.size };
      tables.lock();
      const libraries = control[H_FORMER_LIBRARIES]! - 1;
      const functions = control[H_FORMER_FUNCTIONS]!;
      const isCurrent = control[H_LIBRARIES] === this.seen;
      tables.unlock();
      if (libraries >= 0 && this.depth === 0) return { libraries, functions };
      if (isCurrent) return own;
    }
  }

  beginChanges(): void {
    if (this.depth++ === 0) this.setFormer(this.all().size + 1, this.functions.size);
  }

  endChanges(): void {
    if (--this.depth === 0) this.setFormer(0, 0);
  }

  private setFormer(libraries: number, functions: number): void {
    this.tables.lock();
    this.control[H_FORMER_LIBRARIES] = libraries;
    this.control[H_FORMER_FUNCTIONS] = functions;
    this.tables.unlock();
  }

  /** The function with this name, in any letter case. */
  find(name: string): LibraryFunction | undefined {
    this.all();
    return this.functions.get(name.toLowerCase())?.one;
  }

  private refresh(): void {
    const { known, tables } = this;
    /** Null for a library that has not been loaded again since the last refresh. */
    const texts = new Map<string, string | null>();
    const before = this.seen;
    tables.lock();
    this.seen = this.control[H_LIBRARIES]!;
    tables.each(SIDE_LIBRARIES, (p, { source, start, end }) => {
      const name = latin1(source, start, end);
      const isKnown =
        known.has(name) &&
        countSince(tables.numberOf(p), this.seen) > countSince(before, this.seen);
      const bytes = isKnown ? null : tables.textOf(p);
      texts.set(name, bytes && latin1(bytes, 0, bytes.length));
    });
    tables.unlock();
    for (const name of known.keys()) if (!texts.has(name)) this.forget(name);
    for (const [name, text] of texts) {
      if (text === null) continue;
      this.remember(this.registration().compile(name, text.slice(text.indexOf("\n")), text));
    }
  }

  private remember(library: Library): void {
    this.forget(library.name);
    this.known.set(library.name, library);
    for (const one of library.functions) {
      this.functions.set(one.name.toLowerCase(), { library: library.name, one });
    }
  }

  private forget(library: string): void {
    for (const { name } of this.known.get(library)?.functions ?? []) {
      // The function may have moved to a library that was remembered first.
      const key = name.toLowerCase();
      if (this.functions.get(key)?.library === library) this.functions.delete(key);
    }
    this.known.delete(library);
  }

  /** Adds a library. Its name, or the error. */
  load(
    text: string,
    replaces: boolean,
    isRedisOnly = false,
  ): { readonly name: string } | { readonly error: string } {
    const read = this.read(text);
    if ("error" in read) return read;
    if (isRedisOnly && read.functions.some(({ flags }) => flags.has(KEY_LOCKING)))
      return { error: "ERR Error registering functions: ERR unknown flag given" };
    if (!replaces && this.all().has(read.name)) {
      return { error: libraryExists(`'${read.name}'`) };
    }
    const problem = this.problemOf([read], true) ?? this.put([read]);
    return problem === null ? { name: read.name } : { error: problem };
  }

  /** Adds several libraries, or none. */
  restore(texts: readonly string[], replaces: boolean, isOnly: boolean): Outcome {
    const libraries: Library[] = [];
    const names = new Set<string>();
    for (const text of texts) {
      const read = this.read(text);
      if ("error" in read) return read.error;
      if (names.has(read.name)) return libraryExists(read.name);
      names.add(read.name);
      libraries.push(read);
    }
    const before = isOnly ? [...this.all().keys()] : [];
    this.beginChanges();
    const problem = this.problemOf(libraries, replaces, isOnly) ?? this.put(libraries);
    if (problem === null) for (const name of before) if (!names.has(name)) this.delete(name);
    this.endChanges();
    return problem;
  }

  private read(text: string): Library | { readonly error: string } {
    const read = this.registration().read(text);
    if ("error" in read) return { error: `ERR ${read.error}` };
    return read.functions.length === 0 ? { error: "ERR No functions registered" } : read;
  }

  /** Why these cannot be added to what is there, or with `isOnly` take its place. */
  private problemOf(libraries: readonly Library[], replaces: boolean, isOnly = false): Outcome {
    const known = this.all();
    const names = new Set(libraries.map(({ name }) => name));
    const taken = new Set<string>();
    if (!isOnly) {
      for (const name of names) {
        if (known.has(name) && !replaces) return libraryExists(name);
      }
    }
    for (const { functions } of libraries) {
      for (const { name } of functions) {
        const key = name.toLowerCase();
        const owner = isOnly ? undefined : this.functions.get(key)?.library;
        if (taken.has(key) || (owner !== undefined && !names.has(owner))) {
          return functionExists(name);
        }
        taken.add(key);
      }
    }
    return null;
  }

  /** When memory is out, what was put before is there, and the rest as it was. */
  private put(libraries: readonly Library[]): Outcome {
    const { tables } = this;
    let isDone = true;
    tables.lock();
    for (const { name, text } of libraries) {
      const key = rangeOf(latin1Bytes(name));
      const bytes = latin1Bytes(text);
      const p = tables.find(SIDE_LIBRARIES, key);
      isDone &&=
        p === 0 ? tables.addText(SIDE_LIBRARIES, key, 0, bytes) : tables.changeText(p, bytes);
      // Even with the same text, other threads must start its variables anew.
      if (isDone) tables.setNumber(tables.find(SIDE_LIBRARIES, key), this.control[H_LIBRARIES]!);
    }
    this.changed(isDone);
    tables.unlock();
    if (isDone) for (const library of libraries) this.remember(library);
    return isDone ? null : OOM;
  }

  /** Holding the side lock. With `isApplied`, the caller updates `known`, which spares a refresh. */
  private changed(isApplied: boolean): void {
    const before = Atomics.add(this.control, H_LIBRARIES, 1);
    if (isApplied && before === this.seen) this.seen = (before + 1) | 0;
  }

  /** False if there is none. */
  delete(name: string): boolean {
    const { tables } = this;
    tables.lock();
    const p = tables.find(SIDE_LIBRARIES, rangeOf(latin1Bytes(name)));
    if (p !== 0) {
      tables.remove(SIDE_LIBRARIES, p);
      this.changed(true);
      this.forget(name);
    }
    tables.unlock();
    return p !== 0;
  }

  deleteAsOwner(name: string, owners: number): "deleted" | "repeated" | "missing" {
    const { tables } = this;
    const key = rangeOf(latin1Bytes(name));
    const isDeleted = this.delete(name);
    tables.lock();
    if (isDeleted && tables.count(SIDE_DELETED_LIBRARIES) >= DELETED_MAX)
      tables.clear(SIDE_DELETED_LIBRARIES);
    const p = tables.find(SIDE_DELETED_LIBRARIES, key);
    const left = (isDeleted ? owners : p && tables.numberOf(p)) - 1;
    if (p !== 0 && left > 0) tables.setNumber(p, left);
    else if (p !== 0) tables.remove(SIDE_DELETED_LIBRARIES, p);
    else if (left > 0) tables.addText(SIDE_DELETED_LIBRARIES, key, left, NO_TEXT);
    tables.unlock();
    return isDeleted ? "deleted" : p !== 0 ? "repeated" : "missing";
  }

  flush(): void {
    const { tables } = this;
    tables.lock();
    tables.clear(SIDE_LIBRARIES);
    tables.clear(SIDE_DELETED_LIBRARIES);
    this.changed(false);
    tables.unlock();
  }
}
