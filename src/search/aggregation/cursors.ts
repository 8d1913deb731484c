/**
 * The rows of aggregations that wait for FT.CURSOR READ. They lie in a side table, so that any
 * connection can read them and they count as used memory. A cursor has these rows there:
 *
 *   "<id>"         its `State` as JSON
 *   "<id>:<page>"  about PAGE_BYTES of its rows as JSON, with their count as the row's number
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { claim, claimObjects } from "../../base/working-memory.ts";
import { rangeOf, SIDE_CURSORS, type SideTables } from "../../keyspace/tables/side-table.ts";
import { INDEX_CURSORS_MAX } from "../../limits.ts";
import { OOM } from "../../protocol/errors.ts";
import { asReply, type Row, type Value } from "../row-values.ts";
import { refuse } from "../word-reader.ts";

const PAGE_BYTES = 32_768;
const PARSED_ROW_BYTES = 512;
const SWEEP_MS = 1000;

export type CursorOptions = { count: number; idleMs: number };

type State = CursorOptions & {
  /** Null once the index is dropped: then the cursor has no rows. */
  readonly index: string | null;
  readonly total: number;
  readonly pages: number;
  /** The next row. */
  page: number;
  row: number;
  dueMs: number;
};

export type Batch = { readonly total: number; readonly rows: readonly Row[]; readonly id: number };

export type CursorHost = {
  nowMs(): number;
  /** Positive, and hard to guess. */
  newId(): number;
  hasRoom(bytes: number): boolean;
};

/** A read has asked for more rows than were left. */
function hasEnded({ page, pages, row }: State): boolean {
  return page === pages && row > 0;
}

function parsed<T>(bytes: Uint8Array): T {
  return JSON.parse(latin1(bytes, 0, bytes.length)) as T;
}

function pagesOf(rows: readonly Row[]): { count: number; text: Uint8Array }[] {
  const pages = [];
  for (let at = 0; at < rows.length;) {
    const texts: string[] = [];
    for (let bytes = 0; at < rows.length && bytes < PAGE_BYTES; at++) {
      texts.push(JSON.stringify([...rows[at]!].map(([name, value]) => [name, asReply(value)])));
      bytes += texts.at(-1)!.length;
    }
    const text = `[${texts.join()}]`;
    claim(text.length);
    pages.push({ count: texts.length, text: latin1Bytes(text) });
  }
  return pages;
}

export class Cursors {
  private readonly tables: SideTables;
  private readonly host: CursorHost;
  private sweepAtMs = 0;

  constructor(tables: SideTables, host: CursorHost) {
    this.tables = tables;
    this.host = host;
  }

  /** The open cursors of this node, and those of one index. */
  count(index: string): [all: number, own: number] {
    const live = this.locked(() => this.live());
    return [live.length, live.filter(([, state]) => state.index === index).length];
  }

  private locked<T>(run: () => T): T {
    this.tables.lock();
    try {
      return run();
    } finally {
      this.tables.unlock();
    }
  }

  private find(name: string): number {
    return this.tables.find(SIDE_CURSORS, rangeOf(latin1Bytes(name)));
  }

  private add(name: string, number: number, text: Uint8Array): boolean {
    return this.tables.addText(SIDE_CURSORS, rangeOf(latin1Bytes(name)), number, text);
  }

  private removeRow(name: string): void {
    const p = this.find(name);
    if (p !== 0) this.tables.remove(SIDE_CURSORS, p);
  }

  private stateOf(id: number | string): State | null {
    const p = this.find(`${id}`);
    const state = p === 0 ? null : parsed<State>(this.tables.textOf(p));
    if (state === null || state.dueMs > this.host.nowMs()) return state;
    this.remove(id, state);
    return null;
  }

  private remove(id: number | string, { page, pages }: State): void {
    for (let n = page; n < pages; n++) this.removeRow(`${id}:${n}`);
    this.removeRow(`${id}`);
  }

  /** Removes the cursors that have been idle too long, and returns the others. */
  private live(): [id: string, state: State][] {
    const ids: string[] = [];
    this.tables.each(SIDE_CURSORS, (_, { end, source, start }) => {
      const name = latin1(source, start, end);
      if (!name.includes(":")) ids.push(name);
    });
    return ids.flatMap((id) => {
      const state = this.stateOf(id);
      return state === null ? [] : [[id, state]];
    });
  }

  /** Returns the first batch, and keeps the other rows. As in Redis, only a short batch ends it. */
  open(index: string, { rows, total }: Omit<Batch, "id">, options: CursorOptions): Batch {
    const { host } = this;
    const first = rows.slice(0, options.count);
    if (first.length < options.count) return { total, rows, id: 0 };
    const pages = pagesOf(rows.slice(options.count));
    if (!host.hasRoom(pages.reduce((sum, { text }) => sum + text.length, 0))) refuse(OOM);
    const dueMs = host.nowMs() + options.idleMs;
    const state = { ...options, index, total, pages: pages.length, page: 0, row: 0, dueMs };
    let id = 0;
    this.locked(() => {
      if (this.live().filter(([, other]) => other.index === index).length >= INDEX_CURSORS_MAX)
        refuse("Too many cursors allocated for index");
      do id = host.newId();
      while (this.find(`${id}`) !== 0);
      if (!this.add(`${id}`, 0, latin1Bytes(JSON.stringify(state)))) refuse(OOM);
    });
    // The side shard's lock must be held only briefly.
    for (const [n, { count, text }] of pages.entries()) {
      this.locked(() => {
        // A very short MAXIDLE, or a drop of the index, may have ended it already.
        if (this.stateOf(id)?.index !== index || this.add(`${id}:${n}`, count, text)) return;
        this.remove(id, state);
        refuse(OOM);
      });
    }
    return { total, rows: first, id };
  }

  /** Null if there is no such cursor. */
  describe(id: number): Pick<State, "index"> | null {
    return this.locked(() => this.stateOf(id));
  }

  /** Frees the rows of dropped indexes. Their cursors stay until read or idle, to say why. */
  keepOnly(indexes: Pick<ReadonlySet<string>, "has">): void {
    this.locked(() => {
      for (const [id, state] of this.live()) {
        if (state.index === null || indexes.has(state.index)) continue;
        this.remove(id, state);
        this.add(id, 0, latin1Bytes(JSON.stringify({ ...state, index: null, page: 0, pages: 0 })));
      }
    });
  }

  /** Null if there is no such cursor. A `count` also holds for later reads. */
  read(id: number, count: number | null): Batch | null {
    const texts: Uint8Array[] = [];
    const { tables } = this;
    let skipped = 0;
    const state = this.locked(() => {
      const state = this.stateOf(id);
      if (state === null || state.index === null) return null;
      state.count = count ?? state.count;
      this.claimRead(id, state);
      skipped = state.row;
      for (state.row += state.count; state.row > 0 && state.page < state.pages; state.page++) {
        const p = this.find(`${id}:${state.page}`);
        const rows = tables.numberOf(p);
        texts.push(tables.textOf(p));
        if (state.row < rows) break;
        state.row -= rows;
        tables.remove(SIDE_CURSORS, p);
      }
      state.dueMs = this.host.nowMs() + state.idleMs;
      const text = latin1Bytes(JSON.stringify(state));
      if (hasEnded(state)) this.remove(id, state);
      else if (!tables.changeText(this.find(`${id}`), text)) {
        this.remove(id, state);
        refuse(OOM);
      }
      return state;
    });
    if (state === null) return null;
    const all = texts.flatMap((text) => parsed<[string, Value][][]>(text));
    const rows = all.slice(skipped, skipped + state.count).map((row) => new Map(row));
    return { total: state.total, rows, id: hasEnded(state) ? 0 : id };
  }

  /** A read removes pages, so it claims the memory for all of their rows first. */
  private claimRead(id: number, { count, page, pages, row }: State): void {
    let bytes = 0;
    for (let n = page, rows = 0; n < pages && rows < row + count; n++) {
      const more = this.tables.numberOf(this.find(`${id}:${n}`));
      rows += more;
      bytes += 3 * PAGE_BYTES + more * PARSED_ROW_BYTES;
    }
    claimObjects(bytes);
  }

  delete(id: number): void {
    this.locked(() => {
      const state = this.stateOf(id);
      if (state !== null) this.remove(id, state);
    });
  }

  /** For housekeeping, and FT.CURSOR GC. */
  sweep(isForced: boolean): void {
    const nowMs = this.host.nowMs();
    if (!isForced && nowMs < this.sweepAtMs) return;
    this.sweepAtMs = nowMs + SWEEP_MS;
    this.locked(() => this.live());
  }
}
