/** OBJECT and its subcommands: what is known of a single key's value. */
import { key } from "../core/grammar.ts";
import { helpCommand } from "../core/help.ts";
import type { CommandSpec } from "../core/spec.ts";

const KEY = 2;
const SWITCHING =
  "Please note that when switching between policies at runtime LRU and LFU data will take some " +
  "time to adjust.";
const NOT_LFU =
  "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + SWITCHING;
const NOT_LRU = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + SWITCHING;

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
  needsWorkingMemory: false,
  summary: "Names the encoding of a value.",
  flags: ["readonly"],
  traits: { findsKeys: true },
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
  needsWorkingMemory: false,
  summary: "Reports the reference count of a value, which is 1.",
  flags: ["readonly"],
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else reply.integer(1);
  },
};

export const OBJECT_IDLETIME: CommandSpec = {
  name: "OBJECT IDLETIME",
  since: "2.2.3",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Tells how many seconds ago a key was last used.",
  flags: ["readonly"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else if (db.store.access.isLfu) reply.error(NOT_LRU);
    else reply.integer(db.idleSeconds(p));
  },
};

export const OBJECT_FREQ: CommandSpec = {
  name: "OBJECT FREQ",
  since: "4.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads the LFU counter of a key, which grows with the logarithm of its use.",
  flags: ["readonly"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  tips: ["nondeterministic_output"],
  locks: "keys",
  run(db, args, reply) {
    const p = db.peek(args, KEY);
    if (p === 0) reply.nil();
    else if (db.store.access.isLfu) reply.integer(db.frequency(p));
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
  "    Reports the reference count of a value, which is 1.",
]);
