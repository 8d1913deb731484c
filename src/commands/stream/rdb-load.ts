/** Loads streams from RDB files and DUMP payloads. rdb-save.ts shows the layout. */

import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { settleValue, V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { STREAM_TOKEN_SECONDS_MAX, STREAM_TOKENS_MAX } from "../../limits.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { STREAM } from "../../structures/record.ts";
import { compareToItem, StreamId } from "../../structures/stream-id.ts";
import { B_LIVE, blockWord, freeBlock } from "./block.ts";
import { BAD_BLOCK, readBlock } from "./block-reader.ts";
import { renewFirstId, StreamEntries } from "./entries.ts";
import {
  addConsumer,
  addGroup,
  setActive,
  setEntriesRead,
  setSeen,
  UNKNOWN,
  V_DELIVERED,
  V_RELEASED,
} from "./groups.ts";
import {
  addUnowned,
  consumerOf,
  deliveriesOf,
  findPending,
  givePending,
  releasePending,
  setDelivery,
} from "./pending-entries.ts";
import {
  ADDED,
  addProducer,
  addToken,
  DUPLICATES,
  DURATION,
  figureOf,
  findProducer,
  findToken,
  MAX_SIZE,
  needState,
  setFigure,
} from "./producers.ts";
import { countUpTo } from "./progress.ts";
import {
  ID_BYTES,
  RDB_STREAM,
  RDB_STREAM_ACTIVE,
  RDB_STREAM_PRODUCERS,
  RDB_STREAM_RELEASED,
} from "./rdb-save.ts";
import {
  addLength,
  linkLast,
  makeStream,
  setEntriesAdded,
  streamLength,
  V_LAST_ID,
  V_MAX_DELETED,
  writeId,
} from "./value.ts";

const id = new StreamId();
const first = new StreamId();
const last = new StreamId();
const deleted = new StreamId();
const entries = new StreamEntries();

function readId(from: RdbReader, into: StreamId): boolean {
  if (!from.uint64()) return false;
  const { hi, lo } = int64;
  if (!from.uint64()) return false;
  into.set(hi, lo, int64.hi, int64.lo);
  return true;
}

/** Decodes an ID from the last bytes read. */
function takeRawId({ start, view }: RdbReader, into: StreamId): void {
  const word = (n: number): number => view.getInt32(start + 4 * n);
  into.set(word(0), word(1), word(2), word(3));
}

/** Reads Unix milliseconds; NaN if the read fails. */
export function readTime(from: RdbReader): number {
  return from.int64() ? int64ToNumber(int64.hi, int64.lo) : Number.NaN;
}

/** Progress of loading a stream's producers. `step` works as in `Loading`. */
class ProducersLoading {
  isOver = false;
  private readonly head: number;
  /** Producers left; -1 until their count is read. */
  private producers = -1;
  /** Tokens left for the current producer. */
  private tokens = 0;
  private producer = 0;

  constructor(head: number) {
    this.head = head;
  }

  step(db: Database, shard: number, from: RdbReader): number {
    if (this.producers < 0) return this.readLimits(db, shard, from);
    if (this.tokens > 0) return this.readToken(db, shard, from);
    if (this.producers > 0) return this.readProducer(db, shard, from);
    const [added, duplicates] = [from.count(), from.count()];
    if (duplicates < 0) return loadFailure(from);
    this.isOver = true;
    if (added + duplicates === 0) return LOADED;
    if (!needState(db, shard, this.head)) return LOAD_NO_MEMORY;
    setFigure(db, this.head, ADDED, added);
    setFigure(db, this.head, DUPLICATES, duplicates);
    return LOADED;
  }

  private readLimits(db: Database, shard: number, from: RdbReader): number {
    const { head } = this;
    const [seconds, size, producers] = [from.count(), from.count(), from.count()];
    if (producers < 0) return loadFailure(from);
    if (seconds < 1 || seconds > STREAM_TOKEN_SECONDS_MAX) return LOAD_BAD;
    if (size < 1 || size > STREAM_TOKENS_MAX) return LOAD_BAD;
    this.producers = producers;
    // Redis saves these limits even if they are the defaults. Create no producer state for them, so
    // that we can still save the stream in a format that older servers read.
    const isUsual =
      seconds === figureOf(db, head, DURATION) && size === figureOf(db, head, MAX_SIZE);
    if (isUsual && producers === 0) return LOADED;
    if (!needState(db, shard, head)) return LOAD_NO_MEMORY;
    setFigure(db, head, DURATION, seconds);
    setFigure(db, head, MAX_SIZE, size);
    return LOADED;
  }

  private readProducer(db: Database, shard: number, from: RdbReader): number {
    if (!from.string()) return loadFailure(from);
    const isNew = findProducer(db, this.head, from) === 0;
    const tokens = from.count();
    if (tokens < 0) return loadFailure(from);
    if (!isNew || tokens > STREAM_TOKENS_MAX) return LOAD_BAD;
    this.producer = addProducer(db, shard, this.head);
    this.tokens = tokens;
    this.producers--;
    return this.producer === 0 ? LOAD_NO_MEMORY : LOADED;
  }

  private readToken(db: Database, shard: number, from: RdbReader): number {
    if (!from.string()) return loadFailure(from);
    const isNew = findToken(db, this.producer, from) === 0;
    if (!readId(from, id)) return loadFailure(from);
    if (!isNew) return LOAD_BAD;
    this.tokens--;
    return addToken(db, shard, this.head, this.producer, id) === 0 ? LOAD_NO_MEMORY : LOADED;
  }
}

/**
 * Progress of loading a stream. `step` either loads one whole piece or can be retried from the
 * piece's start.
 */
class Loading {
  private readonly type: number;
  private readonly head: number;
  private blocks: number;
  private hasCounters = false;
  private groups = 0;
  /** Pending entries and consumers left in the current group; -1 until the count is read. */
  private pending = 0;
  private consumers = 0;
  /** Pending entries left for the current consumer. */
  private owned = 0;
  /** Pending entries of the group that no consumer has yet. */
  private unowned = 0;
  /** Released entries left in the group; -1 until their count is read. */
  private released = 0;
  private readonly producers: ProducersLoading | null;
  private group = 0;
  private consumer = 0;
  /** The last entry so far. */
  private readonly top: StreamId = new StreamId();

  constructor(type: number, head: number, blocks: number) {
    this.type = type;
    this.head = head;
    this.blocks = blocks;
    this.producers = type >= RDB_STREAM_PRODUCERS ? new ProducersLoading(head) : null;
  }

  get isOver(): boolean {
    const { consumers, groups, hasCounters, owned, pending } = this;
    if (this.producers !== null) return this.producers.isOver;
    return hasCounters && groups === 0 && pending === 0 && consumers === 0 && owned === 0;
  }

  /** Every pending entry must be a consumer's, or released. */
  get isSound(): boolean {
    return this.unowned === 0;
  }

  step(db: Database, shard: number, from: RdbReader): number {
    if (this.blocks > 0) return this.readEntries(db, shard, from);
    if (!this.hasCounters) return this.readCounters(db, from);
    if (this.pending > 0) return this.readPending(db, shard, from);
    if (this.owned > 0) return this.readOwned(db, shard, from);
    if (this.consumers > 0) return this.readConsumer(db, shard, from);
    if (this.consumers === 0) return this.readAfterGroup(db, shard, from);
    const consumers = from.count();
    if (consumers < 0) return loadFailure(from);
    this.consumers = consumers;
    return LOADED;
  }

  private readAfterGroup(db: Database, shard: number, from: RdbReader): number {
    if (this.released > 0) return this.readReleased(db, shard, from);
    if (this.released < 0) {
      this.released = from.count();
      return this.released < 0 ? loadFailure(from) : LOADED;
    }
    return this.groups > 0
      ? this.readGroup(db, shard, from)
      : this.producers!.step(db, shard, from);
  }

  private readReleased(db: Database, shard: number, from: RdbReader): number {
    const { heap } = db.store;
    const { idTree } = db.store.ordered;
    const { group } = this;
    if (!from.raw(ID_BYTES)) return loadFailure(from);
    takeRawId(from, id);
    const pending = findPending(db, group, id);
    if (pending === 0 || consumerOf(heap, pending) !== 0) return LOAD_BAD;
    const before = idTree.total(valueWord(heap, group, V_RELEASED));
    if (!releasePending(db, shard, this.head, group, pending, deliveriesOf(heap, pending)))
      return LOAD_NO_MEMORY;
    this.released--;
    this.unowned--;
    // An ID that is listed twice adds nothing.
    return idTree.total(valueWord(heap, group, V_RELEASED)) > before ? LOADED : LOAD_BAD;
  }

  private readEntries(db: Database, shard: number, from: RdbReader): number {
    const { heap } = db.store;
    const { head } = this;
    if (!from.string()) return loadFailure(from);
    if (from.end - from.start !== ID_BYTES) return LOAD_BAD;
    takeRawId(from, id);
    if (!from.element() || !from.openListpack()) return loadFailure(from);
    const block = readBlock(heap, shard, id, from);
    if (block === 0) return LOAD_NO_MEMORY;
    if (block === BAD_BLOCK) return LOAD_BAD;
    this.blocks--;
    const live = blockWord(heap, block, B_LIVE);
    // Redis may save a block whose entries are all deleted.
    if (live === 0 || !linkLast(db, shard, head, block)) {
      freeBlock(heap, shard, block);
      return live === 0 ? LOADED : LOAD_NO_MEMORY;
    }
    addLength(heap, head, live);
    return this.isAfter(db, block) ? LOADED : LOAD_BAD;
  }

  /** True if the last block and its entries are in order, after all others. */
  private isAfter(db: Database, block: number): boolean {
    const { top } = this;
    if (compareToItem(db.store.heap, top, block) >= 0) return false;
    top.readItem(db.store.heap, block);
    top.decrement();
    entries.beginAt(db, this.head, block);
    while (entries.next()) {
      if (entries.id.compare(top) <= 0) return false;
      top.copy(entries.id);
    }
    return true;
  }

  private readCounters(db: Database, from: RdbReader): number {
    const { heap } = db.store;
    const { head, type } = this;
    // Older formats lack the count of entries ever added.
    let added = streamLength(heap, head);
    deleted.toFirst();
    const isRead = from.count() >= 0 && readId(from, last);
    if (isRead && type !== RDB_STREAM) {
      if (readId(from, first) && readId(from, deleted)) added = from.count();
    }
    const groups = from.count();
    if (groups < 0) return loadFailure(from);
    if (last.compare(this.top) < 0) return LOAD_BAD;
    writeId(heap, head, V_LAST_ID, last);
    writeId(heap, head, V_MAX_DELETED, deleted);
    setEntriesAdded(heap, head, added);
    renewFirstId(db, head);
    this.groups = groups;
    this.hasCounters = true;
    return LOADED;
  }

  private readGroup(db: Database, shard: number, from: RdbReader): number {
    const { heap } = db.store;
    const { head, type } = this;
    if (!this.isSound) return LOAD_BAD;
    if (!from.string()) return loadFailure(from);
    const isNew = seekName(db, head, from);
    let read = UNKNOWN;
    if (readId(from, last) && type !== RDB_STREAM && from.uint64()) {
      if (int64.hi !== -1 || int64.lo !== 0xffffffff) read = int64ToNumber(int64.hi, int64.lo);
    }
    const pending = from.count();
    if (pending < 0) return loadFailure(from);
    if (!isNew) return LOAD_BAD;
    const group = addGroup(db, shard, head);
    if (group === 0) return LOAD_NO_MEMORY;
    writeId(heap, group, V_DELIVERED, last);
    setEntriesRead(heap, group, type === RDB_STREAM ? countUpTo(db, head, last) : read);
    this.groups--;
    this.group = group;
    this.pending = pending;
    this.consumers = -1;
    this.released = type >= RDB_STREAM_RELEASED ? -1 : 0;
    return LOADED;
  }

  private readPending(db: Database, shard: number, from: RdbReader): number {
    if (!from.raw(ID_BYTES)) return loadFailure(from);
    takeRawId(from, id);
    const unixMs = readTime(from);
    const deliveries = from.count();
    if (deliveries < 0) return loadFailure(from);
    if (findPending(db, this.group, id) !== 0) return LOAD_BAD;
    const pending = addUnowned(db, shard, this.head, this.group, id);
    if (pending === 0) return LOAD_NO_MEMORY;
    setDelivery(db, shard, this.head, this.group, pending, Math.max(unixMs, 0), deliveries);
    this.pending--;
    this.unowned++;
    return LOADED;
  }

  private readConsumer(db: Database, shard: number, from: RdbReader): number {
    if (!from.string()) return loadFailure(from);
    const isNew = seekName(db, this.group, from);
    const seenMs = readTime(from);
    const activeMs = this.type >= RDB_STREAM_ACTIVE ? readTime(from) : seenMs;
    const owned = from.count();
    if (owned < 0) return loadFailure(from);
    if (!isNew) return LOAD_BAD;
    const consumer = addConsumer(db, shard, this.head, this.group);
    if (consumer === 0) return LOAD_NO_MEMORY;
    setSeen(db, consumer, seenMs);
    setActive(db, consumer, activeMs);
    this.consumers--;
    this.consumer = consumer;
    this.owned = owned;
    return LOADED;
  }

  private readOwned(db: Database, shard: number, from: RdbReader): number {
    const { heap } = db.store;
    if (!from.raw(ID_BYTES)) return loadFailure(from);
    takeRawId(from, id);
    const pending = findPending(db, this.group, id);
    if (pending === 0 || consumerOf(heap, pending) !== 0) return LOAD_BAD;
    if (!givePending(db, shard, this.head, this.group, pending, this.consumer))
      return LOAD_NO_MEMORY;
    this.owned--;
    this.unowned--;
    return LOADED;
  }
}

/** Uses the last string read as the name for the next insertion. False if it is a duplicate. */
function seekName(db: Database, head: number, { source, view, start, end }: RdbReader): boolean {
  const { elements, heap } = db.store;
  return elements.find(valueWord(heap, head, V_TABLE), source, view, start, end) === 0;
}

/** See `ValueAsRdb.load`. */
export function loadStream(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  const { heap } = db.store;
  if (into.kind === 0) {
    const blocks = from.count();
    if (blocks < 0) return loadFailure(from);
    const head = makeStream(heap, shard);
    if (head === 0) return LOAD_NO_MEMORY;
    into.kind = STREAM;
    into.block = head;
    into.own = new Loading(type, head, blocks);
    into.next = from.at;
  }
  const loading = into.own as Loading;
  const before = heap.balance;
  let outcome = LOADED;
  while (outcome === LOADED && !loading.isOver) {
    outcome = loading.step(db, shard, from);
    if (outcome === LOADED) into.next = from.at;
  }
  settleValue(heap, into.block, before);
  return outcome === LOADED && !loading.isSound ? LOAD_BAD : outcome;
}
