/** OBJECT and its subcommands: what is known of a single key's value. */
import type { Database } from "../../keyspace/database.ts";
import { STRING_INT32 } from "../../structures/record.ts";
import { key } from "../grammar.ts";
import { helpCommand } from "../help.ts";
import type { CommandSpec } from "../spec.ts";

const KEY = 2;
const SWITCHING =
  "Please note that when switching between policies at runtime LRU and LFU data will take some " +
  "time to adjust.";
const NOT_LFU =
  "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + SWITCHING;
const NOT_LRU = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + SWITCHING;
/** Redis shares the objects of the integers below this, and says so by the largest count. */
const SHARED_INTEGERS = 10000;
const SHARED_COUNT = 2147483647;

export function referenceCount(db: Database, p: number): number {
  if (db.kindOf(p) !== STRING_INT32 || !db.store.sharesIntegers) return 1;
  const value = db.viewOf(p).getInt32(db.valueAt(p), true);
  return value >= 0 && value < SHARED_INTEGERS ? SHARED_COUNT : 1;
}

export const OBJECT: CommandSpec = {
  name: "OBJECT",
  since: "2.2.3",
  complexity: "That of the subcommand.",
  summary: "Groups the subcommands that inspect how a value is stored.",
  flags: [],
  locks: "container",
};

export const OBJECT_ENCODING: CommandSpec = {
  name: "OBJECT ENCODING",
  since: "2.2.3",
  complexity: "O(1)",
  summary: "Names the encoding of a value.",
  flags: ["readonly"],
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  differs: "A list is a quicklist by its length, whatever nodes it has.",
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else reply.text(db.typeOf(p).encoding(db, p));
  },
};

export const OBJECT_REFCOUNT: CommandSpec = {
  name: "OBJECT REFCOUNT",
  since: "2.2.3",
  complexity: "O(1)",
  summary: "Reports the reference count that Redis would have for a value.",
  flags: ["readonly"],
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  differs:
    "A copy of a small integer counts as shared too, and a change of `maxmemory-policy` holds for " +
    "integers that are there already.",
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else reply.integer(referenceCount(db, p));
  },
};

export const OBJECT_IDLETIME: CommandSpec = {
  name: "OBJECT IDLETIME",
  since: "2.2.3",
  complexity: "O(1)",
  summary: "Tells how many seconds ago a key was last used.",
  flags: ["readonly"],
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else if (db.store.isLfu) reply.error(NOT_LRU);
    else reply.integer(db.idleSeconds(p));
  },
};

export const OBJECT_FREQ: CommandSpec = {
  name: "OBJECT FREQ",
  since: "4.0.0",
  complexity: "O(1)",
  summary: "Reads the LFU counter of a key, which grows with the logarithm of its use.",
  flags: ["readonly"],
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else if (db.store.isLfu) reply.integer(db.frequency(p));
    else reply.error(NOT_LFU);
  },
};

export const OBJECT_HELP: CommandSpec = helpCommand("OBJECT", { since: "6.2.0" }, [
  "ENCODING <key>",
  "    Names the encoding of a value.",
  "FREQ <key>",
  "    Reads the LFU counter of a key, which grows with the logarithm of its use.",
  "IDLETIME <key>",
  "    Tells how many seconds ago a key was last used.",
  "REFCOUNT <key>",
  "    Reports the reference count that Redis would have for a value.",
]);
