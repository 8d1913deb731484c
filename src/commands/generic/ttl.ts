/** TTL, PTTL, EXPIRETIME, PEXPIRETIME. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { key } from "../core/grammar.ts";
import { replyWhole } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";

const NO_KEY = -2;
const NO_TIME = -1;

/** As in Redis, seconds are rounded to the nearest, absolute ones too. */
function answer(
  db: Database,
  args: Args,
  isSeconds: boolean,
  isAbsolute: boolean,
  reply: Reply,
): void {
  const p = db.peek(args, 1);
  const expiry = p === 0 ? 0 : db.expiryOf(p);
  if (expiry === 0) {
    reply.integer(p === 0 ? NO_KEY : NO_TIME);
    return;
  }
  const ms = isAbsolute ? expiry : Math.max(expiry - db.store.now, 0);
  replyWhole(reply, isSeconds ? Math.floor((ms + 500) / 1000) : ms);
}

export const TTL: CommandSpec = {
  name: "TTL",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells how many seconds a key has left.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output"],
  history: [["2.8.0", "Replies -2 for a missing key."]],
  locks: "keys",
  run: (db, args, reply) => answer(db, args, true, false, reply),
};

export const PTTL: CommandSpec = {
  name: "PTTL",
  since: "2.6.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells how many milliseconds a key has left.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true, onlyInspects: true },
  args: [key(["RO", "access"])],
  tips: ["nondeterministic_output"],
  history: [["2.8.0", "Replies -2 for a missing key."]],
  locks: "keys",
  run: (db, args, reply) => answer(db, args, false, false, reply),
};

export const EXPIRETIME: CommandSpec = {
  name: "EXPIRETIME",
  since: "7.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells when a key expires, as a Unix time in seconds.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run: (db, args, reply) => answer(db, args, true, true, reply),
};

export const PEXPIRETIME: CommandSpec = {
  name: "PEXPIRETIME",
  since: "7.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells when a key expires, as a Unix time in milliseconds.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run: (db, args, reply) => answer(db, args, false, true, reply),
};
