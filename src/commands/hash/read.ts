/** Commands that read the fields of a hash. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { entryEnd } from "../../structures/entry.ts";
import { HASH, HASH_PACK_TIMED } from "../../structures/record.ts";
import { replyEntry } from "../core/entry-reply.ts";
import { key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { isPast, liveField, liveLength, met } from "./field-expiry.ts";
import { hashToRead, NO_HASH } from "./lookup.ts";
import { FIRST_ENTRY } from "./packed-hash.ts";
import { eachField, fieldLength, fieldTime, hashLength, replyField, replyName } from "./value.ts";

const NAMES = 1;
const VALUES = 2;

/** Replies with all fields of a small hash, in one walk over its entries. */
function replyPacked(db: Database, p: number, parts: number, reply: Reply): void {
  const { heap } = db.store;
  const u8 = db.bytesOf(p);
  const view = db.viewOf(p);
  const start = db.valueAt(p);
  const end = start + db.valueLength(p);
  const isTimed = db.kindOf(p) === HASH_PACK_TIMED;
  for (let at = start + FIRST_ENTRY; at < end;) {
    if ((parts & NAMES) !== 0) replyEntry(heap, u8, view, at, reply);
    at = entryEnd(u8, at);
    if ((parts & VALUES) !== 0) replyEntry(heap, u8, view, at, reply);
    at = entryEnd(u8, at);
    if (isTimed) at = entryEnd(u8, at);
  }
}

function replyAll(db: Database, args: Args, parts: number, reply: Reply): void {
  const p = hashToRead(db, args, reply);
  if (p === NO_HASH) return;
  const count = p === 0 ? 0 : liveLength(db, p);
  if (parts === (NAMES | VALUES)) reply.map(count);
  else reply.array(count);
  if (count === 0) return;
  const hasPast = count < hashLength(db, p);
  if (!hasPast && db.kindOf(p) !== HASH) {
    replyPacked(db, p, parts, reply);
    return;
  }
  eachField(db, p, (field) => {
    if (hasPast && isPast(db, fieldTime(db, p, field))) return;
    if ((parts & NAMES) !== 0) replyName(db, p, field, reply);
    if ((parts & VALUES) !== 0) replyField(db, p, field, reply);
  });
}

export const HEXISTS: CommandSpec = {
  name: "HEXISTS",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells whether a hash has a field.",
  flags: ["readonly", "fast"],
  args: [key(["RO"]), str("field")],
  locks: "keys",
  run(db, args, reply) {
    const p = hashToRead(db, args, reply);
    if (p !== NO_HASH) reply.integer(liveField(db, args, p, 2) === 0 ? 0 : 1);
  },
};

export const HGET: CommandSpec = {
  name: "HGET",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads one field of a hash.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), str("field")],
  locks: "keys",
  run(db, args, reply) {
    const p = hashToRead(db, args, reply);
    if (p === NO_HASH) return;
    const field = liveField(db, args, p, 2);
    if (field === 0) reply.nil();
    else replyField(db, p, field, reply);
  },
};

export const HGETALL: CommandSpec = {
  name: "HGETALL",
  since: "2.0.0",
  complexity: "O(N) for a hash of N fields.",
  summary: "Reads a whole hash.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output_order"],
  locks: "keys",
  run: (db, args, reply) => replyAll(db, args, NAMES | VALUES, reply),
};

export const HKEYS: CommandSpec = {
  name: "HKEYS",
  since: "2.0.0",
  complexity: "O(N) for a hash of N fields.",
  summary: "Lists the field names of a hash.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output_order"],
  locks: "keys",
  run: (db, args, reply) => replyAll(db, args, NAMES, reply),
};

export const HLEN: CommandSpec = {
  name: "HLEN",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the fields of a hash.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = hashToRead(db, args, reply);
    if (p !== NO_HASH) reply.integer(p === 0 ? 0 : hashLength(db, p));
  },
};

export const HMGET: CommandSpec = {
  name: "HMGET",
  since: "2.0.0",
  complexity: "O(N) for N fields.",
  summary: "Reads several fields of a hash.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), multiple(str("field"))],
  locks: "keys",
  run(db, args, reply) {
    let p = hashToRead(db, args, reply);
    if (p === NO_HASH) return;
    reply.array(args.count - 2);
    for (let i = 2; i < args.count; i++) {
      const field = liveField(db, args, p, i);
      if (field === 0) reply.nil();
      else replyField(db, p, field, reply);
      p = met.hash;
    }
  },
};

export const HSTRLEN: CommandSpec = {
  name: "HSTRLEN",
  since: "3.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the bytes of a hash field's value.",
  flags: ["readonly", "fast"],
  args: [key(["RO"]), str("field")],
  locks: "keys",
  run(db, args, reply) {
    const p = hashToRead(db, args, reply);
    if (p === NO_HASH) return;
    const field = liveField(db, args, p, 2);
    reply.integer(field === 0 ? 0 : fieldLength(db, p, field));
  },
};

export const HVALS: CommandSpec = {
  name: "HVALS",
  since: "2.0.0",
  complexity: "O(N) for a hash of N fields.",
  summary: "Lists the values of a hash.",
  flags: ["readonly"],
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output_order"],
  locks: "keys",
  run: (db, args, reply) => replyAll(db, args, VALUES, reply),
};
