/**
 * SORT and SORT_RO, for every type with `ValueType.eachElement`. Elements are copied before any
 * lookup. The keys that patterns name are known only then, so a call with patterns locks all
 * shards.
 */

import type { Args } from "../../base/args.ts";
import { claim } from "../../base/working-memory.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { dropLoaded, linkLoaded } from "../../keyspace/values/link-loaded.ts";
import { LOAD_NO_MEMORY, LOADED, LoadedValue } from "../../keyspace/values/loaded-value.ts";
import { OOM, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { KeySpec } from "../core/grammar.ts";
import {
  block,
  display,
  int,
  key,
  multipleToken,
  oneOf,
  opt,
  pattern,
  token,
} from "../core/grammar.ts";
import type { KeyList } from "../core/key-specs.ts";
import { KEY_ACCESS, KEY_OW, KEY_RO, KEY_UPDATE } from "../core/key-specs.ts";
import { propagateDeletion, put } from "../core/propagate.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";
import { appendText, beginList, finishList } from "../list/rdb-value.ts";
import { eachSortOperand, locksOfSort, optionsOrReply, type SortOptions } from "./sort-options.ts";
import { sortElements } from "./sort-order.ts";
import type { SortPattern } from "./sort-pattern.ts";
import { replyText, Texts } from "./texts.ts";

const ALPHA_DIFFERS: string =
  "ALPHA compares bytes, whatever the locale of the system is. With STORE or in a script, a " +
  "set's members with equal weights are ordered by their text.";

const NONE = new Int32Array(0);
const NOTHING = new Uint8Array(0);

/** STORE's result, before it is attached to its key. */
const list = new LoadedValue();

/** Reused, since allocating it costs more than sorting a few elements. */
let spare: Texts | null = null;

const OPTIONS = [
  opt(token("BY", display("pattern", pattern("by-pattern", 1)))),
  opt(token("LIMIT", block("limit", int("offset"), int("count")))),
  opt(multipleToken(token("GET", display("pattern", pattern("get-pattern", 1))))),
  opt(oneOf("order", token("ASC"), token("DESC"))),
  opt(token("ALPHA", "sorting")),
];

const KEYS: readonly KeySpec[] = [
  {
    flags: ["RO", "access"],
    begin: { type: "index", index: 1 },
    find: { type: "range", last: 0, step: 1, limit: 0 },
  },
  {
    notes: "The keys of BY and GET are known only once the elements are read",
    flags: ["RO", "access"],
    begin: { type: "unknown" },
    find: { type: "unknown" },
  },
];

/** If STORE is repeated, the last destination wins. */
function findKeysOfSort(args: Args, base: number, out: KeyList): void {
  out.push(base + 1, KEY_RO | KEY_ACCESS);
  let destination = 0;
  eachSortOperand(args, base, (i, isDestination) => {
    if (isDestination) destination = i;
  });
  if (destination > 0) out.push(destination, KEY_OW | KEY_UPDATE);
}

/** Indexes of the requested elements in order, or an error message. */
function choose(
  db: Database,
  p: number,
  type: ValueType,
  options: SortOptions,
  elements: Texts,
  isNested: boolean,
): Int32Array | string {
  const total = type.length(db, p);
  const skipped = Math.min(options.skipped, total);
  const count = options.count < 0 ? total - skipped : Math.min(options.count, total - skipped);
  const add = elements.add.bind(elements);
  // A set has no defined order, so it is always sorted for STORE and in scripts.
  const isSet = type.name === "set";
  const isStoredSet = isSet && (options.destination > 0 || isNested);
  if (options.isUnsorted && !isStoredSet) {
    const isReversed = options.isDescending && !isSet;
    const from = isReversed ? total - skipped - count : skipped;
    type.eachElement!(db, p, from, from + count, add);
    claim(4 * count);
    return Int32Array.from({ length: count }, (_, i) => (isReversed ? count - 1 - i : i));
  }
  type.eachElement!(db, p, 0, total, add);
  if (elements.isFull) return OOM;
  const order = sortElements(db, elements, {
    isAlpha: options.isAlpha || options.isUnsorted,
    isDescending: options.isDescending,
    by: options.isUnsorted ? null : options.by,
    breaksTies: isStoredSet,
  });
  if (typeof order === "string" || count === total) return order;
  return order.subarray(skipped, skipped + count);
}

/** Stores the result as a list at the destination. */
function store(
  db: Database,
  args: Args,
  { destination, gets }: SortOptions,
  elements: Texts,
  chosen: Int32Array,
  reply: Reply,
): void {
  const length = chosen.length * Math.max(gets.length, 1);
  const isBuilt = length === 0 || buildList(db, args, destination, gets, elements, chosen);
  const old = isBuilt ? db.findWrite(args, destination) : 0;
  if (length === 0) {
    if (old !== 0) {
      db.remove(args, destination, old);
      db.changes.key("del", args, destination);
    }
  } else if (isBuilt && linkLoaded(db, args, destination, old, list, NO_EXPIRY_MS) !== 0) {
    db.changes.key("sortstore", args, destination);
    db.changes.addCount(length - 1);
  } else {
    reply.error(OOM);
    return;
  }
  // A Redis replica in a cluster would refuse such a pattern, although it names no key.
  if (db.store.isInCluster && gets.some((get) => get.isConstant && !get.isElement))
    propagateList(db, args, destination, length);
  reply.integer(length);
}

/** Propagates the stored result in place of the request. */
function propagateList(db: Database, args: Args, destination: number, length: number): void {
  const { effects } = db.store;
  propagateDeletion(db, args, destination);
  if (effects === null || length === 0) return;
  const p = db.find(args, destination);
  const words = effects.command("RPUSH", 2 + length);
  put(words, args, destination);
  db.typeOf(p).eachElement!(db, p, 0, length, words.word.bind(words));
}

/** Fills `list`; false if out of memory. */
function buildList(
  db: Database,
  args: Args,
  destination: number,
  gets: readonly SortPattern[],
  elements: Texts,
  chosen: Int32Array,
): boolean {
  const shard = db.store.shardOf(args.slot[destination]!);
  const value = new Texts();
  let outcome = LOADED;
  const append = (text: Texts): void => {
    if (text.isFull) outcome = LOAD_NO_MEMORY;
    if (outcome === LOADED) outcome = appendText(db, shard, list, text);
  };
  list.begin();
  beginList(list);
  for (const i of chosen) {
    elements.open(i);
    if (gets.length === 0) append(elements);
    for (const get of gets) {
      value.clear();
      if (!get.take(db, elements, value)) value.add(NOTHING, 0, 0);
      value.open(0);
      append(value);
    }
  }
  if (outcome === LOADED) outcome = finishList(db, shard, list);
  if (outcome !== LOADED) dropLoaded(db, shard, list);
  return outcome === LOADED;
}

function sort(db: Database, args: Args, canStore: boolean, reply: Reply, session: Session): void {
  const options = optionsOrReply(db, args, canStore, reply);
  if (options === null) return;
  const option = options.by?.isConstant === false ? "BY" : options.gets.length > 0 ? "GET" : null;
  if (option !== null && session.user.mayReadAllKeys?.(canStore ? "sort" : "sort_ro") === false) {
    reply.error(`ERR ${option} option of SORT denied due to insufficient ACL permissions.`);
    return;
  }
  const p = db.findRead(args, 1);
  if (p !== 0 && db.typeOf(p).eachElement === undefined) {
    reply.error(WRONGTYPE);
    return;
  }
  const elements = spare ?? new Texts();
  spare = null;
  elements.clear();
  answer(db, args, options, p, elements, reply, session);
  if (elements.isSmall) spare = elements;
}

function answer(
  db: Database,
  args: Args,
  options: SortOptions,
  p: number,
  elements: Texts,
  reply: Reply,
  session: Session,
): void {
  const type = p === 0 ? null : db.typeOf(p);
  const chosen = type === null ? NONE : choose(db, p, type, options, elements, session.isNested);
  if (typeof chosen === "string" || elements.isFull) {
    reply.error(typeof chosen === "string" ? chosen : OOM);
    return;
  }
  if (options.destination > 0) {
    store(db, args, options, elements, chosen, reply);
    return;
  }
  const { gets } = options;
  reply.array(chosen.length * Math.max(gets.length, 1));
  for (const i of chosen) {
    elements.open(i);
    if (gets.length === 0) replyText(elements, reply);
    for (const get of gets) get.reply(db, elements, reply);
  }
}

export const SORT: CommandSpec = {
  name: "SORT",
  since: "1.0.0",
  complexity: "O(N*log(N)) for N elements; O(N) if BY turns sorting off.",
  summary:
    "Orders the elements of a list, set or sorted set, and replies with them or stores them.",
  flags: ["write", "denyoom"],
  traits: { readsByPattern: true },
  args: [
    key(["RO", "access"]),
    ...OPTIONS,
    opt(token("STORE", key(["OW", "update"], { name: "destination", keySpec: 2 }))),
  ],
  categories: ["set", "sortedset", "list", "dangerous"],
  keys: [
    ...KEYS,
    {
      notes: "The destination follows STORE, which has no fixed position",
      flags: ["OW", "update"],
      begin: { type: "unknown" },
      find: { type: "unknown" },
    },
  ],
  findKeys: findKeysOfSort,
  differs: ALPHA_DIFFERS,
  locks: locksOfSort,
  run: (db: Database, args: Args, reply: Reply, session: Session) =>
    sort(db, args, true, reply, session),
};

export const SORT_RO: CommandSpec = {
  name: "SORT_RO",
  since: "7.0.0",
  complexity: "O(N*log(N)) for N elements; O(N) if BY turns sorting off.",
  summary: "Like SORT without STORE, so that replicas can run it.",
  flags: ["readonly"],
  traits: { readsByPattern: true },
  args: [key(["RO", "access"]), ...OPTIONS],
  categories: ["set", "sortedset", "list", "dangerous"],
  keys: KEYS,
  findKeys: (_args, base, out) => out.push(base + 1, KEY_RO | KEY_ACCESS),
  differs: ALPHA_DIFFERS,
  locks: locksOfSort,
  run: (db: Database, args: Args, reply: Reply, session: Session) =>
    sort(db, args, false, reply, session),
};
