/**
 * Whole, short requests as rows, from one pipeline or from several connections. They are parsed in
 * place and hashed, and their keys and elements are prefetched together, so that the cache misses
 * overlap. The dispatcher runs the rows from here, so nothing is parsed twice.
 *
 * A row depends only on its bytes. What was prefetched is a hint, which each lookup checks.
 *
 *   ranges   for each row: its end, its count, the start of argument 0, its end, and so on
 */

import { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import { type Command, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { FLAG_FAST } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Database } from "../../keyspace/database.ts";
import { Prefetch } from "../../keyspace/tables/prefetch.ts";
import { ODD, SHORT_ARGS_MAX, scanShort } from "../../protocol/scan.ts";
import { ZSET } from "../../structures/record.ts";
import type { ThreadContext } from "../context.ts";

const ROW_WORDS_MAX: number = 2 + 2 * SHORT_ARGS_MAX;
/** The rows that one pipeline reads ahead. They are parsed again if its client has to wait. */
const PIPELINE_ROWS = 32;

/** In EVAL, EVALSHA and FCALL, the first key follows the script and the key count. */
const FIRST_SCRIPT_KEY = 3;

/** The index of the argument that is probably a key, or 0. It may lie past the request's end. */
function likelyKeyOf({ isDirect, keyFirst, locks }: Command): number {
  if (isDirect) return 1;
  return locks === LOCKS_SCRIPT ? FIRST_SCRIPT_KEY : keyFirst;
}

/**
 * The index of the argument that probably names a field or member, or 0. It follows the key, except
 * in a sorted set, where a score may come first and the last argument is used.
 */
export function elementOf({ flagBits }: Command, kind: number, words: number): number {
  if (words <= 2 || (flagBits & FLAG_FAST) === 0) return 0;
  return kind === ZSET ? words - 1 : 2;
}

export class RequestBatch {
  /** The request that `take` has chosen. Its buffer and view are those of all rows. */
  readonly args: Args = new Args();
  count = 0;
  private readonly ranges: Int32Array;
  /** Where each row begins in `ranges`, and where the next one will. */
  private readonly firsts: Int32Array;
  private readonly commands: (Command | null)[];
  private readonly keys: Prefetch;
  private readonly context: ThreadContext;
  private lastChunk: Uint8Array = new Uint8Array(0);
  private lastView: DataView = new DataView(this.lastChunk.buffer);

  constructor(context: ThreadContext, capacity: number = PIPELINE_ROWS) {
    this.context = context;
    this.ranges = new Int32Array(capacity * ROW_WORDS_MAX);
    this.firsts = new Int32Array(capacity + 1);
    this.commands = new Array(capacity).fill(null);
    this.keys = new Prefetch(capacity);
    this.args.verbatim = "all";
  }

  /** Drops the rows. The next ones lie in `chunk`. */
  clear(chunk: Uint8Array): void {
    this.count = 0;
    this.args.buffer = chunk;
    this.args.view = this.viewOf(chunk);
  }

  /** The last view is cached, since links reuse one read buffer. */
  viewOf(chunk: Uint8Array): DataView {
    if (chunk !== this.lastChunk) {
      this.lastChunk = chunk;
      this.lastView = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    }
    return this.lastView;
  }

  /** Adds the requests from `start` on, up to the first that is incomplete or long. */
  add(start: number, end: number): void {
    const { commands, firsts, ranges } = this;
    const { buffer, view } = this.args;
    const { hashes, slots } = this.keys;
    const { commands: table, store } = this.context;
    let row = this.count;
    for (let at = start; at < end && row < commands.length; row++) {
      const first = firsts[row]!;
      at = scanShort(view, at, end, ranges, first + 1);
      if (at === ODD) break;
      const words = ranges[first + 1]!;
      ranges[first] = at;
      firsts[row + 1] = first + 2 + 2 * words;
      const command = table.lookup(buffer, ranges[first + 2]!, ranges[first + 3]!);
      commands[row] = command;
      const key = command === null ? 0 : likelyKeyOf(command);
      if (key <= 0 || words <= key) {
        slots[row] = -1;
        continue;
      }
      const keyStart = ranges[first + 2 + 2 * key]!;
      const keyEnd = ranges[first + 3 + 2 * key]!;
      slots[row] = keySlot(buffer, keyStart, keyEnd);
      hashes[row] = store.table.hash(view, keyStart, keyEnd);
    }
    this.count = row;
  }

  /** Replaces the rows with the next requests of one pipeline. Returns their number. */
  read(chunk: Uint8Array, start: number, end: number, session: Session): number {
    this.clear(chunk);
    this.add(start, end);
    // EXEC prefetches for the requests that are queued.
    if (!session.transaction.isOpen) this.prefetch(session.db);
    return this.count;
  }

  prefetch(database: number): void {
    if (this.count > 1) this.prefetchAll(this.context.store.databases[database]!);
    else this.keys.places[0] = -1;
  }

  private prefetchAll(db: Database): void {
    const { count, firsts, keys, ranges } = this;
    keys.keys(db, count);
    for (let row = 0; row < count; row++) {
      const first = firsts[row]!;
      const words = ranges[first + 1]!;
      const kind = words <= 2 ? 0 : keys.collectionKind(db, row);
      const element = kind === 0 ? 0 : elementOf(this.commands[row]!, kind, words);
      if (element === 0) continue;
      const at = first + 2 + 2 * element;
      keys.addElement(db, row, db.store.table.hash(this.args.view, ranges[at]!, ranges[at + 1]!));
    }
    keys.elements(db);
  }

  /** Puts a row into `args`. Returns the index after its request. */
  take(row: number): number {
    const { args, keys, ranges } = this;
    const first = this.firsts[row]!;
    const count = ranges[first + 1]!;
    args.count = count;
    const { start, end } = args;
    for (let i = 0; i < count; i++) {
      start[i] = ranges[first + 2 + 2 * i]!;
      end[i] = ranges[first + 3 + 2 * i]!;
    }
    const slot = keys.slots[row]!;
    const command = this.commands[row]!;
    args.slot[1] = slot;
    args.hash[1] = keys.hashes[row]!;
    args.named = command;
    args.isPlaced = slot >= 0 && command.isDirect;
    this.context.store.table.hint = keys.places[row]!;
    return ranges[first]!;
  }
}
