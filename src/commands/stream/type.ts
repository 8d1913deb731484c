import type { ValueType } from "../../keyspace/database.ts";
import { entryCopy } from "../../keyspace/values/big-entry.ts";
import { settleValue, setValueWord, V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { STREAM } from "../../structures/record.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { loadActiveTimes, saveActiveTimes } from "./active-times.ts";
import { duplicateBlock, eachTextBlock, freeBlock } from "./block.ts";
import { digestState } from "./digest-state.ts";
import { StreamEntries } from "./entries.ts";
import { STREAM_MOVE_WALKS } from "./move-walks.ts";
import { copyProducers, eachProducerBlock, freeProducers } from "./producers.ts";
import { loadStream } from "./rdb-load.ts";
import {
  RDB_STREAM,
  RDB_STREAM_ACTIVE,
  RDB_STREAM_COUNTED,
  RDB_STREAM_PRODUCERS,
  RDB_STREAM_RELEASED,
  saveStream,
  saveStreamRange,
  streamRdbType,
} from "./rdb-save.ts";
import {
  blockAfter,
  copyCounters,
  firstBlock,
  lastBlock,
  linkLast,
  makeStream,
  streamLength,
  takeLastBlock,
} from "./value.ts";
import { copyGroups, eachGroupBlock, freeGroups } from "./whole-groups.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 6);

const entries = new StreamEntries();
const first = new StreamId();
const last = new StreamId();
last.toLast();
const idText = new Uint8Array(ID_CHARS_MAX);
const MINUS = 45;
const DOT = 46;

export const STREAM_TYPE: ValueType = {
  name: "stream",
  kinds: [STREAM],
  encoding: () => "stream",
  rdbTypes: [
    RDB_STREAM,
    RDB_STREAM_COUNTED,
    RDB_STREAM_ACTIVE,
    RDB_STREAM_PRODUCERS,
    RDB_STREAM_RELEASED,
  ],
  rdbType: streamRdbType,
  save: saveStream,
  saveRange: saveStreamRange,
  load: loadStream,
  saveAppendix: saveActiveTimes,
  loadAppendix: loadActiveTimes,
  length: (db, p) => streamLength(db.store.heap, db.blockOf(p)),
  digest(db, p, into) {
    const { heap } = db.store;
    into.mix(TYPE_NUMBER);
    entries.begin(db, db.blockOf(p), first, last);
    while (entries.next()) {
      const end = entries.id.format(idText, 0);
      idText[idText.indexOf(MINUS)] = DOT;
      into.mix(idText.subarray(0, end));
      for (let n = 2 * entries.fields; n > 0; n--) {
        into.mix(entryCopy(heap, entries.source, entries.view, entries.nextText()));
      }
    }
  },
  digestData(db, p, into, terms) {
    STREAM_TYPE.digest(db, p, into);
    digestState(db, p, into, terms);
    return true;
  },
  copy(db, from, shard) {
    const { heap } = db.store;
    const head = makeStream(heap, shard);
    if (head === 0) return 0;
    const before = heap.balance;
    let isDone = true;
    for (let block = firstBlock(db, from); isDone && block !== 0;) {
      const copy = duplicateBlock(heap, shard, block);
      isDone = copy !== 0 && linkLast(db, shard, head, copy);
      if (!isDone && copy !== 0) freeBlock(heap, shard, copy);
      block = blockAfter(db, from, block);
    }
    copyCounters(heap, from, head);
    isDone = isDone && copyGroups(db, from, shard, head) && copyProducers(db, from, shard, head);
    settleValue(heap, head, before);
    if (isDone) return head;
    db.dropUnlinked(shard, head);
    return 0;
  },
  free(db, shard, head, limit) {
    const { heap } = db.store;
    const { idTree } = db.store.ordered;
    let done = 0;
    const release = (block: number): void => {
      done++;
      freeBlock(heap, shard, block);
    };
    const root = idTree.free(shard, valueWord(heap, head, V_TREE), limit, release);
    setValueWord(heap, head, V_TREE, root);
    if (done < limit && lastBlock(heap, head) !== 0) release(takeLastBlock(heap, head));
    if (done < limit) done += freeProducers(db, shard, head, limit - done);
    return done < limit ? done + freeGroups(db, shard, head, limit - done) : done;
  },
  moveWalks: STREAM_MOVE_WALKS,
  eachBlock(db, head, visit) {
    const { heap } = db.store;
    const { idTree } = db.store.ordered;
    const { nodes } = idTree;
    const visitBlock = (block: number): void => {
      visit(block);
      eachTextBlock(heap, block, visit);
    };
    idTree.eachNode(valueWord(heap, head, V_TREE), (node) => {
      visit(node);
      if (!nodes.isLeaf(node)) return;
      for (let i = 0; i < nodes.count(node); i++) visitBlock(nodes.item(node, i));
    });
    if (lastBlock(heap, head) !== 0) visitBlock(lastBlock(heap, head));
    eachGroupBlock(db, head, visit);
    eachProducerBlock(db, head, visit);
  },
};
