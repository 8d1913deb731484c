/**
 * Reads a few requests of a pipeline ahead and prefetches their keys and elements. The dispatcher
 * runs the requests from here, so nothing is parsed twice.
 *
 *   places   after, count, start of argument 0, its end, start of argument 1, ...
 */

import { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import { type Command, LOCKS_SCRIPT } from "../../commands/core/command.ts";
import { FLAG_FAST } from "../../commands/core/flags.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Database } from "../../keyspace/database.ts";
import { PREFETCHED_MAX, Prefetch } from "../../keyspace/tables/prefetch.ts";
import { ODD, SHORT_ARGS_MAX, scanShort } from "../../protocol/scan.ts";
import { ZSET } from "../../structures/record.ts";
import type { ThreadContext } from "../context.ts";

const MOST = PREFETCHED_MAX;
const WIDTH: number = 2 + 2 * SHORT_ARGS_MAX;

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

export class Ahead {
  /** The request that `take` has chosen. */
  readonly args: Args = new Args();
  private readonly places: Int32Array = new Int32Array(MOST * WIDTH);
  private readonly commands: (Command | null)[] = new Array(MOST).fill(null);
  private readonly prefetch: Prefetch = new Prefetch();
  private readonly context: ThreadContext;
  private lastChunk: Uint8Array = new Uint8Array(0);
  private lastView: DataView = new DataView(this.lastChunk.buffer);

  constructor(context: ThreadContext) {
    this.context = context;
  }

  /** A DataView of an input chunk. The last view is cached, since links reuse one read buffer. */
  viewOf(chunk: Uint8Array): DataView {
    if (chunk !== this.lastChunk) {
      this.lastChunk = chunk;
      this.lastView = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    }
    return this.lastView;
  }

  /** Reads up to MOST whole requests. Returns how many. */
  read(chunk: Uint8Array, start: number, end: number, session: Session): number {
    const { places } = this;
    const { slots, hashes } = this.prefetch;
    const { commands, store } = this.context;
    const view = this.viewOf(chunk);
    this.args.buffer = chunk;
    this.args.view = view;
    this.args.isScanned = true;
    let at = start;
    let n = 0;
    for (; n < MOST; n++) {
      const to = n * WIDTH;
      at = scanShort(view, at, end, places, to + 1);
      if (at === ODD) break;
      places[to] = at;
      const command = commands.lookup(chunk, places[to + 2]!, places[to + 3]!);
      this.commands[n] = command;
      const key = command === null ? 0 : likelyKeyOf(command);
      if (key <= 0 || places[to + 1]! <= key) {
        slots[n] = -1;
        continue;
      }
      const keyStart = places[to + 2 + 2 * key]!;
      const keyEnd = places[to + 3 + 2 * key]!;
      slots[n] = keySlot(chunk, keyStart, keyEnd);
      hashes[n] = store.table.hash(view, keyStart, keyEnd);
    }
    // EXEC prefetches for the requests that are queued.
    if (n > 1 && !session.transaction.isOpen)
      this.prefetchAll(store.databases[session.db]!, view, n);
    return n;
  }

  private prefetchAll(db: Database, view: DataView, count: number): void {
    const { places, prefetch } = this;
    prefetch.keys(db, count);
    for (let n = 0; n < count; n++) {
      const words = places[n * WIDTH + 1]!;
      const kind = words <= 2 ? 0 : prefetch.collectionKind(db, n);
      const element = kind === 0 ? 0 : elementOf(this.commands[n]!, kind, words);
      if (element === 0) continue;
      const at = n * WIDTH + 2 + 2 * element;
      prefetch.addElement(db, n, db.store.table.hash(view, places[at]!, places[at + 1]!));
    }
    prefetch.elements(db);
  }

  /** Puts request `n` into `args`. Returns the index after it. */
  take(n: number): number {
    const { args, places, prefetch } = this;
    const from = n * WIDTH;
    const count = places[from + 1]!;
    args.count = count;
    const { start, end } = args;
    for (let i = 0; i < count; i++) {
      start[i] = places[from + 2 + 2 * i]!;
      end[i] = places[from + 3 + 2 * i]!;
    }
    args.slot[1] = prefetch.slots[n]!;
    args.hash[1] = prefetch.hashes[n]!;
    args.named = this.commands[n];
    args.isPlaced = prefetch.slots[n]! >= 0 && this.commands[n]!.isDirect;
    this.context.store.table.hint = prefetch.places[n]!;
    return places[from]!;
  }
}
