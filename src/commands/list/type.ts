import type { Database, ValueType } from "../../keyspace/database.ts";
import {
  copyReference,
  entryBlock,
  entryCopy,
  unlinkBlock,
} from "../../keyspace/values/big-entry.ts";
import { bigStart } from "../../keyspace/values/big-string.ts";
import { makeValue, settleValue, V_COUNT, valueWord } from "../../keyspace/values/large-value.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import {
  EntryText,
  entryEnd,
  isReference,
  referenceLength,
  referencePointer,
} from "../../structures/entry.ts";
import { LIST, LIST_PACK } from "../../structures/record.ts";
import { eachListBlock, linkBlock, moveListBlocks, openAt, run, takeApart } from "./blocks.ts";
import { copyEntryBytes, isQuicklist } from "./encoding.ts";
import {
  loadList,
  RDB_LISTPACKS,
  RDB_TEXTS,
  RDB_ZIPLIST,
  RDB_ZIPLISTS,
  saveBlocks,
  saveList,
} from "./rdb-value.ts";
import { listLength, openRun, seek } from "./value.ts";

/** Redis's type number, as used in digests. */
const TYPE_NUMBER = Uint8Array.of(0, 0, 0, 1);

const text = new EntryText();

export const LIST_TYPE: ValueType = {
  name: "list",
  kinds: [LIST_PACK, LIST],
  encoding(db, p) {
    const isLong = db.kindOf(p) === LIST && isQuicklist(db.store.heap, db.blockOf(p));
    return isLong ? "quicklist" : "listpack";
  },
  length: listLength,
  rdbTypes: [RDB_TEXTS, RDB_ZIPLIST, RDB_ZIPLISTS, RDB_LISTPACKS],
  rdbType: () => RDB_LISTPACKS,
  save: saveList,
  saveRange: saveBlocks,
  load: loadList,
  digest(db, p, into) {
    into.mix(TYPE_NUMBER);
    const length = listLength(db, p);
    for (let index = 0; index < length; index += run.count) {
      openRun(db, p, index);
      const { end, source, start, view } = run;
      for (let at = start; at < end; at = entryEnd(source, at)) {
        into.mix(entryCopy(db.store.heap, source, view, at));
      }
    }
  },
  eachElement(db, p, from, to, visit) {
    const { heap } = db.store;
    for (let index = from; index < to;) {
      let at = seek(db, p, index);
      const { end, source, view } = run;
      for (; at < end && index < to; index++, at = entryEnd(source, at)) {
        if (isReference(source, at)) {
          const block = referencePointer(source, at);
          const start = bigStart(block);
          const length = referenceLength(source, at);
          visit(heap.u8[block >>> CHUNK_SHIFT]!, start, start + length);
        } else {
          text.read(source, view, at);
          visit(text.source, text.start, text.end);
        }
      }
    }
  },
  copy,
  free(db, shard, head, limit) {
    const { heap } = db.store;
    return takeApart(db, shard, head, limit, (block) => {
      unlinkBlock(heap, textBlock(db, block));
      heap.free(shard, block);
    });
  },
  moveWalks: [moveListBlocks],
  eachBlock(db, head, visit) {
    const visitBoth = (block: number): void => {
      const text = textBlock(db, block);
      visit(block);
      if (text !== 0) visit(text);
    };
    eachListBlock(db, head, visitBoth, visit);
  },
};

/** The out-of-line string that a closed block refers to; 0 for other blocks. */
function textBlock(db: Database, block: number): number {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  if (endBlocks.count(block) === 0) return 0;
  return entryBlock(heap.u8[block >>> CHUNK_SHIFT]!, endBlocks.start(block));
}

function copy(db: Database, from: number, shard: number): number {
  const { heap } = db.store;
  const head = makeValue(heap, shard, LIST);
  if (head === 0) return 0;
  const before = heap.balance;
  const length = valueWord(heap, from, V_COUNT);
  let isDone = true;
  for (let index = 0; isDone && index < length;) {
    openAt(db, from, index);
    const { block, count } = run;
    isDone = copyBlock(db, shard, head, index, block);
    index += count;
  }
  copyEntryBytes(heap, from, head);
  settleValue(heap, head, before);
  if (isDone) return head;
  db.dropUnlinked(shard, head);
  return 0;
}

/** Appends a copy of a block to a list of the given length. False if out of memory. */
function copyBlock(
  db: Database,
  shard: number,
  head: number,
  length: number,
  block: number,
): boolean {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const copied = endBlocks.duplicate(shard, block);
  if (copied === 0) return false;
  if (copyReference(heap, heap.u8[copied >>> CHUNK_SHIFT]!, endBlocks.start(copied))) {
    if (length > 0) openAt(db, head, length - 1);
    if (linkBlock(db, shard, head, length, copied)) return true;
    unlinkBlock(heap, textBlock(db, copied));
  }
  heap.free(shard, copied);
  return false;
}
