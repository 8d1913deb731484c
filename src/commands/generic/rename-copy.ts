/**
 * Commands that give a value another key or database: RENAME, RENAMENX, MOVE, and COPY.
 *
 * A record contains its key, so the value is copied to a new record. For a big string only the
 * block pointer moves, except that COPY duplicates the block. The new record is allocated first: if
 * out of memory nothing has changed.
 */

import type { Args } from "../../base/args.ts";
import { copyBytes, copyLong } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { bigStart, makeBigBlock } from "../../keyspace/values/big-string.ts";
import { NO_MEMORY, PUT_OFF, WRITTEN } from "../../keyspace/values/big-string-copy.ts";
import { isCopyName } from "../../keyspace/watch/copy-name.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import {
  DB_OUT_OF_RANGE,
  NO_SUCH_KEY,
  OOM,
  SAME_OBJECT,
  SYNTAX_ERROR,
} from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { isBig, isLarge } from "../../structures/record.ts";
import { int, key, opt, token } from "../core/grammar.ts";
import { int32OrReply } from "../core/integer-arguments.ts";
import { areInOneScope, linksOfKey } from "../core/links.ts";
import type { Session } from "../core/session.ts";
import type { CommandSpec } from "../core/spec.ts";

export const MOVE_IN_CLUSTER = "ERR MOVE is not allowed in cluster mode";
const COPY_IN_CLUSTER = "ERR Copying to another database is not allowed in cluster mode";
const NEEDS_MEMORY = "Makes a record with the new key first, so it can answer -OOM.";

/** Copies a record's inline value. */
function copyValue(from: Database, p: number, to: Database, q: number): void {
  const length = from.valueLength(p);
  from.store.heap.work.copied(length);
  copyBytes(
    to.bytesOf(q),
    to.viewOf(q),
    to.valueAt(q),
    from.bytesOf(p),
    from.viewOf(p),
    from.valueAt(p),
    length,
  );
}

/** A value cannot take its delta to another shard, since the old shard's lock guards that. */
function changesShard({ store }: Database, args: Args, i: number, j: number): boolean {
  return store.shardOf(args.slot[i]!) !== store.shardOf(args.slot[j]!);
}

/**
 * Moves record `p` from key `i` to key `j`, possibly in another database. `old` is the
 * destination's record, just looked up. False if out of memory, with nothing changed.
 */
export function moveRecord(
  args: Args,
  from: Database,
  i: number,
  p: number,
  to: Database,
  j: number,
  old: number,
): boolean {
  const kind = from.kindOf(p);
  const expiry = from.expiryOf(p);
  if (isLarge(kind) && changesShard(from, args, i, j))
    from.store.kept.deltas.keepRest(from.blockOf(p));
  const q = isLarge(kind)
    ? to.writer.writeValue(args, j, old, from.blockOf(p), expiry)
    : to.writer.write(args, j, old, kind, from.valueLength(p), expiry);
  if (q === 0) return false;
  if (isBig(kind)) to.writer.adoptBig(args, j, q, from.writer.takeBlock(args, i, p));
  else if (isLarge(kind)) from.writer.takeBlock(args, i, p);
  else copyValue(from, p, to, q);
  to.noteElements(args, j, q);
  // As in Redis, the key's access history starts afresh.
  to.setAccess(q, to.store.access.newAccess);
  // The cursor is on the destination, so look the source up again.
  from.remove(args, i, from.find(args, i));
  return true;
}

/**
 * Like `moveRecord`, but keeps record `p`. The copy has no access history. Returns an outcome from
 * keyspace/big-string-copy, since a big string is copied outside the lock.
 */
function copyRecord(
  args: Args,
  from: Database,
  p: number,
  to: Database,
  j: number,
  old: number,
): number {
  const kind = from.kindOf(p);
  if (isBig(kind)) return copyBig(args, from, p, to, j, old);
  const expiry = from.expiryOf(p);
  let q = 0;
  if (isLarge(kind)) {
    const shard = to.store.shardOf(args.slot[j]!);
    const head = from.typeOf(p).copy!(from, from.blockOf(p), shard);
    if (head === 0) return NO_MEMORY;
    q = to.writer.writeValue(args, j, old, head, expiry);
    if (q === 0) to.dropUnlinked(shard, head);
  } else {
    q = to.writer.write(args, j, old, kind, from.valueLength(p), expiry);
    if (q !== 0) copyValue(from, p, to, q);
  }
  if (q === 0) return NO_MEMORY;
  to.noteElements(args, j, q);
  to.setAccess(q, to.store.access.newAccess);
  return WRITTEN;
}

function copyBig(
  args: Args,
  from: Database,
  p: number,
  to: Database,
  j: number,
  old: number,
): number {
  const { heap, blockCopy } = from.store;
  const length = from.valueLength(p);
  const source = from.blockOf(p);
  const isMade = blockCopy.fits(source, length, length);
  if (!isMade && blockCopy.want(source, length, length, length)) return PUT_OFF;
  const block = isMade ? blockCopy.block : copyBlock(heap, source, length);
  if (block === 0) return NO_MEMORY;
  const q = to.writer.write(args, j, old, from.kindOf(p), length, from.expiryOf(p));
  if (q === 0) {
    if (!isMade) heap.freeLarge(block);
    return NO_MEMORY;
  }
  if (isMade) blockCopy.take();
  to.writer.adoptBig(args, j, q, block);
  to.setAccess(q, to.store.access.newAccess);
  return WRITTEN;
}

/** A copy of a big string, made under the locks; 0 if out of memory. */
function copyBlock(heap: Heap, source: number, length: number): number {
  const block = makeBigBlock(heap, length);
  if (block === 0) return 0;
  const from = heap.u8[source >>> CHUNK_SHIFT]!;
  heap.work.copied(length);
  const to = heap.u8[block >>> CHUNK_SHIFT]!;
  copyLong(to, bigStart(block), from, bigStart(source), length);
  return block;
}

/** True if argument `i` names the copy of a large value that MIGRATE is sending here. */
export function isCopy(args: Args, i: number): boolean {
  return isCopyName(args.source(i), args.start[i]!, args.end[i]!);
}

/** True if the key was renamed or the names are equal. Otherwise replies and returns false. */
export function renameOrReply(
  db: Database,
  args: Args,
  isOnlyNew: boolean,
  reply: Reply,
  session: Session,
): boolean {
  const p = db.findWrite(args, 1);
  if (p === 0) {
    reply.error(NO_SUCH_KEY);
    return false;
  }
  if (args.isSame(1, 2)) {
    if (isOnlyNew) reply.integer(0);
    return !isOnlyNew;
  }
  const old = db.findWrite(args, 2);
  if (old !== 0 && isOnlyNew) {
    reply.integer(0);
    return false;
  }
  const { rename } = db.typeOf(p);
  // Links cannot cross scopes, so a move to another scope breaks them.
  const isMoved =
    rename !== undefined
      ? rename(db, args, p, areInOneScope(session, args, 1, args, 2), () =>
          moveRecord(args, db, 1, p, db, 2, db.findStored(args, 2)),
        )
      : moveRecord(args, db, 1, p, db, 2, old);
  if (!isMoved) {
    reply.error(OOM);
    return false;
  }
  db.changes.replacedWhole(args, 2, old);
  db.changes.key("rename_from", args, 1);
  db.changes.secondKey(isCopy(args, 1) ? "restore" : "rename_to", args, 2);
  return true;
}

export const RENAME: CommandSpec = {
  name: "RENAME",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Gives a key a new name, replacing any key of that name.",
  flags: ["write"],
  args: [key(["RW", "access", "delete"]), key(["OW", "update"], { name: "newkey" })],
  differs: NEEDS_MEMORY,
  locks: "keys",
  links: linksOfKey,
  copiedShare: (db, args) => Number(changesShard(db, args, 1, 2)),
  run(db, args, reply, session) {
    if (renameOrReply(db, args, false, reply, session)) reply.ok();
  },
};

export const RENAMENX: CommandSpec = {
  name: "RENAMENX",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Gives a key a new name unless that name is taken.",
  flags: ["write", "fast"],
  args: [key(["RW", "access", "delete"]), key(["OW", "insert"], { name: "newkey" })],
  history: [["3.2.0", "Renaming a key to itself is not an error."]],
  differs: NEEDS_MEMORY,
  locks: "keys",
  links: linksOfKey,
  copiedShare: (db, args) => Number(changesShard(db, args, 1, 2)),
  run(db, args, reply, session) {
    if (renameOrReply(db, args, true, reply, session)) reply.integer(1);
  },
};

/** Parses argument `i` as the destination database of key `at`; null after an error reply. */
function databaseOrReply(
  db: Database,
  args: Args,
  i: number,
  at: number,
  reply: Reply,
): Database | null {
  const index = int32OrReply(args, i, reply);
  if (Number.isNaN(index)) return null;
  const other = db.databases[index];
  if (other !== undefined) {
    // The dispatcher saves pre-images only in the request's own database.
    db.store.kept.keep(index, args, at);
    return other;
  }
  reply.error(DB_OUT_OF_RANGE);
  return null;
}

export const MOVE: CommandSpec = {
  name: "MOVE",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Transfers a key to another database of this server.",
  flags: ["write", "fast"],
  args: [key(["RW", "access", "update"]), int("db")],
  differs: NEEDS_MEMORY,
  locks: "keys",
  run(db, args, reply) {
    if (db.store.isInCluster) {
      reply.error(MOVE_IN_CLUSTER);
      return;
    }
    const to = databaseOrReply(db, args, 2, 1, reply);
    if (to === null) return;
    if (to === db) {
      reply.error(SAME_OBJECT);
      return;
    }
    const p = db.findWrite(args, 1);
    if (p === 0 || to.findWrite(args, 1) !== 0) {
      reply.integer(0);
      return;
    }
    if (!moveRecord(args, db, 1, p, to, 1, 0)) {
      reply.error(OOM);
      return;
    }
    db.changes.key("move_from", args, 1);
    to.changes.secondKey("move_to", args, 1);
    reply.integer(1);
  },
};

type CopyOptions = { to: Database; isReplacing: boolean };

function copyOptionsOrReply(db: Database, args: Args, reply: Reply): CopyOptions | null {
  const options: CopyOptions = { to: db, isReplacing: false };
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "REPLACE")) {
      options.isReplacing = true;
    } else if (args.is(i, "DB") && i + 1 < args.count) {
      const to = databaseOrReply(db, args, ++i, 2, reply);
      if (to === null) return null;
      options.to = to;
    } else {
      reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return options;
}

export const COPY: CommandSpec = {
  name: "COPY",
  since: "6.2.0",
  complexity: "O(N) for a collection of N elements; O(1) for a short string.",
  summary: "Duplicates a value under another key, optionally in another database.",
  flags: ["write", "denyoom"],
  args: [
    key(["RO", "access"], { name: "source" }),
    key(["OW", "update"], { name: "destination" }),
    opt(token("DB", int("destination-db"))),
    opt(token("REPLACE")),
  ],
  locks: "keys",
  run(db, args, reply) {
    const options = copyOptionsOrReply(db, args, reply);
    if (options === null) return;
    const { to, isReplacing } = options;
    if (db.store.isInCluster && (db.index !== 0 || to.index !== 0)) {
      reply.error(COPY_IN_CLUSTER);
      return;
    }
    if (to === db && args.isSame(1, 2)) {
      reply.error(SAME_OBJECT);
      return;
    }
    const p = db.find(args, 1);
    const old = p === 0 ? 0 : to.findWrite(args, 2);
    const isCopied = p !== 0 && (old === 0 || isReplacing);
    const outcome = isCopied ? copyRecord(args, db, p, to, 2, old) : WRITTEN;
    if (outcome === PUT_OFF) return;
    db.noteRead(p);
    if (!isCopied) {
      reply.integer(0);
      return;
    }
    if (outcome === NO_MEMORY) {
      reply.error(OOM);
      return;
    }
    to.changes.replacedWhole(args, 2, old);
    to.changes.key("copy_to", args, 2);
    reply.integer(1);
  },
};
