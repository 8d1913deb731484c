import type { Args } from "../../base/args.ts";
import { orReason } from "../../base/refuse.ts";
import { type Database, SAVED, type ValueType } from "../../keyspace/database.ts";
import type { Digest } from "../../keyspace/digest.ts";
import { setListedHead } from "../../keyspace/indexes/label-index.ts";
import { makeValue, setValueWord, V_COUNT, valueWord } from "../../keyspace/values/large-value.ts";
import { ALL_MOVED, type BlockMover } from "../../memory/block-mover.ts";
import { SERIES_NAME } from "../../rdb/series-rules.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { TIME_SERIES } from "../../structures/record.ts";
import { MODULE_DEFAULTS, TYPE_NUMBER } from "../core/module-type.ts";
import { addKey } from "./blocks.ts";
import { callOf } from "./call.ts";
import { DATA, dataOf, readHeader, SIZE, storeChunk } from "./chunk.ts";
import { labelsOf, list, setLabels, unlist } from "./labels.ts";
import { loadSeries } from "./rdb-load.ts";
import { saveSeries, VERSION } from "./rdb-save.ts";
import { addDestinations, DESTINATION, removeLinks, renameLinks, rulesOf } from "./rules.ts";
import { DIRECTORY, FIRST_ENTRY, HEAD_UNITS, LABELS, LISTING, Series, SOURCE } from "./series.ts";

export const TIME_SERIES_TYPE: ValueType = {
  ...MODULE_DEFAULTS,
  name: SERIES_NAME,
  kinds: [TIME_SERIES],
  versions: Array.from({ length: VERSION + 1 }, (_, version) => version),
  length: (db, p) => seriesAt(db, db.blockOf(p)).storedSamples,
  save(db, p, to, from) {
    const key = db.bytesOf(p).slice(db.keyAt(p), db.keyAt(p) + db.keyLength(p));
    return saveSeries(seriesAt(db, db.blockOf(p)), key, to, from);
  },
  load: loadSeries,
  digest,
  copy,
  rename,
  store: (db, args, i, head, write) => list(db.store, args, i, head, write),
  links(db, p, into) {
    const [{ heap }, head] = [db.store, db.blockOf(p)];
    if (valueWord(heap, head, SOURCE) !== 0) addKey(heap, valueWord(heap, head, SOURCE), into);
    addDestinations(heap, head, into);
  },
  free(db, shard, head, limit) {
    const series = seriesAt(db, head);
    const { chunkCount, heap } = series;
    const count = Math.min(limit, chunkCount);
    const free = (block: number): void => heap.free(shard, block);
    unlist(db.store, head);
    eachChunkBlock(series, chunkCount - count, free);
    setValueWord(heap, head, V_COUNT, chunkCount - count);
    if (count < limit) eachOtherBlock(series, free);
    return count;
  },
  moveWalks: [moveChunks],
  headMoved: ({ store }, head) =>
    setListedHead(store.heap, valueWord(store.heap, head, LISTING), head),
  eachBlock(db, head, visit) {
    eachChunkBlock(seriesAt(db, head), 0, visit);
    eachOtherBlock(seriesAt(db, head), visit);
  },
};

/** For reading. It has a handle of its own, since a series may be saved or freed within a call. */
function seriesAt(db: Database, head: number): Series {
  return new Series(db.store.heap, callOf(db).log).open(head, 0);
}

function eachChunkBlock(series: Series, first: number, visit: (block: number) => void): void {
  for (let n = first; n < series.chunkCount; n++) {
    visit(valueWord(series.heap, series.chunkAt(n), DATA));
    visit(series.chunkAt(n));
  }
}

function moveChunks(db: Database, mover: BlockMover, head: number, from: number): number {
  const series = seriesAt(db, head);
  const directory = mover.moveAt(head, DIRECTORY);
  mover.moveAt(head, LABELS);
  let n = from;
  for (; n < series.chunkCount && !mover.isStepOver; n++)
    mover.moveAt(mover.moveAt(directory, series.word(FIRST_ENTRY) + n), DATA);
  return n < series.chunkCount ? n : ALL_MOVED;
}

function eachOtherBlock(series: Series, visit: (block: number) => void): void {
  const { head, heap } = series;
  const rules = rulesOf(heap, head).flatMap((rule) => [valueWord(heap, rule, DESTINATION), rule]);
  const others = [DIRECTORY, LABELS, SOURCE].map((word) => series.word(word));
  for (const block of [...rules, ...others]) if (block !== 0) visit(block);
}

function digest(db: Database, p: number, into: Digest): void {
  const [series, to] = [seriesAt(db, db.blockOf(p)), new RdbWriter()];
  into.mix(TYPE_NUMBER);
  for (let at = 0; at !== SAVED; to.clear()) {
    at = saveSeries(series, new Uint8Array(0), to, at);
    into.mix(to.bytes.subarray(0, to.length));
  }
}

/** As in Redis, the copy has no links. */
function copy(db: Database, head: number, shard: number): number {
  const from = seriesAt(db, head);
  const { heap, log } = from;
  const twin = makeValue(heap, shard, TIME_SERIES, HEAD_UNITS);
  if (twin === 0) return 0;
  const to = new Series(heap, log).open(twin, shard);
  const failure = orReason(() => {
    to.configure(from);
    setLabels(to, labelsOf(heap, head));
    for (let n = 0; n < from.chunkCount; n++) {
      const chunk = from.chunkAt(n);
      log.commit();
      readHeader(from, chunk);
      to.splice(n, n, [storeChunk(to, dataOf(heap, chunk), valueWord(heap, chunk, SIZE))]);
    }
    log.commit();
  });
  if (failure === undefined) return twin;
  log.rollBack();
  db.dropUnlinked(shard, twin);
  return 0;
}

function rename(
  db: Database,
  args: Args,
  p: number,
  keepsLinks: boolean,
  move: () => boolean,
): boolean {
  const call = callOf(db);
  call.open(args, 1, p);
  const relink = (): void => (keepsLinks ? renameLinks(call, args, 2) : removeLinks(call.own));
  const isMoved = orReason(relink) === undefined && move();
  if (isMoved) call.commit();
  else call.rollBack();
  return isMoved;
}
