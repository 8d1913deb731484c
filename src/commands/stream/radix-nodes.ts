/**
 * XINFO STREAM tells how many nodes Redis's radix tree would have for the blocks of a stream. Its
 * keys are the IDs of the blocks, 16 bytes with the highest first. A node is where keys part, where
 * one goes on after that, and at the end of each.
 */
import type { Database } from "../../keyspace/database.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { blockAfter, countBlocks, firstBlock } from "./value.ts";

const KEY_BYTES = 16;
/** Of more blocks than this it is an estimate. */
const BLOCKS_MAX = 1024;

const key = new StreamId();
const before = new StreamId();

/** How many bytes two keys begin with that are the same. */
function sharedBytes(a: StreamId, b: StreamId): number {
  const words = [a.msHi ^ b.msHi, a.msLo ^ b.msLo, a.seqHi ^ b.seqHi, a.seqLo ^ b.seqLo];
  const word = words.findIndex((difference) => difference !== 0);
  return 4 * word + (Math.clz32(words[word]!) >>> 3);
}

export function radixNodes(db: Database, head: number): number {
  const { heap } = db.store;
  let block = firstBlock(db, head);
  if (block === 0) return 1;
  // Bit n: on the way to the last key is a node after n bytes.
  let nodes = 1 | (1 << KEY_BYTES);
  let count = 2;
  let keys = 1;
  before.readItem(heap, block);
  for (; keys < BLOCKS_MAX; keys++) {
    block = blockAfter(db, head, block);
    if (block === 0) return count;
    key.readItem(heap, block);
    const shared = sharedBytes(before, key);
    const parting = 1 << shared;
    const after = parting << 1;
    if ((nodes & parting) === 0) count++;
    if ((nodes & after) === 0) count++;
    nodes = (nodes & (parting - 1)) | parting | after | (1 << KEY_BYTES);
    count += shared + 1 === KEY_BYTES ? 1 : 2;
    before.copy(key);
  }
  return Math.round((count * countBlocks(db, head)) / keys);
}
