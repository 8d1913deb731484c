/** Commands that add elements at an end of a list. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { AFTER_ALL, addElements } from "./add.ts";
import { isList } from "./value.ts";

const ELEMENTS = 2;

function push(db: Database, args: Args, isLeft: boolean, makesList: boolean, reply: Reply): void {
  const p = db.findWrite(args, 1);
  if (p !== 0 && !isList(db, p)) {
    reply.error(WRONGTYPE);
    return;
  }
  if (p === 0 && !makesList) {
    reply.integer(0);
    return;
  }
  const index = isLeft ? 0 : AFTER_ALL;
  const length = addElements(db, args, 1, p, index, ELEMENTS, args.count);
  if (length === 0) {
    reply.error(OOM);
    return;
  }
  db.changes.key(isLeft ? "lpush" : "rpush", args, 1);
  db.changes.addCount(args.count - ELEMENTS - 1);
  reply.integer(length);
}

export const LPUSH: CommandSpec = {
  name: "LPUSH",
  since: "1.0.0",
  complexity: "O(1) for each element.",
  needsWorkingMemory: false,
  summary: "Puts elements at the head of a list, which is created if needed.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), multiple(str("element"))],
  history: [["2.4.0", "Takes several elements."]],
  locks: "keys",
  run: (db, args, reply) => push(db, args, true, true, reply),
};

export const LPUSHX: CommandSpec = {
  name: "LPUSHX",
  since: "2.2.0",
  complexity: "O(1) for each element.",
  needsWorkingMemory: false,
  summary: "Like LPUSH, but does nothing if the list is missing.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), multiple(str("element"))],
  history: [["4.0.0", "Takes several elements."]],
  locks: "keys",
  run: (db, args, reply) => push(db, args, true, false, reply),
};

export const RPUSH: CommandSpec = {
  name: "RPUSH",
  since: "1.0.0",
  complexity: "O(1) for each element.",
  needsWorkingMemory: false,
  summary: "Puts elements at the tail of a list, which is created if needed.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), multiple(str("element"))],
  history: [["2.4.0", "Takes several elements."]],
  locks: "keys",
  run: (db, args, reply) => push(db, args, false, true, reply),
};

export const RPUSHX: CommandSpec = {
  name: "RPUSHX",
  since: "2.2.0",
  complexity: "O(1) for each element.",
  needsWorkingMemory: false,
  summary: "Like RPUSH, but does nothing if the list is missing.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), multiple(str("element"))],
  history: [["4.0.0", "Takes several elements."]],
  locks: "keys",
  run: (db, args, reply) => push(db, args, false, false, reply),
};
