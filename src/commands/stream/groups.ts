/**
 * Groups of streams. A group is an element in the table of its stream's header and points to a
 * header of its own:
 *
 *    3  table of its consumers                 6  entries that it has read, a double; -1: unknown
 *    4  tree of all pending entries            8  ID that was delivered last, four words
 *   12  tree of released entries              13  index of pending entries by time, 0: not built
 *
 * A consumer is an element too. Its value, unaligned:
 *
 *    0  u32 tree of its pending entries
 *    4  f64 when it last asked for something
 *   12  f64 when it last got something, -1: never
 *
 * A pending entry is a PENDING element (see structures/element.ts) in both trees.
 *
 * An operation that runs out of memory returns 0 or false and changes nothing. Callers tell
 * `Database.settle` of the change.
 */
import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { addElement } from "../../keyspace/values/elements.ts";
import { makeValue, V_OWN, V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import type { Reply } from "../../protocol/reply.ts";
import { CONSUMER, GROUP, POINTER_BYTES } from "../../structures/record.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { addParts, doubleAt, setDoubleAt } from "./value.ts";

/** Word offset of a group's last delivered ID, for `readId` and `writeId`. */
export const V_DELIVERED = 8;
export const V_RELEASED = 12;
export const V_BY_TIME = 13;
const GROUP_UNITS = 7;
const CONSUMER_TREE = 0;
const CONSUMER_SEEN = 4;
const CONSUMER_ACTIVE = 12;
const CONSUMER_BYTES = 20;
/** The group does not know how many entries it has read. */
export const UNKNOWN = -1;

/** The start of the error message for a missing key or group. */
export function noGroupOrKey(args: Args, key: number, group: number): string {
  const [name, groupName] = [
    cString(args.head(key, ARGUMENT_SHOWN_BYTES_MAX)),
    cString(args.head(group, ARGUMENT_SHOWN_BYTES_MAX)),
  ];
  return `NOGROUP No such key '${name}' or consumer group '${groupName}'`;
}

/** The error of a stream that has no group of this name. */
export function noGroupOfKey(args: Args, key: number, group: number): string {
  const [name, groupName] = [
    cString(args.head(key, ARGUMENT_SHOWN_BYTES_MAX)),
    cString(args.head(group, ARGUMENT_SHOWN_BYTES_MAX)),
  ];
  return `NOGROUP No such consumer group '${groupName}' for key name '${name}'`;
}

/** Names a group's released entries to a snapshot's delta. No block begins at this address. */
export function releasedOwner(group: number): number {
  return group + 1;
}

export function entriesRead(heap: Heap, group: number): number {
  return doubleAt(heap, group, V_OWN);
}

export function setEntriesRead(heap: Heap, group: number, entries: number): void {
  setDoubleAt(heap, group, V_OWN, entries);
}

/** Number of groups of a stream, or of consumers of a group. */
export function countNamed(db: Database, head: number): number {
  return db.store.elements.table.count(valueWord(db.store.heap, head, V_TABLE));
}

/** Calls `visit` with the groups of a stream, or the consumers of a group, in no order. */
export function eachNamed(db: Database, head: number, visit: (element: number) => void): void {
  eachRecord(db.store.elements.table, valueWord(db.store.heap, head, V_TABLE), visit);
}

/** The same elements, or those that are wanted, in the order of their names as in Redis. */
export function inOrder(
  db: Database,
  head: number,
  isWanted: (element: number) => boolean = () => true,
): number[] {
  const { elements } = db.store;
  const found: number[] = [];
  eachNamed(db, head, (element) => isWanted(element) && found.push(element));
  return found.sort((a, b) => elements.compareNames(a, b));
}

/** Looks up argument `i` among a stream's groups or a group's consumers; 0 if it is absent. */
export function findNamed(db: Database, head: number, args: Args, i: number): number {
  const { elements, heap } = db.store;
  const root = valueWord(heap, head, V_TABLE);
  return elements.find(root, args.source(i), args.viewOf(i), args.start[i]!, args.end[i]!);
}

/** A released entry has consumer 0, whose name is empty. */
export function replyName(db: Database, element: number, reply: Reply): void {
  if (element === 0) {
    reply.text("");
    return;
  }
  const { elements } = db.store;
  const length = elements.nameLength(element);
  reply.bulkFrom(
    elements.bytesOf(element),
    elements.viewOf(element),
    elements.nameAt(element),
    length,
  );
}

/** The group of a stream that argument `i` names, 0 if there is none. */
export function findGroup(db: Database, head: number, args: Args, i: number): number {
  const element = findNamed(db, head, args, i);
  return element === 0 ? 0 : db.store.elements.pointerOf(element);
}

/** Adds the group last looked up, which must be absent. Returns it. */
export function addGroup(db: Database, shard: number, head: number): number {
  const { elements, heap } = db.store;
  const group = makeValue(heap, shard, GROUP, GROUP_UNITS);
  if (group === 0) return 0;
  const element = addElement(db.store, shard, head, GROUP, POINTER_BYTES);
  if (element === 0) {
    heap.free(shard, group);
    return 0;
  }
  elements.setPointer(element, group);
  return group;
}

/** Adds the consumer last looked up, which must be absent. Returns it. */
export function addConsumer(db: Database, shard: number, head: number, group: number): number {
  const { elements } = db.store;
  const consumer = addElement(db.store, shard, group, CONSUMER, CONSUMER_BYTES);
  if (consumer === 0) return 0;
  elements.viewOf(consumer).setInt32(elements.valueAt(consumer) + CONSUMER_TREE, 0, true);
  setSeen(db, consumer, db.store.stampMs);
  setActive(db, consumer, -1);
  addParts(db.store.heap, head, 1);
  return consumer;
}

export function consumerTree(db: Database, consumer: number): number {
  const { elements } = db.store;
  return elements.viewOf(consumer).getInt32(elements.valueAt(consumer) + CONSUMER_TREE, true);
}

export function setConsumerTree(db: Database, consumer: number, root: number): void {
  const { elements } = db.store;
  elements.viewOf(consumer).setInt32(elements.valueAt(consumer) + CONSUMER_TREE, root, true);
}

export function seenAt(db: Database, consumer: number): number {
  const { elements } = db.store;
  return elements.viewOf(consumer).getFloat64(elements.valueAt(consumer) + CONSUMER_SEEN, true);
}

export function setSeen(db: Database, consumer: number, unixMs: number): void {
  const { elements } = db.store;
  const at = elements.valueAt(consumer) + CONSUMER_SEEN;
  elements.viewOf(consumer).setFloat64(at, unixMs, true);
}

export function activeAt(db: Database, consumer: number): number {
  const { elements } = db.store;
  return elements.viewOf(consumer).getFloat64(elements.valueAt(consumer) + CONSUMER_ACTIVE, true);
}

export function setActive(db: Database, consumer: number, unixMs: number): void {
  const { elements } = db.store;
  const at = elements.valueAt(consumer) + CONSUMER_ACTIVE;
  elements.viewOf(consumer).setFloat64(at, unixMs, true);
}

/** Uses the name of another table's element for the next insertion. It must be absent here. */
export function seekName(db: Database, element: number): void {
  const { elements } = db.store;
  const start = elements.nameAt(element);
  const end = start + elements.nameLength(element);
  elements.seek(elements.bytesOf(element), elements.viewOf(element), start, end);
}
